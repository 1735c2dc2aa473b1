/* test_blocked_keys.c -- what QUORUM LOCKS, INFO and a quarantine show of a transaction's lock. */
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/quarantine/quarantine.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/shard/call_entry.h"

#define WORDS(...)                                                                                 \
    (const char *const[])                                                                          \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }

static const struct call_origin origin = {7, 1};

static void put_command(struct buf *commands, const char *const *words)
{
    struct slice slices[8];
    uint32_t count = 0;
    for (; words[count] != NULL; count++) {
        slices[count] = slice_of_string(words[count]);
    }
    batch_put_command(commands, 0, slices, count);
}

/* Puts a call of a node that is gone into the log of shard 1, and returns its number. */
static uint64_t log_call(struct call call)
{
    static uint64_t number;
    struct buf head = {0};
    struct buf bytes = {0};
    call.number = ++number;
    call_entry_put_head(&head, &(struct call_entry){.header.origin = origin});
    call_encode(&call, &bytes);
    const struct slice arguments[] = {CALL_ENTRY_NAME, buf_slice(&head), buf_slice(&bytes)};
    (void)replica_write(
        shard_lab_leader(1)->replica, &(struct waiter){.client = NULL},
        &(struct given_command){.arguments_count = CALL_ENTRY_ARGUMENTS, .arguments = arguments});
    shard_lab_run(100);
    buf_deinit(&head);
    buf_deinit(&bytes);
    return number;
}

/* Adds a lock to shard 1, and returns its number. */
static uint64_t add_lock(struct call call, const char *const *keys)
{
    struct buf claims = {0};
    for (; *keys != NULL; keys++) {
        bytes_put_u32(&claims, claim_of_key(slice_of_string(*keys)));
    }
    call.kind = CALL_LOCK;
    call.decision = 1000;
    call.claims = buf_slice(&claims);
    uint64_t number = log_call(call);
    buf_deinit(&claims);
    return number;
}

/* Shard 1 cannot ask any home about its locks. */
static void open_blocked(void)
{
    forward_lab_open(1);
    forward_lab_lose_calls(1, 1 << CALL_RESOLVE);
}

static bool shows(const char *command, const char *text)
{
    return strstr(shard_lab_ask(1, command), text) != NULL;
}

static bool lists(const char *text)
{
    return shows("QUORUM LOCKS", text);
}

UNIT_TEST(blocked_keys, old_granted_locks_are_grouped_by_their_home)
{
    open_blocked();
    CU_ASSERT(shows("INFO cluster", "shard_oldest_lock_waits_for:\r\n"));
    (void)add_lock((struct call){.shard = 2}, WORDS("c", "{c}1", "c"));
    (void)add_lock((struct call){.shard = 2}, WORDS("{c}2"));
    (void)add_lock((struct call){.shard = 0}, WORDS("{c}3"));
    (void)add_lock((struct call){.shard = 0, .flags = CALL_QUEUES}, WORDS("c", "{c}4"));
    shard_lab_expect(1, "QUORUM LOCKS", "*0\r\n");
    CU_ASSERT(shows("INFO cluster", "shard_oldest_lock_waits_for:2\r\n"));
    shard_lab_run(1500);
    (void)add_lock((struct call){.shard = 0}, WORDS("{c}5"));
    shard_lab_expect(1, "QUORUM LOCKS", "*2\r\n");
    CU_ASSERT(lists("waits-for\r\n:0\r\n$12\r\ntransactions\r\n:1\r\n$9\r\noldest-ms\r\n:1"));
    CU_ASSERT(lists("waits-for\r\n:2\r\n$12\r\ntransactions\r\n:2\r\n"));
    CU_ASSERT(lists("all-keys\r\n:0\r\n$5\r\nslots\r\n$4\r\n7365\r\n"));
    CU_ASSERT(lists("keys-count\r\n:1\r\n"));
    CU_ASSERT(lists("keys-count\r\n:3\r\n$4\r\nkeys\r\n*0\r\n"));
    shard_lab_expect(0, "QUORUM LOCKS", "*0\r\n");
    forward_lab_heal();
    shard_lab_run(5000);
    shard_lab_expect(1, "QUORUM LOCKS", "*0\r\n");
    shard_lab_close();
}

UNIT_TEST(blocked_keys, names_come_from_the_list_and_from_commands_and_appear_once)
{
    struct buf names = {0};
    struct buf inner = {0};
    struct buf commands = {0};
    bytes_put_slice(&names, SLICE_LITERAL("{c}\xff\r\n"));
    put_command(&commands, WORDS("MSET", "{c}1", "x", "{c}2", "y"));
    put_command(&inner, WORDS("INCR", "{c}1"));
    put_command(&inner, WORDS("INCR", "{c}3"));
    const struct slice exec[] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""), buf_slice(&inner)};
    batch_put_command(&commands, 0, exec, 3);
    put_command(&commands, WORDS("DEL", "{c}4"));
    open_blocked();
    (void)add_lock((struct call){.shard = 2, .reply = buf_slice(&names)}, WORDS("{c}\xff\r\n"));
    (void)add_lock((struct call){.shard = 2, .commands = buf_slice(&commands)},
                   WORDS("{c}1", "{c}2", "{c}3", "{c}4"));
    shard_lab_run(1100);
    CU_ASSERT(lists("keys\r\n*5\r\n$6\r\n{c}\xff\r\n\r\n$4\r\n{c}1\r\n$4\r\n{c}2\r\n"
                    "$4\r\n{c}3\r\n$4\r\n{c}4\r\n"));
    shard_lab_close();
    buf_deinit(&names);
    buf_deinit(&inner);
    buf_deinit(&commands);
}

UNIT_TEST(blocked_keys, a_lock_of_all_keys_is_marked_and_names_are_limited)
{
    struct buf names = {0};
    for (const char *letter = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"; *letter != '\0'; letter++) {
        bytes_put_slice(&names, slice_of(letter, 1));
    }
    open_blocked();
    (void)add_lock((struct call){.flags = CALL_CLAIMS_ALL, .reply = buf_slice(&names)},
                   WORDS(NULL));
    shard_lab_run(1100);
    CU_ASSERT(lists("all-keys\r\n:1\r\n"));
    CU_ASSERT(lists("keys\r\n*20\r\n$1\r\nA\r\n"));
    shard_lab_close();
    buf_deinit(&names);
}

/* The call ends a lock that has the commands, and crashes the node. */
static void check_quarantine_name(struct call call)
{
    struct buf commands = {0};
    put_command(&commands, WORDS("STRLEN", "c"));
    open_blocked();
    unit_log_keep(LOGGER_ERROR);
    struct lab_node *node = shard_lab_leader(1);
    struct applying_page *page = &node->disk.death.page;
    node->disk.death.fatal_word = "fatal";
    lab_crash(node);
    lab_start(node);
    shard_lab_expect(1, "SET c 1", "+OK");
    call.lock = add_lock((struct call){.commands = buf_slice(&commands)}, WORDS("c"));
    call.user = SLICE_LITERAL("fatal");
    if (call.kind == CALL_FINISH) {
        call.subject = origin;
    }
    (void)log_call(call);
    CU_ASSERT_PTR_NULL_FATAL(node->replica);
    page->suspects[0] = (struct suspect){page->index, page->term, page->offset, 1};
    lab_start(node);
    shard_lab_run(1000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(replica_quarantined(node->replica));
    CU_ASSERT_STRING_EQUAL(replica_quarantined(node->replica)->name, "strlen");
    shard_lab_close();
    buf_deinit(&commands);
}

UNIT_TEST(blocked_keys, a_quarantine_names_the_command_that_the_lock_has_stored)
{
    check_quarantine_name((struct call){.kind = CALL_FINISH});
    check_quarantine_name((struct call){.kind = CALL_RUN, .flags = CALL_HOLDS_LOCK});
}
