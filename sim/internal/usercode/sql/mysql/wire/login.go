package wire

import (
	"errors"
	"slices"
)

// These are capabilities of clients and servers.
const (
	longPassword     = 1 << 0
	withDatabase     = 1 << 3
	compression      = 1 << 5
	protocol41       = 1 << 9
	tls              = 1 << 11
	secureConnection = 1 << 15
	multiStatements  = 1 << 16
	multiResults     = 1 << 17
	pluginAuth       = 1 << 19
	connectAttrs     = 1 << 20
	longProof        = 1 << 21
	sessionTracking  = 1 << 23
	noEOF            = 1 << 24
	optionalMetadata = 1 << 25
	zstd             = 1 << 26
	queryAttributes  = 1 << 27

	// variants would each give the protocol another form.
	variants = compression | tls | sessionTracking | noEOF | optionalMetadata | zstd | queryAttributes
)

// ReadGreeting takes the variants of the protocol out of a server's first packet, and returns its plugin for authentication.
func ReadGreeting(p Packet) (plugin string, err error) {
	const version = 10
	r := p.body()
	if p.first() == markError {
		return "", readError(r)
	}
	r.terminated() // the versions
	r.take(4 + 9)  // the connection's ID, and the start of the challenge
	low, _, high, challenge := r.take(2), r.take(3), r.take(2), int(r.number(1))
	clear(r.take(10)) // MariaDB's own capabilities
	r.take(max(13, challenge-8))
	if plugin = r.terminated(); p.first() != version || plugin == "" {
		return "", errors.New("the server's greeting has an unknown form")
	}
	le.PutUint16(low, le.Uint16(low)&^(variants&0xffff))
	le.PutUint16(high, le.Uint16(high)&^(variants>>16))
	return plugin, nil
}

// A Login is what a client asks for in its first packet, apart from its account.
type Login struct {
	Database     string
	capabilities uint32
	collation    byte
}

// OwnLogin returns that of the simulator's own connections.
func OwnLogin(database string) Login {
	const utf8mb4 = 45
	return Login{database, multiStatements | multiResults, utf8mb4}
}

// ReadLogin reads one.
func ReadLogin(p Packet) (Login, error) {
	r := p.body()
	l := Login{capabilities: uint32(r.number(4))}
	r.take(4)
	l.collation = byte(r.number(1))
	r.take(23)
	if len(r) == 0 || l.capabilities&protocol41 == 0 {
		return l, errors.New("a client has asked for TLS, or does not speak the protocol of MySQL")
	}
	r.terminated() // the user
	r.text()       // the proof of its password
	if l.capabilities&withDatabase != 0 {
		l.Database = r.terminated()
	}
	return l, nil
}

// Packet returns the login for root, who has no password.
func (l Login) Packet(plugin string) Packet {
	const needed = longPassword | withDatabase | protocol41 | secureConnection | pluginAuth
	capabilities := l.capabilities&^(variants|connectAttrs|longProof) | needed
	head := append(le.AppendUint32(le.AppendUint32(nil, capabilities), 0), l.collation)
	return newPacket(1, slices.Concat(head, make([]byte, 23), []byte("root\x00\x00"+l.Database+"\x00"+plugin+"\x00")))
}
