package judge

var MarginError = (*Coverage).marginError
