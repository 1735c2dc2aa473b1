/* tracking_tell.c -- the messages of CLIENT TRACKING: see tracking.h. */
#include "base/bytes.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/sort.h"
#include "client/auth/identity.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "command/acl/acl_user.h"
#include "replica/shard/shards.h"

enum {
    /* Of messages in one turn: about a millisecond. The last one may exceed it. */
    ROOM_BYTES = 1024 * 1024,
    /* What a message costs beside the names in it. */
    MESSAGE_BYTES = 64,
    /* What RESP adds to a name, at most. */
    NAME_FRAMING_BYTES = 16,
    /* Keys freed, or forgotten for want of room, in one turn. */
    KEYS_A_TURN = 2048,
    /* Changes told in one turn for BCAST, a power of two; more than a turn applies. */
    CHANGES_A_TURN = 8192,
    CHANGED_KEEP_BYTES = 64 * 1024,
    /* A table of so many keys, most of which would have to go, is forgotten in one go. */
    FORGOTTEN_TOGETHER_MIN = 16384,
    /* A larger table would take too long to walk in one turn. */
    WALKED_KEYS_MAX = 100 * 1000,
};

/* ---- One message ---- */

/* Begins a message to a client that tracks, or to whom it redirects, and returns where the keys
 * belong; NULL: it cannot be told. If the node has no memory for names of this many bytes, the
 * message is completed here and invalidates all keys. */
static struct reply *begin_message(const struct tracking *tracking, struct session *session,
                                   size_t names_bytes)
{
    struct session_tracking *own = session->tracking;
    struct session *to = session;
    if (own->redirect_id != 0) {
        to = tracking_find(tracking, own->redirect);
    }
    if (to == NULL) {
        own->is_redirect_broken = true;
        if (session->reply.protocol == REPLY_RESP3) {
            reply_push(&session->reply, 2);
            reply_bulk_string(&session->reply, "tracking-redir-broken");
            reply_integer(&session->reply, (int64_t)own->redirect_id);
            session_touch(session);
        }
        return NULL;
    }
    bool is_resp3 = to->reply.protocol == REPLY_RESP3;
    if (!is_resp3 && (own->redirect_id == 0 || !pubsub_listens(to))) {
        return NULL;
    }
    if (!fanout_has_memory(to, MESSAGE_BYTES)) {
        fanout_close(to);
        return NULL;
    }
    bool has_memory = fanout_has_memory(to, MESSAGE_BYTES + names_bytes);
    (void)buf_reserve(&to->output, MESSAGE_BYTES + (has_memory ? names_bytes : 0));
    client_memory_note(to);
    struct reply *reply = forward_reply_for_push(to);
    if (is_resp3) {
        reply_push(reply, 2);
        reply_bulk_string(reply, "invalidate");
    } else {
        reply_push(reply, 3);
        reply_bulk_string(reply, "message");
        reply_bulk_string(reply, "__redis__:invalidate");
    }
    session_touch(to);
    if (!has_memory) {
        reply_null(reply);
        return NULL;
    }
    return reply;
}

/* A FLUSHALL of a forwarded session empties every shard, and one message is enough for that. */
static bool needs_null(struct session *session, uint32_t shard)
{
    struct session_tracking *own = session->tracking;
    uint64_t bit = UINT64_C(1) << shard;
    bool is_needed =
        own->is_broadcast || own->emptied_shards == 0 || (own->emptied_shards & bit) != 0;
    own->emptied_shards = is_needed ? bit : own->emptied_shards | bit;
    return is_needed;
}

void tracking_tell_all(struct session *session)
{
    struct reply *reply = begin_message(session->executor->tracking, session, 0);
    if (reply != NULL) {
        reply_null(reply);
    }
}

static void tell_all_changed(struct executor *executor, uint32_t shard, bool only_broadcasts)
{
    struct tracking *tracking = executor->tracking;
    bool is_own = shard == shards_state(executor->replica)->number;
    for (uint32_t i = 1; i < tracking->places_count; i++) {
        struct session *session = tracking->places[i].session;
        if (session == NULL || !session->tracking->is_on ||
            (only_broadcasts && !session->tracking->is_broadcast)) {
            continue;
        }
        if (forward_is_on(session) ? needs_null(session, shard) : is_own) {
            tracking_tell_all(session);
        }
    }
}

void tracking_tell_shard_changed(struct executor *executor, uint32_t shard)
{
    tracking_hand_out(executor);
    tell_all_changed(executor, shard, false);
}

void tracking_tell_slots_moved(struct executor *executor, uint32_t shard,
                               const struct slot_set *slots)
{
    struct tracking *tracking = executor->tracking;
    bool is_large = tracking->remembered.names.count > WALKED_KEYS_MAX;
    struct tracked_key *key =
        is_large ? NULL : tracking_table_take_slots(&tracking->remembered, slots);
    while (key != NULL) {
        struct tracked_key *next = tracked_key_of(key->entry.next);
        key->entry.next = NULL;
        tracking_tell_later(tracking, key);
        key = next;
    }
    tracking_hand_out(executor);
    tell_all_changed(executor, shard, !is_large);
}

/* ---- Keys that clients have read ---- */

void tracking_tell(struct session *session, struct slice name)
{
    struct tracking *tracking = session->executor->tracking;
    tracking->room_bytes -= MESSAGE_BYTES + (int64_t)name.size;
    struct reply *reply = begin_message(tracking, session, name.size);
    if (reply != NULL) {
        reply_array(reply, 1);
        reply_bulk(reply, name);
    }
}

/* Tells one client, if it is still there to be told. */
static void tell(struct tracking *tracking, uint64_t client, struct slice name)
{
    struct session *session = tracking_find(tracking, client);
    if (session != NULL && session->tracking->is_on && !session->tracking->is_broadcast) {
        tracking_tell(session, name);
    }
}

void tracking_hand_out(struct executor *executor)
{
    struct tracking *tracking = executor->tracking;
    if (tracking->has_all_changed) {
        tracking->has_all_changed = false;
        tracking_table_discard(&tracking->remembered, &tracking->garbage);
        buf_deinit(&tracking->changed);
        tell_all_changed(executor, shards_state(executor->replica)->number, false);
    }
    while (tracking->first != NULL && tracking->room_bytes > 0) {
        struct tracked_key *key = tracking->first;
        if (tracking->positions_done < tracked_key_positions(key)) {
            uint64_t client = tracked_key_client(key, tracking->positions_done++);
            tell(tracking, client, tracked_key_name(key));
        } else {
            tracking->positions_done = 0;
            tracking->first = tracked_key_of(key->entry.next);
            tracked_key_free(key);
        }
    }
}

/* Forgets keys beyond tracking-table-max-keys, as if they had changed. Returns whether there are
 * more. */
static bool keep_to_limit(struct executor *executor)
{
    struct tracking *tracking = executor->tracking;
    uint64_t keys_max = replica_options(executor->replica)->tracking_keys_max;
    uint64_t count = tracking->remembered.names.count;
    if (keys_max == 0 || count <= keys_max) {
        return false;
    }
    if (count >= FORGOTTEN_TOGETHER_MIN && count / 2 > keys_max) {
        tracking->has_all_changed = true;
        return false;
    }
    for (uint32_t i = 0; i < KEYS_A_TURN && tracking->remembered.names.count > keys_max; i++) {
        tracking_tell_later(tracking, tracking_table_take_any(&tracking->remembered));
    }
    return tracking->remembered.names.count > keys_max;
}

/* ---- BCAST ---- */

/* A key that changed, as often as it did, and who changed it last. */
struct changed_key {
    struct slice name;
    uint64_t changer;
};

/* With a prefix that it has. */
struct match {
    const struct pubsub_topic *prefix;
    const struct changed_key *key;
};

/* Changes that are told together. */
struct changes {
    struct changed_key *keys;
    uint32_t keys_count;
    uint32_t *places; /* of keys by their hashes, from 1 on; 0: free */
    uint32_t places_mask;
    struct match *matches;
    uint32_t matches_count;
    uint32_t matches_capacity;
};

/* The matches of one prefix. */
struct group {
    const struct tracking *tracking;
    const struct match *matches;
    uint32_t count;
};

/* By prefix, then in the order of the changes. */
static int compare_matches(const void *a, const void *b)
{
    const struct match *match_a = a;
    const struct match *match_b = b;
    if (match_a->prefix != match_b->prefix) {
        return slice_compare(match_a->prefix->name, match_b->prefix->name);
    }
    return match_a->key < match_b->key ? -1 : match_a->key > match_b->key;
}

static void add_match(struct changes *changes, const struct match *match)
{
    changes->matches = mem_grow(changes->matches, changes->matches_count,
                                &changes->matches_capacity, sizeof(*changes->matches));
    changes->matches[changes->matches_count++] = *match;
}

/* Returns how often the key is to be told. */
static uint64_t find_matches(const struct executor *executor, const struct changed_key *key,
                             struct changes *changes)
{
    const struct tracking *tracking = executor->tracking;
    uint64_t clients_count = 0;
    for (uint32_t i = 0; i < tracking->lengths_count; i++) {
        size_t bytes = tracking->lengths[i].bytes;
        if (bytes > key->name.size) {
            break;
        }
        struct slice prefix = slice_of(key->name.bytes, bytes);
        struct match match = {pubsub_find(executor->pubsub, PUBSUB_PREFIX, prefix), key};
        if (match.prefix != NULL) {
            add_match(changes, &match);
            clients_count += match.prefix->subscriptions_count;
        }
    }
    return clients_count;
}

/* Returns the key, new or known; a new one is the last. */
static struct changed_key *add_key(struct changes *changes, uint64_t hash, struct slice name)
{
    uint32_t place = (uint32_t)hash & changes->places_mask;
    while (changes->places[place] != 0) {
        struct changed_key *key = &changes->keys[changes->places[place] - 1];
        if (slice_equals(key->name, name)) {
            return key;
        }
        place = (place + 1) & changes->places_mask;
    }
    struct changed_key *key = &changes->keys[changes->keys_count++];
    changes->places[place] = changes->keys_count;
    key->name = name;
    return key;
}

/* Takes as many changes as one turn has room for; returns their bytes. */
static size_t gather(const struct executor *executor, struct changes *changes)
{
    const struct tracking *tracking = executor->tracking;
    struct bytes_reader log = bytes_reader_of(buf_slice(&tracking->changed));
    int64_t room_bytes = ROOM_BYTES;
    for (uint32_t i = 0; i < CHANGES_A_TURN && room_bytes > 0 && bytes_left(&log) > 0; i++) {
        uint64_t changer = bytes_get_u64(&log);
        struct slice name = bytes_get_slice(&log);
        uint32_t known_count = changes->keys_count;
        struct changed_key *key =
            add_key(changes, hash_bytes(tracking->remembered.names.seed, name), name);
        key->changer = changer;
        if (changes->keys_count > known_count) {
            uint64_t clients_count = find_matches(executor, key, changes);
            room_bytes -= (int64_t)(clients_count * (MESSAGE_BYTES + name.size));
        }
    }
    return buf_size(&tracking->changed) - bytes_left(&log);
}

/* With NOLOOP, a client does not hear of what it changed itself. */
static bool concerns(const struct session *session, const struct match *match)
{
    const struct session_tracking *own = session->tracking;
    uint64_t changer = match->key->changer;
    return ((changer & TRACKING_FOREIGN) == 0 || forward_is_on(session)) &&
           (!own->is_no_loop || (changer & ~TRACKING_FOREIGN) != own->number);
}

static bool is_reported(struct session *session, const struct match *match)
{
    return concerns(session, match) && acl_may_read(login_user(session), match->key->name);
}

static void tell_group(struct session *session, void *context)
{
    const struct group *group = context;
    uint64_t count = 0;
    size_t bytes = 0;
    for (uint32_t i = 0; i < group->count; i++) {
        if (is_reported(session, &group->matches[i])) {
            count++;
            bytes += NAME_FRAMING_BYTES + group->matches[i].key->name.size;
        }
    }
    struct reply *reply = count == 0 ? NULL : begin_message(group->tracking, session, bytes);
    if (reply == NULL) {
        return;
    }
    reply_array(reply, count);
    for (uint32_t i = 0; i < group->count; i++) {
        if (is_reported(session, &group->matches[i])) {
            reply_bulk(reply, group->matches[i].key->name);
        }
    }
}

/* One message for each prefix and client. */
static void tell_by_prefix(const struct tracking *tracking, struct changes *changes)
{
    if (changes->matches_count > 0) {
        sort_stable(changes->matches, changes->matches_count, sizeof(*changes->matches),
                    compare_matches);
    }
    uint32_t end = 0;
    for (uint32_t begin = 0; begin < changes->matches_count; begin = end) {
        const struct pubsub_topic *prefix = changes->matches[begin].prefix;
        while (end < changes->matches_count && changes->matches[end].prefix == prefix) {
            end++;
        }
        struct group group = {tracking, &changes->matches[begin], end - begin};
        pubsub_for_each(prefix, tell_group, &group);
    }
}

static void broadcast(struct executor *executor)
{
    struct tracking *tracking = executor->tracking;
    uint32_t places_count = CHANGES_A_TURN * 2;
    struct changes changes = {
        .keys = mem_alloc(CHANGES_A_TURN * sizeof(*changes.keys)),
        .places = mem_alloc_zeroed(places_count, sizeof(*changes.places)),
        .places_mask = places_count - 1,
    };
    size_t bytes = gather(executor, &changes);
    tell_by_prefix(tracking, &changes);
    buf_consume(&tracking->changed, bytes);
    mem_free(changes.keys);
    mem_free(changes.places);
    mem_free(changes.matches);
}

bool tracking_turn(struct executor *executor)
{
    struct tracking *tracking = executor->tracking;
    tracking->room_bytes = ROOM_BYTES;
    if (tracking->clients_count == 0 && tracking->first == NULL && tracking->garbage == NULL) {
        return false;
    }
    bool is_over_limit = keep_to_limit(executor);
    tracking_hand_out(executor);
    if (buf_size(&tracking->changed) > TRACKING_CHANGED_BYTES_MAX) {
        buf_deinit(&tracking->changed);
        tell_all_changed(executor, shards_state(executor->replica)->number, true);
    } else if (buf_size(&tracking->changed) > 0) {
        broadcast(executor);
    } else {
        buf_clear_and_shrink(&tracking->changed, CHANGED_KEEP_BYTES);
    }
    bool has_garbage = tracking_table_free_some(&tracking->garbage, KEYS_A_TURN);
    return is_over_limit || has_garbage || tracking->first != NULL ||
           buf_size(&tracking->changed) > 0;
}
