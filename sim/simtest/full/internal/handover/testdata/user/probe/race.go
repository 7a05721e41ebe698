//go:build race

package probe

func init() { tag = "race" }
