// With this library in LD_PRELOAD, the wall clock of one process shows the time in the file $DRIFTLOCK_CLOCK_FILE:
// Unix nanoseconds, as one int64. Redis reads the time for expiry with gettimeofday. Its timers use the monotonic
// clock, which goes on.
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

static int64_t read_clock(void) {
  const char *path = getenv("DRIFTLOCK_CLOCK_FILE");
  int file = path ? open(path, O_RDONLY) : -1;
  int64_t now;
  ssize_t length = read(file, &now, sizeof now);
  if (length != sizeof now) {
    fputs("cannot read the time from $DRIFTLOCK_CLOCK_FILE\n", stderr);
    _exit(1);
  }
  close(file);
  return now;
}

int gettimeofday(struct timeval *restrict result, void *restrict zone) {
  int64_t now = read_clock();
  result->tv_sec = now / 1000000000;
  result->tv_usec = now % 1000000000 / 1000;
  if (zone) memset(zone, 0, sizeof(struct timezone));
  return 0;
}
