package script

import (
	"crypto/sha1"
	"encoding/hex"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	"driftlock/sim/internal/usercode/redis/resp"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/parse"
)

// A Script is compiled Lua.
type Script struct {
	Hash      string
	Flagged   bool // it begins with "#!lua"
	ReadOnly  bool // it has the flag no-writes
	NoCluster bool // it has the flag no-cluster
	CrossSlot bool // it has the flag allow-cross-slot-keys
	proto     *lua.FunctionProto
}

// Hash returns the name under which Redis knows a script.
func Hash(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// compiled has the first scripts of the process, by their text, because each run sends the same. A Script never changes.
var (
	compiled      sync.Map
	compiledBytes atomic.Int64
)

const maxCompiledBytes = 1 << 20

// Compile returns a script, or the error reply.
func Compile(text string) (*Script, resp.Error) {
	if known, ok := compiled.Load(text); ok {
		return known.(*Script), ""
	}
	s, bad := compile(text)
	if s != nil && compiledBytes.Add(int64(len(text))) <= maxCompiledBytes {
		compiled.Store(text, s)
	}
	return s, bad
}

func compile(text string) (*Script, resp.Error) {
	s := &Script{Hash: Hash(text), Flagged: strings.HasPrefix(text, "#!")}
	if s.Flagged {
		end := strings.IndexByte(text, '\n')
		if end < 0 {
			return nil, "ERR Invalid script shebang"
		}
		if bad := s.readShebang(strings.Fields(text[:end])); bad != "" {
			return nil, bad
		}
		text = text[end:]
	}
	chunk, err := parse.Parse(strings.NewReader(text), "user_script")
	if err == nil {
		rewrite(reflect.ValueOf(chunk))
		s.proto, err = lua.Compile(chunk, "user_script")
	}
	if err != nil {
		return nil, resp.Errorf("Error compiling script (new function): %s", strings.TrimSpace(err.Error()))
	}
	s.proto.IsVarArg &^= lua.VarArgNeedsArg // each call would build a table "arg", which a main chunk cannot name
	return s, ""
}

func (s *Script) readShebang(words []string) resp.Error {
	if words[0] != "#!lua" {
		return resp.Errorf("Unexpected engine in script shebang: %s", words[0])
	}
	for _, word := range words[1:] {
		flags, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return resp.Errorf("Unknown lua shebang option: %s", word)
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				s.ReadOnly = true
			case "no-cluster":
				s.NoCluster = true
			case "allow-cross-slot-keys":
				s.CrossSlot = true
			case "", "allow-oom", "allow-stale":
			default:
				return resp.Errorf("Unexpected flag in script shebang: %s", flag)
			}
		}
	}
	return ""
}
