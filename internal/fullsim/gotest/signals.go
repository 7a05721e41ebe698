package gotest

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// RunWithSignals runs a command, and passes on the signals that would end this program before it.
func RunWithSignals(cmd *exec.Cmd) error {
	return runAndForward(cmd, func(s os.Signal) { cmd.Process.Signal(s) }) // it may have ended
}

// RunGo is RunWithSignals for the go command. SIGTERM and SIGHUP end that without its tests and compilers, so they get those
// signals too.
//
// They get SIGINT only if they are still running after interruptDelay. If it comes from Ctrl-C, they have it already, and a
// second one would end a test before it has printed what it has found.
//
// A process group would be simpler, but would hide them from Ctrl-Z, and from a CI system that kills this program's group.
func RunGo(cmd *exec.Cmd) error { return runGo(cmd, interruptDelay) }

// interruptDelay is longer than an interrupted test waits for its workers.
const interruptDelay = 15 * time.Second

func runGo(cmd *exec.Cmd, delay time.Duration) error {
	var interrupt *time.Timer
	err := runAndForward(cmd, func(s os.Signal) {
		targets := []*os.Process{cmd.Process}
		switch {
		case s == syscall.SIGTERM || s == syscall.SIGHUP:
			targets = append(targets, childrenOf(cmd.Process.Pid)...)
		case s == os.Interrupt && interrupt == nil:
			interrupt = time.AfterFunc(delay, func() { signalAll(childrenOf(cmd.Process.Pid), s) })
		}
		signalAll(targets, s)
	})
	if interrupt != nil {
		interrupt.Stop()
	}
	return err
}

func signalAll(processes []*os.Process, s os.Signal) {
	for _, p := range processes {
		p.Signal(s) // it may have ended
	}
}

func runAndForward(cmd *exec.Cmd, forward func(os.Signal)) error {
	signals, stop := catchSignals()
	if err := cmd.Start(); err != nil {
		stop()
		return err
	}
	forwarded := make(chan struct{})
	go func() {
		defer close(forwarded)
		for s := range signals {
			forward(s)
		}
	}()
	err := cmd.Wait()
	stop()
	<-forwarded // or this program might end before the children of the command have their signal
	return err
}

// childrenOf asks /proc, or pgrep on a system without it. It finds none on a system that has neither.
func childrenOf(pid int) (children []*os.Process) {
	parent := strconv.Itoa(pid)
	var ids []string
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := os.ReadFile(file) // the process may have ended
		if strings.Contains(string(status), "\nPPid:\t"+parent+"\n") {
			ids = append(ids, filepath.Base(filepath.Dir(file)))
		}
	}
	if files == nil {
		out, _ := exec.Command("pgrep", "-P", parent).Output() // it fails if there is no child
		ids = strings.Fields(string(out))
	}
	for _, id := range ids {
		n, err := strconv.Atoi(id)
		if err != nil {
			continue
		}
		if child, err := os.FindProcess(n); err == nil {
			children = append(children, child)
		}
	}
	return children
}

// catchSignals keeps signals from ending this program until stop is called. If one did end it, "go tool" would exit with 0,
// which looks like a pass.
func catchSignals() (_ <-chan os.Signal, stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	return signals, func() {
		signal.Stop(signals)
		close(signals)
	}
}
