/* lend_lab.c -- see lend_lab.h. */
#include "unit/replica/lend_lab.h"

#include <stdio.h>

#include "command/meter.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/value_digest.h"
#include "kv/value.h"
#include "replica/call/calls_internal.h"
#include "replica/lend/lend_internal.h"
#include "replica/lend/lend_shard.h"

enum { WORDS_MAX = 256, ROUNDS_MAX = 5000 };

struct lend_lab lend_lab;
static struct command_events heard;
static struct buf replies;
static const char *compared; /* the commands of lend_lab_compare */

/* ---- Events ---- */

static uint64_t count_receivers(void *context, bool is_sharded, struct slice channel)
{
    (void)context;
    (void)is_sharded;
    (void)channel;
    return 2;
}

static struct command_events *begin_changes(void *context)
{
    (void)context;
    heard.wanted = ~NOTIFY_KEY_MISS;
    heard.count_receivers = count_receivers;
    return &heard;
}

static void begin_command(void *context, struct applied_command *command)
{
    command->run.events = begin_changes(context);
}

static void on_event(void *context, enum keyspace_event event, uint32_t database, struct slice key)
{
    (void)context;
    if (database < LIMIT_DATABASES && event == KEYSPACE_ADDED) {
        command_events_put(&heard, NOTIFY_NEW, database, SLICE_LITERAL("new"), key);
    } else if (event == KEYSPACE_EXPIRED) {
        command_events_put(&heard, NOTIFY_EXPIRED, database, SLICE_LITERAL("expired"), key);
    } else if (event == KEYSPACE_FIELDS_EXPIRED) {
        command_events_put(&heard, NOTIFY_HASH, database, SLICE_LITERAL("hexpired"), key);
    }
}

static uint32_t shard_of(struct slice key)
{
    return key.bytes[0] == 'b' ? 1 : key.bytes[0] == 'c' ? 2 : 0;
}

/* Describes the events that a shard is to hear; LEND_WHOLE: all of them. */
static void describe_events(uint32_t shard, struct buf *out)
{
    struct bytes_reader tape = bytes_reader_of(buf_slice(&heard.tape));
    struct command_event event;
    buf_truncate(out, 0);
    while (command_events_next(&tape, &event)) {
        uint32_t hearer =
            event.class == NOTIFY_MESSAGE || event.key.size == 0 ? 0 : shard_of(event.key);
        if (shard == LEND_WHOLE || shard == hearer || event.class == NOTIFY_ALL_READY) {
            buf_append_format(out, "%u %.*s %.*s;", (unsigned)event.database, (int)event.name.size,
                              (const char *)event.name.bytes, (int)event.key.size,
                              (const char *)event.key.bytes);
        }
    }
    buf_append_byte(out, 0);
}

/* ---- Life ---- */

void lend_lab_open(void)
{
    static struct audience audience;
    audience = audience_of_none;
    audience.begin_changes = begin_changes;
    audience.begin_command = begin_command;
    lone_open_with(&(struct lone_setup){.members = 3, .audience = &audience});
    lend_lab = (struct lend_lab){.keyspaces[LEND_WHOLE] = lone->keyspace};
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        if (i < LEND_SHARDS) {
            lend_lab.keyspaces[i] = keyspace_create(lone->hash_seed);
            keyspace_set_settings(lend_lab.keyspaces[i], keyspace_level(lone->keyspace), 0);
            keyspace_set_applied_index(lend_lab.keyspaces[i], 1);
        }
        keyspace_set_clock(lend_lab.keyspaces[i], LONE_WALL_MS);
        keyspace_set_listener(lend_lab.keyspaces[i], on_event, NULL);
    }
}

void lend_lab_close(void)
{
    for (uint32_t i = 0; i <= LEND_SHARDS; i++) {
        if (i < LEND_SHARDS) {
            keyspace_destroy(lend_lab.keyspaces[i]);
        }
        buf_deinit(&lend_lab.events[i]);
    }
    lone_close();
    command_events_deinit(&heard);
    buf_deinit(&replies);
}

/* ---- Commands ---- */

/* Reads the words up to the end or to a semicolon. */
static uint32_t read_words(const char **text, struct slice words[WORDS_MAX])
{
    uint32_t count = 0;
    while (**text != '\0' && count < WORDS_MAX) {
        bool is_rest = **text == '`';
        *text += is_rest;
        struct slice word = slice_of(*text, strcspn(*text, is_rest ? "" : " "));
        *text += word.size + ((*text)[word.size] == ' ');
        if (slice_equals(word, SLICE_LITERAL(";"))) {
            break;
        }
        words[count++] = word;
    }
    return count;
}

static void run_directly(struct keyspace *keyspace, struct command_context *context)
{
    replica_prepare_read(lone, context);
    context->keyspace = keyspace;
    context->now_ms = keyspace_clock(keyspace);
    context->estimate_ms = context->now_ms;
    context->told_ms = context->now_ms;
    context->prng = &lone->prng;
    context->is_applied = true;
    context->events = begin_changes(NULL);
    command_run(context);
}

/* In the scratch if there is one, and else in the keyspace. */
static const char *run_all(struct lend_scratch *scratch, struct keyspace *keyspace,
                           const char *commands)
{
    struct slice words[WORDS_MAX];
    struct reply reply = {
        .out = &replies, .protocol = lone->nowhere.protocol, .bytes_max = lend_lab.reply_bytes_max};
    uint32_t database = 0;
    buf_truncate(&replies, 0);
    buf_truncate(&heard.tape, 0);
    prng_init(&lone->prng, 1);
    for (uint32_t count; (count = read_words(&commands, words)) > 0;) {
        struct command_context context = {.command = command_resolve(words, count, &reply),
                                          .database = database,
                                          .arguments = words,
                                          .arguments_count = count,
                                          .reply = &reply,
                                          .user = lend_lab.user};
        CU_ASSERT_PTR_NOT_NULL_FATAL(context.command);
        if (context.command->id == COMMAND_SELECT) {
            database = (uint32_t)(words[1].bytes[0] - '0');
        } else if (scratch != NULL) {
            (void)lend_run(scratch, &context, LEND_KILL_ENDS_IT);
            lend_lab.miss = context.miss;
        } else {
            run_directly(keyspace, &context);
        }
    }
    lend_lab.is_cut = reply.is_cut;
    buf_append_byte(&replies, 0);
    return (const char *)buf_slice(&replies).bytes;
}

const char *lend_lab_ask(uint32_t keyspace, const char *commands)
{
    return run_all(NULL, lend_lab.keyspaces[keyspace], commands);
}

void lend_lab_prepare(const char *command)
{
    const char *key = strchr(command, ' ') + 1;
    if (unit_begins(command, "XGROUP")) {
        key = strchr(key, ' ') + 1;
    } else if (unit_begins(command, "XREADGROUP")) {
        key = strstr(key, "STREAMS ") + strlen("STREAMS ");
    }
    CU_ASSERT_FALSE(unit_begins(lend_lab_ask(shard_of(slice_of_string(key)), command), "-"));
    (void)lend_lab_ask(LEND_WHOLE, command);
}

void lend_lab_list(const char *keys, uint32_t shard, struct buf *out)
{
    struct slice words[WORDS_MAX];
    uint32_t count = read_words(&keys, words);
    for (uint32_t i = 0; i < count; i++) {
        struct call_key key = {.name = words[i]};
        key.is_overwritten = key.name.bytes[key.name.size - 1] == '!';
        key.name.size -= key.is_overwritten;
        if (key.name.size > 2 && key.name.bytes[key.name.size - 2] == '@') {
            key.database = (uint32_t)(key.name.bytes[key.name.size - 1] - '0');
            key.name.size -= 2;
        }
        if (shard == LEND_WHOLE || shard_of(key.name) == shard) {
            call_key_put(out, &key);
        }
    }
}

static int64_t clock_of(uint32_t shard)
{
    return keyspace_clock(lend_lab.keyspaces[shard]) - keyspace_epoch(lend_lab.keyspaces[shard]);
}

static void take(struct lend_scratch *scratch, uint32_t shard, struct slice keys)
{
    struct buf list = {0};
    struct buf values = {0};
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (shard_of(key.name) == shard) {
            call_key_put(&list, &key);
            lend_lab.lent_keys++;
        }
    }
    const bool has_budget = shard == LEND_SHARDS - 1 && lend_lab.budget_bytes != 0;
    const uint64_t hash = keyspace_state_hash(lend_lab.keyspaces[shard]);
    const struct lend_source source = {
        .keyspace = lend_lab.keyspaces[shard],
        .rule = lend_lab.lacks_rounds ? LEND_ALL_OR_NONE : LEND_SMALL,
        .script_us = lone->script_clock.applied_us,
        .access_ms = KEYSPACE_UNTOUCHED,
        .conditions = lend_lab.is_full[shard] ? BATCH_IS_FULL : 0,
        .room_bytes = lend_lab.room_bytes == 0 ? UINT64_MAX : lend_lab.room_bytes,
        .is_exact = true,
        .budget_bytes = has_budget ? lend_lab.budget_bytes : UINT64_MAX};
    const int64_t offset_ms = clock_of(shard) - (int64_t)lone->now_ms;
    CU_ASSERT(lend_values(&source, buf_slice(&list), &values));
    CU_ASSERT_EQUAL(keyspace_state_hash(lend_lab.keyspaces[shard]), hash);
    CU_ASSERT(lend_take(scratch,
                        &(struct lent_values){
                            .shard = shard,
                            .offset = {offset_ms, offset_ms + (shard == 1 ? lend_lab.slow_ms : 0)},
                            .keys = buf_slice(&list),
                            .values = buf_slice(&values)}));
    buf_deinit(&list);
    buf_deinit(&values);
}

/* The lone replica stands for a shard that holds a lock. LEND_WHOLE ends that. */
static void act_as(uint32_t shard)
{
    static const struct lock lock = {.call.token = UINT32_MAX};
    lone->keyspace = lend_lab.keyspaces[shard];
    lone->calls->locks.holder = shard == LEND_WHOLE ? NULL : &lock;
}

static void answer(struct lend_scratch *scratch, uint32_t shard)
{
    struct buf asked = {0};
    struct buf answers = {0};
    const struct lend_question question = lend_ask(scratch, shard, &asked);
    const uint64_t hash = keyspace_state_hash(lend_lab.keyspaces[shard]);
    lend_lab.needs_room |= question.needs_room;
    act_as(shard);
    if (question.hidden_count > 0) {
        (void)lend_apply(lone, buf_slice(&asked));
    } else {
        (void)lend_try(lone, buf_slice(&asked), question.is_logged,
                       &(struct reply){.out = &answers});
        CU_ASSERT_EQUAL(keyspace_state_hash(lone->keyspace), hash);
    }
    act_as(LEND_WHOLE);
    CU_ASSERT_FATAL(lend_hear(scratch, shard, buf_slice(&answers)));
    buf_deinit(&asked);
    buf_deinit(&answers);
}

static void run_round(struct lend_scratch *scratch)
{
    size_t certain_bytes = 0;
    const struct slice keys = lend_wanted_keys(scratch, &certain_bytes);
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        if (keys.size > 0) {
            take(scratch, shard, keys);
        }
        answer(scratch, shard);
    }
    lend_end_round(scratch);
    CU_ASSERT_FATAL(++lend_lab.rounds < ROUNDS_MAX);
}

static void apply(struct lend_scratch *scratch, uint32_t shard)
{
    struct buf effects = {0};
    lend_effects(scratch, shard, &effects);
    lend_lab.has_effects[shard] = buf_size(&effects) > 0;
    lend_lab.effects_bytes += buf_size(&effects);
    buf_truncate(&heard.tape, 0);
    act_as(shard);
    (void)lend_apply(lone, buf_slice(&effects));
    act_as(LEND_WHOLE);
    describe_events(LEND_WHOLE, &lend_lab.events[shard]);
    buf_deinit(&effects);
}

/* Returns a scratch that needs no further pass or round. */
static struct lend_scratch *try_once(const struct lend_setup *setup, const char *keys,
                                     const char *commands)
{
    struct lend_scratch *scratch = lend_begin(lone, setup);
    struct buf list = {0};
    lend_lab_list(keys, LEND_WHOLE, &list);
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        take(scratch, shard, buf_slice(&list));
    }
    buf_deinit(&list);
    for (enum lend_state state; (state = lend_next(scratch)) <= LEND_ROUND;) {
        if (state == LEND_ROUND) {
            run_round(scratch);
        } else {
            lend_lab.passes++;
            lend_begin_pass(scratch);
            (void)run_all(scratch, NULL, commands);
            lend_end_pass(scratch);
            lend_lab.commands += scratch->commands;
            lend_lab.last_commands = scratch->commands;
        }
    }
    return scratch;
}

const char *lend_lab_run(const char *keys, const char *commands)
{
    const uint64_t hash = keyspace_state_hash(lone->keyspace);
    const int64_t applied_us = lone->script_clock.applied_us;
    struct lend_setup setup = {.has_rounds = !lend_lab.lacks_rounds};
    lend_lab.rounds = lend_lab.passes = 0;
    lend_lab.lent_keys = lend_lab.effects_bytes = lend_lab.commands = 0;
    struct lend_scratch *scratch = try_once(&setup, keys, commands);
    while (lend_next(scratch) == LEND_WIDER) {
        setup.width.has_all = true;
        setup.width.may_replace |= lend_wanted_width(scratch).may_replace;
        lend_end(scratch);
        scratch = try_once(&setup, keys, commands);
    }
    CU_ASSERT_EQUAL(keyspace_state_hash(lone->keyspace), hash);
    CU_ASSERT_EQUAL(lone->script_clock.applied_us, applied_us);
    CU_ASSERT_EQUAL(buf_size(&heard.tape), 0);
    lend_lab.refusal = lend_refusal(scratch);
    lend_lab.has_locked_all = setup.width.has_all;
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        apply(scratch, shard);
    }
    lend_end(scratch);
    return lend_lab.refusal != NULL ? lend_lab.refusal : (const char *)buf_slice(&replies).bytes;
}

/* ---- Comparing ---- */

/* A stream that has come in pieces marks its finished nodes in another way. */
static void put_item(struct buf *out, const struct item *item)
{
    struct value value = keyspace_row_value(item);
    value =
        value.type == VALUE_TYPE_STREAM ? value_of_integer((int64_t)value_digest(&value)) : value;
    transfer_put_key(out, 0, keyspace_item_key(item), &value, keyspace_item_expiry(item));
}

static void compare_key(const struct item *item, void *database)
{
    struct slice key = keyspace_item_key(item);
    const struct item *other =
        keyspace_peek(lend_lab.keyspaces[shard_of(key)], *(uint32_t *)database, key);
    CU_ASSERT_PTR_NOT_NULL_FATAL(other);
    struct buf records[2] = {{0}};
    put_item(&records[0], item);
    put_item(&records[1], other);
    if (!slice_equals(buf_slice(&records[0]), buf_slice(&records[1]))) {
        printf("\n%s\n  the key %.*s differs\n", compared, (int)key.size, (const char *)key.bytes);
        CU_FAIL("lending makes a difference");
    }
    buf_deinit(&records[0]);
    buf_deinit(&records[1]);
}

static void compare_text(const char *commands, const char *lent, const char *direct)
{
    if (strcmp(lent, direct) != 0) {
        printf("\n%s\n  lent:   %.999s\n  direct: %.999s\n", commands, lent, direct);
        CU_FAIL("lending makes a difference");
    }
}

void lend_lab_compare(const char *keys, const char *commands)
{
    struct buf text = {0};
    compared = commands;
    buf_append_format(&text, "%s%c", lend_lab_run(keys, commands), 0);
    compare_text(commands, (const char *)buf_slice(&text).bytes,
                 lend_lab_ask(LEND_WHOLE, commands));
    for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
        describe_events(shard, &text);
        compare_text(commands, (const char *)buf_slice(&lend_lab.events[shard]).bytes,
                     (const char *)buf_slice(&text).bytes);
    }
    for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
        uint64_t count = 0;
        for (uint32_t shard = 0; shard < LEND_SHARDS; shard++) {
            count += keyspace_keys_count(lend_lab.keyspaces[shard], database);
        }
        CU_ASSERT_EQUAL(count, keyspace_keys_count(lone->keyspace, database));
        keyspace_for_each(lone->keyspace, database, compare_key, &database);
    }
    buf_deinit(&text);
}
