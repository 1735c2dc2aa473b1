/* transfer_lab.c -- see transfer_lab.h. */
#include "unit/command/transfer/transfer_lab.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "command/command.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/value_digest.h"
#include "kv/types/elements.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { TARGET_SEED = 77, WORDS_MAX = 32, LINE_BYTES = 1024 };

static void next_entry(struct keyspace *keyspace)
{
    keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
}

static struct keyspace *create(uint64_t seed, uint32_t level)
{
    struct keyspace *keyspace = keyspace_create(seed);
    keyspace_set_settings(keyspace, level, 0);
    keyspace_set_clock(keyspace, LAB_START_MS);
    return keyspace;
}

void transfer_lab_open(struct transfer_lab *lab, uint64_t seed)
{
    *lab = (struct transfer_lab){
        .source = create(seed, LEVEL_LATEST),
        .target = create(TARGET_SEED, seed % 2 == 0 ? LEVEL_SHARDS : LEVEL_LATEST)};
    prng_init(&lab->prng, seed);
    slot_set_add_range(&lab->slots, (struct slot_range){0, HASH_SLOTS / 4 * 3});
    keyspace_hide_slots(lab->target, &lab->slots);
    keyspace_hold_expiry(lab->target, &lab->slots);
    keyspace_count_slots(lab->source);
    struct container_limits limits = container_limits_default;
    limits.hash_fields_max = 4;
    limits.set_integers_max = 4;
    limits.zset_members_max = 4;
    limits.stream_entries_max = 4;
    keyspace_set_limits(lab->source, &limits);
}

void transfer_lab_close(struct transfer_lab *lab)
{
    transfer_sender_destroy(lab->sender);
    keyspace_destroy(lab->source);
    keyspace_destroy(lab->target);
    buf_deinit(&lab->records);
}

void transfer_lab_start(struct transfer_lab *lab, uint64_t large_bytes)
{
    lab->sender = transfer_sender_create(lab->source, &lab->slots);
    transfer_sender_set_large_bytes(lab->sender, large_bytes);
}

/* ---- Commands ---- */

void transfer_lab_run(struct transfer_lab *lab, const char *format, ...)
{
    char line[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    struct slice words[WORDS_MAX];
    uint32_t count = 0;
    for (const char *at = line; *at != '\0'; at += strspn(at, " ")) {
        words[count] = slice_of(at, strcspn(at, " "));
        at += words[count++].size;
    }
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    int64_t now_ms = keyspace_clock(lab->source);
    struct command_context context = {.keyspace = lab->source,
                                      .command = command_resolve(words, count, &reply),
                                      .database = lab->database,
                                      .arguments = words,
                                      .arguments_count = count,
                                      .reply = &reply,
                                      .now_ms = now_ms,
                                      .estimate_ms = now_ms,
                                      .told_ms = now_ms,
                                      .prng = &lab->prng,
                                      .bulk_bytes_max = LIMIT_BULK_BYTES};
    CU_ASSERT_PTR_NOT_NULL_FATAL(context.command);
    next_entry(lab->source);
    context.command->handler(&context);
    buf_deinit(&out);
}

/* @ is a key of the type that the next letter names, and ? a key of any type. # is a number below
 * 40, ^ one below 3, & a lifetime, $ a text, and ! the time of a recent stream entry. Commands that
 * destroy a whole value come last. */
static const char *const templates[] = {
    "APPEND @s $$$",
    "SETRANGE @s #^ $",
    "SETRANGE @s ## $$",
    "SETBIT @s ## 1",
    "INCR n#",
    "SET t## $ PX &",
    "SET p## $",
    "DEL p##",
    "RPUSH @l $ # $ # $ #",
    "LPUSH @l # $ #",
    "LPOP @l ^",
    "RPOP @l ^",
    "LSET @l # $",
    "LINSERT @l BEFORE # $",
    "LREM @l -^ #",
    "LMOVE @l @l LEFT RIGHT",
    "LTRIM @l ^ -1^",
    "HSET @h f# $ f# # f# $",
    "HSET @h f# $ f# #",
    "HDEL @h f# f#",
    "HINCRBY @h f# 1",
    "HPEXPIRE @h & FIELDS 3 f# f# f#",
    "HPERSIST @h FIELDS 2 f# f#",
    "SADD @e # # # #",
    "SADD @e $",
    "SREM @e # #",
    "SPOP @e ^",
    "SMOVE @e @e #",
    "ZADD @z # m# # m# # m#",
    "ZINCRBY @z 1.5 m#",
    "ZREM @z m#",
    "ZPOPMIN @z",
    "ZREMRANGEBYRANK @z # #",
    "XADD @x * a $",
    "XADD @x * a # b $",
    "XADD @x * a #",
    "XADD @x * a #",
    "XADD @x * a #",
    "XADD @x MAXLEN ~ 3# * a $",
    "XDEL @x !-0 !-1 !-0",
    "XGROUP CREATE @x g^ 0 MKSTREAM",
    "XREADGROUP GROUP g^ c^ COUNT 3 STREAMS @x >",
    "XREADGROUP GROUP g^ c^ COUNT 9 STREAMS @x >",
    "XREADGROUP GROUP g^ c^ COUNT 2 STREAMS @x 0",
    "XACK @x g^ !-0 !-0 !-1",
    "XAUTOCLAIM @x g^ c^ 0 ! COUNT 2",
    "XNACK @x g^ FAIL IDS 3 !-0 !-0 !-1 FORCE",
    "XADD @x IDMP p^ i# * a #",
    "XADD @x IDMPAUTO p# * a ^",
    "XGROUP CREATECONSUMER @x g^ c#",
    "PEXPIRE ? &0",
    "PERSIST ?",
    "PERSIST ?",
    NULL,
    "SET @s $",
    "DEL ?",
    "RENAME ? ?",
    "RENAME @l @l",
    "COPY @h @h REPLACE",
    "COPY @x @x DB ^ REPLACE",
    "MOVE ? ^",
    "SUNIONSTORE @e @e @e",
    "ZUNIONSTORE @z 2 @z @z",
    "SORT @l ALPHA STORE @l",
    "ZREMRANGEBYRANK @z 0 -1",
    "PEXPIRE ? &",
    "XTRIM @x MAXLEN #",
    "XTRIM @x MINID !",
    "XTRIM @x MAXLEN ^ ACKED",
    "XTRIM @x MAXLEN # ACKED",
    "XTRIM @x MAXLEN # DELREF",
    "XTRIM @x MAXLEN 0",
    "XSETID @x !-5",
    "XSETID @x !-5",
    "XADD @x !-* a #",
    "XGROUP DESTROY @x g^",
    "XCFGSET @x IDMP-MAXSIZE 1^",
    "XGROUP DELCONSUMER @x g^ c^",
    "XGROUP SETID @x g^ !",
};

static unsigned below(struct transfer_lab *lab, uint64_t bound)
{
    return (unsigned)prng_below(&lab->prng, bound);
}

static const char *choose_template(struct transfer_lab *lab)
{
    size_t common = 0;
    while (templates[common] != NULL) {
        common++;
    }
    size_t rare = sizeof(templates) / sizeof(*templates) - common - 1;
    const char *chosen =
        templates[below(lab, 16) == 0 ? common + 1 + below(lab, rare) : below(lab, common)];
    const bool is_later = strstr(chosen, "IDMP") != NULL || strstr(chosen, "XNACK") != NULL;
    return is_later && keyspace_level(lab->target) < LEVEL_LATER_STREAMS ? "XLEN @x" : chosen;
}

void transfer_lab_run_random(struct transfer_lab *lab)
{
    struct buf line = {0};
    for (const char *at = choose_template(lab); *at != '\0'; at++) {
        if (*at == '@' || *at == '?') {
            int type = *at == '@' ? *++at : "slhezx"[below(lab, 6)];
            buf_append_format(&line, "%c%u", type, below(lab, 3));
        } else if (*at == '#' || *at == '^' || *at == '&') {
            buf_append_format(&line, "%u",
                              *at == '&' ? 1 + below(lab, 100) : below(lab, *at == '#' ? 40 : 3));
        } else if (*at == '$') {
            int width = (int)below(lab, 30);
            buf_append_format(&line, "v%0*u", width, below(lab, 1000));
        } else if (*at == '!') {
            buf_append_format(&line, "%u", (unsigned)keyspace_clock(lab->source) - below(lab, 30));
        } else {
            buf_append_byte(&line, (uint8_t)*at);
        }
    }
    lab->database = below(lab, 8) == 0 ? below(lab, 3) : 0;
    transfer_lab_run(lab, "%.*s", (int)buf_size(&line), (const char *)buf_slice(&line).bytes);
    buf_deinit(&line);
}

/* ---- The target ---- */

void transfer_lab_deliver(struct transfer_lab *lab)
{
    struct transfer_target target = {
        .keyspace = lab->target, .slots = &lab->slots, .shift_ms = lab->shift_ms};
    next_entry(lab->target);
    lab->refusals += transfer_apply(&target, buf_slice(&lab->records)) != RESULT_OK;
    buf_clear(&lab->records);
}

void transfer_lab_level(struct transfer_lab *lab)
{
    for (int i = 0; i < 100000 && !transfer_sender_progress(lab->sender).is_level; i++) {
        transfer_sender_step(lab->sender, &lab->records, 4096);
    }
    CU_ASSERT(transfer_sender_progress(lab->sender).is_level);
    transfer_lab_deliver(lab);
}

/* Only one snapshot of a target may be taken, because the store does not last. */
bool transfer_lab_restore_target(struct transfer_lab *lab)
{
    struct snapshot_store store = {0};
    struct keyspace_meta meta;
    uint64_t refused = 0;
    keyspace_snapshot_begin(lab->target, &meta);
    while (!keyspace_snapshot_step(lab->target, &store.pending, SIZE_MAX / 2, 1000)) {
    }
    snapshot_store_commit(&store, &meta);
    keyspace_snapshot_end(lab->target, true);
    struct keyspace *restored = snapshot_store_load(&store, TARGET_SEED, &refused);
    snapshot_store_deinit(&store);
    keyspace_set_settings(restored, keyspace_level(lab->target), 0);
    keyspace_set_applied_index(restored, keyspace_applied_index(lab->target) + 1);
    keyspace_hide_slots(lab->target, &(struct slot_set){0});
    bool is_same =
        refused == 0 && keyspace_content_hash(restored) == keyspace_content_hash(lab->target);
    keyspace_destroy(lab->target);
    lab->target = restored;
    keyspace_hide_slots(restored, &lab->slots);
    keyspace_hold_expiry(restored, &lab->slots);
    return is_same;
}

struct comparison {
    struct transfer_lab *lab;
    uint32_t database;
    uint32_t differences;
};

/* The cursors of HSCAN, SSCAN and ZSCAN are positions in this order. */
static bool has_same_order(const struct value *value, const struct value *copy)
{
    bool is_dense = value->type == VALUE_TYPE_HASH || value->type == VALUE_TYPE_SET ||
                    value->type == VALUE_TYPE_ZSET;
    struct element element;
    for (uint64_t i = 0; is_dense && i < container_count(value->container); i++) {
        if (elements_position(copy->container,
                              elements_at(value->container, i, &element)->member) != i) {
            return false;
        }
    }
    return true;
}

static void compare_key(const struct item *item, void *context)
{
    struct comparison *comparison = context;
    struct slice key = keyspace_item_key(item);
    const struct item *copy = keyspace_peek(comparison->lab->target, comparison->database, key);
    struct value value = keyspace_row_value(item);
    struct value copied = copy == NULL ? value : keyspace_row_value(copy);
    int64_t expiry_ms = keyspace_item_expiry(item);
    expiry_ms += expiry_ms == KEYSPACE_NEVER ? 0 : comparison->lab->shift_ms;
    if (copy == NULL || keyspace_item_expiry(copy) != expiry_ms ||
        copied.encoding != value.encoding || value_digest(&copied) != value_digest(&value) ||
        (keyspace_level(comparison->lab->target) >= LEVEL_HELD_EXPIRY &&
         !has_same_order(&value, &copied))) {
        comparison->differences++;
        (void)fprintf(stderr, "key %.*s of database %u %s\n", (int)key.size,
                      (const char *)key.bytes, comparison->database,
                      copy == NULL ? "is missing" : "differs");
    }
}

uint32_t transfer_lab_differences(struct transfer_lab *lab)
{
    struct comparison comparison = {.lab = lab};
    struct slots_scan scan = {&lab->slots, UINT32_MAX, compare_key, &comparison};
    for (; comparison.database < LIMIT_DATABASES; comparison.database++) {
        (void)keyspace_scan_slots(lab->source, comparison.database, 0, &scan);
    }
    struct slot_keys source = keyspace_slot_keys(lab->source, &lab->slots);
    struct slot_keys target = keyspace_slot_keys(lab->target, &lab->slots);
    return comparison.differences + (source.all != target.all || source.lasting != target.lasting);
}
