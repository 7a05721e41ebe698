package overlay

// processes returns the edits that matter only in a program with package variables of its own. The wrapper in the
// folder prepare lists those, and the runtime exchanges them.
func processes() []purpose {
	const env, sql, group, owned = "os/env.go", "database/sql/sql.go", "sync/waitgroup.go", "ownEnvironment() != nil"
	environment := func(function, code string) edit { return after(env, "\nfunc "+function+"(...{", owned, code) }
	return []purpose{{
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
