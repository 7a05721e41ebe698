package wire

import (
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
)

// A Startup is a packet with which a client begins. It has no kind.
type Startup struct {
	code int
	body []byte
}

const (
	version3      = 3 << 16
	cancelRequest = 80877102
	sslRequest    = 80877103
	gssRequest    = 80877104
)

// ReadStartup reads one.
func ReadStartup(r io.Reader) (Startup, error) {
	const longest = 10_000 // as on a server
	var head struct{ Length, Code uint32 }
	if err := binary.Read(r, binary.BigEndian, &head); err != nil {
		return Startup{}, err
	}
	if head.Length < 8 || head.Length > longest {
		return Startup{}, errors.New("invalid length of startup packet")
	}
	s := Startup{int(head.Code), make([]byte, head.Length-8)}
	_, err := io.ReadFull(r, s.body)
	return s, err
}

// WantsEncryption reports whether the server must answer with one byte, after which another Startup follows.
func (s Startup) WantsEncryption() bool { return s.code == sslRequest || s.code == gssRequest }

// Cancels returns the secret of the session whose statement is to be cancelled.
func (s Startup) Cancels() (secret uint32, ok bool) {
	r := reader{s.body}
	r.take(4)
	return uint32(r.number(4)), s.code == cancelRequest
}

// Settings are those of a session, such as "user".
type Settings map[string]string

// Settings returns those that the client asks for, without extensions of the protocol.
func (s Startup) Settings() Settings {
	settings := Settings{}
	for r := (reader{s.body}); len(r.rest) > 1; {
		if name, value := r.text(), r.text(); !strings.HasPrefix(name, "_pq_.") {
			settings[name] = value
		}
	}
	return settings
}

// Packet returns the Startup that asks for the settings. Equal settings give equal packets.
func (s Settings) Packet() []byte {
	body := string(binary.BigEndian.AppendUint32(nil, version3))
	for _, name := range slices.Sorted(maps.Keys(s)) {
		body += name + "\x00" + s[name] + "\x00"
	}
	return New(0, body+"\x00")[1:]
}
