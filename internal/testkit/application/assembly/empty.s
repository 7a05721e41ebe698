// This file is enough to make the go command call the assembler.
