package overlay

// processes returns the edits that matter only in a program with package variables of its own. The wrapper in the
// folder prepare lists those, and the runtime exchanges them.
func processes() []purpose {
	const env, sql, group, owned = "os/env.go", "database/sql/sql.go", "sync/waitgroup.go", "ownEnvironment() != nil"
	environment := func(function, code string) edit { return after(env, "\nfunc "+function+"(...{", owned, code) }
	return []purpose{{
		// Only a build with the wrapper has packages, so these have no switch. internal/testkit/application tests them.
		"A goroutine of a real init function must not run while its variables are a program's.",
		"TestOwnVariables", []edit{
			{"runtime/proc.go", "\tnewg.parentGoid = callergp.goid", "@; newg.sim.descent = machineDescent(callergp)"},
			{"runtime/proc.go", "\n\tif sched.disable.user && !schedEnabled(gp) {", "if machineHolds(gp) { goto top };@"},
			// These two send it there after a system call.
			{"runtime/proc.go", "\n\t\tif sched.disable.user && !schedEnabled(gp) {", "@ Gosched() } else if gp.mayBeHeld() {"},
			{"runtime/proc.go", "\n\tif schedEnabled(gp) {", "\n\tif schedEnabled(gp) && !(gp.mayBeHeld() && gp.mustBeHeld()) {"},
		},
	}, {
		"The test's flags are parsed, although those of a program may not be.",
		"TestOwnFlags", []edit{
			before("testing/testing.go", `panic("testing: Short called before Parse")`, "onMachine()", "return *short"),
			before("testing/testing.go", `panic("testing: Verbose called before Parse")`, "onMachine()", "return chatty.on"),
		},
	}, {
		"A WaitGroup in a package variable has one address in all programs.",
		"TestOwnWaitGroup", []edit{
			{group, "runtime_Semrelease(&wg.sema", "runtime_Semrelease(wg.semaphore($on)"},
			{group, "runtime_SemacquireWaitGroup(&wg.sema", "runtime_SemacquireWaitGroup(wg.semaphore($on)"},
		},
	}, {
		"A program has its own environment.",
		"TestOwnEnvironment", []edit{
			// These two come after the call with which go test notes the variable for its cache.
			before(env, "v, _ := syscall.Getenv(key)", owned, "v, _ := ownEnvironment().Lookup(key); return v"),
			before(env, "return syscall.Getenv(key)", owned, "return ownEnvironment().Lookup(key)"),
			environment("Setenv", "return setOwnEnvironment(key, value)"),
			environment("Unsetenv", "ownEnvironment().Unset(key); return nil"),
			environment("Clearenv", "ownEnvironment().Clear(); return"),
			environment("Environ", "return ownEnvironment().List()"),
		},
	}, {
		"What a program prints goes into the trace.",
		"TestOwnOutput", []edit{entry("os/file.go", "(f *File) Write", "if f.printsOnMachine(b) { return len(b), nil }")},
	}, {
		"A program registers its drivers again, and needs those of shared packages too.",
		"TestOwnDrivers", []edit{
			{sql, "if _, dup := drivers[name]; dup {", "drivers := drivers; if $on { drivers = driversToChange() }; @"},
			before(sql, "return slices.Sorted(maps.Keys(drivers))", "onMachine()", "return slices.Sorted(maps.Keys(driversToUse()))"),
			after(sql, "driveri, ok := drivers[driverName]", "onMachine()", "driveri, ok = driversToUse()[driverName]"),
		},
	}}
}
