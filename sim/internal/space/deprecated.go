package space

// String is documented in package sim.
func (sp Space) String() string { return sp.Name() + ": " + sp.About() }
