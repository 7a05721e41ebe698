package script

import (
	"fmt"
	"math"
	"math/bits"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// openBit returns the library "bit", which works on 32 bits and returns signed numbers.
func (in *Interpreter) openBit() *lua.LTable {
	return in.table(functions{
		"tobit":   unary(func(a uint32) uint32 { return a }),
		"bnot":    unary(func(a uint32) uint32 { return ^a }),
		"bswap":   unary(bits.ReverseBytes32),
		"band":    fold(func(a, b uint32) uint32 { return a & b }),
		"bor":     fold(func(a, b uint32) uint32 { return a | b }),
		"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shift(func(a uint32, n int) uint32 { return a << n }),
		"rshift":  shift(func(a uint32, n int) uint32 { return a >> n }),
		"arshift": shift(func(a uint32, n int) uint32 { return uint32(int32(a) >> n) }),
		"rol":     shift(bits.RotateLeft32),
		"ror":     shift(func(a uint32, n int) uint32 { return bits.RotateLeft32(a, -n) }),
		"tohex":   toHex,
	})
}

func checkBits(l *lua.LState, i int) uint32 {
	whole := math.RoundToEven(float64(l.CheckNumber(i)))
	return uint32(truncate(lua.LNumber(whole)))
}

func signed(a uint32) lua.LNumber { return lua.LNumber(int32(a)) }

func unary(op func(uint32) uint32) lua.LGFunction {
	return func(l *lua.LState) int { return result(l, signed(op(checkBits(l, 1)))) }
}

func shift(op func(uint32, int) uint32) lua.LGFunction {
	return func(l *lua.LState) int { return result(l, signed(op(checkBits(l, 1), int(checkBits(l, 2)%32)))) }
}

func fold(op func(a, b uint32) uint32) lua.LGFunction {
	return func(l *lua.LState) int {
		a := checkBits(l, 1)
		for i := 2; i <= l.GetTop(); i++ {
			a = op(a, checkBits(l, i))
		}
		return result(l, signed(a))
	}
}

func toHex(l *lua.LState) int {
	text, digits := fmt.Sprintf("%08x", checkBits(l, 1)), l.OptInt(2, 8)
	if digits < 0 {
		text, digits = strings.ToUpper(text), -digits
	}
	return result(l, lua.LString(text[max(0, 8-digits):]))
}
