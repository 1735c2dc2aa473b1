/* stream_undo.c -- see stream_undo.h. */
#include "kv/stream/stream_undo.h"

#include "base/pause.h"
#include "kv/inverse_log.h"
#include "kv/part_cache.h"
#include "kv/stream/stream_cold.h"
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_parts.h"

#define NODE_HEADER_BYTES offsetof(struct stream_node, bytes)

/* What was done, and the further bytes of its step. */
enum step_kind {
    HEAD_CHANGED,    /* struct stream_head */
    PART_ADDED,      /* none */
    NAMED_CHANGED,   /* struct named_state */
    NAMED_DROPPED,   /* struct named_state, name */
    NODE_CHANGED,    /* header, the bytes that were replaced */
    NODE_DROPPED,    /* header, all bytes */
    STUB_DROPPED,    /* struct stub_home, the stub */
    CHUNK_ADDED,     /* none */
    CHUNK_CHANGED,   /* a struct saved_pending for each removed record */
    CHUNK_DROPPED,   /* struct chunk_link */
    IDMP_CHANGED,    /* struct stream_idmp */
    RECEIPT_DROPPED, /* the receipt, and the one before it if there is one */
};

struct step {
    enum step_kind kind;
    uint32_t place;  /* of a node or chunk */
    uint32_t offset; /* of the change in it */
    uint32_t added;  /* records */
    uint64_t number; /* of the part; of the group of a chunk; the next one of the head */
};

struct named_state {
    struct stream_id last_id; /* of a group */
    int64_t entries_read;
    uint64_t group; /* of a consumer */
    int64_t seen_ms;
    int64_t active_ms;
};

struct saved_pending {
    struct stream_id id;
    uint64_t consumer;
    int64_t delivered_ms;
    uint64_t deliveries;
};

struct chunk_link {
    uint64_t number;
    uint64_t previous_group; /* of the chunk before it by number; 0: there was none */
    uint64_t previous_place;
};

/* Where the row of a stub is. */
struct stub_home {
    const struct part_cache *cache;
    uint64_t slot;
};

/* One change is over before another begins, as for container_listen. */
static const struct stream *logged_stream;
static struct buf *stream_log;

static void listen_to(const struct container *container, struct buf *log)
{
    logged_stream = container == NULL ? NULL : stream_of_const(container);
    stream_log = log;
}

struct stream_logging stream_log_suspend(void)
{
    const struct stream_logging logging = {logged_stream, stream_log};
    listen_to(NULL, NULL);
    return logging;
}

void stream_log_resume(struct stream_logging logging)
{
    logged_stream = logging.stream;
    stream_log = logging.log;
}

/* ---- Logging ---- */

static void log_step(struct step step, struct slice first, struct slice second)
{
    size_t begin = inverse_log_begin(stream_log, &step, sizeof(step));
    buf_append_slice(stream_log, first);
    buf_append_slice(stream_log, second);
    inverse_log_end(stream_log, begin);
}

void stream_log_head(const struct stream *stream)
{
    if (stream == logged_stream) {
        log_step((struct step){.kind = HEAD_CHANGED, .number = stream->next_number},
                 slice_of(&stream->head, sizeof(stream->head)), slice_of(NULL, 0));
    }
}

void stream_log_added(const struct stream *stream, const struct stream_part *part)
{
    if (stream == logged_stream) {
        log_step((struct step){.kind = PART_ADDED, .number = part->number}, slice_of(NULL, 0),
                 slice_of(NULL, 0));
    }
}

void stream_log_named(const struct stream *stream, const struct stream_part *part, bool is_dropped)
{
    if (stream != logged_stream) {
        return;
    }
    struct named_state state;
    struct slice name;
    if (stream_part_kind(part->number) == STREAM_PART_GROUP) {
        const struct stream_group *group = (const void *)part;
        state =
            (struct named_state){.last_id = group->last_id, .entries_read = group->entries_read};
        name = stream_group_name(group);
    } else {
        const struct stream_consumer *consumer = (const void *)part;
        state = (struct named_state){.group = consumer->pending.group->part.number,
                                     .seen_ms = consumer->seen_ms,
                                     .active_ms = consumer->active_ms};
        name = stream_consumer_name(consumer);
    }
    log_step(
        (struct step){.kind = is_dropped ? NAMED_DROPPED : NAMED_CHANGED, .number = part->number},
        slice_of(&state, sizeof(state)), is_dropped ? name : slice_of(NULL, 0));
}

void stream_log_idmp(const struct stream *stream)
{
    if (stream == logged_stream) {
        log_step((struct step){.kind = IDMP_CHANGED},
                 slice_of(stream_idmp(stream), sizeof(struct stream_idmp)), slice_of(NULL, 0));
    }
}

void stream_log_receipt_drop(const struct stream *stream, const struct kept_receipt *kept)
{
    if (stream != logged_stream) {
        return;
    }
    const struct step step = {.kind = RECEIPT_DROPPED, .number = kept->part.number};
    const size_t begin = inverse_log_begin(stream_log, &step, sizeof(step));
    struct stream_receipt receipt = stream_receipt_of(kept);
    stream_receipt_encode(&receipt, stream_log);
    if (kept->previous != NULL) {
        receipt = stream_receipt_of(kept->previous);
        stream_receipt_encode(&receipt, stream_log);
    }
    inverse_log_end(stream_log, begin);
}

static uint32_t node_bytes(const struct stream_node *node)
{
    return node->entries_end + node->tail_size;
}

static void log_node(const struct stream_node *node, struct step step, uint32_t end)
{
    log_step(step, slice_of(node, NODE_HEADER_BYTES),
             slice_of(node->bytes + step.offset, end - step.offset));
}

void stream_log_node_end(const struct stream *stream, uint32_t position)
{
    if (stream == logged_stream) {
        const struct stream_node *node = stream_node_at(stream, position);
        log_node(
            node,
            (struct step){.kind = NODE_CHANGED, .place = position, .offset = node->entries_end},
            node_bytes(node));
    }
}

void stream_log_node_cut(const struct stream *stream, uint32_t position, uint32_t offset,
                         uint32_t count)
{
    if (stream != logged_stream) {
        return;
    }
    const struct stream_node *node = stream_node_at(stream, position);
    struct stream_entry entry;
    uint32_t end = offset;
    while (count > 0 && stream_node_next(node, &end, &entry)) {
        count--;
    }
    log_node(node, (struct step){.kind = NODE_CHANGED, .place = position, .offset = offset}, end);
}

void stream_log_node_fields(const struct stream *stream, uint32_t position)
{
    if (stream == logged_stream) {
        const struct stream_node *node = stream_node_at(stream, position);
        log_node(node, (struct step){.kind = NODE_CHANGED, .place = position},
                 node->entries_offset);
    }
}

void stream_log_node_drop(const struct stream *stream, uint32_t position)
{
    if (stream != logged_stream) {
        return;
    }
    const struct stream_node *node = stream_node_at(stream, position);
    if (node->is_cold) {
        const struct container_parts *parts = stream->container.parts;
        const struct stub_home home = {&parts->shared->cache, parts->slot};
        log_step((struct step){.kind = STUB_DROPPED, .place = position},
                 slice_of(&home, sizeof(home)),
                 slice_of(node, NODE_HEADER_BYTES + node_bytes(node)));
    } else {
        log_node(node, (struct step){.kind = NODE_DROPPED, .place = position}, node_bytes(node));
    }
}

static bool is_logged(const struct id_table *table)
{
    return table->group->stream == logged_stream && id_table_is_of_group(table);
}

void stream_log_splice(const struct id_table *table, struct id_splice splice)
{
    if (!is_logged(table)) {
        return;
    }
    const struct id_chunk *chunk = id_table_chunk_at(table, splice.place);
    struct saved_pending saved[ID_CHUNK_RECORDS_MAX];
    for (uint32_t i = 0; i < splice.removed; i++) {
        const struct stream_pending *pending = id_chunk_at(table, chunk, splice.position + i);
        saved[i] = (struct saved_pending){pending->id, stream_pending_owner(pending),
                                          pending->delivered_ms, pending->deliveries};
    }
    log_step((struct step){CHUNK_CHANGED, splice.place, splice.position, splice.added,
                           table->group->part.number},
             slice_of(saved, splice.removed * sizeof(*saved)), slice_of(NULL, 0));
}

void stream_log_chunk_added(const struct id_table *table, uint32_t place)
{
    if (is_logged(table)) {
        log_step(
            (struct step){.kind = CHUNK_ADDED, .place = place, .number = table->group->part.number},
            slice_of(NULL, 0), slice_of(NULL, 0));
    }
}

void stream_log_chunk_drop(const struct id_table *table, uint32_t place,
                           const struct id_chunk *chunk)
{
    if (!is_logged(table)) {
        return;
    }
    struct chunk_link link = {.number = chunk->part.number};
    if (chunk->previous != NULL) {
        const struct id_table *other = &chunk->previous->group->pending;
        const struct stream_pending *first = id_chunk_at(other, chunk->previous, 0);
        link.previous_group = other->group->part.number;
        link.previous_place = id_table_chunk_of(other, first->id);
    }
    log_step(
        (struct step){.kind = CHUNK_DROPPED, .place = place, .number = table->group->part.number},
        slice_of(&link, sizeof(link)), slice_of(NULL, 0));
}

/* ---- The head, groups and consumers ---- */

static void *find_named(const struct stream *stream, uint64_t number)
{
    struct stream_part *part = stream_find_named(stream, number);
    ASSERT(part != NULL);
    return part;
}

/* The length follows the nodes. */
static void restore_head(struct stream *stream, const struct step *step, struct slice bytes)
{
    uint64_t length = stream->head.length;
    stream_head_touch(stream);
    memcpy(&stream->head, bytes.bytes, sizeof(stream->head));
    stream->head.length = length;
    stream->next_number = step->number;
}

static void remove_added(struct stream *stream, uint64_t number)
{
    if (stream_part_kind(number) == STREAM_PART_NODE) {
        (void)stream_drop_node(stream, stream_nodes_count(stream) - 1);
    } else if (stream_part_kind(number) == STREAM_PART_GROUP) {
        stream_group_remove(find_named(stream, number));
    } else if (stream_part_kind(number) == STREAM_PART_IDMP) {
        stream_drop_idmp(stream);
    } else if (stream_part_kind(number) == STREAM_PART_RECEIPT) {
        stream_drop_kept(stream, stream->receipts->last);
    } else {
        stream_consumer_remove(find_named(stream, number));
    }
}

static void restore_named(struct stream *stream, const struct step *step, struct slice bytes)
{
    struct named_state state;
    memcpy(&state, bytes.bytes, sizeof(state));
    struct slice name = slice_of(bytes.bytes + sizeof(state), bytes.size - sizeof(state));
    bool is_group = stream_part_kind(step->number) == STREAM_PART_GROUP;
    if (step->kind == NAMED_DROPPED) {
        stream_part_revive(
            stream,
            is_group
                ? &stream_add_group(stream, name, step->number)->part
                : &stream_add_consumer(find_named(stream, state.group), name, step->number)->part);
    }
    void *named = find_named(stream, step->number);
    if (is_group) {
        stream_group_set_last_id(named, state.last_id, state.entries_read);
    } else {
        stream_consumer_set_times(named, state.seen_ms, state.active_ms);
    }
}

/* ---- Receipts ---- */

static void restore_idmp(struct stream *stream, struct slice bytes)
{
    struct stream_idmp idmp;
    memcpy(&idmp, bytes.bytes, sizeof(idmp));
    stream_set_idmp(stream, &idmp);
}

static void restore_receipt(struct stream *stream, uint64_t number, struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    const struct stream_receipt receipt = stream_receipt_decode(&reader);
    struct kept_receipt *previous = NULL;
    if (bytes_left(&reader) > 0) {
        const struct stream_receipt before = stream_receipt_decode(&reader);
        previous = stream_find_kept(stream, &before);
        ASSERT(previous != NULL);
    }
    stream_part_revive(stream, &stream_add_kept(stream, &receipt, number, previous)->part);
}

/* ---- Nodes ---- */

/* The bytes before and after the saved ones are those of the node as it is now, if there is one. */
static struct stream_node *rebuild_node(const struct stream_node *now, uint32_t offset,
                                        struct slice bytes)
{
    struct stream_node header;
    memcpy(&header, bytes.bytes, NODE_HEADER_BYTES);
    size_t saved = bytes.size - NODE_HEADER_BYTES;
    size_t rest = node_bytes(&header) - offset - saved;
    struct stream_node *node = cell_alloc(stream_node_size(&header));
    memcpy(node, &header, NODE_HEADER_BYTES);
    memcpy(node->bytes + offset, bytes.bytes + NODE_HEADER_BYTES, saved);
    if (now != NULL) {
        ASSERT(offset + rest <= node_bytes(now));
        memcpy(node->bytes, now->bytes, offset);
        memcpy(node->bytes + offset + saved, now->bytes + node_bytes(now) - rest, rest);
        node->part = now->part;
    }
    node->is_kept = false;
    return node;
}

/* A copy of the stream does not own that row, so it needs the node's entries. */
static struct stream_node *rebuild_stub(const struct stream *stream, struct slice bytes)
{
    struct stub_home home;
    memcpy(&home, bytes.bytes, sizeof(home));
    struct stream_node *stub =
        rebuild_node(NULL, 0, slice_of(bytes.bytes + sizeof(home), bytes.size - sizeof(home)));
    if (stream->container.parts != NULL && stream->container.parts->slot == home.slot) {
        return stub;
    }
    struct buf rows = {0};
    struct stream_node *node = stream_decode_stub(
        stub, part_cache_read_row(home.cache, (uint32_t)home.slot, stream_node_facts(stub), &rows));
    ASSERT(node != NULL);
    node->part = stub->part;
    stream_node_free(stub);
    buf_deinit(&rows);
    pause_after(PAUSE_EVERY_BYTES);
    return node;
}

static void revive_node(struct stream *stream, uint32_t position, struct stream_node *node)
{
    struct container_parts *parts = stream->container.parts;
    const struct stream_part saved = node->part;
    stream_insert_node(stream, position, node, saved.number);
    stream_part_revive(stream, &node->part);
    if (parts == NULL) {
        return;
    }
    cold_parts_note_edit(parts, saved.number);
    if (node->is_cold) {
        ASSERT(node->part.is_stored);
        node->part = saved; /* Its row is still right. */
    } else {
        cold_parts_note_hot(parts, stream_node_facts(node));
    }
}

static void restore_node(struct stream *stream, const struct step *step, struct slice bytes)
{
    struct stream_node *node = NULL;
    if (step->kind != NODE_CHANGED) {
        node =
            step->kind == STUB_DROPPED ? rebuild_stub(stream, bytes) : rebuild_node(NULL, 0, bytes);
        revive_node(stream, step->place, node);
    } else {
        struct stream_node *now = stream_node_at(stream, step->place);
        stream_part_touch(stream, &now->part);
        node = rebuild_node(now, step->offset, bytes);
        stream->head.length += (uint64_t)node->live - now->live;
        stream->container.count += (uint64_t)node->live - now->live;
        stream->container.text_bytes += (uint64_t)node->listpack_size - now->listpack_size;
        stream_count_node(stream, now, -1);
        stream_count_node(stream, node, 1);
        stream_replace_node(stream, step->place, node);
        stream_node_free(now);
    }
    if (node->live > 0) {
        stream_forget_deleted_between(stream, stream_node_first_id(node),
                                      stream_node_last_added(node));
    }
}

/* ---- Pending entries ---- */

static struct id_table *table_of(const struct stream *stream, uint64_t group)
{
    return &((struct stream_group *)find_named(stream, group))->pending;
}

/* The tables of the consumers follow that of the group. */
static void restore_records(struct stream *stream, const struct step *step, struct slice bytes)
{
    struct id_table *table = table_of(stream, step->number);
    const struct id_chunk *chunk = id_table_chunk_at(table, step->place);
    for (uint32_t i = 0; i < step->added; i++) {
        const struct stream_pending *pending = id_chunk_at(table, chunk, step->offset + i);
        stream_pending_detach(table->group, pending);
        stream_let_go(stream, pending->id);
    }
    struct stream_pending records[ID_CHUNK_RECORDS_MAX];
    uint32_t count = (uint32_t)(bytes.size / sizeof(struct saved_pending));
    for (uint32_t i = 0; i < count; i++) {
        struct saved_pending saved;
        memcpy(&saved, bytes.bytes + i * sizeof(saved), sizeof(saved));
        records[i] = (struct stream_pending){
            saved.id, saved.consumer == 0 ? NULL : find_named(stream, saved.consumer),
            saved.delivered_ms, saved.deliveries};
        stream_pending_attach(table->group, &records[i]);
    }
    id_table_splice(table, (struct id_splice){step->place, step->offset, step->added, count},
                    records);
    stream->container.count += (uint64_t)count - step->added;
}

static void remove_chunk(struct stream *stream, struct step step)
{
    struct id_table *table = table_of(stream, step.number);
    step.added = id_table_chunk_at(table, step.place)->count;
    restore_records(stream, &step, slice_of(NULL, 0));
    id_table_drop_chunk(table, step.place);
}

static void restore_chunk(struct stream *stream, const struct step *step, struct slice bytes)
{
    struct chunk_link link;
    memcpy(&link, bytes.bytes, sizeof(link));
    struct id_chunk *previous = link.previous_group == 0
                                    ? NULL
                                    : id_table_chunk_at(table_of(stream, link.previous_group),
                                                        (uint32_t)link.previous_place);
    struct id_chunk *chunk =
        id_table_add_empty_chunk(table_of(stream, step->number), step->place, link.number);
    stream_part_relink(stream, chunk, previous);
    stream_part_revive(stream, &chunk->part);
}

static void apply(struct container *container, struct slice log)
{
    struct stream *stream = stream_of(container);
    while (log.size > 0) {
        struct step step;
        struct slice bytes = inverse_log_take(&log, &step, sizeof(step));
        switch (step.kind) {
        case HEAD_CHANGED:
            restore_head(stream, &step, bytes);
            break;
        case PART_ADDED:
            remove_added(stream, step.number);
            break;
        case NAMED_CHANGED:
        case NAMED_DROPPED:
            restore_named(stream, &step, bytes);
            break;
        case NODE_CHANGED:
        case NODE_DROPPED:
        case STUB_DROPPED:
            restore_node(stream, &step, bytes);
            break;
        case CHUNK_ADDED:
            remove_chunk(stream, step);
            break;
        case CHUNK_CHANGED:
            restore_records(stream, &step, bytes);
            break;
        case CHUNK_DROPPED:
            restore_chunk(stream, &step, bytes);
            break;
        case IDMP_CHANGED:
            restore_idmp(stream, bytes);
            break;
        case RECEIPT_DROPPED:
            restore_receipt(stream, step.number, bytes);
            break;
        }
    }
}

const struct undo_operations stream_undo = {.listen = listen_to, .apply = apply};
