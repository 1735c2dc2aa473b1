/* test_ctl_writers.c -- who wrote a key: commands, transactions, evictions, and what changes all.
 */
#include "cli/data/ctl_writers.h"

#include <string.h>

#include "lib/unit.h"
#include "wire/entry_payload.h"
#include "wire/shard/call_entry.h"

enum { ARGUMENTS_MAX = 8, ORIGIN = 5 };

static struct buf commands;
static uint32_t commands_count;
static struct buf lines;

/* Adds a command of words, up to a NULL. */
static void add_words(struct buf *out, const char *const *words, const char *user)
{
    struct slice arguments[ARGUMENTS_MAX];
    uint32_t count = 0;
    for (; words[count] != NULL; count++) {
        arguments[count] = slice_of_string(words[count]);
    }
    if (user == NULL) {
        batch_put_command(out, 2, arguments, count);
    } else {
        batch_put_command_of(out, 2, arguments, count, slice_of_string(user));
    }
}

#define ADD(user, ...)                                                                             \
    (add_words(&commands, (const char *const[]){__VA_ARGS__, NULL}, user), commands_count++)

/* What is found of a key in an entry with what was added. */
static const char *find(const char *key, uint64_t origin)
{
    struct buf payload = {0};
    uint8_t head[ENTRY_PAYLOAD_HEADER_BYTES];
    struct entry_header header = {.batches_count = 1, .stamp_ms = 1000};
    struct batch_header batch = {origin, 10, 17, commands_count, (uint32_t)buf_size(&commands)};
    struct ctl_writers writers = {.key = slice_of_string(key), .shown_max = 64};
    struct raft_member member = {.id = ORIGIN, .role = RAFT_VOTER, .name = "a"};
    CU_ASSERT_EQUAL(raft_configuration_put(&writers.configuration, &member), RESULT_OK);
    entry_payload_set_header(head, &header);
    buf_append(&payload, head, sizeof(head));
    batch_put_header(&payload, &batch);
    buf_append_slice(&payload, buf_slice(&commands));
    struct raft_entry entry = {.index = 8,
                               .term = 1,
                               .type = RAFT_ENTRY_COMMAND,
                               .payload = blob_copy(buf_slice(&payload))};
    buf_clear(&lines);
    CU_ASSERT_EQUAL(ctl_writers_read(&writers, &entry, &lines), RESULT_OK);
    buf_append_byte(&lines, '\0');
    blob_release(entry.payload);
    buf_deinit(&payload);
    return (const char *)buf_slice(&lines).bytes;
}

static void end(void)
{
    buf_deinit(&commands);
    buf_deinit(&lines);
    commands_count = 0;
}

#define HEAD "8 1970-01-01 00:00:01.000Z"

UNIT_TEST(ctl_writers, finds_commands_with_the_key)
{
    ADD(NULL, "SET", "cart", "apples");
    ADD("alice", "DEL", "x", "cart");
    ADD(NULL, "SET", "cartoon", "x");
    ADD("", "FlushAll");
    CU_ASSERT_STRING_EQUAL(find("cart", ORIGIN),
                           HEAD " from a: db2 \"SET\" \"cart\" \"apples\"\n" HEAD
                                " from a, user alice: db2 \"DEL\" \"x\" \"cart\"\n" HEAD
                                " from a: db2 \"FlushAll\"\n");
    CU_ASSERT_STRING_EQUAL(find("SET", ORIGIN), HEAD " from a: db2 \"FlushAll\"\n");
    end();
}

UNIT_TEST(ctl_writers, finds_a_drop_of_an_index_that_deletes_documents)
{
    ADD(NULL, "FT.DROPINDEX", "i");
    ADD(NULL, "FT.DROPINDEX", "i", "DD");
    CU_ASSERT_STRING_EQUAL(find("cart", ORIGIN),
                           HEAD " from a: db2 \"FT.DROPINDEX\" \"i\" \"DD\"\n");
    end();
}

UNIT_TEST(ctl_writers, looks_into_transactions)
{
    struct buf inner = {0};
    add_words(&inner, (const char *const[]){"INCR", "n", NULL}, NULL);
    add_words(&inner, (const char *const[]){"SET", "cart", "1", NULL}, "bob");
    struct slice arguments[] = {slice_of_string("exec"), slice_of_string(""), buf_slice(&inner)};
    batch_put_command(&commands, 0, arguments, 3);
    commands_count = 1;
    CU_ASSERT_STRING_EQUAL(find("cart", ORIGIN), HEAD
                           " from a, user bob, in a transaction: db2 \"SET\" \"cart\" \"1\"\n");
    CU_ASSERT_STRING_EQUAL(find("m", ORIGIN), "");
    buf_deinit(&inner);
    end();
}

UNIT_TEST(ctl_writers, tells_evictions)
{
    ADD(NULL, "cart");
    ADD(NULL, "other");
    CU_ASSERT_STRING_EQUAL(find("cart", RAFT_ID_NONE),
                           HEAD " evicted from db2, if not changed after 17\n");
    end();
}

UNIT_TEST(ctl_writers, finds_forwarded_commands_and_the_effects_of_transactions)
{
    struct buf share = {0};
    struct buf call = {0};
    struct buf head = {0};
    add_words(&share, (const char *const[]){"SET", "cart", "pears", NULL}, "alice");
    call_encode(&(struct call){.kind = CALL_FINISH,
                               .commands = buf_slice(&share),
                               .effects = SLICE_LITERAL("\3\2\6basket\0")},
                &call);
    call_entry_put_head(&head, &(struct call_entry){.conditions = 0});
    batch_put_command(&commands, 0,
                      (struct slice[]){CALL_ENTRY_NAME, buf_slice(&head), buf_slice(&call)}, 3);
    commands_count++;
    CU_ASSERT_STRING_EQUAL(find("cart", ORIGIN),
                           HEAD " from a, user alice, forwarded: db2 \"SET\" \"cart\" \"pears\"\n");
    CU_ASSERT_STRING_EQUAL(
        find("basket", ORIGIN),
        HEAD " from a, forwarded: the effects of a command over several shards name this key\n");
    CU_ASSERT_STRING_EQUAL(find("ask", ORIGIN), "");
    buf_deinit(&share);
    buf_deinit(&call);
    buf_deinit(&head);
    end();
}
