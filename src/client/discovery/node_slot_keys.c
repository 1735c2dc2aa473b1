/* node_slot_keys.c -- CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT and SLOT-STATS.
 *
 * Keys are not kept by hash slot, which would cost every write for the sake of a rare question. So
 * all of them are looked at, some in each turn, while the client waits. As with SCAN, a key that is
 * there all the time counts, and one that comes or goes meanwhile may.
 *
 * A shard keeps the number of keys in each slot, and so does any node from its first SLOT-STATS on.
 * Those counts save the walk where they can.
 */
#include "base/hash_slot.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/discovery/slot_stats.h"
#include "client/node_commands.h"
#include "client/request/refusal.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/shard/shards.h"

/* For all who ask, together: about a millisecond. */
enum { BUCKETS_A_TURN = 4096 };
/* Checking a key against this number of indexes takes about as long as visiting the key. */
enum { INDEX_CHECKS_A_KEY = 16 };

static void take_key(const struct item *item, void *context)
{
    struct slot_walk *walk = context;
    if (walk->count == walk->count_max) {
        return;
    }
    walk->count++;
    if (walk->lists) {
        reply_bulk(&(struct reply){.out = &walk->keys, .protocol = REPLY_RESP2},
                   keyspace_item_key(item));
    }
}

/* Returns whether it is through. */
static bool go_on(struct session *session, uint32_t slot, uint64_t buckets_max)
{
    struct slot_walk *walk = &session->wait.slot_walk;
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    const struct slot_visitor visitor = {slot, take_key, walk};
    for (uint64_t i = 0; i < buckets_max; i++) {
        walk->cursor = keyspace_scan_slot(keyspace, session->database, walk->cursor, &visitor);
        if (walk->cursor == 0 || walk->count == walk->count_max) {
            return true;
        }
    }
    return false;
}

/* Why the numbers cannot be, in Redis's words; NULL: they can. count is left as it is without one.
 */
static const char *read_numbers(const struct slice *arguments, uint32_t arguments_count,
                                int64_t *slot, int64_t *count)
{
    bool lists = arguments_count > 3;
    if (!number_parse_int64(arguments[2], slot) ||
        (lists && !number_parse_int64(arguments[3], count))) {
        return "ERR value is not an integer or out of range";
    }
    if (*slot < 0 || *slot >= HASH_SLOTS || *count < 0) {
        return lists ? "ERR Invalid slot or number of keys" : "ERR Invalid slot";
    }
    return NULL;
}

static enum execute_result finish(struct session *session, const char *error)
{
    const struct slot_walk *walk = &session->wait.slot_walk;
    if (error != NULL) {
        reply_error(&session->reply, error);
    } else if (walk->lists) {
        reply_array(&session->reply, walk->count);
        buf_append_slice(session->reply.out, buf_slice(&walk->keys));
    } else {
        reply_integer(&session->reply, (int64_t)walk->count);
    }
    session_wait_end(session);
    return EXECUTE_TAKEN;
}

/* A transaction cannot wait. */
static bool is_in_transaction(const struct session *session)
{
    return session->requests_count > 0;
}

static uint32_t buckets_a_turn(const struct session *session)
{
    return 1 + BUCKETS_A_TURN / session->executor->slot_walks_count;
}

/* Begins or continues the wait until the node has every write that preceded the command. Returns
 * the error that ends it, or NULL; the walk has then begun or not. */
static const char *await_writes(struct session *session)
{
    struct executor *executor = session->executor;
    struct slot_walk *walk = &session->wait.slot_walk;
    if (replica_is_state_missing(executor->replica)) {
        return ERROR_STATE_MISSING;
    }
    if (session_wait_begin(session, WAIT_SLOT_WALK, WAIT_NO_DEADLINE)) {
        session->wait.target =
            is_in_transaction(session) ? 0 : replica_join_round(executor->replica);
    }
    enum replica_round_state state =
        walk->has_begun || is_in_transaction(session)
            ? REPLICA_ROUND_DONE
            : replica_round_state(executor->replica, session->wait.target);
    if (state == REPLICA_ROUND_DONE) {
        session_park(session, QUEUE_NEXT_TURN); /* unless this slice ends the wait */
        executor->slot_walks_count += !walk->has_begun;
        walk->has_begun = true;
    }
    return state == REPLICA_ROUND_FAILED ? refusal_find_reason(executor->replica) : NULL;
}

/* Whether the answer is known without a walk. The keys of a foreign slot are hidden. */
static bool look_up(struct session *session, uint32_t slot)
{
    struct replica *replica = session->executor->replica;
    struct slot_walk *walk = &session->wait.slot_walk;
    if (walk->cursor != 0 || !keyspace_has_slot_counts(replica_keyspace(replica))) {
        return false;
    }
    uint64_t count = slot_set_has(&shards_state(replica)->owned, slot)
                         ? keyspace_keys_in_slot(replica_keyspace(replica), session->database, slot)
                         : 0;
    walk->count = walk->lists ? 0 : count;
    return !walk->lists || count == 0;
}

enum execute_result node_slot_keys(struct session *session, const struct slice *arguments,
                                   uint32_t arguments_count)
{
    struct slot_walk *walk = &session->wait.slot_walk;
    int64_t slot = 0;
    int64_t count = INT64_MAX;
    const char *error = read_numbers(arguments, arguments_count, &slot, &count);
    error = error != NULL ? error : await_writes(session);
    if (error != NULL) {
        return finish(session, error);
    }
    if (!walk->has_begun) {
        return EXECUTE_STALLED;
    }
    walk->count_max = (uint64_t)count;
    walk->lists = arguments_count > 3;
    uint64_t buckets_max = is_in_transaction(session) ? UINT64_MAX : buckets_a_turn(session);
    return look_up(session, (uint32_t)slot) || go_on(session, (uint32_t)slot, buckets_max)
               ? finish(session, NULL)
               : EXECUTE_STALLED;
}

/* A key takes its share of the search indexes along when it moves. */
static void weigh_key(const struct item *item, void *context)
{
    struct session *session = context;
    struct slot_walk *walk = &session->wait.slot_walk;
    struct replica *replica = session->executor->replica;
    walk->bytes[hash_slot(keyspace_item_key(item))] +=
        keyspace_key_memory(replica_keyspace(replica), walk->database, item) +
        (walk->database == 0 ? search_node_key_bytes(replica_search(replica), item) : 0);
}

/* Adds up the memory of some more keys. Returns whether all databases are done. */
static bool weigh_keys(struct session *session)
{
    struct slot_walk *walk = &session->wait.slot_walk;
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    const uint32_t indexes = search_node_indexes_count(replica_search(session->executor->replica));
    const uint32_t buckets = 1 + buckets_a_turn(session) / (1 + indexes / INDEX_CHECKS_A_KEY);
    const struct slots_scan scan = {NULL, buckets, weigh_key, session};
    if (walk->bytes == NULL) {
        walk->bytes = mem_alloc_zeroed(HASH_SLOTS, sizeof(*walk->bytes));
    }
    while (walk->database < LIMIT_DATABASES) {
        walk->cursor = keyspace_scan_slots(keyspace, walk->database, walk->cursor, &scan);
        if (walk->cursor == 0) {
            walk->database++;
        } else if (!is_in_transaction(session)) {
            return false;
        }
    }
    return true;
}

enum execute_result node_slot_stats(struct session *session, const struct slice *arguments,
                                    uint32_t arguments_count)
{
    struct slot_stats_query query;
    if (!slot_stats_parse(session, arguments, arguments_count, &query)) {
        return EXECUTE_TAKEN;
    }
    const char *error = await_writes(session);
    if (error != NULL) {
        return finish(session, error);
    }
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    keyspace_count_slots(keyspace);
    if (!session->wait.slot_walk.has_begun ||
        (!keyspace_has_slot_counts(keyspace) && !is_in_transaction(session))) {
        return EXECUTE_STALLED; /* housekeeping counts some keys in each turn */
    }
    if (query.metric == SLOT_STATS_BYTES && !weigh_keys(session)) {
        return EXECUTE_STALLED;
    }
    slot_stats_reply(session, &query, session->wait.slot_walk.bytes);
    session_wait_end(session);
    return EXECUTE_TAKEN;
}
