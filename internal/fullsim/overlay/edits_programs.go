package overlay

// programs returns the edits that matter only on a machine that has a program: see runtimehook.Machine.
func programs() []purpose {
	const (
		mutex, rw, times = "sync/mutex.go", "sync/rwmutex.go", "time/time.go"
		locks            = "machineLocks(sys.GetCallerPC())"
	)
	compares := func(method string) edit {
		return after(times, "\nfunc (t Time) "+method+"(...{", "apart(t, u)", "t.stripMono()")
	}
	return []purpose{{
		// These come after the other edits of the same functions, so their code comes first.
		"The seed may switch goroutines before a mutex is locked.",
		"TestSwitchAtMutex", []edit{
			imports(mutex, "internal/sync", "internal/runtime/sys"),
			imports(rw, "internal/race", "internal/runtime/sys"),
			entry(mutex, "(m *Mutex) Lock", locks),
			entry(rw, "(rw *RWMutex) Lock", locks),
			entry(rw, "(rw *RWMutex) RLock", locks),
		},
	}, {
		"Times from two programs compare by their wall clocks, as after a trip through a database.",
		"TestTimesOfTwoPrograms", []edit{
			field("time/zoneinfo.go", "cacheZone  *zone", "program int; standsFor *Location"),
			before(times, "return Time{hasMonotonic | uint64(sec)<<nsecShift | uint64(nsec), mono, Local}", "true",
				"return Time{hasMonotonic | uint64(sec)<<nsecShift | uint64(nsec), mono, localOfCaller()}"),
			compares("After"), compares("Before"), compares("Compare"), compares("Equal"), compares("Sub"),
			after(times, "\nfunc (t *Time) stripMono(...{", "true", "t.loc = t.loc.real()"),
			after(times, "\nfunc (t Time) Location(...{", "true", "t.loc = t.loc.real()"),
			after("time/zoneinfo.go", "\nfunc (l *Location) get(...{", "true", "l = l.real()"),
		},
	}, {
		"A generator that is older than the run has a state that depends on earlier runs.",
		"TestInheritedGenerators", generators(),
	}}
}

// generators returns the edits with which each generator notes when it was seeded, and asks the machine if that was
// before the run.
func generators() []edit {
	const (
		v1, source  = "math/rand/rand.go", "math/rand/rng.go"
		pcg, chacha = "math/rand/v2/pcg.go", "math/rand/v2/chacha8.go"
		era, draws  = "era uint64", "return machineGenerate()"
	)
	seeds := func(file, method, name string) edit {
		return after(file, "\nfunc "+method+"(...{", "true", name+".era = machineEra()")
	}
	replaces := func(file, method, era, code string) edit {
		return after(file, "\nfunc "+method+"(...{", "machineInherits("+era+")", code)
	}
	// Read keeps some bytes for its next call.
	fills := func(name string) string {
		return "for i := range p { p[i] = byte(" + name + ".Uint64()) }; return len(p), nil"
	}
	return []edit{
		field(source, "vec  [rngLen]int64", era),
		seeds(source, "(rng *rngSource) Seed", "rng"),
		replaces(source, "(rng *rngSource) Uint64", "rng.era", draws),

		field(v1, "\treadPos int8", era),
		{v1, "return &Rand{src: src, s64: s64}",
			"r := &Rand{src: src, s64: s64}; if $on { r.era = machineEra() }; return r"},
		seeds(v1, "(r *Rand) Seed", "r"),
		replaces(v1, "(r *Rand) Read", "max(r.era, 1)", fills("r")), // that of rand.Read is not made by New

		field(pcg, "\tlo uint64", era),
		{pcg, "return &PCG{seed1, seed2}", "p := &PCG{hi: seed1, lo: seed2}; if $on { p.era = machineEra() }; return p"},
		seeds(pcg, "(p *PCG) Seed", "p"),
		seeds(pcg, "(p *PCG) UnmarshalBinary", "p"),
		replaces(pcg, "(p *PCG) Uint64", "p.era", draws),

		field(chacha, "state chacha8rand.State", era),
		after(chacha, "c := new(ChaCha8)", "true", "c.era = machineEra()"),
		seeds(chacha, "(c *ChaCha8) Seed", "c"),
		seeds(chacha, "(c *ChaCha8) UnmarshalBinary", "c"),
		replaces(chacha, "(c *ChaCha8) Uint64", "c.era", draws),
		replaces(chacha, "(c *ChaCha8) Read", "c.era", fills("c")),
	}
}
