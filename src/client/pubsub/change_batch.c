/* change_batch.c -- see change_batch.h. */
#include "client/pubsub/change_batch.h"

#include "client/executor_internal.h"
#include "replica/shard/shards.h"

enum { BATCH_BYTES = 64 * 1024, BATCH_LOOKS_MAX = 2048 };

/* ---- Bytes ---- */

static void put_place(struct buf *out, struct change_place place)
{
    bytes_put_varint(out, place.index);
    bytes_put_varint(out, place.part);
}

static struct change_place get_place(struct bytes_reader *reader)
{
    struct change_place place = {.index = bytes_get_varint(reader)};
    place.part = (uint32_t)bytes_get_varint(reader);
    return place;
}

void change_request_encode(const struct change_request *request, struct buf *out)
{
    put_place(out, request->place);
    bytes_put_varint(out, request->tag);
    bytes_put_varint(out, request->may_wait);
    bytes_put_slice(out, request->filter.pattern);
    bytes_put_varint(out, request->filter.database);
    bytes_put_varint(out, request->filter.has_values);
}

static bool decode_request(struct slice bytes, struct change_request *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->place = get_place(&reader);
    out->tag = (uint32_t)bytes_get_varint(&reader);
    out->may_wait = bytes_get_varint(&reader) != 0;
    out->filter.pattern = bytes_get_slice(&reader);
    out->filter.database = shard_number_decode(&reader, LIMIT_DATABASES + 1);
    out->filter.has_values = bytes_get_varint(&reader) != 0;
    return !reader.bad;
}

static void put_event(struct buf *out, const struct change_event *event)
{
    put_place(out, event->place);
    bytes_put_slice(out, event->name);
    bytes_put_varint(out, event->database);
    bytes_put_varint(out, event->has_key);
    bytes_put_varint(out, event->has_value);
    bytes_put_slice(out, event->key);
    bytes_put_slice(out, event->type);
    bytes_put_slice(out, event->value);
}

bool change_batch_next(struct bytes_reader *events, struct change_event *out)
{
    if (bytes_left(events) == 0) {
        return false;
    }
    out->place = get_place(events);
    out->name = bytes_get_slice(events);
    out->database = shard_number_decode(events, LIMIT_DATABASES);
    out->has_key = bytes_get_varint(events) != 0;
    out->has_value = bytes_get_varint(events) != 0;
    out->key = bytes_get_slice(events);
    out->type = bytes_get_slice(events);
    out->value = bytes_get_slice(events);
    return !events->bad;
}

bool change_batch_decode(struct slice bytes, struct change_batch *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->status = (enum change_batch_status)shard_number_decode(&reader, BATCH_STATUSES);
    out->has_leader = bytes_get_varint(&reader) != 0;
    out->catalog_version = bytes_get_varint(&reader);
    out->end = get_place(&reader);
    out->events = reader;
    for (struct change_event event; !reader.bad && change_batch_next(&reader, &event);) {
    }
    return !reader.bad;
}

/* ---- Answering ---- */

/* False: its value is being loaded. */
static bool put_change(const struct replica *replica, const struct change_filter *filter,
                       const struct change *change, struct buf *out)
{
    char scratch[NUMBER_INT64_BYTES];
    struct change_event event;
    if (change->cause == CHANGE_BY_SLOTS_ADDED && change->key.size > 0) {
        put_event(out, &(struct change_event){.place = change->place, .key = change->key});
    }
    if (change->cause == CHANGE_BY_SLOTS_ADDED || change->cause == CHANGE_BY_SLOTS_REMOVED ||
        !change_filter_passes(filter, change)) {
        return true;
    }
    change_event_describe(change, &event);
    if (filter->has_values && event.has_key) {
        if (!slot_set_has(&shards_state(replica)->owned, hash_slot(event.key))) {
            event.type = SLICE_LITERAL("moved");
        } else if (!change_event_add_value(replica, &event, scratch)) {
            return false;
        }
    }
    put_event(out, &event);
    return true;
}

/* False: it has found nothing before a change whose value is being loaded. */
static bool gather(const struct replica *replica, const struct change_request *request,
                   struct change_batch *batch, struct buf *events)
{
    const struct change_log *log = replica_changes(replica);
    struct change_cursor cursor = change_cursor_at(request->place);
    enum change_read read = log->bytes_max == 0 ? CHANGE_LOST : CHANGE_READ;
    for (uint32_t i = 0;
         read == CHANGE_READ && i < BATCH_LOOKS_MAX && buf_size(events) < BATCH_BYTES; i++) {
        struct change change;
        const struct change_cursor before = cursor;
        read = change_log_read(log, &cursor, &change);
        if (read == CHANGE_READ && !put_change(replica, &request->filter, &change, events)) {
            change_event_want_values(replica, &request->filter, cursor);
            if (i == 0) {
                return false;
            }
            cursor = before;
            break;
        }
    }
    if (read == CHANGE_READ) {
        batch->status = BATCH_PARTIAL;
        batch->end = cursor.place;
    } else if (read == CHANGE_LOST) {
        batch->status = BATCH_LOST;
        batch->end = log->bytes_max == 0 ? batch->end : change_log_begin(log);
    }
    return true;
}

static bool has_no_news(const struct replica *replica, struct change_place place)
{
    const struct change_log *log = replica_changes(replica);
    return log->bytes_max > 0 && !change_place_is_before(place, log->end);
}

enum asked_outcome change_batch_answer(struct executor *executor, struct asked *asked,
                                       struct buf *out)
{
    const struct replica *replica = executor->replica;
    const struct shard_state *state = shards_state(replica);
    struct change_request request;
    if (!decode_request(asked->body, &request)) {
        return ASKED_DROPPED;
    }
    struct change_batch batch = {.status = BATCH_COMPLETE,
                                 .has_leader = replica_raft_status(replica)->leader != RAFT_ID_NONE,
                                 .catalog_version = shards_catalog(replica)->version,
                                 .end = {.index = replica_applied_index(replica) + 1}};
    if (request.place.index == 0) {
        request.place.index = state->first_accept != 0 ? state->first_accept : batch.end.index;
    }
    bool is_ahead = change_place_is_before(batch.end, request.place);
    bool may_wait =
        request.may_wait && executor_now_ms(executor) < asked->came_ms + CHANGE_BATCH_WAIT_MS;
    /* This node may only be behind the one that gave the place. A read round tells. */
    if (is_ahead && !asked_has_caught_up(executor, asked)) {
        wait_entry_cancel(executor, &asked->parked); /* the entry may come before the round */
        return ASKED_WAITS;
    }
    if (!is_ahead && may_wait && has_no_news(replica, request.place)) {
        wait_entry_park(executor, &asked->parked, QUEUE_APPLIED, batch.end.index);
        wait_entry_wake_by(executor, &asked->parked, asked->came_ms + CHANGE_BATCH_WAIT_MS);
        return ASKED_WAITS;
    }
    if (request.tag != shards_tag(shards_catalog(replica), state->number)) {
        return ASKED_DROPPED;
    }
    struct buf events = {0};
    if (is_ahead) {
        batch.status = BATCH_FOREIGN;
    } else if (!gather(replica, &request, &batch, &events)) {
        return ASKED_WAITS;
    }
    bytes_put_varint(out, batch.status);
    bytes_put_varint(out, batch.has_leader);
    bytes_put_varint(out, batch.catalog_version);
    put_place(out, batch.end);
    buf_append_slice(out, buf_slice(&events));
    buf_deinit(&events);
    return ASKED_ANSWERED;
}
