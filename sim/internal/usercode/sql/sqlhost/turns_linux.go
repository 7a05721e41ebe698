package sqlhost

import (
	"errors"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// turns are the two pipes on which a backend gets its turn and ends it, with one byte each. A socket would cost more
// context switches, because each read of it wakes the writer too.
type turns struct{ wake, rest Descriptor }

var noTurns = turns{-1, -1}

// acceptTurns waits for the pipes of a new backend, unless the server drops the connection on socket.
func acceptTurns(listener int, socket Descriptor) (turns, error) {
	events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}, {Fd: int32(socket), Events: unix.POLLIN}}
	if _, err := retry(func() (int, error) { return unix.Poll(events, -1) }); err != nil {
		return noTurns, err
	}
	if events[0].Revents == 0 {
		return noTurns, errors.New("it has started no backend")
	}
	gate, err := retry(func() (int, error) {
		fd, _, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
		return fd, err
	})
	if err != nil {
		return noTurns, err
	}
	defer unix.Close(gate)
	return receiveTurns(gate)
}

func receiveTurns(gate int) (turns, error) {
	const pipes, sizeOfInt = 2, 4
	control := make([]byte, unix.CmsgSpace(pipes*sizeOfInt))
	length, err := retry(func() (int, error) {
		_, length, _, _, err := unix.Recvmsg(gate, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
		return length, err
	})
	if err != nil {
		return noTurns, err
	}
	var fds []int // stays empty after an error
	if messages, _ := unix.ParseSocketControlMessage(control[:length]); len(messages) == 1 {
		fds, _ = unix.ParseUnixRights(&messages[0])
	}
	if len(fds) != pipes {
		for _, fd := range fds {
			unix.Close(fd)
		}
		return noTurns, errors.New("the pipes of its new backend have not arrived (are too many files open?)")
	}
	return turns{wake: Descriptor(fds[0]), rest: Descriptor(fds[1])}, nil
}

// give lets the backend run. The pipe is empty, so the write does not block. If it fails, awaitRest does too.
func (t turns) give() {
	var turn byte
	unix.RawSyscall(unix.SYS_WRITE, uintptr(t.wake), uintptr(unsafe.Pointer(&turn)), 1)
}

// awaitRest returns true when the backend waits for its next turn, and false when it has exited.
func (t turns) awaitRest() bool {
	// Most turns take microseconds. A raw call hides that wait from Go's runtime, which would hand the processor to
	// another thread and back. The runtime's signal for preemption still ends it.
	event := unix.PollFd{Fd: int32(t.rest), Events: unix.POLLIN}
	limit := unix.NsecToTimespec(int64(20 * time.Millisecond))
	unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&event)), 1, uintptr(unsafe.Pointer(&limit)), 0, 0, 0)

	n, _ := t.rest.Read(make([]byte, 1))
	return n > 0
}

func (t turns) close() {
	t.wake.Close()
	t.rest.Close()
}
