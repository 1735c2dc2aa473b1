/* effects_elements.c -- what happened to an element of a list, hash, set or sorted set, or to a
 * block: see effects.h.
 */
#include "base/assert.h"
#include "base/bytes.h"
#include "command/rdb/effects_internal.h"
#include "kv/block/blocks.h"
#include "kv/types/list.h"

/* The names are compared by their addresses. */
static const char name_hdel[] = "HDEL", name_hset[] = "HSET", name_lpush[] = "LPUSH",
                  name_rpush[] = "RPUSH", name_sadd[] = "SADD", name_srem[] = "SREM",
                  name_zadd[] = "ZADD", name_zrem[] = "ZREM";

static const struct slice nothing = {NULL, 0};

/* ---- Lists ---- */

static struct slice mark_of(const struct effects *effects)
{
    return slice_of(effects->mark, sizeof(effects->mark));
}

static void set_at(struct effects *effects, const struct element_change *change, uint64_t index,
                   struct slice element)
{
    effects_begin(effects, change->database, "LSET", 4);
    effects_put(effects, change->key);
    effects_put_number(effects, (int64_t)index);
    effects_put(effects, element);
}

/* No command inserts at an index, but one does before an element: which gets a mark for that
 * moment. */
static void insert(struct effects *effects, const struct element_change *change)
{
    struct list_walk walk;
    struct slice follower;
    list_walk_begin(&walk, list_value_of_const(change->container), change->index, false);
    bool is_there = list_walk_next(&walk, &follower);
    ASSERT(is_there);
    set_at(effects, change, change->index, mark_of(effects));
    effects_begin(effects, change->database, "LINSERT", 5);
    effects_put(effects, change->key);
    effects_put_word(effects, "BEFORE");
    effects_put(effects, mark_of(effects));
    effects_put(effects, change->element);
    set_at(effects, change, change->index + 1, follower);
}

static void pop(struct effects *effects, const struct element_change *change, const char *name,
                uint64_t number)
{
    effects_begin(effects, change->database, name, 3);
    effects_put(effects, change->key);
    effects_put_number(effects, (int64_t)number);
}

/* Likewise, what is in the middle goes by its mark: searched for from the end that is nearer. */
static void remove_marked(struct effects *effects, const struct element_change *change,
                          uint64_t number)
{
    bool is_near_head = change->index < container_count(change->container) / 2;
    for (uint64_t i = 0; i < number; i++) {
        set_at(effects, change, change->index + i, mark_of(effects));
    }
    effects_begin(effects, change->database, "LREM", 4);
    effects_put(effects, change->key);
    effects_put_number(effects, is_near_head ? (int64_t)number : -(int64_t)number);
    effects_put(effects, mark_of(effects));
}

void effects_of_list(struct effects *effects, const struct element_change *change)
{
    uint64_t count = container_count(change->container);
    bool is_push = change->kind == CONTAINER_ADD || change->kind == CONTAINER_PUSH_HEAD;
    if (is_push ||
        (change->kind == CONTAINER_INSERT && (change->index == 0 || change->index == count))) {
        bool is_at_head = change->kind != CONTAINER_ADD && change->index == 0;
        effects_add(effects, change, is_at_head ? name_lpush : name_rpush, change->element,
                    nothing);
    } else if (change->kind == CONTAINER_INSERT) {
        insert(effects, change);
    } else if (change->kind == CONTAINER_SET) {
        set_at(effects, change, change->index, change->element);
    } else {
        ASSERT(change->kind == CONTAINER_REMOVE_AT);
        uint64_t number = bytes_read_u64(change->value.bytes);
        if (change->index == 0) {
            pop(effects, change, "LPOP", number);
        } else if (change->index + number == count) {
            pop(effects, change, "RPOP", number);
        } else {
            remove_marked(effects, change, number);
        }
    }
}

/* ---- Hashes, sets, sorted sets ---- */

void effects_of_hash(struct effects *effects, const struct element_change *change)
{
    if (change->kind == CONTAINER_REMOVE) {
        effects_add(effects, change, name_hdel, change->element, nothing);
    } else if (change->kind != CONTAINER_SET_TIME) { /* Redis 7.0 knows none */
        struct slice value = change->value.size == 0 ? SLICE_LITERAL("") : change->value;
        effects_add(effects, change, name_hset, change->element, value);
    }
}

void effects_of_set(struct effects *effects, const struct element_change *change)
{
    effects_add(effects, change, change->kind == CONTAINER_ADD ? name_sadd : name_srem,
                change->element, nothing);
}

void effects_of_zset(struct effects *effects, const struct element_change *change)
{
    if (change->kind == CONTAINER_REMOVE) {
        effects_add(effects, change, name_zrem, change->element, nothing);
        return;
    }
    double score;
    char text[NUMBER_DOUBLE_BYTES];
    memcpy(&score, change->value.bytes, sizeof(score));
    effects_add(effects, change, name_zadd, slice_of(text, number_format_double(score, text)),
                change->element.size == 0 ? SLICE_LITERAL("") : change->element);
}

/* ---- Blocks ---- */

/* Redis has no command for a splice. It gets the commands that the change reports, if any. */
void effects_of_blocks(struct effects *effects, const struct element_change *change)
{
    if (change->kind != CONTAINER_COMMAND) {
        return;
    }
    if (slice_is_word(change->element, EFFECTS_INEXACT)) {
        effects_note_inexact(effects, change->key);
        return;
    }
    effects->before.has_command = true;
    if (slice_is_word(change->element, BLOCKS_SAME_COMMAND)) {
        return;
    }
    struct bytes_reader arguments = bytes_reader_of(change->value);
    effects_begin_named(effects, change->database, change->element, (uint32_t)change->index + 2);
    effects_put(effects, change->key);
    for (uint64_t i = 0; i < change->index; i++) {
        effects_put(effects, bytes_get_slice(&arguments));
    }
}

void effects_end_blocks(struct effects *effects, const struct mutation *mutation)
{
    (void)mutation;
    effects->before.needs_restore = !effects->before.has_command;
}
