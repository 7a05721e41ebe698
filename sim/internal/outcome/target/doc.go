// Package target has what the aimed search and the measurement of margins both need to aim a fault. A [Run] shows calls and
// marked work, a [Target] names one call so that a fault cannot miss it, and an [Editor] adds the fault to a scenario.
// Nothing here makes a run.
package target
