/* test_gather_vfs.c -- gathered writes: few calls below, and nothing else that differs. */
#include <sqlite3.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/prng.h"
#include "lib/unit.h"
#include "storage/sqlite/gather_vfs.h"
#include "unit/storage/fixture.h"
#include "unit/storage/full_disk.h"

/* ---- Call by call, beside a copy of the content in memory ---- */

enum { CONTENT_BYTES = 3 * GATHER_VFS_BYTES_MAX, PIECE_BYTES = 5000, STEPS = 20000 };

struct pair {
    sqlite3_file *file;
    struct prng prng;
    uint8_t content[CONTENT_BYTES];
    int size;
    int end; /* of the last write */
};

static sqlite3_file *open_file(sqlite3_vfs *vfs, const char *path)
{
    sqlite3_file *file = mem_alloc((size_t)vfs->szOsFile);
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_MAIN_DB;
    CU_ASSERT_EQUAL_FATAL(vfs->xOpen(vfs, path, file, flags, NULL), SQLITE_OK);
    return file;
}

static void close_file(sqlite3_file *file)
{
    CU_ASSERT_EQUAL(file->pMethods->xClose(file), SQLITE_OK);
    mem_free(file);
}

/* Most writes go on where the last one ended, as SQLite's do. */
static void write_piece(struct pair *pair)
{
    uint8_t piece[PIECE_BYTES];
    int size = 1 + (int)prng_below(&pair->prng, PIECE_BYTES);
    int offset = pair->end;
    if (prng_below(&pair->prng, 20) == 0 || offset + size > CONTENT_BYTES) {
        offset = (int)prng_below(&pair->prng, (uint64_t)pair->size + 1);
        size = offset + size > CONTENT_BYTES ? CONTENT_BYTES - offset : size;
    }
    memset(piece, (int)prng_below(&pair->prng, 256), sizeof(piece));
    CU_ASSERT_EQUAL(pair->file->pMethods->xWrite(pair->file, piece, size, offset), SQLITE_OK);
    memcpy(pair->content + offset, piece, (size_t)size);
    pair->end = offset + size;
    pair->size = pair->end > pair->size ? pair->end : pair->size;
}

static void cut(struct pair *pair)
{
    pair->size = (int)prng_below(&pair->prng, (uint64_t)pair->size + 1);
    memset(pair->content + pair->size, 0, (size_t)(CONTENT_BYTES - pair->size));
    CU_ASSERT_EQUAL(pair->file->pMethods->xTruncate(pair->file, pair->size), SQLITE_OK);
}

/* Whether a piece anywhere, also across the end, reads as it must. */
static bool reads_alike(struct pair *pair, sqlite3_file *file)
{
    uint8_t piece[PIECE_BYTES];
    int offset = (int)prng_below(&pair->prng, CONTENT_BYTES - PIECE_BYTES);
    int code = file->pMethods->xRead(file, piece, PIECE_BYTES, offset);
    bool is_whole = offset + PIECE_BYTES <= pair->size;
    return code == (is_whole ? SQLITE_OK : SQLITE_IOERR_SHORT_READ) &&
           memcmp(piece, pair->content + offset, PIECE_BYTES) == 0;
}

static bool size_is_right(const struct pair *pair)
{
    sqlite3_int64 size = -1;
    int code = pair->file->pMethods->xFileSize(pair->file, &size);
    return code == SQLITE_OK && size == pair->size;
}

static bool step(struct pair *pair)
{
    switch (prng_below(&pair->prng, 100)) {
    case 0:
        cut(pair);
        return true;
    case 1:
    case 2:
        return pair->file->pMethods->xSync(pair->file, SQLITE_SYNC_NORMAL) == SQLITE_OK;
    default:
        write_piece(pair);
        return reads_alike(pair, pair->file) && size_is_right(pair);
    }
}

UNIT_TEST(gather_vfs, a_file_reads_as_if_all_was_written_and_is_so_once_flushed)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct pair *pair = mem_alloc_zeroed(1, sizeof(*pair));
    prng_init(&pair->prng, 1);
    pair->file = open_file(sqlite3_vfs_find(gather_vfs_name()), fixture_path(&fixture, "file"));
    bool is_right = true;
    for (int i = 0; i < STEPS && is_right; i++) {
        is_right = step(pair);
    }
    CU_ASSERT(is_right);
    CU_ASSERT_EQUAL(pair->file->pMethods->xSync(pair->file, SQLITE_SYNC_NORMAL), SQLITE_OK);
    sqlite3_file *plain = open_file(sqlite3_vfs_find(NULL), fixture_path(&fixture, "file"));
    for (int i = 0; i < 1000 && is_right; i++) {
        is_right = reads_alike(pair, plain);
    }
    CU_ASSERT(is_right);
    close_file(plain);
    close_file(pair->file);
    mem_free(pair);
    fixture_deinit(&fixture);
}

UNIT_TEST(gather_vfs, without_memory_each_write_is_one_of_its_own)
{
    struct fixture fixture;
    full_disk_install();
    fixture_init(&fixture);
    sqlite3_file *file =
        open_file(sqlite3_vfs_find(gather_vfs_name()), fixture_path(&fixture, "file"));
    uint64_t writes = full_disk_writes();
    (void)sqlite3_hard_heap_limit64(sqlite3_memory_used() + 1000);
    CU_ASSERT_EQUAL(file->pMethods->xWrite(file, "ab", 2, 0), SQLITE_OK);
    CU_ASSERT_EQUAL(file->pMethods->xWrite(file, "cd", 2, 2), SQLITE_OK);
    (void)sqlite3_hard_heap_limit64(0);
    (void)sqlite3_soft_heap_limit64(0);
    CU_ASSERT_EQUAL(full_disk_writes() - writes, 2);
    CU_ASSERT_EQUAL(file->pMethods->xWrite(file, "ef", 2, 4), SQLITE_OK);
    CU_ASSERT_EQUAL(full_disk_writes() - writes, 2);
    char read[6];
    CU_ASSERT_EQUAL(file->pMethods->xRead(file, read, sizeof(read), 0), SQLITE_OK);
    CU_ASSERT_EQUAL(memcmp(read, "abcdef", sizeof(read)), 0);
    close_file(file);
    CU_ASSERT_EQUAL(full_disk_writes() - writes, 3);
    fixture_deinit(&fixture);
    full_disk_uninstall();
}

/* SQLite has rolled back by then, and what it writes next may belong elsewhere. */
UNIT_TEST(gather_vfs, what_did_not_fit_is_not_written_later)
{
    struct fixture fixture;
    full_disk_install();
    fixture_init(&fixture);
    sqlite3_file *file =
        open_file(sqlite3_vfs_find(gather_vfs_name()), fixture_path(&fixture, "file"));
    full_disk_set_left(0);
    CU_ASSERT_EQUAL(file->pMethods->xWrite(file, "ab", 2, 0), SQLITE_OK);
    CU_ASSERT_EQUAL(file->pMethods->xSync(file, SQLITE_SYNC_NORMAL), SQLITE_FULL);
    full_disk_set_left(INT64_MAX / 2);
    CU_ASSERT_EQUAL(file->pMethods->xSync(file, SQLITE_SYNC_NORMAL), SQLITE_OK);
    close_file(file);
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "file"), 0);
    fixture_deinit(&fixture);
    full_disk_uninstall();
}

/* ---- Under SQLite ---- */

static int run(sqlite3 *connection, const char *sql)
{
    return sqlite3_exec(connection, sql, NULL, NULL, NULL);
}

static sqlite3 *connect(const struct fixture *fixture)
{
    sqlite3 *connection = NULL;
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
    const char *path = fixture_path(fixture, "file");
    CU_ASSERT_EQUAL_FATAL(sqlite3_open_v2(path, &connection, flags, gather_vfs_name()), SQLITE_OK);
    CU_ASSERT_EQUAL_FATAL(run(connection, "PRAGMA locking_mode = EXCLUSIVE;"
                                          "PRAGMA journal_mode = WAL;"
                                          "PRAGMA synchronous = FULL;"
                                          "PRAGMA wal_autocheckpoint = 0;"
                                          "CREATE TABLE IF NOT EXISTS t (a, b)"),
                          SQLITE_OK);
    return connection;
}

/* One transaction: rows of about a page each, all of them with that a. */
static int insert(sqlite3 *connection, int a, int rows)
{
    char sql[200];
    (void)snprintf(sql, sizeof(sql),
                   "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)"
                   " INSERT INTO t SELECT %d, zeroblob(3500) FROM n",
                   rows, a);
    return run(connection, sql);
}

static int64_t number(sqlite3 *connection, const char *sql)
{
    sqlite3_stmt *statement = NULL;
    CU_ASSERT_EQUAL_FATAL(sqlite3_prepare_v2(connection, sql, -1, &statement, NULL), SQLITE_OK);
    int64_t value = sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : -1;
    (void)sqlite3_finalize(statement);
    return value;
}

static bool is_sound(sqlite3 *connection)
{
    return number(connection, "SELECT integrity_check = 'ok' FROM pragma_integrity_check") == 1;
}

UNIT_TEST(gather_vfs, a_commit_is_one_write)
{
    struct fixture fixture;
    full_disk_install();
    fixture_init(&fixture);
    sqlite3 *connection = connect(&fixture);
    CU_ASSERT_EQUAL(insert(connection, 1, 1), SQLITE_OK);
    uint64_t writes = full_disk_writes();
    CU_ASSERT_EQUAL(insert(connection, 2, 25), SQLITE_OK);
    CU_ASSERT_EQUAL(full_disk_writes() - writes, 1);
    /* 200 pages: a write for each 30 frames. */
    CU_ASSERT_EQUAL(insert(connection, 3, 200), SQLITE_OK);
    CU_ASSERT(full_disk_writes() - writes < 10);
    CU_ASSERT_EQUAL(sqlite3_close(connection), SQLITE_OK);
    fixture_deinit(&fixture);
    full_disk_uninstall();
}

/* Whether the transaction fits is found when it is flushed; pages that were taken out of SQLite's
 * cache before that were gathered, and are lost as well. */
static void fill_and_go_on(const char *cache_size)
{
    struct fixture fixture;
    full_disk_install();
    fixture_init(&fixture);
    sqlite3 *connection = connect(&fixture);
    CU_ASSERT_EQUAL(run(connection, cache_size), SQLITE_OK);
    CU_ASSERT_EQUAL(insert(connection, 1, 20), SQLITE_OK);
    full_disk_set_left(50000);
    CU_ASSERT_EQUAL(run(connection, "BEGIN"), SQLITE_OK);
    CU_ASSERT_EQUAL(insert(connection, 2, 25), SQLITE_OK);
    CU_ASSERT_EQUAL(run(connection, "COMMIT"), SQLITE_FULL);
    CU_ASSERT(sqlite3_get_autocommit(connection) != 0);
    CU_ASSERT_EQUAL(number(connection, "SELECT count(*) FROM t"), 20);
    full_disk_set_left(INT64_MAX / 2);
    CU_ASSERT_EQUAL(insert(connection, 3, 25), SQLITE_OK);
    CU_ASSERT_EQUAL(number(connection, "SELECT count(*) FROM t WHERE a <> 2"), 45);
    CU_ASSERT_EQUAL(number(connection, "SELECT count(*) FROM t"), 45);
    CU_ASSERT(is_sound(connection));
    CU_ASSERT_EQUAL(sqlite3_close(connection), SQLITE_OK);
    connection = connect(&fixture);
    CU_ASSERT_EQUAL(number(connection, "SELECT count(*) FROM t"), 45);
    CU_ASSERT(is_sound(connection));
    CU_ASSERT_EQUAL(sqlite3_close(connection), SQLITE_OK);
    fixture_deinit(&fixture);
    full_disk_uninstall();
}

UNIT_TEST(gather_vfs, a_commit_that_does_not_fit_is_rolled_back_whole)
{
    fill_and_go_on("PRAGMA cache_size = 1000");
    fill_and_go_on("PRAGMA cache_size = 10");
}

/* ---- Padding ---- */

enum { BLOCK_BYTES = 4096, OLD_WAL_BYTES = 3 * BLOCK_BYTES + 100, HEADER_BYTES = 32 };

static void put(sqlite3_file *file, char byte, int from, int end)
{
    char bytes[OLD_WAL_BYTES];
    memset(bytes, byte, sizeof(bytes));
    CU_ASSERT_EQUAL(file->pMethods->xWrite(file, bytes, end - from, from), SQLITE_OK);
}

static void flush(sqlite3_file *file)
{
    CU_ASSERT_EQUAL(file->pMethods->xSync(file, SQLITE_SYNC_NORMAL), SQLITE_OK);
}

static bool holds(sqlite3_file *file, char byte, int from, int end)
{
    char wanted[OLD_WAL_BYTES];
    char found[OLD_WAL_BYTES];
    memset(wanted, byte, sizeof(wanted));
    return file->pMethods->xRead(file, found, end - from, from) == SQLITE_OK &&
           memcmp(found, wanted, (size_t)(end - from)) == 0;
}

/* Opens a WAL that an earlier connection has filled with 'o'. */
static sqlite3_file *open_old_wal(const struct fixture *fixture)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(gather_vfs_name());
    close_file(open_file(vfs, fixture_path(fixture, "file")));
    const char *path = fixture_path(fixture, "file-wal");
    sqlite3_file *file = open_file(vfs, path);
    put(file, 'o', 0, OLD_WAL_BYTES);
    close_file(file);
    file = mem_alloc((size_t)vfs->szOsFile);
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_WAL;
    CU_ASSERT_EQUAL_FATAL(vfs->xOpen(vfs, path, file, flags, NULL), SQLITE_OK);
    return file;
}

UNIT_TEST(gather_vfs, a_wal_is_padded_only_after_a_new_header_is_durable)
{
    struct fixture fixture;
    fixture_init(&fixture);
    sqlite3_file *file = open_old_wal(&fixture);
    put(file, 'a', 100, 200);
    flush(file);
    CU_ASSERT(holds(file, 'o', 200, OLD_WAL_BYTES));
    put(file, 'h', 0, HEADER_BYTES);
    flush(file);
    CU_ASSERT(holds(file, 'o', 200, OLD_WAL_BYTES));
    put(file, 'b', HEADER_BYTES, 5000);
    flush(file);
    CU_ASSERT(holds(file, 'b', HEADER_BYTES, 5000));
    CU_ASSERT(holds(file, 0, 5000, 2 * BLOCK_BYTES));
    CU_ASSERT(holds(file, 'o', 2 * BLOCK_BYTES, OLD_WAL_BYTES));
    put(file, 'i', 0, HEADER_BYTES);
    flush(file);
    CU_ASSERT(holds(file, 'b', HEADER_BYTES, 5000));
    close_file(file);
    fixture_deinit(&fixture);
}

/* SQLite rewrites earlier frames of a transaction that does not fit into its cache. */
UNIT_TEST(gather_vfs, padding_neither_replaces_a_frame_nor_lengthens_the_wal)
{
    struct fixture fixture;
    fixture_init(&fixture);
    sqlite3_file *file = open_old_wal(&fixture);
    put(file, 'h', 0, HEADER_BYTES);
    flush(file);
    put(file, 'a', HEADER_BYTES, 5000);
    flush(file);
    put(file, 'b', 100, 200);
    flush(file);
    CU_ASSERT(holds(file, 'a', 200, 5000));
    put(file, 'c', 5000, OLD_WAL_BYTES - 50);
    flush(file);
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "file-wal"), OLD_WAL_BYTES);
    put(file, 'i', 0, HEADER_BYTES);
    flush(file);
    CU_ASSERT_EQUAL(file->pMethods->xTruncate(file, 300), SQLITE_OK);
    put(file, 'd', HEADER_BYTES, 200);
    flush(file);
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "file-wal"), 300);
    close_file(file);
    fixture_deinit(&fixture);
}

/* ---- Under the log ---- */

UNIT_TEST(gather_vfs, a_group_of_the_log_is_one_write)
{
    struct fixture fixture;
    full_disk_install();
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    fixture_append_many(&fixture, 2);
    char text[80000];
    memset(text, 'x', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    uint64_t writes = full_disk_writes();
    fixture_append(&fixture, text);
    fixture_wait(&fixture);
    CU_ASSERT_EQUAL(full_disk_writes() - writes, 1);
    fixture_deinit(&fixture);
    full_disk_uninstall();
}
