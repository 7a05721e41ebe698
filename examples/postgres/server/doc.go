// Package server tests package simpg itself, whose own module has no driver.
package server
