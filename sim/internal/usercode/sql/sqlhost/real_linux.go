package sqlhost

import (
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// This file waits for the server. It uses package unix, whose calls stay real in a run.

// A Descriptor is that of a socket or pipe that blocks.
type Descriptor int

// Dial returns -1 with an error.
func Dial(socket string) (Descriptor, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	if _, err := retry(func() (int, error) { return 0, unix.Connect(fd, &unix.SockaddrUnix{Name: socket}) }); err != nil {
		unix.Close(fd)
		return -1, err
	}
	return Descriptor(fd), nil
}

func (d Descriptor) Read(b []byte) (int, error) {
	n, err := retry(func() (int, error) { return unix.Read(int(d), b) })
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return max(n, 0), err
}

// Write is only for a socket.
func (d Descriptor) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		n, err = retry(func() (int, error) { return unix.SendmsgN(int(d), b[written:], nil, nil, unix.MSG_NOSIGNAL) })
		written += max(n, 0)
	}
	return written, err
}

func (d Descriptor) Close() error { return unix.Close(int(d)) }

// realSleep may be cut short by a signal.
func realSleep(d time.Duration) { unix.Nanosleep(new(unix.NsecToTimespec(int64(d))), nil) }

// retry repeats a system call that a signal has interrupted.
func retry(call func() (int, error)) (int, error) {
	for {
		if n, err := call(); err != unix.EINTR {
			return n, err
		}
	}
}
