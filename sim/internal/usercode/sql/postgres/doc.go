// Package postgres is the dialect of package sqlhost for PostgreSQL. Its backends are processes.
package postgres
