package space

// String returns the name and the description of the space.
//
// Deprecated: Use [Space.Name] and [Space.About].
func (sp Space) String() string { return sp.Name() + ": " + sp.About() }
