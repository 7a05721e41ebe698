package variables

import "testing"

func TestUnpreparedStandardPackageIsRefused(t *testing.T) {
	defer func(real func() []pkg) { packages = real }(packages)
	for _, p := range []pkg{{path: "flag", standard: true, problem: "no types"}, {path: "example.com/a", problem: "assembly"}} {
		packages = func() []pkg { return []pkg{p} }
		if err := new(Choice).Check(); (err != nil) != p.standard {
			t.Errorf("%s: got the error %v", p.path, err)
		}
	}
}
