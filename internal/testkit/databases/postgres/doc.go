// Package postgres tests package simpg through real drivers, which the main module does not require.
package postgres
