/* effects_stream.c -- what happened to a stream and its consumer groups: see effects.h.
 *
 * Not told is when a consumer was last heard of, if it got nothing. Redis 7.0 has no receipts, so
 * they are left out. Redis gets a released entry as pending for the consumer "" since time 0.
 *
 * A stream can reach states that XSETID, XGROUP and XCLAIM refuse or ignore as arguments. The
 * reader then gets the whole stream with RESTORE (needs_restore).
 */
#include "base/assert.h"
#include "base/bytes.h"
#include "command/rdb/effects_internal.h"
#include "command/stream/stream_support.h"
#include "kv/keyspace/keyspace.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_rewound.h"

static const char name_xdel[] = "XDEL";

static struct stream_id id_of(struct slice bytes)
{
    return (struct stream_id){bytes_read_u64(bytes.bytes),
                              bytes_read_u64(bytes.bytes + sizeof(uint64_t))};
}

static void begin(struct effects *effects, const struct element_change *change, const char *name,
                  uint32_t count)
{
    effects_begin(effects, change->database, name, count);
    effects_put(effects, change->key);
}

/* A counter, which may have overflowed. Redis refuses values below the minimum. */
static void put_counter(struct effects *effects, int64_t counter, int64_t minimum)
{
    effects->before.needs_restore |= counter < minimum;
    effects_put_number(effects, counter);
}

/* ---- Entries ---- */

static void add_entry(struct effects *effects, const struct element_change *change,
                      const struct stream *stream)
{
    struct stream_entry entry;
    struct slice field;
    struct slice value;
    bool is_there = stream_find(stream, id_of(change->element), &entry);
    ASSERT(is_there);
    begin(effects, change, "XADD", 3 + 2 * entry.pairs_count);
    effects_put_id(effects, entry.id);
    while (stream_entry_next(&entry, &field, &value)) {
        effects_put(effects, field);
        effects_put(effects, value);
    }
}

static void delete_entry(struct effects *effects, const struct element_change *change,
                         struct stream_id id)
{
    char text[STREAM_ID_TEXT_BYTES];
    effects_add(effects, change, name_xdel, command_format_stream_id(id, text), slice_of(NULL, 0));
    if (stream_id_compare(id, effects->before.deleted_id) > 0) {
        effects->before.deleted_id = id;
    }
}

/* The oldest entries went; or those of one node are about to, wherever it stands. */
static void trim(struct effects *effects, const struct element_change *change,
                 const struct stream *stream)
{
    if (change->element.size == 0) {
        begin(effects, change, "XTRIM", 4);
        effects_put_word(effects, "MAXLEN");
        effects_put_number(effects, (int64_t)stream_head(stream)->length);
        return;
    }
    if (stream_is_rewound(stream)) { /* the node's base does not lead to its first entry */
        effects->before.needs_restore = true;
        return;
    }
    struct stream_walk walk;
    struct stream_entry entry;
    stream_walk_begin(&walk, stream, id_of(change->element), STREAM_ID_MAX, false);
    for (uint64_t i = 0; i < change->index; i++) {
        bool is_there = stream_walk_next(&walk, &entry);
        ASSERT(is_there);
        delete_entry(effects, change, entry.id);
    }
}

/* reader_deleted_id: the greatest deleted ID that the reader has before this command. */
static void set_head(struct effects *effects, uint32_t database, struct slice key,
                     const struct stream_head *head, struct stream_id reader_deleted_id)
{
    /* Redis refuses a last ID below MAXDELETEDID, and from 7.2 on below its own greatest deleted
     * ID. It ignores MAXDELETEDID 0-0. */
    effects->before.needs_restore |=
        stream_id_compare(head->last_id, head->max_deleted_id) < 0 ||
        stream_id_compare(head->last_id, reader_deleted_id) < 0 ||
        (stream_id_is_min(head->max_deleted_id) && !stream_id_is_min(reader_deleted_id));
    effects_begin(effects, database, "XSETID", 7);
    effects_put(effects, key);
    effects_put_id(effects, head->last_id);
    effects_put_word(effects, "ENTRIESADDED");
    put_counter(effects, (int64_t)head->entries_added, (int64_t)head->length);
    effects_put_word(effects, "MAXDELETEDID");
    effects_put_id(effects, head->max_deleted_id);
}

/* ---- Groups ---- */

static void begin_group(struct effects *effects, const struct element_change *change,
                        const char *subcommand, uint32_t count)
{
    effects_begin(effects, change->database, "XGROUP", count);
    effects_put_word(effects, subcommand);
    effects_put(effects, change->key);
    effects_put(effects, change->element);
}

static void add_group(struct effects *effects, const struct element_change *change)
{
    begin_group(effects, change, "CREATE", 8);
    effects_put_id(effects, id_of(change->value));
    effects_put_word(effects, "MKSTREAM");
    effects_put_word(effects, "ENTRIESREAD");
    put_counter(effects, (int64_t)change->index, -1);
}

static void add_pending(struct effects *effects, const struct element_change *change,
                        const struct stream *stream)
{
    const struct stream_pending pending = stream_noted_pending(change);
    const bool is_released = pending.consumer == NULL;
    /* XCLAIM would remove a deleted entry from the replica's pending entries. */
    effects->before.needs_restore |= is_released && !stream_find(stream, pending.id, NULL);
    begin(effects, change, "XCLAIM", 12);
    effects_put(effects, stream_group_name(stream_noted_group(stream, change->index)));
    effects_put(effects, command_pending_owner(&pending));
    effects_put_number(effects, 0);
    effects_put_id(effects, pending.id);
    effects_put_word(effects, "TIME");
    effects_put_number(effects,
                       is_released ? 0 : pending.delivered_ms - keyspace_epoch(effects->keyspace));
    effects_put_word(effects, "RETRYCOUNT");
    put_counter(effects, (int64_t)pending.deliveries, 0);
    effects_put_word(effects, "FORCE");
    effects_put_word(effects, "JUSTID");
}

static void remove_pending(struct effects *effects, const struct element_change *change,
                           const struct stream *stream)
{
    begin(effects, change, "XACK", 4);
    effects_put(effects, stream_group_name(stream_noted_group(stream, change->index)));
    effects_put_id(effects, id_of(change->element));
}

/* ---- All ---- */

void effects_of_stream(struct effects *effects, const struct element_change *change)
{
    const struct stream *stream = stream_of_const(change->container);
    switch (change->kind) {
    case CONTAINER_ADD:
        add_entry(effects, change, stream);
        break;
    case CONTAINER_REMOVE:
        delete_entry(effects, change, id_of(change->element));
        break;
    case CONTAINER_REMOVE_AT:
        trim(effects, change, stream);
        break;
    case CONTAINER_SET:
        set_head(effects, change->database, change->key,
                 &(struct stream_head){.last_id = id_of(change->element),
                                       .max_deleted_id = id_of(change->value),
                                       .entries_added = change->index,
                                       .length = stream_head(stream)->length},
                 stream_head(stream)->max_deleted_id);
        break;
    case CONTAINER_ADD_GROUP:
        add_group(effects, change);
        break;
    case CONTAINER_SET_GROUP:
        effects->before.group = change->element; /* XREADGROUP does it for each entry */
        break;
    case CONTAINER_REMOVE_GROUP:
        begin_group(effects, change, "DESTROY", 4);
        break;
    case CONTAINER_ADD_CONSUMER:
    case CONTAINER_REMOVE_CONSUMER:
        /* A replica that removes the consumer "" would also remove the released entries. */
        effects->before.needs_restore |=
            change->kind == CONTAINER_REMOVE_CONSUMER && change->value.size == 0 &&
            stream_group_released_count(stream_group_find(stream, change->element)) > 0;
        begin_group(effects, change,
                    change->kind == CONTAINER_ADD_CONSUMER ? "CREATECONSUMER" : "DELCONSUMER", 5);
        effects_put(effects, change->value);
        break;
    case CONTAINER_ADD_PENDING:
        add_pending(effects, change, stream);
        break;
    case CONTAINER_REMOVE_PENDING:
        remove_pending(effects, change, stream);
        break;
    case CONTAINER_SET_CONSUMER:
    case CONTAINER_SET_IDMP:
    case CONTAINER_ADD_RECEIPT:
    case CONTAINER_REMOVE_RECEIPT:
    case CONTAINER_END_NODE: /* where nodes end is each server's own affair */
    case CONTAINER_PUSH_HEAD:
    case CONTAINER_INSERT:
    case CONTAINER_SET_TIME:
    case CONTAINER_SPLICE:
    case CONTAINER_COMMAND:
        break;
    }
}

/* What was deleted for being out of use counts as trimmed here, and there as deleted. */
void effects_end_stream(struct effects *effects, const struct mutation *mutation)
{
    const struct stream *stream = stream_of_const(mutation->value->container);
    const struct stream_head *head = stream_head(stream);
    if (stream_id_compare(effects->before.deleted_id, head->max_deleted_id) > 0) {
        set_head(effects, mutation->database, mutation->key, head, effects->before.deleted_id);
    }
    const struct stream_group *group = effects->before.group.bytes == NULL
                                           ? NULL
                                           : stream_group_find(stream, effects->before.group);
    if (group != NULL) {
        effects_begin(effects, mutation->database, "XGROUP", 7);
        effects_put_word(effects, "SETID");
        effects_put(effects, mutation->key);
        effects_put(effects, stream_group_name(group));
        effects_put_id(effects, stream_group_last_id(group));
        effects_put_word(effects, "ENTRIESREAD");
        put_counter(effects, stream_group_entries_read(group), -1);
    }
}
