package goredis

import (
	"reflect"

	"github.com/redis/go-redis/v9"
)

// NotificationsSwitch returns a function that reports whether a client acts on maintenance notifications. They are off
// if its options say so, or once a server has refused them. It returns nil for a client that does not tell, such as that
// of a cluster.
//
// The Mode in the options can't be read instead, because handshakes write it under a private mutex.
func NotificationsSwitch(client redis.UniversalClient) (isOn func() bool) {
	if client == nil {
		return nil
	}
	manager := reflect.ValueOf(client).MethodByName("GetMaintNotificationsManager")
	if !manager.IsValid() {
		return nil
	}
	return func() bool { return !manager.Call(nil)[0].IsNil() }
}
