/* shard_events_give.c -- keeps this shard's events for the nodes that follow it, and sends them. */
#include <stdio.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "replica/shard/shards_internal.h"

enum {
    LEASE_MS = 10000,
    /* A message ends with the entry that reaches this size. */
    MESSAGE_BYTES = 512 * 1024,
    /* At most two windows are unconfirmed, so that a slow follower does not fill its link. */
    WINDOW_BYTES = 8 * 1024 * 1024,
    LEASES_MAX = LIMIT_SHARDS * LIMIT_MEMBERS,
};

void shard_event_record_put(struct buf *out, uint64_t index, const struct command_event *event)
{
    bytes_put_varint(out, index);
    bytes_put_varint(out, event->class);
    bytes_put_varint(out, event->database);
    bytes_put_slice(out, event->name);
    bytes_put_slice(out, event->key);
}

bool shard_event_record_next(struct bytes_reader *reader, uint64_t *index,
                             struct command_event *event)
{
    if (bytes_left(reader) == 0) {
        return false;
    }
    *index = bytes_get_varint(reader);
    event->class = (uint32_t)bytes_get_varint(reader);
    event->database = shard_number_decode(reader, LIMIT_DATABASES + 1);
    event->name = bytes_get_slice(reader);
    event->key = bytes_get_slice(reader);
    return !reader->bad;
}

void shard_event_source_deinit(struct event_source *source)
{
    mem_free(source->leases);
    buf_deinit(&source->backlog);
}

/* ---- The backlog ---- */

/* Drops the records up to an index, and more while the backlog is too large. */
static void trim(struct event_source *source, uint64_t last_index)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&source->backlog));
    size_t left = bytes_left(&reader);
    uint64_t index;
    struct command_event event;
    while (shard_event_record_next(&reader, &index, &event) &&
           (index <= last_index || left > EVENT_BYTES_MAX)) {
        source->floor = max_u64(source->floor, index);
        left = bytes_left(&reader);
    }
    size_t bytes = buf_size(&source->backlog) - left;
    source->dropped_bytes += bytes;
    if (left == 0) {
        buf_clear_and_shrink(&source->backlog, EVENT_KEEP_BYTES);
    } else {
        buf_consume(&source->backlog, bytes);
    }
}

uint32_t shard_events_asked(const struct replica *replica)
{
    return replica->shards->events.classes;
}

void shard_events_record(struct replica *replica, const struct command_event *event)
{
    struct event_source *source = &replica->shards->events;
    if ((event->class & source->classes) == 0) {
        return;
    }
    shard_event_record_put(&source->backlog, replica_shown_index(replica), event);
    if (buf_size(&source->backlog) > EVENT_BYTES_MAX) {
        trim(source, 0);
    }
}

void shard_events_note_gap(struct replica *replica)
{
    struct event_source *source = &replica->shards->events;
    trim(source, UINT64_MAX);
    source->floor = replica_shown_index(replica);
}

/* ---- Leases ---- */

static void gather_classes(struct replica *replica)
{
    struct event_source *source = &replica->shards->events;
    uint32_t classes = 0;
    for (uint32_t i = 0; i < source->leases_count; i++) {
        classes |= source->leases[i].classes;
    }
    for (uint32_t bit = 0; bit < EVENT_CLASS_BITS; bit++) {
        if (((classes & ~source->classes) >> bit & 1) != 0) {
            source->since[bit] = replica_shown_index(replica);
        }
    }
    if (source->classes == 0) {
        source->losses = shards_losses(replica);
    }
    source->classes = classes;
}

/* NULL: there are too many. */
static struct event_lease *find_lease(struct replica *replica, const char *address)
{
    struct event_source *source = &replica->shards->events;
    for (uint32_t i = 0; i < source->leases_count; i++) {
        if (strcmp(source->leases[i].address, address) == 0) {
            return &source->leases[i];
        }
    }
    if (source->leases_count == LEASES_MAX) {
        return NULL;
    }
    source->leases = mem_grow(source->leases, source->leases_count, &source->leases_capacity,
                              sizeof(*source->leases));
    struct event_lease *lease = &source->leases[source->leases_count++];
    *lease = (struct event_lease){.confirmed = replica_shown_index(replica)};
    (void)snprintf(lease->address, sizeof(lease->address), "%s", address);
    return lease;
}

static bool sends_to(const struct replica *replica, const struct event_lease *lease)
{
    return replica->status.role == RAFT_LEADER ||
           (lease->asks_all && replica->status.leader != RAFT_ID_NONE);
}

void shard_event_source_receive(struct replica *replica, const struct shard_message *message)
{
    struct bytes_reader reader = bytes_reader_of(message->body);
    uint32_t classes = (uint32_t)bytes_get_varint(&reader);
    uint64_t position = bytes_get_varint(&reader);
    uint64_t flags = bytes_get_varint(&reader);
    struct event_lease *lease = reader.bad ? NULL : find_lease(replica, message->address);
    if (lease == NULL) {
        return;
    }
    if (position == 0) {
        lease->sent = replica_shown_index(replica);
    } else if ((flags & FOLLOW_HAS_MISSED) != 0 || lease->classes == 0 ||
               !sends_to(replica, lease) || position > lease->sent) {
        lease->sent = position;
        lease->offset = 0;
    }
    lease->confirmed = position == 0 ? lease->confirmed : position;
    lease->checkpoint = position == 0 ? 0 : min_u64(lease->checkpoint, lease->sent);
    lease->shard = message->from;
    lease->asks_all = (flags & FOLLOW_ASKS_ALL) != 0;
    lease->until_ms = classes == 0 ? 0 : replica->now_ms + LEASE_MS;
    lease->is_owed = true;
    if (lease->classes != classes) {
        lease->classes = classes;
        gather_classes(replica);
    }
}

/* ---- Sending ---- */

/* Copies the next records for a follower. Returns the index up to which they are complete. */
static uint64_t gather(struct replica *replica, struct event_lease *lease, struct buf *records)
{
    const struct event_source *source = &replica->shards->events;
    struct slice backlog = buf_slice(&source->backlog);
    size_t done = minus_u64(lease->offset, source->dropped_bytes);
    if (done == backlog.size) {
        return replica->applied_index;
    }
    struct bytes_reader reader =
        bytes_reader_of(slice_of(backlog.bytes + done, backlog.size - done));
    uint64_t last_index = replica->applied_index;
    uint64_t index;
    struct command_event event;
    while (shard_event_record_next(&reader, &index, &event) && index <= last_index) {
        size_t end = backlog.size - bytes_left(&reader);
        if (index > lease->sent && (event.class & lease->classes) != 0) {
            buf_append(records, backlog.bytes + done, end - done);
            last_index = buf_size(records) >= MESSAGE_BYTES ? index : last_index;
        }
        done = end;
    }
    lease->offset = source->dropped_bytes + done;
    return last_index;
}

static void put_header(const struct replica *replica, const struct event_lease *lease, uint64_t to,
                       struct buf *body)
{
    const struct shards *shards = replica->shards;
    bool has_slots = slot_set_count(&shards->state.owned) > 0;
    bytes_put_varint(body, min_u64(lease->sent, to));
    bytes_put_varint(body, to);
    bytes_put_varint(body, (replica->status.role == RAFT_LEADER ? EVENTS_FROM_LEADER : 0u) |
                               (has_slots ? 0u : EVENTS_WITHOUT_SLOTS));
    bytes_put_varint(body, lease->classes);
    for (uint32_t bit = 0; bit < EVENT_CLASS_BITS; bit++) {
        if ((lease->classes >> bit & 1) != 0) {
            bytes_put_varint(body, max_u64(shards->events.since[bit], shards->events.floor));
        }
    }
}

/* True: there is more. */
static bool send_events(struct replica *replica, struct event_lease *lease)
{
    struct buf records = {0};
    struct buf *body = &replica->shards->body;
    if (lease->window_bytes >= WINDOW_BYTES && lease->confirmed >= lease->checkpoint) {
        lease->checkpoint = lease->sent;
        lease->window_bytes = 0;
    }
    bool is_held = lease->window_bytes >= WINDOW_BYTES;
    uint64_t to =
        is_held ? min_u64(lease->sent, replica->applied_index) : gather(replica, lease, &records);
    lease->window_bytes += buf_size(&records);
    if (buf_size(&records) > 0 || lease->is_owed) {
        buf_clear_and_shrink(body, EVENT_KEEP_BYTES);
        put_header(replica, lease, to, body);
        buf_append_slice(body, buf_slice(&records));
        shard_send_begin(replica, SHARD_MESSAGE_EVENTS, lease->shard, buf_slice(body));
        shard_send_to(replica, lease->address);
        lease->sent = max_u64(lease->sent, to);
        lease->is_owed = false;
    }
    buf_deinit(&records);
    return !is_held && to < replica->applied_index;
}

bool shard_event_source_turn(struct replica *replica)
{
    struct event_source *source = &replica->shards->events;
    if (source->leases_count == 0) {
        return false;
    }
    if (source->losses != shards_losses(replica)) {
        const struct slot_set *slots = shards_lost_slots(replica, source->losses);
        struct buf encoded = {0};
        if (slots != NULL) {
            slot_set_encode(slots, &encoded);
        }
        source->losses = shards_losses(replica);
        shard_events_record(replica, &(struct command_event){.class = NOTIFY_ALL_READY,
                                                             .database = LIMIT_DATABASES,
                                                             .key = buf_slice(&encoded)});
        buf_deinit(&encoded);
    }
    bool has_more = false;
    uint64_t confirmed = UINT64_MAX;
    for (uint32_t i = source->leases_count; i-- > 0;) {
        struct event_lease *lease = &source->leases[i];
        if (lease->until_ms <= replica->now_ms) {
            *lease = source->leases[--source->leases_count];
            gather_classes(replica);
            continue;
        }
        confirmed = min_u64(confirmed, lease->confirmed);
        if (sends_to(replica, lease) && !replica->is_state_missing) {
            has_more = send_events(replica, lease) || has_more;
        }
    }
    trim(source, confirmed);
    return has_more;
}
