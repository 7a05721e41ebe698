// This library is preloaded into an unmodified MariaDB or MySQL. It gives the thread of a session the clocks, ID and
// randomness of the simulation, and lets it run only when the simulator says so. Other threads stay real, except the one
// with which MySQL ends waits for rows.
//
// It follows sqlhost/preload/turns.h. The self-test in selftest_linux.go shows whether it controls a build.
#include <poll.h>
#include <stdio.h>

// A thread is one that takes turns, as other threads see it.
static struct thread {
	struct slot *slot;
	pthread_cond_t *cond; // for which it waits
	int socket;           // or -1
	bool is_shut;         // its socket has been shut down
} threads[1 + SLOTS];     // the first is that of memory->helper
static int threads_used;

static __thread struct thread *self;
static __thread int64_t accepted = REAL_BACKEND; // in the listener, until it has started the thread
static __thread int accepted_socket;
static __thread int wait_kind; // as the server has announced it
static pthread_key_t on_thread_exit;

// These are the server's. Each product has only some, and other programs, which get this library too, have none.
#define SERVERS(name) __asm__(name) __attribute__((weak))
extern uint64_t uuid_value SERVERS("uuid_value");
extern uint64_t mariadb_last_id SERVERS("global_thread_id");
void mariadb_uuid(unsigned char *) SERVERS("my_uuid");
void mariadb_wait_begins(void *session, int kind) SERVERS("thd_wait_begin");
void mariadb_wait_ends(void *session) SERVERS("thd_wait_end");
extern void *mysql_sessions SERVERS("_ZN18Global_THD_manager11thd_managerE");
void mysql_set_next_id(void *sessions, unsigned) SERVERS("_ZN18Global_THD_manager21set_thread_id_counterEj");
extern void *mysql_wait_hooks SERVERS("_ZN26Connection_handler_manager15event_functionsE");
void *mysql_uuid(void *item, void *string) SERVERS("_ZN14Item_func_uuid7val_strEP6String");
bool mysql_set_string(void *string, const char *, size_t, void *charset) SERVERS("_ZN6String4copyEPKcmPK12CHARSET_INFO");
extern void *mysql_charset SERVERS("system_charset_info");

// VERSIONED is REAL for a function of which dlsym would find an obsolete version.
#define VERSIONED(f, version) \
	({ static __typeof__(f) *found; if (!found) found = dlvsym(RTLD_NEXT, #f, version); found ? found : REAL(f); })
#define REAL_COND(f) VERSIONED(f, "GLIBC_2.3.2")
#define REAL_TIMER(f) VERSIONED(f, "GLIBC_2.3.3")

// Nothing has to survive a crash of the real computer.
int fsync(int file __attribute__((unused))) { return 0; }
int fdatasync(int file __attribute__((unused))) { return 0; }

// Clocks

static int64_t nanoseconds(const struct timespec *t) {
	return t->tv_sec > NEVER / SECOND / 2 ? NEVER / 2 : t->tv_sec * SECOND + t->tv_nsec;
}

static struct timespec timespec_of(int64_t n) { return (struct timespec){n / SECOND, n % SECOND}; }
static bool is_wall(clockid_t id) { return id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE; }
static bool is_simulated(clockid_t id) { return is_wall(id) ? random_state != 0 : slot != 0; }
static int64_t reading(clockid_t id) { return is_wall(id) ? memory->wall : memory->epoch + memory->mono + SECOND; }

int clock_gettime(clockid_t id, struct timespec *now) {
	if (!is_simulated(id)) return REAL(clock_gettime)(id, now);
	*now = timespec_of(reading(id));
	return 0;
}

int gettimeofday(struct timeval *now, void *zone) {
	if (!random_state) return REAL(gettimeofday)(now, zone);
	*now = (struct timeval){memory->wall / SECOND, memory->wall % SECOND / MICROSECOND};
	return 0;
}

time_t time(time_t *to) {
	if (!random_state) return REAL(time)(to);
	if (to) *to = memory->wall / SECOND;
	return memory->wall / SECOND;
}

// MySQL has one timer for the max_execution_time of each session. The session's own thread calls its function.
static __thread struct statement_timer { timer_t id; void (*expire)(struct statement_timer *); } *statement_timer;
static __thread int64_t alarm_at = INT64_MAX;

int timer_create(clockid_t id, struct sigevent *event, timer_t *timer) {
	if (slot && event) statement_timer = event->sigev_value.sival_ptr;
	return REAL_TIMER(timer_create)(id, event, timer);
}

int timer_settime(timer_t timer, int flags, const struct itimerspec *value, struct itimerspec *old) {
	if (!slot) return REAL_TIMER(timer_settime)(timer, flags, value, old);
	if (old) *old = (struct itimerspec){.it_value.tv_nsec = alarm_at != NEVER};
	int64_t wait = nanoseconds(&value->it_value);
	alarm_at = wait ? memory->mono + wait : NEVER;
	return 0;
}

// Turns

static void signal_thread(struct thread *t) { __atomic_store_n(&t->slot->signals, 1, __ATOMIC_SEQ_CST); }

// await_turn returns when the thread may run again, and reports whether it has had a signal.
static bool await_turn(int64_t wake) {
	if (!rest(wake < alarm_at ? wake : alarm_at))
		for (;;) pause(); // until the keeper kills the server
	if (memory->mono >= alarm_at) {
		alarm_at = NEVER;
		statement_timer->expire(statement_timer);
	}
	return __atomic_exchange_n(&slot->signals, 0, __ATOMIC_SEQ_CST);
}

static void take_turns(int n, struct slot *s, int socket) {
	self = &threads[n];
	*self = (struct thread){.slot = s, .socket = socket};
	if (threads_used <= n) threads_used = n + 1;
	open_pipes();
	slot = s, random_state = &s->random, client = socket;
	pthread_setspecific(on_thread_exit, self);
}

// The simulator sees the pipes close. An ID of 0 tells it that the server has not died.
static void thread_exits(void *unused __attribute__((unused))) {
	self->socket = -1;
	slot->id = 0;
	slot = 0, random_state = 0;
	close(wake_pipe);
	close(rest_pipe);
}

// In MySQL, one thread finds all deadlocks and ends all waits for rows. It has this name only with the performance schema.
int pthread_setname_np(pthread_t thread, const char *name) {
	bool serves = getenv("DRIFTLOCK_SERVES"); // and does not make its data folder
	if (serves && !strcmp(name, "ib_srv_lock_to") && pthread_equal(thread, pthread_self())) take_turns(0, &memory->helper, -1);
	return REAL(pthread_setname_np)(thread, name);
}

// The server tells these functions why a session waits, as it would tell a thread pool.
static void wait_begins(void *session __attribute__((unused)), int kind) { wait_kind = kind; }
static void wait_ends(void *session __attribute__((unused))) { wait_kind = 0; }
static void was_killed(void *session __attribute__((unused))) {}
static void *wait_hooks[] = {wait_begins, wait_ends, was_killed};

// waits_in_simulation tells a wait for a lock or for time from one for a real thread. MariaDB does not announce all of the
// first kind, but only they have a timeout.
static bool waits_in_simulation(bool has_timeout) {
	enum { SLEEP = 1, ROW_LOCK = 3, USER_LOCK = 7 }; // the kinds between the last two are locks too
	if (!slot) return false;
	if (has_timeout && (!&mysql_wait_hooks || slot == &memory->helper)) return true;
	return wait_kind == SLEEP || (wait_kind >= ROW_LOCK && wait_kind <= USER_LOCK);
}

// clock_of reads the flag that pthread_condattr_setclock sets in glibc.
static clockid_t clock_of(pthread_cond_t *cond) { return cond->__data.__wrefs & 2 ? CLOCK_MONOTONIC : CLOCK_REALTIME; }

static int64_t time_until(pthread_cond_t *cond, const struct timespec *deadline) {
	return nanoseconds(deadline) - reading(clock_of(cond));
}

static int await_signal(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t wake) {
	if (wake <= memory->mono) return ETIMEDOUT;
	self->cond = cond;
	pthread_mutex_unlock(mutex);
	bool has_signal = await_turn(wake);
	self->cond = 0;
	pthread_mutex_lock(mutex);
	return has_signal || memory->mono < wake ? 0 : ETIMEDOUT;
}

int pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex) {
	return waits_in_simulation(false) ? await_signal(cond, mutex, NEVER) : REAL_COND(pthread_cond_wait)(cond, mutex);
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *deadline) {
	if (waits_in_simulation(true)) return await_signal(cond, mutex, memory->mono + time_until(cond, deadline));
	struct timespec real = *deadline;
	if (is_simulated(clock_of(cond))) { // it waits for a real thread, with a deadline from a simulated clock
		REAL(clock_gettime)(clock_of(cond), &real);
		real = timespec_of(nanoseconds(&real) + time_until(cond, deadline));
	}
	return REAL_COND(pthread_cond_timedwait)(cond, mutex, &real);
}

// A signal waits for the turn of its thread, so two that are woken together do not race.
static void note_signal(pthread_cond_t *cond) {
	for (struct thread *t = threads; t < threads + threads_used; t++)
		if (t->cond == cond) signal_thread(t);
}

int pthread_cond_signal(pthread_cond_t *cond) { return note_signal(cond), REAL_COND(pthread_cond_signal)(cond); }
int pthread_cond_broadcast(pthread_cond_t *cond) { return note_signal(cond), REAL_COND(pthread_cond_broadcast)(cond); }

// Connections

static int note_accepted(int socket) {
	if (socket < 0) return socket;
	accepted = memory->next, accepted_socket = socket;
	if (&mysql_wait_hooks) mysql_wait_hooks = wait_hooks;
	int64_t id = accepted >= 0 ? memory->slots[accepted].id : 0;
	if (id && &mariadb_last_id) mariadb_last_id = id - 1;
	if (id && mysql_set_next_id && &mysql_sessions) mysql_set_next_id(mysql_sessions, id);

	// UUID_SHORT counts from one value in the migration, and from a higher one in each run.
	if (&uuid_value && accepted == ADMIN_BACKEND) uuid_value = 1ULL << 56;
	if (&uuid_value && id == FIRST_ID + 1) uuid_value = 2ULL << 56;
	return socket;
}

int accept(int listener, __SOCKADDR_ARG from, socklen_t *length) { return note_accepted(REAL(accept)(listener, from, length)); }

int accept4(int listener, __SOCKADDR_ARG from, socklen_t *length, int flags) {
	return note_accepted(REAL(accept4)(listener, from, length, flags));
}

struct start { void *(*run)(void *), *argument; int64_t role; int socket; };

static void *start_backend(void *allocated) {
	static uint64_t admin_random;
	struct start start = *(struct start *)allocated;
	free(allocated);
	if (start.role >= 0) take_turns(1 + start.role, &memory->slots[start.role], start.socket);
	else random_state = start.role == MIGRATION ? &memory->migration_random : &admin_random;
	return start.run(start.argument);
}

// With thread_cache_size=0, the thread that has accepted a connection starts that of its session next.
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
	if (accepted == REAL_BACKEND) return REAL(pthread_create)(thread, attributes, run, argument);
	struct start *start = malloc(sizeof *start);
	if (!start) return EAGAIN;
	*start = (struct start){run, argument, accepted, accepted_socket};
	accepted = REAL_BACKEND;
	return REAL(pthread_create)(thread, attributes, start_backend, start);
}

// KILL shuts down the socket of another session.
int shutdown(int socket, int how) {
	for (struct thread *t = threads; t < threads + threads_used; t++) {
		if (!t->slot || t->socket != socket) continue;
		t->is_shut = true, t->socket = -1;
		if (t != self) signal_thread(t);
	}
	return REAL(shutdown)(socket, how);
}

// A session that waits for its client calls poll, with wait_timeout, and then recv. It rests in recv, because a KILL in MySQL
// spins until its victim has left ppoll. If the time runs out there, the next poll says so.
static __thread enum { NOT_POLLED, POLLED, TIMED_OUT } polling;
static __thread int64_t poll_until;

static int poll_client(struct pollfd *event, int64_t timeout) {
	bool is_ready = polling != TIMED_OUT;
	if (timeout == 0) is_ready = self->is_shut || (slot->hung_up && !unread(&slot->in) && !slot->queued); // is the client gone?
	polling = is_ready && timeout != 0 ? POLLED : NOT_POLLED;
	poll_until = timeout < 0 ? NEVER : memory->mono + timeout;
	event->revents = is_ready ? event->events : 0;
	return is_ready;
}

static bool is_client(struct pollfd *events, nfds_t n) { return slot && n == 1 && events->fd == client; }

int poll(struct pollfd *events, nfds_t n, int ms) {
	return is_client(events, n) ? poll_client(events, ms * MILLISECOND) : REAL(poll)(events, n, ms);
}

// A server that was built with _FORTIFY_SOURCE may call this function in place of poll.
int __poll_chk(struct pollfd *events, nfds_t n, int ms, size_t size __attribute__((unused))) { return poll(events, n, ms); }

int ppoll(struct pollfd *events, nfds_t n, const struct timespec *timeout, const sigset_t *mask) {
	return is_client(events, n) ? poll_client(events, timeout ? nanoseconds(timeout) : -1) : REAL(ppoll)(events, n, timeout, mask);
}

ssize_t recv(int socket, void *bytes, size_t most, int flags) {
	if (!slot || socket != client) return REAL(recv)(socket, bytes, most, flags);
	while (polling == POLLED && !is_readable() && !self->is_shut) {
		if (memory->mono >= poll_until) polling = TIMED_OUT;
		else await_turn(poll_until);
	}
	if (polling == POLLED) polling = NOT_POLLED;
	return self->is_shut ? 0 : read_mailbox(bytes, most);
}

ssize_t send(int socket, const void *bytes, size_t most, int flags) {
	if (!slot || socket != client) return REAL(send)(socket, bytes, most, flags);
	if (self->is_shut) return errno = EPIPE, -1;
	while (room(&slot->out) == 0) await_turn(NEVER);
	return write_mailbox(bytes, most);
}

// UUIDs. The servers' own have the computer's hardware address, and a state that cannot be reset.

static void *uuid_as_text(void *item __attribute__((unused)), void *string) {
	unsigned char bytes[16];
	char text[37], *end = text;
	make_uuid(bytes);
	for (int i = 0; i < 16; i++) end += sprintf(end, i == 4 || i == 6 || i == 8 || i == 10 ? "-%02x" : "%02x", bytes[i]);
	mysql_set_string(string, text, end - text, mysql_charset);
	return string;
}

// redirect makes a function of the server jump to another. A preloaded library cannot hide one that the program itself has.
static void redirect(void *old, void *new) {
#if defined(__x86_64__)
	struct __attribute__((packed)) { unsigned char code[6]; void *to; } jump = {{0xff, 0x25}, new}; // jmp *0(%rip)
#elif defined(__aarch64__)
	struct { uint32_t code[2]; void *to; } jump = {{0x58000050, 0xd61f0200}, new}; // ldr x16, 8; br x16
#else
#error simmysql needs amd64 or arm64
#endif
	uintptr_t page = sysconf(_SC_PAGESIZE), from = (uintptr_t)old / page * page, length = (uintptr_t)old + sizeof jump - from;
	if (!old || mprotect((void *)from, length, PROT_READ | PROT_WRITE | PROT_EXEC) != 0) return;
	memcpy(old, &jump, sizeof jump);
	mprotect((void *)from, length, PROT_READ | PROT_EXEC);
	__builtin___clear_cache(old, (char *)old + sizeof jump);
}

__attribute__((constructor)) static void load(void) {
	map_memory();
	pthread_key_create(&on_thread_exit, thread_exits);
	if (!getenv("DRIFTLOCK_SERVES")) return;
	redirect(mariadb_uuid, make_uuid);
	if (!&mysql_wait_hooks) redirect(mariadb_wait_begins, wait_begins), redirect(mariadb_wait_ends, wait_ends);
	if (mysql_set_string && &mysql_charset) redirect(mysql_uuid, uuid_as_text);
}
