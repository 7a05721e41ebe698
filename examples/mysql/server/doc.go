// Package server has the tests of package simmysql itself. They are here because they need a driver.
package server
