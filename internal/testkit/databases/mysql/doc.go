// Package mysql tests package simmysql through real drivers, which the main module does not require.
package mysql
