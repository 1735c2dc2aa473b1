/* test_data_dir.c -- who may use a data directory, and how many at once. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/file/data_dir.h"
#include "storage/offline/offline.h"
#include "unit/storage/fixture.h"

static mode_t mode_of(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? (status.st_mode & 07777) : 0;
}

UNIT_TEST(data_dir, creates_parents_closed_to_others)
{
    struct fixture fixture;
    fixture_init(&fixture);
    char path[FIXTURE_PATH_BYTES + 16];
    (void)snprintf(path, sizeof(path), "%s/a//b/", fixture.directory);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL(data_dir_lock(path, &lock), RESULT_OK);
    CU_ASSERT_EQUAL(mode_of(path), 0700);
    CU_ASSERT_EQUAL(mode_of(fixture_path(&fixture, "a")), 0700);
    CU_ASSERT_EQUAL(mode_of(fixture_path(&fixture, "a/b/lock")), 0600);
    data_dir_unlock(&lock);
    CU_ASSERT_EQUAL(unlink(fixture_path(&fixture, "a/b/lock")), 0);
    CU_ASSERT_EQUAL(rmdir(fixture_path(&fixture, "a/b")), 0);
    fixture_deinit(&fixture);
}

UNIT_TEST(data_dir, lock_file_holds_our_pid)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(fixture.directory, &lock), RESULT_OK);
    long pid = 0;
    FILE *file = fopen(fixture_path(&fixture, "lock"), "r");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT_EQUAL(fscanf(file, "%ld", &pid), 1);
    (void)fclose(file);
    CU_ASSERT_EQUAL(pid, (long)getpid());
    data_dir_unlock(&lock);
    fixture_deinit(&fixture);
}

static void lock_in_child(struct fixture *fixture)
{
    struct data_dir_lock lock;
    enum result result = data_dir_lock(fixture->directory, &lock);
    _exit(result == RESULT_LOCKED ? 3 : result == RESULT_OK ? 4 : 5);
}

UNIT_TEST(data_dir, refuses_a_second_process_and_names_the_first)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(fixture.directory, &lock), RESULT_OK);
    char messages[1024];
    char expected[64];
    (void)snprintf(expected, sizeof(expected), "in use by process %ld;", (long)getpid());
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, lock_in_child, messages, sizeof(messages)), 3);
    CU_ASSERT_PTR_NOT_NULL(strstr(messages, expected));
    data_dir_unlock(&lock);
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, lock_in_child, messages, sizeof(messages)), 4);
    /* The child has ended without unlocking, which ends its lock. */
    CU_ASSERT_EQUAL(data_dir_lock(fixture.directory, &lock), RESULT_OK);
    data_dir_unlock(&lock);
    fixture_deinit(&fixture);
}

UNIT_TEST(data_dir, refuses_a_used_directory_open_to_others)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(fixture.directory, &lock), RESULT_OK);
    data_dir_unlock(&lock);
    CU_ASSERT_EQUAL(chmod(fixture.directory, 0755), 0);
    fixture_clear_messages();
    CU_ASSERT_EQUAL(data_dir_lock(fixture.directory, &lock), RESULT_IO);
    CU_ASSERT(fixture_message_has("chmod 700"));
    CU_ASSERT_EQUAL(mode_of(fixture.directory), 0755);
    fixture_deinit(&fixture);
}

static void lock_backups_in_child(struct fixture *fixture)
{
    struct data_dir_lock lock;
    enum result result = data_dir_lock_other(fixture->directory, "backup directory", &lock);
    _exit(result == RESULT_LOCKED ? 3 : result == RESULT_OK ? 4 : 5);
}

UNIT_TEST(data_dir, locks_a_directory_of_other_files_that_others_may_enter)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct data_dir_lock lock;
    char messages[1024];
    CU_ASSERT_EQUAL(chmod(fixture.directory, 0755), 0);
    CU_ASSERT_EQUAL_FATAL(data_dir_lock_other(fixture.directory, "backup directory", &lock),
                          RESULT_OK);
    CU_ASSERT_EQUAL(mode_of(fixture.directory), 0755);
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, lock_backups_in_child, messages, sizeof(messages)),
                    3);
    CU_ASSERT_PTR_NOT_NULL(strstr(messages, "backup directory /"));
    CU_ASSERT_PTR_NOT_NULL(strstr(messages, "is in use by process"));
    data_dir_unlock(&lock);
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, lock_backups_in_child, messages, sizeof(messages)),
                    4);
    fixture_deinit(&fixture);
}

UNIT_TEST(data_dir, closes_an_empty_directory_to_others)
{
    struct fixture fixture;
    fixture_init(&fixture);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL(chmod(fixture.directory, 0755), 0);
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(fixture.directory, &lock), RESULT_OK);
    CU_ASSERT_EQUAL(mode_of(fixture.directory), 0700);
    data_dir_unlock(&lock);
    fixture_deinit(&fixture);
}

UNIT_TEST(data_dir, refuses_a_file_in_its_place)
{
    struct fixture fixture;
    fixture_init(&fixture);
    FILE *file = fopen(fixture_path(&fixture, "file"), "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fclose(file);
    struct data_dir_lock lock;
    CU_ASSERT_EQUAL(data_dir_lock(fixture_path(&fixture, "file"), &lock), RESULT_IO);
    CU_ASSERT_EQUAL(data_dir_lock(fixture_path(&fixture, "file/below"), &lock), RESULT_IO);
    fixture_deinit(&fixture);
}

UNIT_TEST(data_dir, sync_reports_a_missing_directory)
{
    struct fixture fixture;
    fixture_init(&fixture);
    CU_ASSERT_EQUAL(data_dir_sync(fixture.directory), RESULT_OK);
    CU_ASSERT_EQUAL(data_dir_sync(fixture_path(&fixture, "missing")), RESULT_IO);
    fixture_deinit(&fixture);
}

/* Opens both stores in the directory that a path names, and looks into what they left. */
static void check_usable(struct fixture *fixture, const char *path)
{
    struct state_store *state = NULL;
    struct state_meta meta;
    struct offline_summary summary;
    struct state_store_options options = {
        .directory = path, .node_name = fixture->options.node_name, .node_id = 11};
    fixture->options.directory = path;
    CU_ASSERT_EQUAL_FATAL(fixture_open(fixture), RESULT_OK);
    fixture_append_many(fixture, 3);
    fixture_close(fixture);
    CU_ASSERT_EQUAL_FATAL(state_store_open(&options, &meta, &state), RESULT_OK);
    state_store_close(state);
    CU_ASSERT_EQUAL(offline_read_summary(path, &summary), RESULT_OK);
    CU_ASSERT_EQUAL(summary.last_index, 3);
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    CU_ASSERT_EQUAL(offline_verify_state(path, &meta, replica_state), RESULT_OK);
}

/* As systemd's StateDirectory with DynamicUser, or a directory that was moved to another disk. */
UNIT_TEST(data_dir, may_lie_behind_symbolic_links)
{
    struct fixture fixture;
    struct fixture links;
    fixture_init(&fixture);
    fixture_init(&links);
    char path[FIXTURE_PATH_BYTES + 64];
    (void)snprintf(path, sizeof(path), "%s/link/data", links.directory);
    CU_ASSERT_EQUAL_FATAL(symlink(fixture.directory, fixture_path(&links, "link")), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
    check_usable(&fixture, path);
    CU_ASSERT(fixture_file_size(&fixture, "data/raft.db") > 0);
    for (const char *const *name =
             (const char *const[]){"lock", "log-end", "raft.db", "state.db", NULL};
         *name != NULL; name++) {
        char file[FIXTURE_PATH_BYTES + 128];
        (void)snprintf(file, sizeof(file), "%s/%s", path, *name);
        CU_ASSERT_EQUAL(unlink(file), 0);
    }
    CU_ASSERT_EQUAL(rmdir(path), 0);
    fixture_deinit(&links);
    fixture_deinit(&fixture);
}

/* SQLite would keep the WAL beside the file, where nobody looks for it. */
UNIT_TEST(data_dir, a_database_itself_is_no_link)
{
    struct fixture fixture;
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(symlink("elsewhere", fixture_path(&fixture, "raft.db")), 0);
    CU_ASSERT_EQUAL(fixture_open(&fixture), RESULT_IO);
    CU_ASSERT(fixture_message_has("raft.db is a symbolic link"));
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "elsewhere"), -1);
    fixture_deinit(&fixture);
}

/* Makes directories in directories until the path has so many bytes. */
static void make_long(const struct fixture *fixture, size_t bytes, char path[PATH_MAX])
{
    size_t size = (size_t)snprintf(path, PATH_MAX, "%s", fixture->directory);
    while (size < bytes) {
        size_t name = bytes - size > 200 ? 100 : bytes - size;
        path[size] = '/';
        memset(path + size + 1, 'd', name - 1);
        size += name;
        path[size] = '\0';
        CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
    }
}

/* What was made by make_long, from its end on. */
static void remove_long(const struct fixture *fixture, char path[PATH_MAX])
{
    while (strcmp(path, fixture->directory) != 0) {
        for (const char *const *name =
                 (const char *const[]){"lock", "log-end", "raft.db", "state.db", NULL};
             *name != NULL; name++) {
            char file[PATH_MAX + 16];
            (void)snprintf(file, sizeof(file), "%s/%s", path, *name);
            (void)unlink(file);
        }
        CU_ASSERT_EQUAL_FATAL(rmdir(path), 0);
        *strrchr(path, '/') = '\0';
    }
}

/* SQLite's buffers for paths end at 512 bytes; a path through a link counts as what it leads to. */
UNIT_TEST(data_dir, a_path_too_long_for_sqlite_is_refused_and_a_shorter_one_works)
{
    struct fixture fixture;
    struct data_dir_lock lock;
    char path[PATH_MAX];
    fixture_init(&fixture);
    make_long(&fixture, 489, path);
    check_usable(&fixture, path);
    remove_long(&fixture, path);
    for (size_t bytes = 490; bytes < 2000; bytes = bytes * 2 + 25) {
        make_long(&fixture, bytes, path);
        CU_ASSERT_EQUAL(symlink(path, fixture_path(&fixture, "short")), 0);
        fixture_clear_messages();
        CU_ASSERT_EQUAL(data_dir_lock(path, &lock), RESULT_IO);
        CU_ASSERT(fixture_message_has("use a shorter path"));
        CU_ASSERT_EQUAL(data_dir_lock(fixture_path(&fixture, "short"), &lock), RESULT_IO);
        CU_ASSERT_EQUAL(unlink(fixture_path(&fixture, "short")), 0);
        remove_long(&fixture, path);
    }
    fixture_deinit(&fixture);
}

/* The released version took them. */
UNIT_TEST(data_dir, a_longer_path_in_use_goes_on)
{
    struct fixture fixture;
    char path[PATH_MAX];
    fixture_init(&fixture);
    make_long(&fixture, 503, path);
    fixture.options.directory = path;
    CU_ASSERT_EQUAL(fixture_open(&fixture), RESULT_OK);
    fixture_close(&fixture);
    check_usable(&fixture, path);
    remove_long(&fixture, path);
    fixture_deinit(&fixture);
}
