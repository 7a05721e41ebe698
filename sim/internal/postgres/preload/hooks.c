// This library is preloaded into an unmodified PostgreSQL. It gives a backend the clocks, alarms, signals, process ID and
// randomness of the simulation, and lets it run only when the simulator says so. Other processes of the server stay real.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

// These are as in memory_linux.go. The process IDs are above all real ones.
enum { SLOTS = 102, FIRST_PID = 5000000, REAL_BACKEND = -1, MIGRATION = -2 };
static const int64_t NEVER = INT64_MAX, MILLISECOND = 1000000, SECOND = 1000000000;

struct slot {
	uint64_t signals; // that wait for the backend's turn
	uint64_t random;
	int64_t wake; // when it needs its next turn, on the monotonic clock
};

static struct memory {
	int64_t loaded, wall, mono;
	int64_t next; // what the next connection gets: the number of a slot, REAL_BACKEND or MIGRATION
	uint64_t migration_random;
	struct slot slots[SLOTS];
} *memory;

static int64_t accepted = REAL_BACKEND; // in the postmaster, until it has forked
static struct slot *slot;               // of a backend that takes turns
static uint64_t *random_state;          // of such a backend, or of a migration's, which has only the clocks and this
static int gate;                        // its connection to the simulator
static int64_t alarm_at = INT64_MAX;
static void (*flush_statistics)(void);

// REAL is the function that one of these hides.
#define REAL(f) ({ static __typeof__(f) *found; found ? found : (found = dlsym(RTLD_NEXT, #f)); })

static void after_fork_in_parent(void) { accepted = REAL_BACKEND; }

static void after_fork_in_child(void) {
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	int64_t role = accepted;
	accepted = REAL_BACKEND;
	if (role == MIGRATION) {
		random_state = &memory->migration_random;
	} else if (role != REAL_BACKEND) {
		struct sockaddr_un address = {AF_UNIX, "../../gate"};
		gate = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (connect(gate, (struct sockaddr *)&address, sizeof address) != 0) _exit(1);
		slot = &memory->slots[role];
		random_state = &slot->random;
		flush_statistics = dlsym(RTLD_DEFAULT, "pgstat_force_next_flush");
	}
}

__attribute__((constructor)) static void load(void) {
	const char *path = getenv("DRIFTLOCK_MEMORY");
	int file = path ? open(path, O_RDWR) : -1;
	memory = mmap(0, sizeof *memory, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (memory == MAP_FAILED) abort();
	close(file);
	memory->loaded = 1;
	prctl(PR_SET_PDEATHSIG, SIGKILL); // whichever process is killed, none below it is left
	pthread_atfork(0, after_fork_in_parent, after_fork_in_child);
}

// A segment that is marked for removal goes with its last process, however that ends.
void *shmat(int id, const void *address, int flags) {
	struct shmid_ds segment;
	void *attached = REAL(shmat)(id, address, flags);
	if (attached != (void *)-1 && !REAL(shmctl)(id, IPC_STAT, &segment) && segment.shm_cpid == getpid()) REAL(shmctl)(id, IPC_RMID, 0);
	return attached;
}

int shmctl(int id, int command, struct shmid_ds *state) { return command == IPC_RMID ? 0 : REAL(shmctl)(id, command, state); }

// initdb wants a name for its user ID, which may have none.
struct passwd *getpwuid(uid_t id) {
	static struct passwd nameless = {.pw_name = "simpg", .pw_dir = "/nonexistent"};
	struct passwd *account = REAL(getpwuid)(id);
	return account ? account : &nameless;
}

int accept(int listener, __SOCKADDR_ARG from, socklen_t *length) {
	int connection = REAL(accept)(listener, from, length);
	accepted = connection < 0 ? REAL_BACKEND : memory->next;
	return connection;
}

// await_turn tells the simulator that the backend waits, and returns when it may run again.
static void await_turn(int timeout_ms) {
	int64_t timeout = timeout_ms < 0 ? NEVER : memory->mono + timeout_ms * MILLISECOND;
	slot->wake = timeout < alarm_at ? timeout : alarm_at;
	char byte = 0;
	ssize_t got = send(gate, &byte, 1, MSG_NOSIGNAL);
	do got = read(gate, &byte, 1);
	while (got < 0 && errno == EINTR);
	if (got <= 0) { // the simulator is gone, so the backend must be able to see the server end
		slot = 0, random_state = 0;
		return;
	}
	uint64_t signals = __atomic_exchange_n(&slot->signals, 0, __ATOMIC_SEQ_CST);
	if (memory->mono >= alarm_at) signals |= 1ULL << SIGALRM;
	if (signals >> SIGALRM & 1) alarm_at = NEVER;
	for (int number = 1; number < 32; number++)
		if (signals >> number & 1 && number != SIGURG) raise(number); // that one only wakes a latch
}

// Each wait of a backend comes here: for its client, a lock, a notification or pg_sleep.
int epoll_wait(int epoll, struct epoll_event *events, int most, int timeout_ms) {
	int ready = REAL(epoll_wait)(epoll, events, most, slot ? 0 : timeout_ms);
	if (ready != 0 || timeout_ms == 0 || !random_state) return ready;
	if (!slot) { // the clocks of a migration stand still, except while it sleeps
		memory->wall += timeout_ms * MILLISECOND, memory->mono += timeout_ms * MILLISECOND;
		return 0;
	}
	await_turn(timeout_ms);
	errno = EINTR; // so the caller looks at its latch and its clock, and comes again
	return -1;
}

// A signal to another backend waits for that one's turn.
int kill(pid_t pid, int number) {
	int n = abs(pid) - FIRST_PID;
	if (n < 0 || n >= SLOTS) return REAL(kill)(pid, number);
	if (number == 0) return 0;
	if (&memory->slots[n] == slot) return raise(number);
	__atomic_or_fetch(&memory->slots[n].signals, 1ULL << number, __ATOMIC_SEQ_CST);
	return 0;
}

pid_t getpid(void) { return slot ? FIRST_PID + (slot - memory->slots) : REAL(getpid)(); }

int setitimer(__itimer_which_t which, const struct itimerval *value, struct itimerval *old) {
	if (!slot) return REAL(setitimer)(which, value, old);
	int64_t wait = value->it_value.tv_sec * SECOND + value->it_value.tv_usec * 1000;
	alarm_at = wait ? memory->mono + wait : NEVER;
	return 0;
}

int gettimeofday(struct timeval *now, void *zone) {
	if (!random_state) return REAL(gettimeofday)(now, zone);
	if (flush_statistics) flush_statistics(); // or it sets an alarm for that, at a time that depends on earlier runs
	*now = (struct timeval){memory->wall / SECOND, memory->wall % SECOND / 1000};
	return 0;
}

int clock_gettime(clockid_t id, struct timespec *now) {
	if (!random_state) return REAL(clock_gettime)(id, now);
	int64_t reading = id == CLOCK_REALTIME ? memory->wall : memory->mono;
	*now = (struct timespec){reading / SECOND, reading % SECOND};
	return 0;
}

// PostgreSQL takes UUIDs and the seeds of its generators from this function of OpenSSL.
int RAND_bytes(unsigned char *bytes, int length) {
	if (!random_state) return REAL(RAND_bytes)(bytes, length);
	for (int i = 0; i < length; i++) {
		*random_state = *random_state * 6364136223846793005u + 1442695040888963407u;
		bytes[i] = *random_state >> 56;
	}
	return 1;
}

// The extension uuid-ossp uses this function of libuuid.
void uuid_generate_random(unsigned char *bytes) {
	RAND_bytes(bytes, 16);
	bytes[6] = (bytes[6] & 0x0f) | 0x40, bytes[8] = (bytes[8] & 0x3f) | 0x80;
}
