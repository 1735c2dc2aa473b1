/* tracking.c -- which clients are told of which keys: see tracking.h. How: tracking_tell.c. */
#include "client/pubsub/tracking.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/pubsub/held_news.h"
#include "client/pubsub/pubsub.h"
#include "command/command_keys.h"
#include "command/command_links.h"
#include "replica/shard/shards.h"

void tracking_init(struct tracking *tracking, uint64_t hash_seed)
{
    tracking->remembered.names.seed = hash_seed;
}

void tracking_deinit(struct tracking *tracking)
{
    ASSERT(tracking->clients_count == 0);
    ASSERT(tracking->lengths_count == 0);
    while (tracking_table_free_some(&tracking->garbage, UINT32_MAX)) {
    }
    while (tracking->first != NULL) {
        struct tracked_key *next = tracked_key_of(tracking->first->entry.next);
        tracked_key_free(tracking->first);
        tracking->first = next;
    }
    tracking_table_deinit(&tracking->remembered);
    buf_deinit(&tracking->changed);
    mem_free(tracking->lengths);
    mem_free(tracking->places);
}

/* ---- Numbers ---- */

static void add_places(struct tracking *tracking)
{
    uint32_t first = tracking->places_count == 0 ? 1 : tracking->places_count;
    tracking->places_count = first * 2;
    tracking->places =
        mem_realloc(tracking->places, tracking->places_count * sizeof(*tracking->places));
    for (uint32_t i = tracking->places_count - 1; i >= first; i--) {
        tracking->places[i] = (struct tracking_place){.next_free = tracking->free_place};
        tracking->free_place = i;
    }
}

uint64_t tracking_number(struct session *session)
{
    struct tracking *tracking = session->executor->tracking;
    if (session->tracking->number == 0) {
        if (tracking->free_place == 0) {
            add_places(tracking);
        }
        uint32_t position = tracking->free_place;
        struct tracking_place *place = &tracking->places[position];
        tracking->free_place = place->next_free;
        place->session = session;
        session->tracking->number = (uint64_t)place->generation << 32 | position;
    }
    return session->tracking->number;
}

static void give_number_back(struct session *session)
{
    struct tracking *tracking = session->executor->tracking;
    uint32_t position = (uint32_t)session->tracking->number;
    if (position != 0) {
        struct tracking_place *place = &tracking->places[position];
        *place = (struct tracking_place){.generation = place->generation + 1,
                                         .next_free = tracking->free_place};
        tracking->free_place = position;
        session->tracking->number = 0;
    }
}

struct session *tracking_find(const struct tracking *tracking, uint64_t number)
{
    if (number == 0) {
        return NULL;
    }
    const struct tracking_place *place = &tracking->places[(uint32_t)number];
    return place->generation == number >> 32 ? place->session : NULL;
}

/* ---- Prefixes ---- */

/* Where a length is, or belongs: shorter ones come first. */
static uint32_t find_length(const struct tracking *tracking, size_t bytes)
{
    uint32_t position = 0;
    while (position < tracking->lengths_count && tracking->lengths[position].bytes < bytes) {
        position++;
    }
    return position;
}

static void add_prefix(struct session *session, struct slice prefix)
{
    struct tracking *tracking = session->executor->tracking;
    bool is_new = pubsub_find(session->executor->pubsub, PUBSUB_PREFIX, prefix) == NULL;
    pubsub_subscribe(session, PUBSUB_PREFIX, prefix);
    if (!is_new) {
        return;
    }
    uint32_t position = find_length(tracking, prefix.size);
    struct tracking_length *lengths = tracking->lengths;
    if (position == tracking->lengths_count || lengths[position].bytes != prefix.size) {
        uint32_t behind = tracking->lengths_count - position;
        lengths = mem_realloc(lengths, (tracking->lengths_count + 1) * sizeof(*lengths));
        memmove(lengths + position + 1, lengths + position, behind * sizeof(*lengths));
        lengths[position] = (struct tracking_length){.bytes = prefix.size};
        tracking->lengths = lengths;
        tracking->lengths_count++;
    }
    lengths[position].count++;
}

static void remove_prefix(struct session *session, struct slice prefix)
{
    struct tracking *tracking = session->executor->tracking;
    const struct pubsub *pubsub = session->executor->pubsub;
    size_t bytes = prefix.size;
    if (pubsub_find(pubsub, PUBSUB_PREFIX, prefix)->subscriptions_count == 1) {
        uint32_t position = find_length(tracking, bytes);
        struct tracking_length *length = &tracking->lengths[position];
        if (--length->count == 0) {
            tracking->lengths_count--;
            memmove(length, length + 1, (tracking->lengths_count - position) * sizeof(*length));
        }
    }
    pubsub_unsubscribe(session, PUBSUB_PREFIX, prefix);
}

/* ---- Clients ---- */

void tracking_start(struct session *session, const struct session_tracking *wanted,
                    const struct slice *prefixes, uint32_t prefixes_count)
{
    struct tracking *tracking = session->executor->tracking;
    struct session_tracking *own = session->tracking;
    tracking->clients_count += own->is_on ? 0 : 1;
    tracking->broadcasts_count += wanted->is_broadcast && !own->is_broadcast ? 1 : 0;
    uint64_t number = tracking_number(session);
    const struct session_tracking before = *own;
    *own = *wanted;
    own->number = number;
    own->next_has_caching = before.next_has_caching;
    own->running_has_caching = before.running_has_caching;
    own->is_on = true;
    for (uint32_t i = 0; i < prefixes_count; i++) {
        add_prefix(session, prefixes[i]);
    }
    if (own->is_broadcast && prefixes_count == 0) {
        add_prefix(session, slice_of(NULL, 0));
    }
}

/* Nobody is left whom any of it concerns. */
static void forget_all(struct tracking *tracking)
{
    tracking_table_discard(&tracking->remembered, &tracking->garbage);
    buf_deinit(&tracking->changed);
    tracking->has_all_changed = false;
}

void tracking_stop(struct session *session)
{
    struct tracking *tracking = session->executor->tracking;
    struct session_tracking *own = session->tracking;
    if (!own->is_on) {
        return;
    }
    struct slice prefix;
    while (pubsub_first(session, PUBSUB_PREFIX, &prefix)) {
        remove_prefix(session, prefix);
    }
    tracking->broadcasts_count -= own->is_broadcast ? 1 : 0;
    *own = (struct session_tracking){.number = own->number};
    if (--tracking->clients_count == 0) {
        forget_all(tracking);
    }
    if (tracking->reader == session) {
        tracking->reader = NULL;
    }
}

void tracking_leave(struct session *session)
{
    tracking_stop(session);
    give_number_back(session);
}

long long tracking_redirect_shown(const struct session *session)
{
    return session->tracking->is_on ? (long long)session->tracking->redirect_id : -1;
}

/* ---- Keys ---- */

static bool remembers_reads(const struct session *session, bool is_said)
{
    const struct session_tracking *own = session->tracking;
    return own->is_on && !own->is_broadcast && (!own->is_opt_in || is_said) &&
           (!own->is_opt_out || !is_said);
}

/* run.keyspace is not set yet for a read that bypasses the log. */
static bool meets_links(struct executor *executor, struct command_context run)
{
    run.keyspace = replica_keyspace(executor->replica);
    return command_meets_links(&run);
}

void tracking_begin_command(struct executor *executor, struct session *session,
                            const struct command_context *run)
{
    struct tracking *tracking = executor->tracking;
    if (tracking->clients_count == 0 || session == NULL) {
        return;
    }
    bool is_script = command_runs_script(run->command);
    bool is_read = is_script || (run->command->flags & COMMAND_FLAG_READONLY) != 0;
    tracking->changer = session->tracking->number;
    tracking->reader = is_read && remembers_reads(session, session->tracking->running_has_caching)
                           ? session
                           : NULL;
    tracking->script = is_script ? run : NULL;
    tracking->logged_read = !is_script && run->command->class == COMMAND_CLASS_WRITE ? run : NULL;
    tracking->linked_read = tracking->reader != NULL && meets_links(executor, *run) ? run : NULL;
    tracking->script_state = TRACKING_SCRIPT_UNREAD;
}

void tracking_take_read(struct tracking *tracking, struct slice name, uint64_t reader)
{
    struct session *session = tracking_find(tracking, reader);
    if (session != NULL && session->tracking->is_on) {
        struct tracked_key *key = tracking_table_add(&tracking->remembered, name);
        tracking_table_add_client(&tracking->remembered, key, reader);
        session->tracking->emptied_shards = 0;
    }
}

static void remember(struct tracking *tracking, struct slice name)
{
    const struct session *reader = tracking->reader;
    const struct news news = {.kind = NEWS_READ, .number = reader->tracking->number, .key = name};
    if (!held_news_hold(reader->executor->held_news, &news)) {
        tracking_take_read(tracking, name, news.number);
    }
}

static void remember_declared(struct tracking *tracking)
{
    const struct slice *arguments = tracking->script->arguments;
    int64_t count = 0;
    bool is_number = number_parse_int64(arguments[2], &count);
    ASSERT(is_number); /* else no script would run */
    for (int64_t i = 0; i < count; i++) {
        remember(tracking, arguments[3 + i]);
    }
}

/* PFCOUNT is a read to clients, but it goes through the log and looks its keys up as a write does.
 * They are remembered at its end, because it may change the key itself. */
static void remember_keys(struct tracking *tracking, const struct command_context *run)
{
    struct command_keys keys;
    struct command_key key;
    command_keys_begin(&keys, run->command, run->arguments, run->arguments_count);
    while (command_keys_next(&keys, &key)) {
        remember(tracking, run->arguments[key.argument]);
    }
}

static void note_script_read(struct tracking *tracking)
{
    if (tracking->script_state == TRACKING_SCRIPT_UNREAD) {
        remember_declared(tracking);
        tracking->script_state = TRACKING_SCRIPT_REMEMBERED;
    } else if (tracking->script_state == TRACKING_SCRIPT_CHANGED) {
        tracking->script_state = TRACKING_SCRIPT_READS_AGAIN;
    }
}

void tracking_note_call(struct executor *executor, const struct command_context *call)
{
    struct tracking *tracking = executor->tracking;
    const struct command *command = call->command;
    if ((command->flags & COMMAND_FLAG_READONLY) != 0 && command->class == COMMAND_CLASS_WRITE &&
        tracking->reader != NULL && tracking->script != NULL) {
        note_script_read(tracking);
        remember_keys(tracking, call);
    }
}

void tracking_end_command(struct executor *executor)
{
    struct tracking *tracking = executor->tracking;
    if (tracking->reader != NULL && tracking->logged_read != NULL) {
        remember_keys(tracking, tracking->logged_read);
    }
    if (tracking->reader != NULL && tracking->script_state == TRACKING_SCRIPT_READS_AGAIN) {
        remember_declared(tracking);
    }
    /* Clients cache by the command's key and would miss a partner's change, so invalidate now.
     */
    if (tracking->linked_read != NULL) {
        tracking_note_change(executor, tracking->linked_read->arguments[1], true);
    }
    tracking->changer = 0;
    tracking->linked_read = NULL;
    tracking->reader = NULL;
    tracking->script = NULL;
    tracking->logged_read = NULL;
}

void tracking_note_read(struct executor *executor, struct slice name)
{
    struct tracking *tracking = executor->tracking;
    if (tracking->reader == NULL) {
        return;
    }
    if (tracking->script != NULL) {
        note_script_read(tracking);
    }
    remember(tracking, name);
}

void tracking_tell_later(struct tracking *tracking, struct tracked_key *key)
{
    if (tracking->first == NULL) {
        tracking->first = key;
    } else {
        tracking->last->entry.next = &key->entry;
    }
    tracking->last = key;
}

void tracking_take_change(struct tracking *tracking, struct slice name, uint64_t changer,
                          bool is_overtaken)
{
    if (tracking->broadcasts_count > 0 &&
        buf_size(&tracking->changed) <= TRACKING_CHANGED_BYTES_MAX) {
        bytes_put_u64(&tracking->changed, changer);
        bytes_put_slice(&tracking->changed, name);
    }
    struct tracked_key *key = tracking_table_find(&tracking->remembered, name);
    if (key == NULL) {
        return;
    }
    tracking_table_take(&tracking->remembered, key);
    const struct session *session = tracking_find(tracking, changer & ~TRACKING_FOREIGN);
    /* NOLOOP must not end the tracking of a key that was read after this change. */
    if (session != NULL && session->tracking->is_no_loop &&
        tracked_key_drop_client(key, session->tracking->number) && is_overtaken) {
        tracking_table_add_client(&tracking->remembered,
                                  tracking_table_add(&tracking->remembered, name),
                                  session->tracking->number);
    }
    tracking_tell_later(tracking, key);
}

void tracking_note_change(struct executor *executor, struct slice name, bool has_expired)
{
    struct tracking *tracking = executor->tracking;
    if (tracking->script_state == TRACKING_SCRIPT_REMEMBERED) {
        tracking->script_state = TRACKING_SCRIPT_CHANGED;
    }
    uint64_t caller = calls_applied_client(executor->replica);
    uint64_t changer = caller == 0 ? tracking->changer : forward_find_changer(executor, caller);
    const struct replica *replica = executor->replica;
    bool is_overtaken =
        caller != 0 &&
        forward_is_overtaken(executor, (struct shard_place){.shard = shards_state(replica)->number,
                                                            .index = replica_shown_index(replica)});
    const struct news news = {.kind = NEWS_CHANGE,
                              .flag = is_overtaken,
                              .number = has_expired ? 0 : changer,
                              .key = name};
    if (!held_news_hold(executor->held_news, &news)) {
        tracking_take_change(tracking, name, news.number, is_overtaken);
    }
}

void tracking_note_all_changed(struct executor *executor)
{
    const struct replica *replica = executor->replica;
    executor->tracking->has_all_changed = executor->tracking->clients_count > 0;
    if (executor->tracking->has_all_changed && shards_catalog(replica) != NULL) {
        forward_note_floor(executor, shards_state(replica)->number, replica_shown_index(replica));
    }
}

/* ---- Forwarded sessions ---- */

static bool is_broadcast_to(const struct session *session, struct slice name)
{
    struct slice prefixes[TRACKING_PREFIXES_MAX];
    pubsub_get_names(session, PUBSUB_PREFIX, prefixes);
    for (uint32_t i = 0; i < session->subscriptions->counts[PUBSUB_PREFIX]; i++) {
        if (prefixes[i].size <= name.size &&
            slice_equals(prefixes[i], slice_of(name.bytes, prefixes[i].size))) {
            return true;
        }
    }
    return false;
}

void tracking_note_forwarded_read(struct session *session, struct slice name, bool has_caching,
                                  bool may_be_stale)
{
    struct tracking *tracking = session->executor->tracking;
    session->tracking->emptied_shards = 0;
    if (may_be_stale && session->tracking->is_on) {
        if (session->tracking->is_broadcast ? is_broadcast_to(session, name)
                                            : remembers_reads(session, has_caching)) {
            tracking_tell(session, name);
        }
    } else if (remembers_reads(session, has_caching)) {
        struct tracked_key *key = tracking_table_add(&tracking->remembered, name);
        tracking_table_add_client(&tracking->remembered, key, session->tracking->number);
    }
}

void tracking_note_unknown_reads(struct session *session, bool has_caching)
{
    if (remembers_reads(session, has_caching)) {
        tracking_tell_all(session);
    }
}

void tracking_note_foreign_change(struct executor *executor, struct slice name, uint64_t changer,
                                  bool is_overtaken)
{
    tracking_take_change(executor->tracking, name, changer | TRACKING_FOREIGN, is_overtaken);
}
