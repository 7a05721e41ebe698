package goredis

import "testing"

func TestMixesUpReplies(t *testing.T) {
	for version, want := range map[string]bool{
		"9.5.1": true, "9.6.1": true, "9.7.0-beta.1": true, "9.7.0": true, "9.7.1": true, "9.7.2": true, "fork": true,
		"9.6.3": false, "9.7.3": false, "9.8.0": false, "9.17.2": false, "9.70.0": false,
	} {
		if MixesUpReplies(version) != want {
			t.Errorf("%s: want %v", version, want)
		}
	}
}

func TestMixesUpRepliesInHandoffs(t *testing.T) {
	for version, want := range map[string]bool{
		"9.15.1": true, "9.16.0": true, "9.18.0-beta.1": true, "9.23.0": true, "fork": true,
		"9.6.3": false, "9.14.1": false, "9.24.0": false, "9.160.0": false,
	} {
		if MixesUpRepliesInHandoffs(version) != want {
			t.Errorf("%s: want %v", version, want)
		}
	}
}
