/* test_log_page_cache.c -- which files of a growing log leave the page cache. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/unit.h"
#include "storage/log/raft_db.h"
#include "unit/storage/fixture.h"

enum { WAL_BYTES = 32 * 1024, PAYLOAD_BYTES = 40000, ENTRIES = 80, DROPS_MAX = 256 };

static ino_t dropped[DROPS_MAX];
static atomic_uint dropped_count;

/* Replaces the C library's function. The fixture's files are in memory, where advice has no effect
 * that a test could see. */
int posix_fadvise(int descriptor, off_t offset, off_t size, int advice)
{
    struct stat status;
    if (advice == POSIX_FADV_DONTNEED && offset == 0 && size == 0 &&
        fstat(descriptor, &status) == 0) {
        dropped[dropped_count++ % DROPS_MAX] = status.st_ino;
    }
    return 0;
}

/* How often the WAL of a file was dropped; -1 if there is no such WAL. */
static int count_drops(const struct fixture *fixture, uint32_t number)
{
    char path[PATH_MAX];
    struct stat status;
    raft_db_wal_path(fixture->directory, number, path);
    if (stat(path, &status) != 0) {
        return -1;
    }
    int count = 0;
    for (uint32_t i = 0; i < dropped_count && i < DROPS_MAX; i++) {
        count += dropped[i] == status.st_ino;
    }
    return count;
}

UNIT_TEST(log_page_cache, each_older_file_is_dropped_once_and_the_newest_stay)
{
    static char text[PAYLOAD_BYTES];
    memset(text, 'x', sizeof(text) - 1);
    struct fixture fixture;
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = WAL_BYTES;
    dropped_count = 0;
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    for (int i = 0; i < ENTRIES; i++) {
        fixture_append(&fixture, text);
        fixture_wait(&fixture);
    }
    fixture_close(&fixture);
    /* The file that was written last has no WAL after a clean end, so these are the full ones. */
    uint32_t full_count = 0;
    while (count_drops(&fixture, full_count) >= 0) {
        full_count++;
    }
    CU_ASSERT(full_count > RAFT_DB_CACHED_FILES + 2);
    for (uint32_t i = 0; i < full_count; i++) {
        CU_ASSERT_EQUAL(count_drops(&fixture, i), i + RAFT_DB_CACHED_FILES < full_count);
    }
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    for (uint64_t index = 1; index <= ENTRIES; index++) {
        CU_ASSERT(fixture_payload_is(&fixture, index, text));
    }
    fixture_deinit(&fixture);
}
