/* sqlite_library.c -- see sqlite_library.h. */
#include "storage/sqlite/sqlite_library.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stddef.h>

void sqlite_library_configure(void)
{
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    /* By default each connection reserves 20 pages, which is 1.3 MB for each open state file. */
    (void)sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
}

enum { MUTEX_FIRST = SQLITE_MUTEX_STATIC_MAIN, MUTEX_END = SQLITE_MUTEX_STATIC_VFS3 + 1 };

static void leave_mutexes_before(int end)
{
    for (int id = MUTEX_FIRST; id < end; id++) {
        sqlite3_mutex_leave(sqlite3_mutex_alloc(id));
    }
}

/* SQLite does not document an order of its mutexes, so this waits only while it holds none. */
static void enter_mutexes(void)
{
    for (int id = MUTEX_FIRST; id < MUTEX_END;) {
        sqlite3_mutex *mutex = sqlite3_mutex_alloc(id);
        if (sqlite3_mutex_try(mutex) == SQLITE_OK) {
            id++;
            continue;
        }
        leave_mutexes_before(id);
        sqlite3_mutex_enter(mutex);
        sqlite3_mutex_leave(mutex);
        id = MUTEX_FIRST;
    }
}

static void leave_mutexes(void)
{
    leave_mutexes_before(MUTEX_END);
}

void sqlite_library_guard_forks(void)
{
    (void)pthread_atfork(enter_mutexes, leave_mutexes, leave_mutexes);
}
