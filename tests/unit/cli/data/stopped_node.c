/* stopped_node.c -- see stopped_node.h. */
#include "unit/cli/data/stopped_node.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/level.h"
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/snapshot/replicated_state.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_db.h"
#include "unit/storage/state/state_fixture.h"
#include "wire/entry_skip.h"

enum { TERM = 3 };

static struct fixture node;
static struct raft_configuration members;
static uint64_t commit_index_max;
static uint64_t incarnation; /* each batch has a new one, so that it can follow any backup */
static int former_directory;

void stopped_create(uint32_t voters_count)
{
    struct buf payload = {0};
    fixture_init(&node);
    former_directory = open(".", O_RDONLY | O_CLOEXEC);
    CU_ASSERT_FATAL(former_directory >= 0 && chdir(node.directory) == 0);
    CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
    node.options.directory = "data";
    CU_ASSERT_EQUAL_FATAL(fixture_open(&node), RESULT_OK);
    commit_index_max = UINT64_MAX;
    incarnation = 0;
    members = node.bootstrap;
    members.cluster_id[0] = 0xab;
    for (uint32_t i = voters_count; i < members.members_count; i++) {
        members.members[i].role = RAFT_LEARNER;
    }
    raft_configuration_encode(&members, &payload);
    stopped_append(RAFT_ENTRY_CONFIGURATION, &payload);
}

void stopped_close(void)
{
    fixture_close(&node);
}

void stopped_remove(void)
{
    CU_ASSERT_EQUAL(fchdir(former_directory), 0);
    (void)close(former_directory);
    fixture_deinit(&node);
    unit_log_print();
}

void stopped_run_sql(const char *sql)
{
    fixture_sql_on(&node, "data/raft.db", sql);
}

void stopped_commit_until(uint64_t index)
{
    commit_index_max = index;
}

static void submit(struct raft_persist persist)
{
    persist.id = ++node.persist_id;
    persist.hard_state_changed = true;
    persist.hard_state.term = TERM;
    persist.commit_index = node.last_index < commit_index_max ? node.last_index : commit_index_max;
    log_store_submit(node.store, &persist);
    fixture_wait(&node);
}

void stopped_append(enum raft_entry_type type, struct buf *payload)
{
    struct blob *blob = buf_size(payload) == 0 ? NULL : blob_copy(buf_slice(payload));
    struct raft_entry entry = {
        .index = ++node.last_index, .term = TERM, .type = type, .payload = blob};
    submit((struct raft_persist){.entries = &entry, .entries_count = 1});
    blob_release(blob);
    buf_deinit(payload);
}

void stopped_append_batch(int64_t ms, uint64_t origin, const struct buf *commands, uint32_t count)
{
    struct buf payload = {0};
    struct entry_header header = {.batches_count = 1, .stamp_ms = STOPPED_BEGIN_MS + ms};
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    batch_put_header(&payload, &(struct batch_header){origin, ++incarnation, 1, count,
                                                      (uint32_t)buf_size(commands)});
    buf_append_slice(&payload, buf_slice(commands));
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
}

void stopped_append_set(int64_t ms, const char *key)
{
    const struct slice words[] = {SLICE_LITERAL("SET"), slice_of_string(key), SLICE_LITERAL("1")};
    struct buf commands = {0};
    batch_put_command(&commands, 0, words, 3);
    stopped_append_batch(ms, 12, &commands, 1);
    buf_deinit(&commands);
}

void stopped_append_skip(int64_t ms, uint64_t skipped_index)
{
    struct buf payload = {0};
    struct command_position first = {skipped_index,
                                     ENTRY_PAYLOAD_HEADER_BYTES + BATCH_HEADER_BYTES};
    struct entry_header header = {.kind = ENTRY_SKIP, .stamp_ms = STOPPED_BEGIN_MS + ms};
    entry_skip_put(&payload, &header, &first);
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
}

void stopped_append_script_end(int64_t ms, uint64_t script_index)
{
    struct buf payload = {0};
    struct entry_header header = {.kind = ENTRY_SCRIPT, .stamp_ms = STOPPED_BEGIN_MS + ms};
    entry_payload_put_script(&payload, &header,
                             &(struct entry_script){.index = script_index, .ends = true});
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
}

void stopped_reset(uint64_t index)
{
    node.last_index = index;
    submit((struct raft_persist){.reset_index = index, .reset_term = TERM});
}

struct state_meta stopped_meta(uint64_t index, int64_t ms)
{
    return (struct state_meta){
        .index = index, .term = TERM, .clock_ms = STOPPED_BEGIN_MS + ms, .configuration = members};
}

void stopped_back_up(const char *path, const struct state_meta *meta)
{
    static struct state_fixture state;
    state_fixture_init(&state);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&state), RESULT_OK);
    struct buf replica_state = {0};
    replicated_state_encode(&(struct replicated_state){.settings.level = LEVEL_FIRST},
                            &replica_state);
    state.meta.replica_state = buf_slice(&replica_state);
    state.meta.term = meta->term;
    state.meta.clock_ms = meta->clock_ms;
    state.meta.configuration = meta->configuration;
    state_fixture_set(&state, 1, "key", "value");
    state_fixture_commit(&state, meta->index);
    CU_ASSERT_EQUAL(state_fixture_copy(&state, "copy"), RESULT_OK);
    CU_ASSERT_EQUAL(file_copy(fixture_path(&state.base, "copy"), path), RESULT_OK);
    state_fixture_deinit(&state);
    buf_deinit(&replica_state);
}

bool stopped_has_key(const char *directory, const char *key)
{
    char path[FIXTURE_PATH_BYTES];
    struct state_db db;
    struct buf value = {0};
    (void)snprintf(path, sizeof(path), "%s/state.db", directory);
    CU_ASSERT_EQUAL_FATAL(state_db_open_still(&db, path), RESULT_OK);
    const struct state_row wanted = {.slot = db.meta.slots[0], .key = slice_of_string(key)};
    const enum result result = state_db_find_row(&db, &wanted, &value);
    CU_ASSERT(result == RESULT_OK || result == RESULT_NOT_FOUND);
    state_db_close(&db, false);
    buf_deinit(&value);
    return result == RESULT_OK;
}
