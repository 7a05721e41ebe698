// Package operations has only tests. They take the commands from docs/reference/operations.md#changing-the-servers, and
// run them and raise-tokens.sh on real Redis servers, with the redis-server and redis-cli on the PATH.
package operations
