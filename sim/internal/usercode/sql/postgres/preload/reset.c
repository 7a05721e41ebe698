// These SQL functions save the files of the database app, and bring them back. They run in a backend of another database.
//
// Files hold all that a run can change: rows and their places, indexes, sequences, catalogs, statistics and roles. Most of
// its changes have only reached the buffers, which are dropped. A file that was written is known by its time.
#define _GNU_SOURCE
#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

// These are the server's. They are declared here so that users need none of its headers.
typedef unsigned Oid;
typedef uintptr_t Datum;
enum { SHARED_CATALOGS = 0, CHECKPOINT_NOW_AND_WAIT = 0x04 | 0x08 | 0x20, UNLOGGED_CLEANUP = 1, UNLOGGED_INIT = 2 };
DIR *AllocateDir(const char *);
struct dirent *ReadDir(DIR *, const char *);
int FreeDir(DIR *);
void DropDatabaseBuffers(Oid), FlushDatabaseBuffers(Oid), TerminateOtherDBBackends(Oid);
void RequestCheckpoint(int), ResetUnloggedRelations(int), InvalidateSystemCaches(void);
void copy_file(const char *, const char *), *load_external_function(const char *, const char *, bool, void **);
bool rmtree(const char *, bool);
char *psprintf(const char *, ...);
Oid get_database_oid(const char *, bool);
bool HaveNFreeProcs(int, int *);
extern int MaxConnections;
extern struct place { struct place *previous, *next, *free_list; } *MyProc; // the start of a PGPROC, up to version 18

// The server wants a library to name the version for which it was built. This one says what the server's own say.
const void *Pg_magic_func(void) {
	const void *(*of_plpgsql)(void) = load_external_function("$libdir/plpgsql", "Pg_magic_func", true, 0);
	return of_plpgsql();
}

#define SQL_FUNCTION(name) \
	const int *pg_finfo_##name(void) { \
		static const int version = 1; \
		return &version; \
	} \
	Datum name(void)

static const time_t UNCHANGED = 1; // the modification time of a file that is the same as its copy

static Oid database;
static glob_t folders;   // with its files
static glob_t databases; // the folders of all that existed after the migration

static bool is_saved(const struct dirent *file) { return file->d_name[0] != '.' && strcmp(file->d_name, "pg_control") != 0; }

static void copy(const char *from, const char *to, const char *name) {
	const struct timespec times[] = {{UNCHANGED, 0}, {UNCHANGED, 0}};
	char *target = psprintf("%s/%s", to, name);
	copy_file(psprintf("%s/%s", from, name), target);
	utimensat(AT_FDCWD, target, times, 0); // or it is copied again
}

// mirror gives a folder the files of another.
static void mirror(const char *from, const char *to) {
	DIR *source = AllocateDir(from), *target = AllocateDir(to);
	struct dirent *file;
	long missing = 0;
	while ((file = ReadDir(target, to))) {
		struct stat state;
		if (!is_saved(file)) continue;
		if (fstatat(dirfd(target), file->d_name, &state, 0) == 0 && state.st_mtime == UNCHANGED)
			missing--;
		else
			unlinkat(dirfd(target), file->d_name, 0);
	}
	while ((file = ReadDir(source, from))) missing += is_saved(file);
	rewinddir(source);
	while (missing > 0 && (file = ReadDir(source, from))) {
		if (!is_saved(file) || faccessat(dirfd(target), file->d_name, F_OK, 0) == 0) continue;
		copy(from, to, file->d_name);
		missing--;
	}
	FreeDir(source);
	FreeDir(target);
}

static char *copy_of(size_t folder) { return psprintf("../saved%zu", folder); }

static Oid database_in(const char *folder) { return strtoul(strrchr(folder, '/') + 1, 0, 10); }

// vacate ends the sessions that the simulator does not know, as those of a migration's pool or of dblink. It returns when they
// have given back their places in the process table.
static void vacate(void) {
	int vacant;
	while (!HaveNFreeProcs(MaxConnections - 1, &vacant)) {
		glob_t now;
		glob("base/[0-9]*", 0, 0, &now);
		glob("pg_tblspc/*/PG_*/[0-9]*", GLOB_APPEND, 0, &now);
		for (size_t i = 0; i < now.gl_pathc; i++) TerminateOtherDBBackends(database_in(now.gl_pathv[i]));
		globfree(&now);
		usleep(1000);
	}
}

static int by_address(const void *a, const void *b) {
	const struct place *x = *(struct place *const *)a, *y = *(struct place *const *)b;
	return (x > y) - (x < y);
}

// sort_places forgets in which order the sessions of earlier runs have ended. That would decide the places of new sessions,
// and so for which of them CREATE INDEX CONCURRENTLY waits first. The list needs no lock, since this backend is the only one.
static void sort_places(void) {
	int version = ((const int *)Pg_magic_func())[1] / 100, count = MaxConnections - 1;
	if (version > 18) return;
	bool is_ring = version > 15; // or else its head is one pointer
	struct place *list = MyProc->free_list, **link = is_ring ? &list->next : &list->previous, *places[count];
	for (int i = 0; i < count; i++) places[i] = i == 0 ? *link : places[i - 1]->next;
	qsort(places, count, sizeof *places, by_address);
	for (int i = 0; i < count; i++) {
		*link = places[i];
		link = &places[i]->next;
		places[i]->previous = i == 0 ? list : places[i - 1];
	}
	*link = is_ring ? list : 0;
	if (is_ring) list->previous = places[count - 1];
}

static void remove_new_databases(void) {
	glob_t now;
	glob("base/[0-9]*", 0, 0, &now);
	for (size_t i = 0; i < now.gl_pathc; i++) {
		bool is_new = true;
		for (size_t j = 0; j < databases.gl_pathc; j++) is_new &= strcmp(now.gl_pathv[i], databases.gl_pathv[j]) != 0;
		if (!is_new) continue;
		DropDatabaseBuffers(database_in(now.gl_pathv[i]));
		rmtree(now.gl_pathv[i], true);
	}
	globfree(&now);
}

SQL_FUNCTION(driftlock_save) {
	database = get_database_oid("app", false);
	vacate();
	FlushDatabaseBuffers(database); // a checkpoint leaves out unlogged tables
	RequestCheckpoint(CHECKPOINT_NOW_AND_WAIT);
	glob("base/[0-9]*", 0, 0, &databases);
	glob(psprintf("base/%u", database), 0, 0, &folders);
	glob(psprintf("pg_tblspc/*/PG_*/%u", database), GLOB_APPEND, 0, &folders);
	glob("global", GLOB_APPEND, 0, &folders);
	for (size_t i = 0; i < folders.gl_pathc; i++) {
		mkdir(copy_of(i), 0700); // mirror reports a failure
		mirror(folders.gl_pathv[i], copy_of(i));
	}
	return 0;
}

SQL_FUNCTION(driftlock_restore) {
	vacate();
	sort_places();
	DropDatabaseBuffers(database);
	DropDatabaseBuffers(SHARED_CATALOGS);
	RequestCheckpoint(CHECKPOINT_NOW_AND_WAIT); // a later one would delete the files of tables that the run has dropped
	remove_new_databases();
	for (size_t i = 0; i < folders.gl_pathc; i++) mirror(copy_of(i), folders.gl_pathv[i]);
	InvalidateSystemCaches(); // of this backend, the only one
	return 0;
}

// This is the part of a recovery that loses something: unlogged tables and sequences are as new.
SQL_FUNCTION(driftlock_recover) {
	vacate();
	FlushDatabaseBuffers(database);
	DropDatabaseBuffers(database);
	ResetUnloggedRelations(UNLOGGED_CLEANUP | UNLOGGED_INIT);
	InvalidateSystemCaches();
	return 0;
}
