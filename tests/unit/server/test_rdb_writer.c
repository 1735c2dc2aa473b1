/* test_rdb_writer.c -- the process that makes a Redis database file of a saved state. */
#include "server/rdb_writer.h"

#include <errno.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/blob.h"
#include "server/descriptor_passing.h"
#include "server/rdb_writer_internal.h"
#include "unit/server/node_lab.h"

#define MARK "0123456789012345678901234567890123456789"

/* rdb_writer_begin starts the running program again, so this one has to act as quorum does. */
__attribute__((constructor)) static void act_as_the_writer(int argc, char **argv)
{
    if (argc == 5 && strcmp(argv[1], RDB_WRITER_WORD) == 0) {
        _exit(rdb_writer_run(argv));
    }
}

static const char *copy_state(struct state_store *store, const char *name)
{
    struct state_store_outcome outcome = {.is_copy_done = false};
    struct pollfd completed = {.fd = state_store_descriptor(store), .events = POLLIN};
    state_store_copy(store, scene_path(name));
    while (!outcome.is_copy_done && poll(&completed, 1, 20000) == 1) {
        state_store_completed(store, &outcome);
    }
    CU_ASSERT(outcome.is_copy_done && outcome.copy_result == RESULT_OK);
    return scene_path(name);
}

/* The state file of a node that has run these commands; the list ends with NULL. */
static const char *save(const char *const *commands)
{
    struct node *node = node_start_alone("enable-debug-command yes\n");
    for (; *commands != NULL; commands++) {
        EXPECT_NO_TEXT(node_call(node, *commands), "-...");
    }
    EXPECT_TEXT(node_call(node, "SAVE"), "+OK\r\n");
    const char *path = copy_state(node->server.state, "copy.db");
    node_stop(node);
    return path;
}

/* Reads the whole stream into out, in pieces of at most this size. */
static enum rdb_stream_state export(const char *path, struct rdb_request request,
                                    size_t piece_bytes, struct buf *out) {
    struct loop loop = {.base = NULL}; enum rdb_stream_state state = RDB_STREAM_GOES_ON;
    CU_ASSERT_FATAL(loop_open(&loop));
    struct rdb_stream *stream = rdb_writer_begin(&loop, path, &request);
    CU_ASSERT_PTR_NOT_NULL_FATAL(stream); buf_clear(out); while (state == RDB_STREAM_GOES_ON){
        size_t before = buf_size(out); errno = EAGAIN; /* left over from an earlier call */
        state = rdb_writer_take(stream, piece_bytes, out);
        CU_ASSERT_FATAL(buf_size(out) - before <= piece_bytes);
        if (state == RDB_STREAM_GOES_ON && buf_size(out) - before < piece_bytes){
            CU_ASSERT_EQUAL_FATAL(event_base_loop(loop.base, EVLOOP_ONCE), 0);}
}
rdb_writer_end(stream);
loop_close(&loop);
return state;
}

/* The memory that run_writer leaves to the writer; 0: all. */
static uint64_t writer_free_bytes;

static void limit_memory(void)
{
    const char *field = strstr(scene_read("/proc/self/status"), "VmData:");
    uint64_t bytes = strtoull(field + strlen("VmData:"), NULL, 10) * 1024 + writer_free_bytes;
    if (writer_free_bytes != 0 && setrlimit(RLIMIT_DATA, &(struct rlimit){bytes, bytes}) != 0) {
        _exit(2);
    }
}

/* Runs the writer in a forked child, and returns its exit code. */
static int run_writer(const char *path, const char *content, const char *mark, struct buf *out)
{
    int status = 0;
    int output = memfd_create("rdb", MFD_CLOEXEC);
    pid_t child = fork();
    if (child == 0) {
        char *arguments[] = {NULL, NULL, strdup(path), strdup(content), strdup(mark)};
        (void)dup2(descriptor_passing_offer(file_ownership_open(path)), STDIN_FILENO);
        (void)dup2(output, STDOUT_FILENO);
        limit_memory();
        _exit(rdb_writer_run(arguments));
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    size_t size = (size_t)lseek(output, 0, SEEK_END);
    buf_clear(out);
    CU_ASSERT(pread(output, buf_reserve(out, size + 1), size, 0) == (ssize_t)size);
    buf_commit(out, size);
    (void)close(output);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static uint32_t count_in(const struct buf *file, const char *text)
{
    uint32_t count = 0;
    struct slice rest = buf_slice(file);
    const uint8_t *at;
    while (rest.size > 0 && (at = memmem(rest.bytes, rest.size, text, strlen(text))) != NULL) {
        count++;
        rest = slice_of(at + 1, rest.size - (size_t)(at + 1 - rest.bytes));
    }
    return count;
}

UNIT_TEST(rdb_writer, the_file_has_what_was_requested_between_its_marks_or_after_its_length)
{
    static const char *const commands[] = {
        "SET a-key value",
        "FUNCTION LOAD \"#!lua name=lib\\nredis.register_function('f', function() end)\"", NULL};
    struct buf file = {0};
    scene_begin();
    const char *path = save(commands);
    for (uint32_t i = 0; i < 4; i++) {
        static const char *const contents[] = {"nothing", "keys", "functions", "all"};
        const struct rdb_request request = {MARK, .has_keys = i % 2 == 1, .has_functions = i > 1};
        CU_ASSERT_EQUAL(run_writer(path, contents[i], MARK, &file), 0);
        size_t written = buf_size(&file);
        CU_ASSERT_EQUAL(count_in(&file, "a-key"), request.has_keys);
        CU_ASSERT_EQUAL(count_in(&file, "name=lib"), request.has_functions);
        CU_ASSERT(slice_ends_with(buf_slice(&file), MARK));
        EXPECT_TEXT(unit_text_take(&file), "$EOF:" MARK "\r\nREDIS0010...");
        CU_ASSERT_EQUAL(export(path, request, 7, &file), RDB_STREAM_ENDED);
        CU_ASSERT_EQUAL(buf_size(&file), written);
    }
    CU_ASSERT_EQUAL(run_writer(path, "all", "", &file), 0);
    size_t size = buf_size(&file);
    const char *text = unit_text_take(&file);
    size_t line_size = strcspn(text, "\n") + 1;
    EXPECT_TEXT(text, format("$%zu\r\nREDIS0010...", size - line_size));
    CU_ASSERT_EQUAL((uint8_t)text[size - 9], 0xff); /* the end, before the checksum */
    EXPECT_NO_TEXT(scene_log(), "...<warning>...");
    nodes_end();
}

#define FILL(call) "EVAL \"for i = 1, 1100 do redis.call(" call ") end\" 0"
#define ELEMENT "i .. string.rep('.', 300)"

static const char *const large_values[] = {FILL("'ZADD', 'key-z', i, " ELEMENT),
                                           FILL("'RPUSH', 'key-l', " ELEMENT),
                                           FILL("'XADD', 'key-x', i, 'f', " ELEMENT),
                                           "XADD key-small 1 f v",
                                           "SET key-string v",
                                           NULL};

/* Copies a state file without some rows of its large values. */
struct filter {
    enum state_row_type lost_head;
    uint32_t lost_parts; /* of which large value, counted from 1 */
    uint32_t values, slot;
    struct state_meta meta;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct buf rows;
};

static enum result keep_meta(void *context, const struct state_meta *meta)
{
    struct filter *filter = context;
    filter->meta = *meta;
    memcpy(filter->replica_state, meta->replica_state.bytes, meta->replica_state.size);
    filter->meta.replica_state.bytes = filter->replica_state;
    return RESULT_OK;
}

static enum result keep_row(const struct state_row *row, void *context)
{
    struct filter *filter = context;
    bool is_part = row->type == STATE_ROW_PART;
    filter->values += is_part && row->slot != filter->slot;
    filter->slot = row->slot;
    if (is_part ? filter->values != filter->lost_parts : row->type != filter->lost_head) {
        state_row_encode(row, &filter->rows);
    }
    return RESULT_OK;
}

static const char *damage(const char *path, enum state_row_type lost_head, uint32_t lost_parts)
{
    struct filter filter = {.lost_head = lost_head, .lost_parts = lost_parts};
    const struct state_file_reader reader = {&filter, keep_meta, keep_row};
    const struct held_file file = {file_ownership_open(path), path};
    CU_ASSERT_EQUAL_FATAL(state_file_read(file, &reader), RESULT_OK);
    CU_ASSERT_EQUAL(filter.values, 3);
    (void)close(file.descriptor);

    const char *name = format("damaged-%d-%u", (int)lost_head, lost_parts);
    const struct state_store_options options = {scene_path(name), "a", .node_id = 1};
    struct data_dir_lock lock;
    struct state_meta found;
    struct state_store *store = NULL;
    CU_ASSERT_EQUAL_FATAL(data_dir_lock(options.directory, &lock), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_store_open(&options, &found, &store), RESULT_OK);
    struct blob *rows = blob_copy(buf_slice(&filter.rows));
    state_store_begin(store);
    state_store_put(store, rows);
    state_store_commit(store, &filter.meta);
    const char *copy = copy_state(store, format("%s.db", name));
    state_store_close(store);
    data_dir_unlock(&lock);
    blob_release(rows);
    buf_deinit(&filter.rows);
    return copy;
}

UNIT_TEST(rdb_writer, large_values_are_written_once_and_only_if_they_are_whole)
{
    static const char *const keys[] = {"key-z", "key-l", "key-x", "key-small", "key-string"};
    struct buf file = {0};
    scene_begin();
    const char *path = save(large_values);
    CU_ASSERT_EQUAL(run_writer(path, "all", MARK, &file), 0);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        CU_ASSERT_EQUAL(count_in(&file, keys[i]), 1);
    }
    const char *const damaged[] = {damage(path, STATE_ROW_LARGE_STREAM, 0),
                                   damage(path, STATE_ROW_REMOVED, 3)};
    for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
        CU_ASSERT_EQUAL(run_writer(damaged[i], "all", MARK, &file), 1);
        CU_ASSERT_FALSE(slice_ends_with(buf_slice(&file), MARK));
    }
    buf_deinit(&file);
    nodes_end();
}

UNIT_TEST(rdb_writer, a_large_hash_in_several_pieces_counts_only_its_living_fields)
{
    static const char *const commands[] = {"DEBUG SET-ACTIVE-EXPIRE 0",
                                           FILL("'HSET', 'key-h', 'field' .. i, " ELEMENT),
                                           FILL("'SADD', 'key-s', 'member' .. " ELEMENT),
                                           "HPEXPIRE key-h 1 FIELDS 2 field1 field1100",
                                           "DEBUG SLEEP 0.01",
                                           "SET time-goes on",
                                           NULL};
    struct buf file = {0};
    scene_begin();
    const char *path = save(commands);
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(run_writer(path, "all", i == 0 ? MARK : "", &file), 0);
        CU_ASSERT_EQUAL(count_in(&file, "key-h\x44\x4a"), 1); /* 1,098 as an RDB length */
        CU_ASSERT_EQUAL(count_in(&file, "field"), 1098);
        CU_ASSERT_EQUAL(count_in(&file, "key-s\x44\x4c"), 1);
        CU_ASSERT_EQUAL(count_in(&file, "member"), 1100);
    }
    buf_deinit(&file);
    nodes_end();
}

UNIT_TEST(rdb_writer, only_a_value_that_is_held_whole_has_to_fit_into_memory)
{
    static const char *const string[] = {"SETRANGE key-long 10000000 x", NULL};
    static const char *const list[] = {
        "EVAL \"for i = 1, 500 do redis.call('RPUSH', 'l', string.rep('.', 20000)) end\" 0", NULL};
    struct buf file = {0};
    writer_free_bytes = 48 * 1000 * 1000;
    scene_begin();
    const char *path = save(string);
    unit_capture_begin();
    CU_ASSERT_EQUAL(run_writer(path, "all", MARK, &file), 1);
    EXPECT_TEXT(unit_capture_end().errors, "...the value of 'key-long' is larger than ...");
    nodes_end();
#ifdef __SANITIZE_ADDRESS__
    writer_free_bytes = 0; /* the sanitizer does not reuse freed memory */
#else
    writer_free_bytes = 12 * 1000 * 1000;
#endif
    scene_begin();
    CU_ASSERT_EQUAL(run_writer(save(list), "all", MARK, &file), 0);
    CU_ASSERT(slice_ends_with(buf_slice(&file), MARK));
    writer_free_bytes = 0;
    buf_deinit(&file);
    nodes_end();
}

UNIT_TEST(rdb_writer, a_missing_or_unreadable_state_file_gives_no_data)
{
    const struct rdb_request request = {"", true, true};
    struct buf file = {0};
    scene_begin();
    CU_ASSERT_PTR_NULL(rdb_writer_begin(NULL, scene_path("missing"), &request));
    EXPECT_TEXT(scene_log(), "<warning>.../missing...No such file...");
    const char *path = scene_file("text", "This is no database.");
    unit_capture_begin();
    CU_ASSERT_EQUAL(export(path, request, 100, &file), RDB_STREAM_FAILED);
    CU_ASSERT_EQUAL(buf_size(&file), 0);
    CU_ASSERT_EQUAL(run_writer(path, "all", "", &file), 1);
    EXPECT_TEXT(unit_capture_end().errors, ".../text...");
    CU_ASSERT_EQUAL(buf_size(&file), 0);
    buf_deinit(&file);
    scene_end();
}

UNIT_TEST(rdb_writer, the_program_is_a_writer_only_with_the_word_and_three_arguments)
{
    char word[] = RDB_WRITER_WORD;
    char other[] = "--port";
    CU_ASSERT(rdb_writer_is_meant(5, (char *[]){other, word, other, other, other, NULL}));
    CU_ASSERT_FALSE(rdb_writer_is_meant(4, (char *[]){other, word, other, other, NULL}));
    CU_ASSERT_FALSE(rdb_writer_is_meant(5, (char *[]){other, other, other, other, other, NULL}));
}

UNIT_TEST(rdb_writer, passing_a_descriptor_fails_with_the_reason_in_errno)
{
    int ends[2];
    const int on = 1;
    CU_ASSERT(descriptor_passing_offer(-1) == -1 && errno == EBADF);
    CU_ASSERT(descriptor_passing_take(-1) == -1 && errno == EBADF);
    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    CU_ASSERT_EQUAL(write(ends[0], "x", 1), 1);
    CU_ASSERT(descriptor_passing_take(ends[1]) == -1 && errno == EBADMSG);
    CU_ASSERT_EQUAL(setsockopt(ends[1], SOL_SOCKET, SO_PASSCRED, &on, sizeof(on)), 0);
    CU_ASSERT_EQUAL(write(ends[0], "x", 1), 1); /* with another kind of control message */
    CU_ASSERT(descriptor_passing_take(ends[1]) == -1 && errno == EBADMSG);
    (void)close(ends[0]);
    errno = 0;
    CU_ASSERT(descriptor_passing_take(ends[1]) == -1 && errno == EBADMSG);
    (void)close(ends[1]);
}
