// Package libraries runs GORM and River, unmodified, against a simulated PostgreSQL host.
package libraries
