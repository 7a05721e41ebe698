// This library is preloaded into an unmodified PostgreSQL. It gives a backend the clocks, alarms, signals, process ID and
// randomness of the simulation, and lets it run only when the simulator says so. Other processes of the server stay real.
//
// It follows sqlhost/preload/turns.h.
#include <pwd.h>
#include <sys/epoll.h>
#include <sys/shm.h>

static int64_t accepted = REAL_BACKEND; // in the postmaster, until it has forked
static int client_epoll = -1;           // the set in which it waits for that socket
static struct epoll_event client_event; // what it waits for there
static int64_t alarm_at = INT64_MAX;
static bool is_hidden; // it is one of the simulator's own

// These are the server's. They are null in other programs, which get this library too.
typedef uintptr_t sql_function(void *call);
extern struct builtin { unsigned oid; short arguments; bool strict, returns_set; const char *name; sql_function *run; }
	fmgr_builtins[] __attribute__((weak));
extern const int fmgr_nbuiltins __attribute__((weak));
extern struct { int changes, pid; } *MyBEEntry __attribute__((weak)); // the start of a row of pg_stat_activity
extern int64_t PgStartTime __attribute__((weak));
extern sql_function clock_timestamp __attribute__((weak)), timeofday __attribute__((weak));
extern volatile sig_atomic_t ProcDiePending __attribute__((weak));
extern bool proc_exit_inprogress __attribute__((weak));
void pgstat_force_next_flush(void) __attribute__((weak)), ProcessInterrupts(void) __attribute__((weak));
void RegisterXactCallback(void (*)(int, void *), void *) __attribute__((weak));
unsigned GetTopTransactionIdIfAny(void) __attribute__((weak));
size_t EstimateGUCStateSpace(void) __attribute__((weak));
void SerializeGUCState(size_t, char *) __attribute__((weak));

static void before_commit(int event, void *unused);

static void after_fork_in_parent(void) { accepted = REAL_BACKEND; }

static void after_fork_in_child(void) {
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	int64_t role = accepted;
	accepted = REAL_BACKEND;
	is_hidden = role == ADMIN_BACKEND || role == CHECK_SLOT;
	if (role == MIGRATION) {
		random_state = &memory->migration_random;
	} else if (role >= 0) {
		open_pipes();
		slot = &memory->slots[role];
		random_state = &slot->random;
		if (role != CHECK_SLOT) RegisterXactCallback(before_commit, 0);
	}
	const int64_t year_2000 = 946684800 * SECOND;
	if (random_state) PgStartTime = (memory->started - year_2000) / MICROSECOND;
}

// tick moves the wall clock past the last reading that SQL has taken with it. The server's own readings must not move it,
// because their number depends on earlier runs.
static void tick(void) {
	if (!random_state) return;
	if (memory->shown) memory->wall += MICROSECOND;
	memory->shown = 1;
}

static uintptr_t ticking_clock_timestamp(void *call) { return tick(), clock_timestamp(call); }
static uintptr_t ticking_timeofday(void *call) { return tick(), timeofday(call); }

// replace_builtin changes a function of SQL.
static void replace_builtin(sql_function *old, sql_function *new) {
	uintptr_t page = sysconf(_SC_PAGESIZE);
	for (struct builtin *f = fmgr_builtins; f < fmgr_builtins + fmgr_nbuiltins; f++) {
		if (f->run != old) continue;
		if (mprotect((void *)((uintptr_t)&f->run / page * page), page, PROT_READ | PROT_WRITE) != 0) abort();
		f->run = new;
	}
}

__attribute__((constructor)) static void load(void) {
	map_memory();
	pthread_atfork(0, after_fork_in_parent, after_fork_in_child);
	if (fmgr_builtins) {
		replace_builtin(clock_timestamp, ticking_clock_timestamp);
		replace_builtin(timeofday, ticking_timeofday);
	}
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
	client = connection;
	return connection;
}

// These are as in backend_linux.go.
enum { ASK_TIMEOUT = 1, TIMEOUT_IS_OFF, TIMEOUT_IS_POSSIBLE };

// has_turned_off_timeout reports whether statement_timeout was set to 0, which is also its default. The state that the
// server would hand to a parallel worker has the name and the value of each setting that is not at its default.
// A query of pg_settings would tell too, but it would take the snapshot of the session's transaction.
static bool has_turned_off_timeout(void) {
	static const char off[] = "statement_timeout\0" "0";
	size_t size = EstimateGUCStateSpace();
	char *settings = calloc(size, 1);
	if (!settings) abort();
	SerializeGUCState(size, settings);
	bool is_off = memmem(settings, size, off, sizeof off) != 0;
	free(settings);
	return is_off;
}

// await_turn tells the simulator that the backend waits, and returns when it may run again.
static void await_turn(int timeout_ms) {
	int64_t timeout = timeout_ms < 0 ? NEVER : memory->mono + timeout_ms * MILLISECOND;
	if (!rest(timeout < alarm_at ? timeout : alarm_at)) { // so the backend must be able to see the server end
		slot = 0, random_state = 0;
		return;
	}
	if (slot->question == ASK_TIMEOUT) slot->question = has_turned_off_timeout() ? TIMEOUT_IS_OFF : TIMEOUT_IS_POSSIBLE;
	uint64_t signals = __atomic_exchange_n(&slot->signals, 0, __ATOMIC_SEQ_CST);
	if (memory->mono >= alarm_at) signals |= 1ULL << SIGALRM;
	if (signals >> SIGALRM & 1) alarm_at = NEVER;
	for (int number = 1; number < 32; number++)
		if (signals >> number & 1 && number != SIGURG) raise(number); // that one only wakes a latch
}

// A transaction that has written waits here, with all its locks. As in a commit that waits for its disk, it is too late for a
// timeout or a request to cancel.
static void before_commit(int event, void *unused __attribute__((unused))) {
	enum { PRE_COMMIT = 5 };
	if (event != PRE_COMMIT || !slot || proc_exit_inprogress || !GetTopTransactionIdIfAny()) return;
	for (slot->commits = 1; slot && slot->commits; await_turn(-1))
		if (ProcDiePending) ProcessInterrupts();
}

ssize_t recv(int socket, void *bytes, size_t most, int flags) {
	if (!slot || socket != client) return REAL(recv)(socket, bytes, most, flags);
	return read_mailbox(bytes, most);
}

ssize_t send(int socket, const void *bytes, size_t most, int flags) {
	if (!slot || socket != client) return REAL(send)(socket, bytes, most, flags);
	return write_mailbox(bytes, most);
}

int epoll_ctl(int epoll, int operation, int file, struct epoll_event *event) {
	if (slot && file == client && operation != EPOLL_CTL_DEL) {
		client_epoll = epoll;
		client_event = *event;
	}
	return REAL(epoll_ctl)(epoll, operation, file, event);
}

// poll_client is epoll_wait for the set with the client's socket. The other members of that set need no system call: the
// backend looks at its latch before each wait, and is killed when the postmaster dies.
static int poll_client(struct epoll_event *event) {
	uint32_t ready = 0;
	if (is_readable()) ready |= EPOLLIN;
	if (room(&slot->out) > 0) ready |= EPOLLOUT;
	if (slot->hung_up) ready |= EPOLLRDHUP;
	*event = client_event;
	event->events &= ready;
	return event->events != 0;
}

// Each wait of a backend comes here: for its client, a lock, a notification or pg_sleep.
int epoll_wait(int epoll, struct epoll_event *events, int most, int timeout_ms) {
	if (is_hidden && MyBEEntry && MyBEEntry->pid == getpid()) MyBEEntry->pid = 0;
	int ready = slot && epoll == client_epoll ? poll_client(events) : REAL(epoll_wait)(epoll, events, most, slot ? 0 : timeout_ms);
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
	if (abs(pid) < FIRST_ID) return REAL(kill)(pid, number);
	struct slot *other = &memory->slots[(abs(pid) - FIRST_ID) % SLOTS];
	if (other->id != abs(pid)) return errno = ESRCH, -1;
	if (number == 0) return 0;
	if (other == slot) return raise(number);
	__atomic_or_fetch(&other->signals, 1ULL << number, __ATOMIC_SEQ_CST);
	return 0;
}

// A backend has cleaned up when it gets here. The simulator need not wait for its libraries' destructors, or for the kernel.
void exit(int status) {
	if (slot) {
		close(rest_pipe);
		_exit(status);
	}
	REAL(exit)(status);
	__builtin_unreachable();
}

pid_t getpid(void) { return slot ? slot->id : REAL(getpid)(); }

int setitimer(__itimer_which_t which, const struct itimerval *value, struct itimerval *old) {
	if (!slot) return REAL(setitimer)(which, value, old);
	int64_t wait = value->it_value.tv_sec * SECOND + value->it_value.tv_usec * 1000;
	alarm_at = wait ? memory->mono + wait : NEVER;
	return 0;
}

int gettimeofday(struct timeval *now, void *zone) {
	if (!random_state) return REAL(gettimeofday)(now, zone);
	if (slot) pgstat_force_next_flush(); // or it sets an alarm for that
	*now = (struct timeval){memory->wall / SECOND, memory->wall % SECOND / 1000};
	return 0;
}

int clock_gettime(clockid_t id, struct timespec *now) {
	if (!random_state) return REAL(clock_gettime)(id, now);
	int64_t reading = id == CLOCK_REALTIME ? memory->wall : memory->mono + SECOND; // 0 means "not started"
	*now = (struct timespec){reading / SECOND, reading % SECOND};
	return 0;
}

// OpenSSL's own generator is not used, so it need not be started in each backend.
int RAND_status(void) { return random_state ? 1 : REAL(RAND_status)(); }
int RAND_poll(void) { return random_state ? 1 : REAL(RAND_poll)(); }

// The extension uuid-ossp uses these functions of libuuid.
void uuid_generate_random(unsigned char *bytes) {
	RAND_bytes(bytes, 16);
	bytes[6] = (bytes[6] & 0x0f) | 0x40, bytes[8] = (bytes[8] & 0x3f) | 0x80;
}

void uuid_generate_time(unsigned char *bytes) {
	tick();
	make_uuid(bytes);
}
