/* change_feed.c -- QUORUM CHANGES: see change_feed.h. */
#include "client/pubsub/change_feed.h"

#include "base/glob.h"
#include "base/mem.h"
#include "client/executor_internal.h"
#include "command/acl/acl_user.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"

enum {
    /* Changes looked at in one turn, for all feeds together and for one: half a millisecond. */
    CHANGES_A_TURN = 16 * 1024,
    CHANGES_AT_ONCE = 1024,
    /* What a client has not taken, before it gets more; the last message may exceed it. */
    UNTAKEN_BYTES_MAX = 128 * 1024,
    /* The limit is lower until a feed has produced more than a client's machine usually accepts
     * without the program reading. Little is then produced for a client that never reads. */
    UNTAKEN_BYTES_AT_FIRST = 16 * 1024,
    FIRST_BYTES = 512 * 1024,
    /* Larger strings are for the client to read. */
    VALUE_BYTES_MAX = 64 * 1024,
    /* From the last message to a sign of life. */
    SILENT_MS_MAX = 15 * 1000,
    LOOK_MS = 1000,
};

struct change_feed {
    struct session *session;
    struct list link; /* of the ready or the idle ones; of none while it is full */
    struct change_cursor cursor;
    uint32_t database;
    bool has_values;
    bool is_full;
    uint64_t told_ms;        /* when it was told anything last */
    uint64_t produced_bytes; /* of all its changes */
    size_t pattern_bytes;
    uint8_t pattern[];
};

/* What a feed has come to. */
enum progress { FEED_HAS_MORE, FEED_HAS_ALL, FEED_IS_FULL, FEED_IS_LOST };

void change_feeds_init(struct change_feeds *feeds)
{
    list_init(&feeds->ready);
    list_init(&feeds->idle);
}

/* ---- Messages ---- */

/* Its third element is for the caller. */
static struct reply *begin_message(struct change_feed *feed, const char *kind,
                                   struct change_place place)
{
    char text[CHANGE_PLACE_BYTES];
    struct session *session = feed->session;
    change_place_write(place, text);
    reply_push(&session->reply, 3);
    reply_bulk_string(&session->reply, kind);
    reply_bulk_string(&session->reply, text);
    feed->told_ms = executor_now_ms(session->executor);
    session_touch(session);
    return &session->reply;
}

static void tell_position(struct change_feed *feed)
{
    reply_null(begin_message(feed, "position", feed->cursor.place));
}

/* As those of keyspace notifications where the key is gone, else the command. */
static const char *event_of(const struct change *change)
{
    if (change->kind == CHANGE_EXPIRED) {
        return "expired";
    }
    if (change->kind == CHANGE_REMOVED) {
        return change->cause == CHANGE_BY_EVICTION ? "evicted" : "del";
    }
    if (change->cause == CHANGE_BY_SLOTS_ADDED || change->cause == CHANGE_BY_SLOTS_REMOVED) {
        return change->cause == CHANGE_BY_SLOTS_ADDED ? "slots-added" : "slots-removed";
    }
    return change->cause >= COMMAND_ID_COUNT ? "hexpired" /* nothing else is changed by nobody */
                                             : command_by_id((enum command_id)change->cause)->name;
}

/* The key's current type, and the value of a string that is not large if the user may GET it. */
static void put_value(const struct change_feed *feed, struct reply *reply,
                      const struct change *change)
{
    struct keyspace *keyspace = replica_keyspace(feed->session->executor->replica);
    const struct item *item = keyspace_peek(keyspace, change->database, change->key);
    if (item == NULL) {
        reply_bulk_string(reply, "none");
        reply_null(reply);
        return;
    }
    char scratch[NUMBER_INT64_BYTES];
    struct value value = keyspace_item_value(item);
    reply_bulk_string(reply, value_type_name(value.type));
    struct slice text = slice_of(NULL, 0);
    if (value.type == VALUE_TYPE_STRING) {
        text = value_text(&value, scratch);
    }
    if (value.type != VALUE_TYPE_STRING || text.size > VALUE_BYTES_MAX ||
        !acl_allows_key(login_user(feed->session), command_by_id(COMMAND_GET), change->key)) {
        reply_null(reply);
    } else {
        reply_bulk(reply, text);
    }
}

static void tell_change(struct change_feed *feed, const struct change *change)
{
    bool has_key = change->kind != CHANGE_DATABASE;
    bool has_values = feed->has_values && has_key;
    struct reply *reply = begin_message(feed, "change", change->place);
    reply_array(reply, has_values ? 5 : 3);
    reply_bulk_string(reply, event_of(change));
    reply_integer(reply, change->database);
    if (has_key) {
        reply_bulk(reply, change->key);
    } else {
        reply_null(reply);
    }
    if (has_values) {
        put_value(feed, reply, change);
    }
}

/* The end. */
static void tell_gap(struct change_feed *feed)
{
    struct session *session = feed->session;
    struct change_place begin = change_log_begin(replica_changes(session->executor->replica));
    reply_bulk_string(begin_message(feed, "gap", begin),
                      "this node no longer has the changes between the last one sent and this "
                      "position. Read all data again, or resume on another node");
    session->is_closing = true;
}

/* ---- Reading ---- */

static bool is_wanted(const struct change_feed *feed, const struct acl_user *user,
                      const struct change *change)
{
    if (feed->database != LIMIT_DATABASES && feed->database != change->database) {
        return false;
    }
    if (change->kind == CHANGE_DATABASE) {
        return true;
    }
    struct slice pattern = slice_of(feed->pattern, feed->pattern_bytes);
    return (pattern.size == 0 || glob_matches(pattern, change->key, false)) &&
           acl_allows_key(user, command_by_id(COMMAND_QUORUM_CHANGES), change->key);
}

/* It was told all that there was: what is applied so far is behind it. */
static void pass_applied(struct change_feed *feed, const struct replica *replica)
{
    struct change_place end = {.index = replica_applied_index(replica) + 1};
    if (change_place_is_before(feed->cursor.place, end)) {
        feed->cursor.place = end;
    }
}

/* Tells a bit of what there is; *left is what may be looked at in this turn. */
static enum progress advance(struct change_feed *feed, uint32_t *left)
{
    struct session *session = feed->session;
    const struct replica *replica = session->executor->replica;
    const struct change_log *log = replica_changes(replica);
    const struct acl_user *user = login_user(session);
    uint32_t count = *left < CHANGES_AT_ONCE ? *left : CHANGES_AT_ONCE;
    size_t untaken_max =
        feed->produced_bytes < FIRST_BYTES ? UNTAKEN_BYTES_AT_FIRST : UNTAKEN_BYTES_MAX;
    *left -= count;
    for (; count > 0; count--) {
        size_t untaken = buf_size(&session->output);
        if (untaken >= untaken_max) {
            *left += count;
            return FEED_IS_FULL;
        }
        struct change change;
        enum change_read read = change_log_read(log, &feed->cursor, &change);
        /* Without a log nothing would ever be lost, nor told. */
        read = log->bytes_max == 0 ? CHANGE_LOST : read;
        if (read != CHANGE_READ) {
            *left += count;
            if (read == CHANGE_END) {
                pass_applied(feed, replica);
            }
            return read == CHANGE_END ? FEED_HAS_ALL : FEED_IS_LOST;
        }
        if (is_wanted(feed, user, &change)) {
            tell_change(feed, &change);
            feed->produced_bytes += buf_size(&session->output) - untaken;
        }
    }
    return FEED_HAS_MORE;
}

/* Where it belongs now. */
static void settle(struct change_feed *feed, enum progress progress)
{
    struct change_feeds *feeds = &feed->session->executor->feeds;
    list_remove(&feed->link);
    feed->is_full = progress == FEED_IS_FULL;
    if (progress == FEED_HAS_MORE) {
        list_push_back(&feeds->ready, &feed->link);
    } else if (progress == FEED_HAS_ALL) {
        list_push_back(&feeds->idle, &feed->link);
    } else if (progress == FEED_IS_LOST) {
        tell_gap(feed);
    }
}

/* ---- Turns ---- */

/* Whoever has heard nothing for long is told how far he is: so he sees that the node lives, and
 * can go on from there though nothing that he wants has changed for ages. */
static void give_signs_of_life(struct executor *executor)
{
    struct change_feeds *feeds = &executor->feeds;
    uint64_t now_ms = executor_now_ms(executor);
    if (now_ms < feeds->look_at_ms) {
        return;
    }
    feeds->look_at_ms = now_ms + LOOK_MS;
    for (struct list *link = feeds->idle.next; link != &feeds->idle; link = link->next) {
        struct change_feed *feed = LIST_MEMBER(link, struct change_feed, link);
        if (now_ms - feed->told_ms >= SILENT_MS_MAX) {
            pass_applied(feed, executor->replica);
            tell_position(feed);
        }
    }
}

/* However many they are, in one step. */
static void move_all(struct list *from, struct list *to)
{
    if (list_is_empty(from)) {
        return;
    }
    from->next->previous = to->previous;
    from->previous->next = to;
    to->previous->next = from->next;
    to->previous = from->previous;
    list_init(from);
}

/* Something was added that the idle ones have not seen. */
static bool has_news(const struct executor *executor)
{
    return replica_changes(executor->replica)->count != executor->feeds.seen;
}

bool change_feeds_turn(struct executor *executor)
{
    struct change_feeds *feeds = &executor->feeds;
    if (feeds->count == 0 || replica_is_paused(executor->replica)) {
        return false;
    }
    /* Not in every turn, of which there may be many in a millisecond: all of them are looked
     * through for changes that maybe none of them wants. */
    if (has_news(executor) && executor_now_ms(executor) != feeds->woken_ms) {
        feeds->woken_ms = executor_now_ms(executor);
        feeds->seen = replica_changes(executor->replica)->count;
        move_all(&feeds->idle, &feeds->ready);
    }
    uint32_t left = CHANGES_A_TURN;
    while (left > 0 && !list_is_empty(&feeds->ready)) {
        struct change_feed *feed = LIST_MEMBER(feeds->ready.next, struct change_feed, link);
        settle(feed, advance(feed, &left));
    }
    if (!has_news(executor)) {
        give_signs_of_life(executor);
    }
    return !list_is_empty(&feeds->ready);
}

uint64_t change_feeds_due_ms(const struct executor *executor)
{
    const struct change_feeds *feeds = &executor->feeds;
    if (list_is_empty(&feeds->idle) || replica_is_paused(executor->replica)) {
        return UINT64_MAX;
    }
    return has_news(executor) ? feeds->woken_ms + 1 : feeds->look_at_ms;
}

/* ---- Sessions ---- */

void change_feed_begin(struct session *session, const struct change_feed_options *options)
{
    struct change_feeds *feeds = &session->executor->feeds;
    change_feed_end(session);
    /* "*" would match all keys but the one without bytes. */
    bool are_all = slice_equals(options->pattern, SLICE_LITERAL("*"));
    size_t bytes = are_all ? 0 : options->pattern.size;
    struct change_feed *feed = mem_alloc_zeroed(1, sizeof(*feed) + bytes);
    feed->session = session;
    feed->cursor = change_cursor_at(options->place);
    feed->database = options->database;
    feed->has_values = options->has_values;
    feed->pattern_bytes = bytes;
    if (bytes > 0) {
        memcpy(feed->pattern, options->pattern.bytes, bytes);
    }
    session->feed = feed;
    session->has_pushed = true;
    feeds->count++;
    list_push_back(&feeds->ready, &feed->link);
    tell_position(feed);
}

void change_feed_end(struct session *session)
{
    if (session->feed != NULL) {
        list_remove(&session->feed->link);
        mem_free(session->feed);
        session->feed = NULL;
        session->executor->feeds.count--;
    }
}

bool change_feed_is_on(const struct session *session)
{
    return session->feed != NULL;
}

bool change_feed_is_full(const struct session *session)
{
    return session->feed != NULL && session->feed->is_full;
}

void change_feed_refill(struct session *session)
{
    struct change_feed *feed = session->feed;
    if (!change_feed_is_full(session)) {
        return;
    }
    if (replica_is_paused(session->executor->replica)) {
        settle(feed, FEED_HAS_MORE);
        return;
    }
    uint32_t left = CHANGES_AT_ONCE;
    enum progress progress = advance(feed, &left);
    settle(feed, progress);
    if (progress == FEED_HAS_MORE) {
        session_touch(session); /* there is a next turn, at once */
    }
}

bool change_feed_is_allowed(const struct session *session, const struct acl_user *user)
{
    const struct slice name = SLICE_LITERAL("quorum");
    struct acl_denial denial;
    return session->feed == NULL ||
           acl_allows(user, command_by_id(COMMAND_QUORUM_CHANGES), &name, 1, &denial);
}
