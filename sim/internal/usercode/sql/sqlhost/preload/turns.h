// This begins the library that is preloaded into each server. It has what a backend needs to take turns with the simulator,
// whether it is a process or a thread.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

// These are as in memory_linux.go and mailbox_linux.go.
enum { SLOTS = 101, CHECK_SLOT = 0, FIRST_ID = 5000001, REAL_BACKEND = -1, MIGRATION = -2, ADMIN_BACKEND = -3 };
static const int64_t NEVER = INT64_MAX, MICROSECOND = 1000, MILLISECOND = 1000000, SECOND = 1000000000;

struct mailbox {
	int64_t from, to; // the unread bytes
	char bytes[16 << 10];
};

struct slot {
	uint64_t signals; // that wait for the backend's turn
	uint64_t random;
	int64_t wake; // when it needs its next turn, on the monotonic clock
	int64_t id;   // of its process or its connection
	int64_t commits; // it is about to, and waits until the simulator has cleared this
	int64_t question; // of the simulator, for one turn; the backend replaces it with the answer
	int64_t hung_up; // the client has closed the connection
	int64_t queued;  // how many of its bytes wait for room in the mailbox
	struct mailbox in, out;
};

static struct memory {
	int64_t loaded;
	int64_t wall, mono, shown, host_wall, started;
	int64_t epoch; // the server's monotonic clock is this much ahead of mono
	int64_t next; // what the next connection gets: the number of a slot, REAL_BACKEND, MIGRATION or ADMIN_BACKEND
	uint64_t migration_random;
	struct slot helper, slots[SLOTS];
} *memory;

static __thread struct slot *slot;        // of a backend that takes turns
static __thread uint64_t *random_state;   // of such a backend, or of a migration's, which has only the clocks and this
static __thread int wake_pipe, rest_pipe; // on which a backend gets its turn, and ends it
static __thread int client = -1;          // the socket that its mailboxes replace

// REAL is the function that one of these hides.
#define REAL(f) ({ static __typeof__(f) *found; found ? found : (found = dlsym(RTLD_NEXT, #f)); })

static void map_memory(void) {
	const char *path = getenv("DRIFTLOCK_MEMORY");
	int file = path ? open(path, O_RDWR) : -1;
	memory = mmap(0, sizeof *memory, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (memory == MAP_FAILED) abort();
	close(file);
	memory->loaded = 1;
	prctl(PR_SET_PDEATHSIG, SIGKILL); // whichever process is killed, none below it is left
}

// open_pipes sends the simulator its ends of the two pipes. See turns_linux.go.
static void open_pipes(void) {
	struct sockaddr_un address = {AF_UNIX, "../../gate"};
	int gate = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (connect(gate, (struct sockaddr *)&address, sizeof address) != 0) _exit(1);
	int wake[2], rest[2];
	if (pipe2(wake, O_CLOEXEC) != 0 || pipe2(rest, O_CLOEXEC) != 0) _exit(1);
	wake_pipe = wake[0];
	rest_pipe = rest[1];

	int far_ends[] = {wake[1], rest[0]};
	union { char room[CMSG_SPACE(sizeof far_ends)]; struct cmsghdr header; } control = {0};
	control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof far_ends), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
	memcpy(control.room + CMSG_LEN(0), far_ends, sizeof far_ends);
	struct iovec one_byte = {"", 1};
	struct msghdr message = {.msg_iov = &one_byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
	if (sendmsg(gate, &message, MSG_NOSIGNAL) != 1) _exit(1);
	close(far_ends[0]);
	close(far_ends[1]);
	close(gate);
}

// rest tells the simulator that the backend waits until a time at most. It returns true when the backend may run again, and
// false if the simulator is gone.
static bool rest(int64_t wake) {
	slot->wake = wake;
	char byte = 0;
	ssize_t got = write(rest_pipe, &byte, 1); // the server ignores SIGPIPE
	do got = read(wake_pipe, &byte, 1);
	while (got < 0 && errno == EINTR);
	return got > 0;
}

static size_t smaller(size_t a, size_t b) { return a < b ? a : b; }
static size_t unread(const struct mailbox *m) { return m->to - m->from; }
static size_t room(const struct mailbox *m) { return sizeof m->bytes - m->to; }
static bool is_readable(void) { return unread(&slot->in) > 0 || (slot->hung_up && slot->queued == 0); }

// read_mailbox is recv on a socket that does not block.
static ssize_t read_mailbox(void *bytes, size_t most) {
	if (!is_readable()) return errno = EAGAIN, -1;
	size_t n = smaller(most, unread(&slot->in));
	memcpy(bytes, slot->in.bytes + slot->in.from, n);
	slot->in.from += n;
	return n;
}

// write_mailbox is send on a socket that does not block.
static ssize_t write_mailbox(const void *bytes, size_t most) {
	if (room(&slot->out) == 0) return errno = EAGAIN, -1;
	size_t n = smaller(most, room(&slot->out));
	memcpy(slot->out.bytes + slot->out.to, bytes, n);
	slot->out.to += n;
	return n;
}

// A server that was built with _FORTIFY_SOURCE may call this function in place of recv.
ssize_t __recv_chk(int socket, void *bytes, size_t most, size_t size, int flags) {
	if (most > size) abort();
	return recv(socket, bytes, most, flags);
}

// Servers take random bytes and the seeds of their generators from this function of OpenSSL.
int RAND_bytes(unsigned char *bytes, int length) {
	if (!random_state) return REAL(RAND_bytes)(bytes, length);
	for (int i = 0; i < length; i++) {
		*random_state = *random_state * 6364136223846793005u + 1442695040888963407u;
		bytes[i] = *random_state >> 56;
	}
	return 1;
}

// make_uuid writes one of version 1, with the time of day, and with random bytes for the clock sequence and the node.
static void make_uuid(unsigned char *bytes) {
	const uint64_t since_1582 = 122192928000000000;
	struct timeval now;
	gettimeofday(&now, 0);
	uint64_t time = since_1582 + (now.tv_sec * SECOND + now.tv_usec * MICROSECOND) / 100;
	const int shifts[] = {24, 16, 8, 0, 40, 32, 56, 48};
	RAND_bytes(bytes, 16);
	for (int i = 0; i < 8; i++) bytes[i] = time >> shifts[i];
	bytes[6] |= 0x10, bytes[8] = (bytes[8] & 0x3f) | 0x80, bytes[10] |= 0x01;
}
