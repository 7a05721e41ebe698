// Package mysql is the dialect of package sqlhost for MariaDB and for Oracle's MySQL. Its backends are threads.
package mysql
