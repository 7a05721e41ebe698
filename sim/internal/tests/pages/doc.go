// Package pages tests, in a browser, the pages that a user's tests write.
package pages
