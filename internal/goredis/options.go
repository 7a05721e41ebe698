// Package goredis configures go-redis alike in all supported versions. The user's go.mod chooses the version, so the
// options that only newer ones have can be named only at run time.
package goredis

import "reflect"

// SetIfSupported sets a field of a client's options, and reports whether this version of go-redis has the field.
func SetIfSupported[Options, Value any](options *Options, name string, value Value) bool {
	field := reflect.ValueOf(options).Elem().FieldByName(name)
	if field.IsValid() {
		field.Set(reflect.ValueOf(value))
	}
	return field.IsValid()
}

// DisableMaintenanceNotifications turns them off in a client's options, and reports whether this version of
// go-redis has them.
func DisableMaintenanceNotifications[Options any](options *Options) bool {
	config := reflect.ValueOf(options).Elem().FieldByName("MaintNotificationsConfig")
	if !config.IsValid() {
		return false
	}
	config.Set(reflect.New(config.Type().Elem()))
	config.Elem().FieldByName("Mode").SetString("disabled")
	return true
}
