package sqlhost

// The tests of folders start the servers of dialects, so they lie outside this package.

const Home = serverHome

var CheckTemp = checkTemp
