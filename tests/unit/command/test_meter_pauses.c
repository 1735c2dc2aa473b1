/* test_meter_pauses.c -- work on large values pauses (base/pause.h), which changes no result. */
#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/limits.h"
#include "command/meter.h"
#include "kv/json/json_change.h"
#include "kv/json/json_index.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_repeats.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/recorder.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

/* Each value takes at least this many pauses to copy. */
enum { PAUSES_MIN = 8, ELEMENTS = 9000 };

static struct keyspace *other; /* stands for another node in the same process */
static struct buf payload;     /* of the last DUMP */
static uint32_t pauses;

static bool rest(void *unused)
{
    (void)unused;
    CU_ASSERT_PTR_NULL(pause_open_scope);
    return true;
}

static uint64_t find_room(void *unused)
{
    (void)unused;
    return UINT64_MAX;
}

static void change_other(void *unused)
{
    struct keyspace_change change;
    (void)rest(unused);
    (void)keyspace_change_begin(&change, other, 0, SLICE_LITERAL("k"), VALUE_TYPE_CMS);
    (void)keyspace_change_end(&change);
    pauses++;
}

/* Returns a hash of the reply, the price and the state. RESTORE gets the payload as a last word. */
static uint64_t run(const char *line, bool may_pause)
{
    const struct meter_host host = {rest, find_room, may_pause ? change_other : NULL};
    struct command_context context = command_lab_context(line);
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    struct meter meter;
    struct slice words[4] = {context.arguments[0], context.arguments[1], SLICE_LITERAL("0"),
                             buf_slice(&payload)};
    if (context.command->id == COMMAND_RESTORE) {
        context.arguments = words;
        context.arguments_count = 4;
    }
    meter_init(&meter, context.keyspace, &host, NULL);
    context.meter = &meter;
    context.reply = &reply;
    buf_append_byte(&out, '>'); /* an earlier reply, so that a long one has to move */
    pauses = 0;
    command_run(&context);
    const struct slice bytes = buf_slice(&out);
    if (bytes.bytes[1] == '-' || (may_pause && pauses < PAUSES_MIN)) {
        printf("%s: %u pauses, reply %c\n", line, pauses, bytes.bytes[1]);
        CU_FAIL("the command has failed, or has not paused");
    }
    if (context.command->id == COMMAND_DUMP) {
        const uint8_t *first = (const uint8_t *)memchr(bytes.bytes, '\n', bytes.size) + 1;
        buf_clear(&payload);
        buf_append(&payload, first, (size_t)(bytes.bytes + bytes.size - 2 - first));
    }
    const uint64_t hash = hash_bytes(meter.steps ^ keyspace_state_hash(context.keyspace), bytes);
    buf_deinit(&out);
    return hash;
}

struct large_value {
    const char *creation; /* or NULL */
    const char *addition; /* or NULL; it is followed by a number */
    const char *writes[2];
};

static uint64_t run_all(const struct large_value *value, bool may_pause)
{
    (void)command_lab_open(LEVEL_LATEST);
    if (value->creation != NULL) {
        (void)command_lab_run("%s", value->creation);
    }
    for (int i = 0; value->addition != NULL && i < ELEMENTS; i++) {
        (void)command_lab_run("%s%d", value->addition, i);
    }
    uint64_t hash = run("COPY k copy", may_pause);
    hash = hash_mix(hash, run("DUMP k", may_pause));
    hash = hash_mix(hash, run("RESTORE restored", may_pause));
    for (size_t i = 0; i < 2 && value->writes[i] != NULL; i++) {
        hash = hash_mix(hash, run(value->writes[i], may_pause));
    }
    command_lab_close();
    return hash;
}

static void check(const struct large_value *values, size_t count)
{
    other = keyspace_create(2);
    for (size_t i = 0; i < count; i++) {
        CU_ASSERT_EQUAL(run_all(&values[i], true), run_all(&values[i], false));
    }
    keyspace_destroy(other);
    buf_deinit(&payload);
}

#define TEXT_40 "0123456789012345678901234567890123456789"
#define TEXT_160 TEXT_40 TEXT_40 TEXT_40 TEXT_40

UNIT_TEST(meter_pauses, strings_and_collections)
{
    static const struct large_value values[] = {{.creation = "SETRANGE k 1200000 x"},
                                                {.addition = "RPUSH k "},
                                                {.addition = "SADD k m"},
                                                {.addition = "ZADD k 1 m"},
                                                {.addition = "XADD k * f " TEXT_160}};
    check(values, sizeof(values) / sizeof(*values));
}

UNIT_TEST(meter_pauses, documents_and_sketches)
{
    static const struct large_value values[] = {
        {"JSON.SET k $ []", "JSON.ARRAPPEND k $ \"" TEXT_160 "\" ", {"JSON.GET k"}},
        {"BF.RESERVE k 0.01 1000000", NULL, {"BF.SCANDUMP k 1", "BF.RESERVE new 0.01 1000000"}},
        {"CF.RESERVE k 2000000", NULL, {NULL}},
        {"CMS.INITBYDIM k 300000 1", NULL, {"CMS.MERGE copy 1 k"}},
        {"TOPK.RESERVE k 10 150000 1 1", NULL, {NULL}}};
    check(values, sizeof(values) / sizeof(*values));
}

UNIT_TEST(meter_pauses, a_t_digest_is_merged_and_reset)
{
    other = keyspace_create(2);
    (void)command_lab_open(LEVEL_LATEST);
    (void)command_lab_run("TDIGEST.CREATE k COMPRESSION 10000000");
    for (int i = 0; i < ELEMENTS; i++) {
        (void)command_lab_run("TDIGEST.ADD k %d1 %d2 %d3 %d4 %d5 %d6 %d7 %d8", i, i, i, i, i, i, i,
                              i);
    }
    (void)run("TDIGEST.MERGE merged 1 k", true);
    (void)run("DUMP k", true);
    (void)run("TDIGEST.RESET k", true);
    command_lab_close();
    keyspace_destroy(other);
    buf_deinit(&payload);
}

static void count_pause(void *unused)
{
    (void)unused;
    pauses++;
}

/* Whether there were enough pauses since the last call. */
static bool has_paused(void)
{
    const uint32_t count = pauses;
    pauses = 0;
    return count >= PAUSES_MIN;
}

UNIT_TEST(meter_pauses, each_pass_over_a_long_string_or_a_wide_object)
{
    enum { COUNT = 100000 };
    struct pause_scope scope = {.pause = count_pause};
    struct json_parsed parsed;
    struct buf text = {0};
    struct buf packed = {0};
    struct buf out = {0};
    (void)pause_enter(&scope);
    pauses = 0;
    /* Characters of three bytes lie across the ends of pieces. */
    for (int is_ascii = 0; is_ascii < 2; is_ascii++) {
        buf_append_byte(&text, '"');
        for (int i = 0; i < 5 * COUNT; i++) {
            buf_append_slice(&text, slice_of_string(is_ascii ? "abc" : "\xe2\x82\xac"));
        }
        buf_append_byte(&text, '"');
        CU_ASSERT(json_parse(buf_slice(&text), &packed, &parsed) && has_paused());
        CU_ASSERT(slice_equals(json_content(buf_slice(&packed)),
                               slice_of(buf_slice(&text).bytes + 1, buf_size(&text) - 2)));
        buf_truncate(&text, buf_size(&text) - 1);
        buf_append_slice(&text, SLICE_LITERAL("\x82\""));
        CU_ASSERT_FALSE(json_parse(buf_slice(&text), &packed, &parsed));
        buf_clear(&text);
        buf_clear(&packed);
        pauses = 0;
    }
    for (int i = 0; i < COUNT; i++) {
        char member[32];
        (void)snprintf(member, sizeof(member), "%c\"%d\":0", i == 0 ? '{' : ',', i);
        buf_append_slice(&text, slice_of_string(member));
    }
    buf_append_byte(&text, '}');
    CU_ASSERT(json_parse(buf_slice(&text), &packed, &parsed) && has_paused());
    const struct slice members = json_content(buf_slice(&packed));
    CU_ASSERT(!json_names_may_repeat(members, COUNT) && has_paused());
    CU_ASSERT(json_growth(buf_slice(&packed)) > 0 && has_paused());
    CU_ASSERT(json_index_sort((struct json_walk){0}, members, NULL, &out) && has_paused());
    json_remove_repeats(buf_slice(&packed), &out);
    CU_ASSERT(has_paused());
    (void)pause_enter(NULL);
    buf_deinit(&text);
    buf_deinit(&packed);
    buf_deinit(&out);
}

static void count_element(void *count, const struct element_change *change)
{
    *(uint32_t *)count += change->kind == CONTAINER_SPLICE;
}

static void skip_mutation(void *count, const struct mutation *mutation)
{
    (void)count;
    (void)mutation;
}

UNIT_TEST(meter_pauses, a_recorder_hears_all_of_a_change_that_pauses)
{
    uint32_t counts[2] = {0};
    other = keyspace_create(2);
    for (int i = 0; i < 2; i++) {
        const struct recorder recorder = {
            .context = &counts[i], .on_element = count_element, .on_mutation = skip_mutation};
        struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
        keyspace_set_recorder(keyspace, &recorder);
        (void)run("CF.RESERVE k 2000000", i == 1);
        keyspace_set_recorder(keyspace, NULL);
        command_lab_close();
    }
    CU_ASSERT(counts[0] > 500 && counts[1] == counts[0]);
    keyspace_destroy(other);
}
