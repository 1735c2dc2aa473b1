/* slot_stats.c -- see slot_stats.h. The errors have the words of Redis. */
#include "client/discovery/slot_stats.h"

#include "base/mem.h"
#include "base/number.h"
#include "base/sort.h"
#include "client/node_commands.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/shard/shards.h"

static const char *const metric_names[] = {[SLOT_STATS_KEYS] = "key-count",
                                           [SLOT_STATS_BYTES] = "memory-bytes",
                                           [SLOT_STATS_OPERATIONS] = "operations"};

/* ---- Arguments ---- */

static bool refuse(struct session *session, const char *error)
{
    reply_error(&session->reply, error);
    return false;
}

static bool parse_between(struct slice text, int64_t min, int64_t max, uint32_t *out)
{
    int64_t number = 0;
    bool is_valid = number_parse_int64(text, &number) && number >= min && number <= max;
    *out = (uint32_t)number;
    return is_valid;
}

static bool parse_range(struct session *session, const struct slice *arguments,
                        struct slot_range *out)
{
    if (!parse_between(arguments[3], 0, HASH_SLOTS - 1, &out->first) ||
        !parse_between(arguments[4], 0, HASH_SLOTS - 1, &out->last)) {
        return refuse(session, "ERR Invalid or out of range slot");
    }
    if (out->first > out->last) {
        reply_error_format(&session->reply,
                           "ERR Start slot number %u is greater than end slot number %u",
                           out->first, out->last);
        return false;
    }
    return true;
}

static bool parse_order(struct session *session, const struct slice *arguments,
                        uint32_t arguments_count, struct slot_stats_query *out)
{
    uint32_t limits = 0, orders = 0;
    while (!slice_is_word(arguments[3], metric_names[out->metric])) {
        if (out->metric == SLOT_STATS_OPERATIONS) {
            return refuse(session, "ERR Unrecognized sort metric for ORDERBY.");
        }
        out->metric++;
    }
    out->order = SLOT_STATS_DESCENDING;
    for (uint32_t i = 4; i < arguments_count; i++) {
        bool is_ascending = slice_is_word(arguments[i], "asc");
        if (slice_is_word(arguments[i], "limit") && i + 1 < arguments_count) {
            if (!parse_between(arguments[++i], 1, HASH_SLOTS, &out->limit)) {
                return refuse(session, "ERR Limit has to lie in between 1 and 16384 (maximum "
                                       "number of slots).");
            }
            limits++;
        } else if (is_ascending || slice_is_word(arguments[i], "desc")) {
            out->order = is_ascending ? SLOT_STATS_ASCENDING : SLOT_STATS_DESCENDING;
            orders++;
        } else {
            return refuse(session, "ERR syntax error");
        }
        if (limits > 1 || orders > 1) {
            return refuse(session, "ERR Multiple filters of the same type are disallowed.");
        }
    }
    return true;
}

bool slot_stats_parse(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count, struct slot_stats_query *out)
{
    *out = (struct slot_stats_query){
        {0, HASH_SLOTS - 1}, SLOT_STATS_BY_SLOT, HASH_SLOTS, SLOT_STATS_KEYS};
    if (arguments_count == 5 && slice_is_word(arguments[2], "slotsrange")) {
        return parse_range(session, arguments, &out->range);
    }
    if (slice_is_word(arguments[2], "orderby")) {
        return parse_order(session, arguments, arguments_count, out);
    }
    node_refuse_subcommand(session, "CLUSTER", arguments[1]);
    return false;
}

/* ---- The reply ---- */

struct row {
    uint32_t slot;
    uint64_t keys;
    uint64_t value; /* of the query's metric */
};

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* In both orders, the lower slot comes first among equals. */
static int compare_ascending(const void *first, const void *second)
{
    const struct row *a = first, *b = second;
    return a->value != b->value ? compare(a->value, b->value) : compare(a->slot, b->slot);
}

static int compare_descending(const void *first, const void *second)
{
    const struct row *a = first, *b = second;
    return a->value != b->value ? compare(b->value, a->value) : compare(a->slot, b->slot);
}

static void count_keys(struct keyspace *keyspace, struct row *rows, uint32_t count)
{
    for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
        if (keyspace_keys_count(keyspace, database) == 0) {
            continue;
        }
        for (uint32_t i = 0; i < count; i++) {
            rows[i].keys += keyspace_keys_in_slot(keyspace, database, rows[i].slot);
        }
    }
}

void slot_stats_reply(struct session *session, const struct slot_stats_query *query,
                      const uint64_t *bytes)
{
    struct replica *replica = session->executor->replica;
    const struct slot_set *owned = &shards_state(replica)->owned;
    struct row *rows = mem_alloc_zeroed(query->range.last - query->range.first + 1, sizeof(*rows));
    uint32_t count = 0;
    bool is_registered = shards_route(replica, 0) != SLOT_UNREGISTERED;
    for (uint32_t slot = query->range.first; is_registered && slot <= query->range.last; slot++) {
        if (slot_set_has(owned, slot)) {
            rows[count++].slot = slot;
        }
    }
    count_keys(replica_keyspace(replica), rows, count);
    for (struct row *row = rows; row < rows + count; row++) {
        if (query->metric == SLOT_STATS_OPERATIONS) {
            row->value = keyspace_operations_in_slot(replica_keyspace(replica), row->slot);
        } else {
            row->value = query->metric == SLOT_STATS_BYTES ? bytes[row->slot] : row->keys;
        }
    }
    if (query->order != SLOT_STATS_BY_SLOT) {
        sort_stable(rows, count, sizeof(*rows),
                    query->order == SLOT_STATS_ASCENDING ? compare_ascending : compare_descending);
    }
    count = count < query->limit ? count : query->limit;
    reply_array(&session->reply, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_array(&session->reply, 2);
        reply_integer(&session->reply, rows[i].slot);
        reply_map(&session->reply, query->metric == SLOT_STATS_KEYS ? 1 : 2);
        reply_bulk_string(&session->reply, metric_names[SLOT_STATS_KEYS]);
        reply_integer(&session->reply, (int64_t)rows[i].keys);
        if (query->metric != SLOT_STATS_KEYS) {
            reply_bulk_string(&session->reply, metric_names[query->metric]);
            reply_integer(&session->reply, (int64_t)rows[i].value);
        }
    }
    mem_free(rows);
}
