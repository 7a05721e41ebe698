// Package prose has the helpers with which reports and summaries lay out their rows and write their numbers.
package prose
