/* test_ctl_backup_faults.c -- quorumctl backup when the disk, the clock or the node misbehaves. */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/data/ctl_copy.h"
#include "storage/offline/backup_series.h"
#include "storage/offline/offline.h"
#include "storage/state/state_db.h"
#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "unit/cli/process_state.h"

enum { PIECE_BYTES = 4096, TERM = 3 };

typedef unsigned long long u64;

static struct canned_node node;
static mode_t former_mask;
static struct {
    uint8_t bytes[1 << 18];
    uint64_t size;
    uint64_t hash;
    uint64_t index;
    uint64_t term;
    void (*at_end)(void); /* runs when the client ends the backup, before it checks its file */
    bool has_no_leader;
    atomic_int reads;
} served;

static void script(const char *words, struct buf *reply)
{
    static const char read_words[] = "QUORUM BACKUP READ ";
    if (unit_begins(words, "QUORUM BACKUP BEGIN")) {
        buf_append_format(reply,
                          "*8\r\n+index\r\n:%llu\r\n+term\r\n:%llu\r\n+bytes\r\n:%llu\r\n"
                          "+hash\r\n$16\r\n%016llx\r\n",
                          (u64)served.index, (u64)served.term, (u64)served.size, (u64)served.hash);
    } else if (unit_begins(words, read_words)) {
        size_t offset = strtoul(words + strlen(read_words), NULL, 10);
        size_t size = served.size - offset < PIECE_BYTES ? served.size - offset : PIECE_BYTES;
        served.reads++;
        buf_append_format(reply, "$%zu\r\n", size);
        buf_append(reply, served.bytes + offset, size);
        buf_append_format(reply, "\r\n");
    } else if (unit_begins(words, "GET") && served.has_no_leader) {
        buf_append_format(reply, "-CLUSTERDOWN\r\n");
    } else {
        if (unit_begins(words, "QUORUM BACKUP END") && served.at_end != NULL) {
            served.at_end();
        }
        buf_append_format(reply, "+OK\r\n");
    }
}

/* The data are the same at every index, but for the index in their row. */
static void serve(uint64_t index)
{
    struct state_meta meta = stopped_meta(index, 1000);
    (void)unlink("served");
    stopped_back_up("served", &meta);
    CU_ASSERT_EQUAL(state_file_hash("served", &served.size, &served.hash), RESULT_OK);
    int file = open("served", O_RDONLY | O_CLOEXEC);
    CU_ASSERT_EQUAL(read(file, served.bytes, sizeof(served.bytes)), (ssize_t)served.size);
    (void)close(file);
    served.index = index;
    served.term = TERM;
    served.at_end = NULL;
}

static void begin(void)
{
    stopped_create(1); /* for its temporary directory */
    stopped_close();
    former_mask = umask(0077); /* as a series sets it */
    serve(5);
    canned_open(&node, true);
    node.script = script;
}

static void end(void)
{
    canned_close(&node);
    (void)umask(former_mask);
    stopped_remove();
}

static struct unit_printed back_up(const char *words, enum ctl_exit status, const char *errors)
{
    char line[128];
    (void)snprintf(line, sizeof(line), "backup %s -h 127.0.0.1 -p %d", words, node.port);
    served.reads = 0;
    return command_line_check(
        &(struct command_line){line, status, status == CTL_OK ? "..." : "", errors});
}

/* The paths that match, each followed by a space. */
static const char *files(const char *pattern)
{
    struct buf names = {0};
    glob_t found = {0};
    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        buf_append_format(&names, "%s ", found.gl_pathv[i]);
    }
    globfree(&found);
    return unit_text_take(&names);
}

UNIT_TEST(ctl_backup_faults, a_write_that_fails_ends_the_backup_at_once)
{
    begin();
    process_limit_file_size(PIECE_BYTES);
    (void)back_up("file", CTL_FAILED, "...File too large\n");
    process_restore();
    CU_ASSERT_EQUAL(served.reads, 2);
    EXPECT_TEXT(files("file*"), "");
    end();
}

UNIT_TEST(ctl_backup_faults, a_copy_without_a_leader_is_made_with_a_warning)
{
    begin();
    served.has_no_leader = true;
    EXPECT_TEXT(back_up("file", CTL_OK, "...CLUSTERDOWN\n").out, "file: index 5, term 3, ...");
    served.has_no_leader = false;
    end();
}

UNIT_TEST(ctl_backup_faults, a_file_that_is_no_backup_is_reported_as_that)
{
    begin();
    memset(served.bytes, 'x', served.size);
    served.hash = hash_bytes(0, slice_of(served.bytes, served.size));
    EXPECT_NO_TEXT(back_up("file", CTL_NO, "...file.part...").errors, "...the node reported...");
    EXPECT_TEXT(files("file*"), "");
    end();
}

static void remove_part(void)
{
    (void)unlink("file.part");
}

static void lengthen_part(void)
{
    (void)!truncate("file.part", (off_t)served.size + PIECE_BYTES);
}

static void take_the_name(void)
{
    (void)mkdir("file", 0700);
}

UNIT_TEST(ctl_backup_faults, the_file_on_the_disk_is_checked_before_it_gets_its_name)
{
    begin();
    served.at_end = remove_part;
    EXPECT_NO_TEXT(back_up("file", CTL_FAILED, "...file.part...").errors, "...damaged...");
    served.at_end = NULL;
    served.term++;
    (void)back_up("file", CTL_NO, "...the node reported...");
    served.term--;
    served.at_end = lengthen_part;
    (void)back_up("file", CTL_NO, "...damaged...");
    EXPECT_TEXT(files("file*"), "");
    served.at_end = take_the_name;
    (void)back_up("file", CTL_FAILED, "...Is a directory\n");
    EXPECT_TEXT(files("file.*"), "");
    end();
}

UNIT_TEST(ctl_backup_faults, needs_a_node_but_no_standard_input)
{
    struct ctl_copy copy = {.context = NULL};
    struct ctl_target target = {.host = "127.0.0.1"};
    begin();
    target.port = node.port;
    CU_ASSERT_EQUAL(ctl_copy_begin(&copy, &target), CTL_OK);
    process_set_input(-1);
    CU_ASSERT_EQUAL(ctl_copy_save(&copy, &target, "file"), CTL_OK);
    canned_close(&node);
    process_restore();
    canned_open(&node, false);
    (void)back_up("other", CTL_NO, "...Connection refused; start the node...\n");
    EXPECT_TEXT(files("other*"), "");
    end();
}

static enum ctl_exit back_up_to_path_of(size_t size)
{
    static char path[PATH_MAX];
    memset(path, '/', size);
    path[0] = '.';
    memcpy(path + size - 1, "f", 2);
    const struct ctl_options options = {.target = {.host = "127.0.0.1", .port = node.port},
                                        .arguments = {path},
                                        .arguments_count = 1};
    unit_capture_begin();
    enum ctl_exit status = ctl_command_backup.run(&options);
    (void)unit_capture_end();
    return status;
}

UNIT_TEST(ctl_backup_faults, a_path_must_leave_room_for_the_temporary_name)
{
    begin();
    CU_ASSERT_EQUAL(back_up_to_path_of(PATH_MAX - sizeof(".part") + 1), CTL_USAGE);
    EXPECT_TEXT(files("f*"), "");
    CU_ASSERT_NOT_EQUAL(back_up_to_path_of(PATH_MAX - sizeof(".part")), CTL_USAGE);
    end();
}

/* ---- A series ---- */

static const char *in_series(int64_t seconds, uint64_t index)
{
    static char path[128];
    (void)mkdir("series", 0700);
    (void)snprintf(path, sizeof(path), "series/%s", backup_name_of(seconds, index).text);
    return path;
}

UNIT_TEST(ctl_backup_faults, a_series_fetches_nothing_while_the_node_is_unchanged)
{
    struct stat status;
    begin();
    const char *path = in_series(1000, 5);
    CU_ASSERT_EQUAL(link("served", path), 0);
    CU_ASSERT_EQUAL(utimensat(AT_FDCWD, path, (struct timespec[]){{1, 0}, {1, 0}}, 0), 0);
    EXPECT_TEXT(back_up("--to series", CTL_OK, "").out, "...unchanged\n");
    CU_ASSERT_EQUAL(served.reads, 0);
    CU_ASSERT(stat(path, &status) == 0 && status.st_mtime > 1);

    /* The same data under an earlier index: the file keeps its time and gets the new index. */
    CU_ASSERT_EQUAL(rename(path, "series/quorum-1970-01-01T00-16-40Z-4.db"), 0);
    EXPECT_TEXT(back_up("--to series", CTL_OK, "").out, "...unchanged\n");
    EXPECT_TEXT(files("series/q*"), "series/quorum-1970-01-01T00-16-40Z-5.db ");
    end();
}

static void block_the_new_name(void)
{
    (void)mkdir("series/quorum-1970-01-01T00-16-40Z-5.db", 0700);
}

UNIT_TEST(ctl_backup_faults, a_series_keeps_its_newest_backup_if_the_next_cannot_be_renamed)
{
    begin();
    CU_ASSERT_EQUAL(link("served", in_series(1000, 4)), 0);
    served.at_end = block_the_new_name;
    (void)back_up("--to series", CTL_FAILED, "...Is a directory...");
    CU_ASSERT_EQUAL(access(in_series(1000, 4), F_OK), 0);
    end();
}

UNIT_TEST(ctl_backup_faults, a_new_backup_sorts_last_whatever_the_clock_says)
{
    static const struct {
        int64_t ahead_seconds; /* of the newest backup */
        const char *errors;
    } cases[] = {{0, ""}, {60, ""}, {3600, "...clock..."}, {-3600, ""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct backup_series series;
        begin();
        struct state_meta other = stopped_meta(9, 0);
        other.configuration.members[0].raft_address[0] = 'x'; /* differs from the served state */
        stopped_back_up("older", &other);
        int64_t now = time(NULL);
        int64_t newest = now + cases[i].ahead_seconds;
        CU_ASSERT_EQUAL(rename("older", in_series(newest, 9)), 0);
        (void)back_up("--to series", CTL_OK, cases[i].errors);
        CU_ASSERT_EQUAL_FATAL(backup_series_open(&series, "series"), RESULT_OK);
        CU_ASSERT_EQUAL_FATAL(series.count, 2);
        CU_ASSERT_EQUAL(series.names[1].index, 5);
        CU_ASSERT(series.names[1].seconds > newest && series.names[1].seconds >= now);
        backup_series_close(&series);
        end();
    }
}

UNIT_TEST(ctl_backup_faults, an_unreadable_older_backup_does_not_stop_a_series)
{
    begin();
    (void)close(open(in_series(1000, 2), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    CU_ASSERT_EQUAL(truncate(in_series(1000, 2), PIECE_BYTES), 0);
    (void)back_up("--to series", CTL_OK, "...-2.db: file is not a database...unreadable...");
    EXPECT_TEXT(files("series/q*"), "...-2.db ...-5.db ");
    (void)back_up("--to served", CTL_FAILED, "...served...");
    CU_ASSERT_EQUAL(served.reads, 0);
    end();
}

static void put_in_series(int64_t seconds, uint64_t index, bool is_foreign)
{
    struct state_meta meta = stopped_meta(index, 0);
    meta.configuration.members[0].raft_address[0] = 'x'; /* differs from the served state */
    meta.configuration.cluster_id[1] ^= is_foreign;
    stopped_back_up("older", &meta);
    CU_ASSERT_EQUAL(rename("older", in_series(seconds, index)), 0);
}

UNIT_TEST(ctl_backup_faults, a_series_counts_and_deletes_only_the_backups_of_its_cluster)
{
    begin();
    for (uint32_t i = 1; i <= 4; i++) {
        put_in_series(i, i, i == 1 || i == 4);
    }
    (void)back_up("--to series --keep 2", CTL_OK, "...another cluster...--keep: 2...");
    EXPECT_TEXT(files("series/q*"), "...-1.db ...-3.db ...-4.db ...-5.db ");
    EXPECT_TEXT(files("series/*-2.db"), "");
    end();
}

UNIT_TEST(ctl_backup_faults, a_series_does_not_take_the_name_of_another_clusters_backup)
{
    begin();
    CU_ASSERT_EQUAL(link("served", in_series(1000, 4)), 0);
    put_in_series(1000, 5, true);
    (void)back_up("--to series --keep 1", CTL_OK, "...another cluster...");
    EXPECT_TEXT(files("series/q*"), "series/quorum-1970-01-01T00-16-40Z-5.db ...-5.db ");
    end();
}
