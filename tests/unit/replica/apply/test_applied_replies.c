/* test_applied_replies.c -- the replies to numbered writes and transactions as the log has them,
 * also to those that no correct node writes. */
#include <stdio.h>

#include "base/bytes.h"
#include "command/admin/retry_store.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/effort.h"
#include "replica/apply/exec.h"
#include "replica/apply/watches.h"
#include "replica/settings/settings.h"
#include "unit/replica/lone.h"

static struct buf out;
static struct reply client;
static bool has_client;
static uint32_t parts; /* of transactions, that have run */

static void begin_command(void *context, struct applied_command *command)
{
    (void)context;
    parts += command->is_part;
    if (has_client && !command->is_part) {
        command->run.reply = &client;
    }
}

static void open_at(uint32_t level)
{
    struct audience audience = audience_of_none;
    audience.begin_command = begin_command;
    lone_open_with(&(struct lone_setup){.members = 3, .level = level, .audience = &audience});
    lone_follow(2);
    client = (struct reply){.out = &out, .protocol = REPLY_RESP2};
    has_client = true;
}

static void close_all(void)
{
    lone_close();
    buf_deinit(&out);
}

/* Applies a command, frees it, and returns what the client has got since the last call. */
static const char *apply(struct buf *command)
{
    static char text[128];
    parts = 0;
    client.is_cut = false;
    (void)lone_append_command(buf_slice(command));
    buf_deinit(command);
    lone_apply();
    buf_append_byte(&out, '\0');
    (void)snprintf(text, sizeof(text), "%s", (const char *)buf_slice(&out).bytes);
    buf_clear(&out);
    return text;
}

/* number 0: it has none. The bytes are valid until the next call. */
static struct command_tail tail_of(uint64_t number)
{
    static uint8_t bytes[10] = {[9] = 'i'};
    bytes[0] = (uint8_t)client.protocol;
    bytes_set_u64(bytes + 1, number);
    return (struct command_tail){.number = number == 0 ? slice_of(NULL, 0) : slice_of(bytes, 10)};
}

static const char *run(uint64_t number, const char *words)
{
    struct buf command = {0};
    struct command_tail tail = tail_of(number);
    lone_put_command(&command, words, &tail);
    return apply(&command);
}

static const char *run_transaction(uint64_t number, const char *first, const char *second)
{
    struct buf commands = {0};
    struct buf command = {0};
    lone_put_command(&commands, first, NULL);
    lone_put_command(&commands, second, NULL);
    const struct slice words[] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""), buf_slice(&commands)};
    struct command_tail tail = tail_of(number);
    batch_put_command_with(&command, 0, words, 3, &tail);
    buf_deinit(&commands);
    return apply(&command);
}

UNIT_TEST(replica_applied_replies, a_stored_reply_is_repeated_as_it_was_or_in_the_other_protocol)
{
    open_at(0);
    client.protocol = REPLY_RESP3;
    for (uint32_t i = 0; i < 2; i++) {
        CU_ASSERT_STRING_EQUAL(run(1, "ZINCRBY z 1.5 m"), ",1.5\r\n");
        CU_ASSERT_STRING_EQUAL(run(2, "EVAL redis.setresp(3)return(true) 0"), "#t\r\n");
    }
    client.protocol = REPLY_RESP2;
    CU_ASSERT_STRING_EQUAL(run(1, "ZINCRBY z 1.5 m"), "$3\r\n1.5\r\n");
    CU_ASSERT_STRING_EQUAL(run(2, "EVAL redis.setresp(3)return(true) 0"), ":1\r\n");
    close_all();
}

UNIT_TEST(replica_applied_replies, a_refused_write_leaves_its_number_free)
{
    struct buf command = {0};
    open_at(0);
    lone_put_command(&command, "INCR n", &(struct command_tail){.number = SLICE_LITERAL("x")});
    CU_ASSERT_STRING_EQUAL(apply(&command), "-ERR this number of a write cannot be read\r\n");
    (void)run(0, "ACL SETUSER default -incr");
    CU_ASSERT(unit_begins(run(1, "INCR n"), "-NOPERM "));
    (void)run(0, "ACL SETUSER default +incr");
    CU_ASSERT_STRING_EQUAL(run(1, "INCR n"), ":1\r\n");
    close_all();
}

UNIT_TEST(replica_applied_replies, a_numbered_reply_is_cut_exactly_above_the_limit_of_its_client)
{
    open_at(0);
    (void)run(0, "SETRANGE long 19999 x");
    client.bytes_max = 4;
    CU_ASSERT_STRING_EQUAL(run(1, "INCR n"), ":1\r\n");
    CU_ASSERT_FALSE(client.is_cut);
    client.bytes_max = 3;
    (void)run(2, "INCR n");
    CU_ASSERT_TRUE(client.is_cut);
    client.bytes_max = 10000;
    (void)run(3, "GETEX long");
    CU_ASSERT_TRUE(client.is_cut);
    client.bytes_max = 30000;
    buf_append_slice(&out, SLICE_LITERAL("+OK\r\n"));
    CU_ASSERT(unit_begins(run(4, "GETEX long"), "+OK\r\n$20000\r\n"));
    CU_ASSERT_FALSE(client.is_cut);
    CU_ASSERT(unit_begins(run(4, "GETEX long"), "-DONE write 4 was done"));
    close_all();
}

UNIT_TEST(replica_applied_replies, a_transaction_that_nodes_may_answer_differently_is_not_repeated)
{
    static const char *const commands[] = {"KEYS *", "SELECT 0"};
    open_at(0);
    (void)run_transaction(1, "SET a 1", "GET a");
    CU_ASSERT_STRING_EQUAL(run_transaction(1, "SET a 1", "GET a"), "*2\r\n+OK\r\n$1\r\n1\r\n");
    for (size_t i = 0; i < COUNT(commands); i++) {
        (void)run_transaction(2 + i, "SET a 1", commands[i]);
        CU_ASSERT(unit_begins(run_transaction(2 + i, "SET a 1", commands[i]), "-DONE "));
    }
    close_all();
}

UNIT_TEST(replica_applied_replies, a_command_that_has_no_place_in_a_transaction_fails_alone)
{
    static const char *const refused[] = {"MULTI", "CONFIG REWRITE", "WAIT 0 0", "WAITAOF 0 0 0"};
    open_at(LEVEL_REDIS_7_4 - 1);
    for (size_t i = 0; i < COUNT(refused); i++) {
        CU_ASSERT_STRING_EQUAL(run_transaction(0, "SET a 1", refused[i]),
                               "*2\r\n+OK\r\n-ERR Command not allowed inside a transaction\r\n");
    }
    CU_ASSERT(unit_begins(run_transaction(0, "SET a 1", "NOSUCH"), "*2\r\n+OK\r\n-ERR unknown"));
    close_all();
}

UNIT_TEST(replica_applied_replies, an_exec_without_its_commands_does_not_run_an_earlier_transaction)
{
    open_at(0);
    CU_ASSERT_STRING_EQUAL(run_transaction(0, "INCR n", "INCR n"), "*2\r\n:1\r\n:2\r\n");
    CU_ASSERT_STRING_EQUAL(run(0, "exec"), "");
    CU_ASSERT_STRING_EQUAL(run(0, "INCR n"), ":3\r\n");
    close_all();
}

UNIT_TEST(replica_applied_replies, a_value_that_a_numbered_write_cannot_deliver_is_not_copied)
{
    open_at(0);
    (void)run(0, "SETRANGE long 19999 x");
    client.bytes_max = 10000;
    CU_ASSERT_STRING_EQUAL(run(1, "GETEX long"), "$0\r\n\r\n");
    close_all();
}

UNIT_TEST(replica_applied_replies, a_transaction_reads_only_for_a_client_that_can_take_the_reply)
{
    open_at(0);
    (void)run(0, "SETRANGE long 19999 x");
    CU_ASSERT(unit_begins(run_transaction(0, "GET long", "INCR n"), "*2\r\n$20000\r\n"));
    CU_ASSERT(parts == 2 && !client.is_cut);
    client.bytes_max = 10000;
    (void)run_transaction(0, "GET long", "INCR n");
    CU_ASSERT(parts == 1 && client.is_cut);
    (void)run_transaction(1, "GET long", "INCR n"); /* every node judges whether to store it */
    CU_ASSERT_EQUAL(parts, 2);
    has_client = false;
    (void)run_transaction(0, "GET long", "INCR n");
    CU_ASSERT_EQUAL(parts, 1);
    close_all();
    open_at(LEVEL_BUDGETS - 1);
    has_client = false;
    (void)run_transaction(0, "GET long", "INCR n");
    CU_ASSERT_EQUAL(parts, 2);
    close_all();
}

UNIT_TEST(replica_applied_replies, the_undecodable_rest_of_a_transaction_is_ignored)
{
    struct buf commands = {0};
    struct buf command = {0};
    open_at(0);
    (void)run(0, "SETRANGE long 19999 x");
    client.bytes_max = 10000;
    lone_put_command(&commands, "GET missing", NULL);
    buf_append(&commands, "\0\0", 2); /* a command without arguments */
    const struct slice words[] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""), buf_slice(&commands)};
    for (uint64_t number = 0; number < 2; number++) {
        struct command_tail tail = tail_of(number);
        batch_put_command_with(&command, 0, words, 3, &tail);
        CU_ASSERT_STRING_EQUAL(apply(&command), "*1\r\n$-1\r\n");
    }
    buf_deinit(&commands);
    close_all();
}

UNIT_TEST(replica_applied_replies, the_effort_of_a_damaged_entry_is_that_of_its_readable_commands)
{
    struct buf commands = {0};
    struct buf payload = {0};
    open_at(0);
    const struct effort_state state = {lone->keyspace, lone->scripts, false};
    lone_put_command(&commands, "SET a 1", NULL);
    uint64_t index = lone_append_command(buf_slice(&commands));
    uint64_t effort =
        effort_of_entry(&state, blob_slice(raft_entry_at(lone->raft, index)->payload));
    CU_ASSERT(effort > 0);
    buf_append(&commands, "\0\0", 2);
    index = lone_append_command(buf_slice(&commands));
    buf_append_slice(&payload, blob_slice(raft_entry_at(lone->raft, index)->payload));
    bytes_set_u32(payload.bytes + payload.head + 4, 2); /* batches_count */
    batch_put_header(&payload, &(struct batch_header){.commands_bytes = 1});
    CU_ASSERT_EQUAL(effort_of_entry(&state, buf_slice(&payload)), effort);
    buf_deinit(&commands);
    buf_deinit(&payload);
    close_all();
}

static void watch(struct buf *watches, uint32_t database)
{
    struct slice key = SLICE_LITERAL("a");
    buf_clear(watches);
    watches_put(watches, lone->keyspace, database, key, keyspace_peek(lone->keyspace, 0, key));
}

static bool is_unchanged(const struct buf *watches)
{
    return watches_are_unchanged(buf_slice(watches), lone->keyspace);
}

UNIT_TEST(replica_applied_replies, a_watch_from_before_the_history_compares_only_the_key)
{
    struct buf watches = {0};
    open_at(LEVEL_WATCH_ABSENT - 1);
    watch(&watches, 0);
    settings_apply(lone, &(struct entry_settings){.level = LEVEL_WATCH_ABSENT});
    (void)run(0, "SET a 1");
    (void)run(0, "DEL a");
    watches_confirm_absent(&watches, lone->keyspace);
    CU_ASSERT_TRUE(is_unchanged(&watches));
    (void)run(0, "SET a 1");
    CU_ASSERT_FALSE(is_unchanged(&watches));
    watch(&watches, 0);
    (void)run(0, "SWAPDB 0 1");
    (void)run(0, "SWAPDB 0 1");
    watches_confirm_absent(&watches, lone->keyspace);
    CU_ASSERT_FALSE(is_unchanged(&watches));
    buf_deinit(&watches);
    close_all();
}

UNIT_TEST(replica_applied_replies, a_watch_of_an_unknown_database_or_level_counts_as_changed)
{
    struct buf watches = {0};
    open_at(0);
    watch(&watches, LIMIT_DATABASES);
    CU_ASSERT_FALSE(is_unchanged(&watches));
    watch(&watches, LIMIT_DATABASES - 1);
    CU_ASSERT_TRUE(is_unchanged(&watches));
    close_all();
    open_at(LEVEL_WATCH_ABSENT - 1);
    CU_ASSERT_FALSE(is_unchanged(&watches));
    buf_deinit(&watches);
    close_all();
}
