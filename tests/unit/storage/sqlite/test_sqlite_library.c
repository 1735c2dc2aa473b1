/* test_sqlite_library.c -- a forked child can use SQLite, whatever the other threads were doing. */
#include <pthread.h>
#include <semaphore.h>
#include <sqlite3.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/sqlite/sqlite_library.h"

static void *hold_main_mutex(void *is_held)
{
    sqlite3_mutex *mutex = sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_MAIN);
    sqlite3_mutex_enter(mutex);
    (void)sem_post(is_held);
    (void)usleep(100 * 1000);
    sqlite3_mutex_leave(mutex);
    return NULL;
}

UNIT_TEST(sqlite_library, a_child_inherits_no_mutex_that_another_thread_holds)
{
    pthread_t thread;
    sem_t is_held;
    int status = -1;
    sqlite_library_guard_forks();
    CU_ASSERT_FATAL(sem_init(&is_held, 0, 0) == 0);
    CU_ASSERT_FATAL(pthread_create(&thread, NULL, hold_main_mutex, &is_held) == 0);
    /* ThreadSanitizer would report a joinable thread as leaked in the child. */
    (void)pthread_detach(thread);
    (void)sem_wait(&is_held);
    const pid_t child = fork();
    if (child == 0) {
        _exit(sqlite3_mutex_try(sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_MAIN)) != SQLITE_OK);
    }
    CU_ASSERT(waitpid(child, &status, 0) == child && status == 0);
    (void)sem_destroy(&is_held);
}
