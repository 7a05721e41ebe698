//go:build extra

package probe

func init() { tag = "extra" }
