package replay

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"driftlock/sim/replay/internal/measurement"

	"github.com/redis/go-redis/v9"
)

// server is one Redis server whose clock is measured.
type server struct {
	measurement.Server
	options *redis.Options
}

// passwordFrom is the environment variable with the password. redis-cli uses the same one.
const passwordFrom = "REDISCLI_AUTH"

// answerTimeout is how long measure waits for an answer.
const answerTimeout = 2 * time.Second

var (
	hostAndPort = regexp.MustCompile(`^([^\s:@]+|\[[^\s@]+\]):\w+$`)
	// In a URL whose password has an unescaped /, ? or #, the user would be taken for the host.
	cutPassword = regexp.MustCompile(`://[^/?#@]*:[^/?#]*[/?#].*@`)
	// The password of a URL may have commas. Any other comma separates two addresses.
	listedAddress = regexp.MustCompile(`\w+://[^/]*@[^,]*|[^,\s][^,]*`)
)

func splitAddresses(list string) []string { return listedAddress.FindAllString(list, -1) }

// newServer returns the server at HOST:PORT or at a URL. Its errors never repeat the address, in
// which a password may stand anywhere if it is malformed.
func newServer(address string) (*server, error) {
	o := &redis.Options{Addr: address}
	if strings.Contains(address, "://") {
		var err error
		if o, err = redis.ParseURL(address); err != nil || cutPassword.MatchString(address) {
			return nil, errors.New("a URL such as redis://HOST:PORT or rediss://HOST:PORT is expected; " +
				"put a password with special characters in " + passwordFrom)
		}
	} else if !hostAndPort.MatchString(address) {
		return nil, errors.New("HOST:PORT is expected, or redis://USER:PASSWORD@HOST:PORT")
	}
	if o.Password == "" {
		o.Password = os.Getenv(passwordFrom)
	}
	o.PoolSize, o.MaxRetries, o.DisableIdentity = 1, -1, true
	o.DialerRetries = 1
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = answerTimeout, answerTimeout, answerTimeout
	return &server{Server: measurement.Server{Name: o.Addr}, options: o}, nil
}

// measure asks for the time until ctx ends. Start is a reading of this machine's clock.
func (s *server) measure(ctx context.Context, start time.Time, every time.Duration) {
	client := redis.NewClient(s.options)
	defer client.Close()
	var readings []measurement.Reading
	var lastErr error
	for ctx.Err() == nil {
		var r measurement.Reading
		if r, lastErr = readServerClock(client, start); lastErr == nil {
			readings = append(readings, r)
		}
		select {
		case <-ctx.Done():
		case <-time.After(every):
		}
	}
	if len(readings) < 2 {
		s.Failed = measureProblem(lastErr)
		return
	}
	s.Estimate(readings)
	s.warnOfSteps()
	if lastErr != nil {
		s.warn("stopped answering, so its settings were not checked: %s", measureProblem(lastErr))
		return
	}
	s.inspect(context.WithoutCancel(ctx), client)
}

func readServerClock(client *redis.Client, start time.Time) (measurement.Reading, error) {
	sent := time.Since(start)
	now, err := client.Time(context.Background()).Result()
	trip := time.Since(start) - sent
	at := sent + trip/2
	return measurement.Reading{At: at, Trip: trip, Offset: now.Sub(start.Round(0).Add(at))}, err
}

func (s *server) warnOfSteps() {
	const shown = 3
	for _, step := range s.Steps[:min(shown, len(s.Steps))] {
		s.warn("its clock jumped by %v after %v: a lock server's clock must be slewed, not stepped",
			rounded(step.By), time.Duration(step.At).Round(time.Second/10))
	}
	if len(s.Steps) > shown {
		s.warn("its clock jumped %d times in all", len(s.Steps))
	}
}

// warn adds a warning, which follows the name of the server.
func (s *server) warn(format string, a ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, a...))
}

// measureProblem returns why a server whose last request ended with err could not be measured.
func measureProblem(err error) string {
	if err == nil {
		return "too few answers: measure for longer"
	}
	switch text := err.Error(); {
	case strings.HasPrefix(text, "NOAUTH"), strings.HasPrefix(text, "WRONGPASS"):
		return fmt.Sprintf("needs a password, or another one: set %s (%s)", passwordFrom, text)
	case strings.Contains(text, "i/o timeout"):
		return fmt.Sprintf("no answer within %v", answerTimeout)
	default:
		text, _, _ = strings.Cut(text, ", with args") // a server without AUTH repeats the password there
		return text
	}
}
