package judge

var (
	MarginError = (*Coverage).marginError
	Forgets     = forgets
)
