/* change_feed.c -- QUORUM CHANGES: see change_feed.h. */
#include "client/pubsub/change_feed.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/pubsub/change_merge.h"
#include "command/acl/acl_user.h"
#include "kv/keyspace/keyspace_cold.h"
#include "replica/shard/shards.h"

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
    /* From the last message to a sign of life. */
    SILENT_MS_MAX = 15 * 1000,
    LOOK_MS = 1000,
};

struct change_feed {
    struct session *session;
    struct list link; /* of the feeds in its state; of none while it is full */
    struct change_cursor cursor;
    struct change_merge *merge; /* NULL: it reads this node's change log, at the cursor */
    struct change_filter filter;
    bool covers_cluster; /* when it began, there was no other shard */
    bool is_full;
    uint64_t told_ms;        /* when it was told anything last */
    uint64_t produced_bytes; /* of all its changes */
    uint8_t pattern[];
};

/* What a feed has come to. */
enum progress { FEED_HAS_MORE, FEED_HAS_ALL, FEED_WAITS, FEED_IS_FULL, FEED_HAS_ENDED };

void change_feeds_init(struct change_feeds *feeds)
{
    list_init(&feeds->ready);
    list_init(&feeds->idle);
    list_init(&feeds->waiting);
}

/* ---- Messages ---- */

/* Its third element is for the caller. A feed with a merge has that one's position instead. */
static struct reply *begin_message(struct change_feed *feed, const char *kind,
                                   struct change_place place)
{
    char text[CHANGE_PLACE_BYTES];
    struct session *session = feed->session;
    reply_push(&session->reply, 3);
    reply_bulk_string(&session->reply, kind);
    if (feed->merge != NULL) {
        reply_bulk(&session->reply, change_merge_position(feed->merge));
    } else {
        change_place_write(place, change_place_own_base(session->executor->replica), text);
        reply_bulk_string(&session->reply, text);
    }
    feed->told_ms = executor_now_ms(session->executor);
    session_touch(session);
    return &session->reply;
}

static void tell_position(struct change_feed *feed)
{
    reply_null(begin_message(feed, "position", feed->cursor.place));
}

static void put_nullable(struct reply *reply, bool is_there, struct slice bytes)
{
    if (is_there) {
        reply_bulk(reply, bytes);
    } else {
        reply_null(reply);
    }
}

static void tell_change(struct change_feed *feed, const struct change_event *event)
{
    bool has_values = feed->filter.has_values && event->has_key;
    struct reply *reply = begin_message(feed, "change", event->place);
    reply_array(reply, has_values ? 5 : 3);
    reply_bulk(reply, event->name);
    reply_integer(reply, event->database);
    put_nullable(reply, event->has_key, event->key);
    if (has_values) {
        const struct acl_user *user = login_user(feed->session);
        reply_bulk(reply, event->type);
        put_nullable(
            reply, event->has_value && acl_allows_key(user, command_by_id(COMMAND_GET), event->key),
            event->value);
    }
}

static enum progress tell_gap(struct change_feed *feed, const char *reason)
{
    struct session *session = feed->session;
    struct change_place begin = change_log_begin(replica_changes(session->executor->replica));
    reply_bulk_string(begin_message(feed, "gap", begin), reason);
    session->is_closing = true;
    return FEED_HAS_ENDED;
}

/* ---- Reading ---- */

static bool may_read(const struct acl_user *user, const struct change_event *event)
{
    return !event->has_key ||
           acl_allows_key(user, command_by_id(COMMAND_QUORUM_CHANGES), event->key);
}

/* It was told all that there was: what is applied so far is behind it. */
static void pass_applied(struct change_feed *feed, const struct replica *replica)
{
    struct change_place end = {.index = replica_applied_index(replica) + 1};
    if (change_place_is_before(feed->cursor.place, end)) {
        feed->cursor.place = end;
    }
}

static enum progress step_in_log(struct change_feed *feed, const struct acl_user *user)
{
    const struct replica *replica = feed->session->executor->replica;
    const struct change_log *log = replica_changes(replica);
    char scratch[NUMBER_INT64_BYTES];
    struct change change;
    struct change_event event;
    const struct change_cursor before = feed->cursor;
    enum change_read read = change_log_read(log, &feed->cursor, &change);
    /* Without a log nothing would ever be lost, nor told. */
    if (read == CHANGE_LOST || log->bytes_max == 0) {
        return tell_gap(feed, "this node no longer has the changes between the last one sent and "
                              "this position. Read all data again, or resume on another node");
    }
    if (read == CHANGE_END) {
        pass_applied(feed, replica);
        return FEED_HAS_ALL;
    }
    if (change_filter_passes(&feed->filter, &change)) {
        change_event_describe(&change, &event);
        if (may_read(user, &event)) {
            if (feed->filter.has_values && !change_event_add_value(replica, &event, scratch)) {
                change_event_want_values(replica, &feed->filter, feed->cursor);
                feed->cursor = before;
                return FEED_WAITS;
            }
            tell_change(feed, &event);
        }
    }
    return FEED_HAS_MORE;
}

static enum progress step_in_merge(struct change_feed *feed, const struct acl_user *user)
{
    struct session *session = feed->session;
    struct change_event event;
    if (change_merge_next(feed->merge, &event)) {
        if (may_read(user, &event)) {
            tell_change(feed, &event);
        }
        return FEED_HAS_MORE;
    }
    char reason[CHANGE_MERGE_REASON_BYTES];
    if (change_merge_state(feed->merge, reason) != MERGE_READS) {
        return tell_gap(feed, reason);
    }
    if (shards_is_excluded(session->executor->replica)) {
        session->is_closing = true; /* its client can resume on any other node */
        tell_position(feed);
        return FEED_HAS_ENDED;
    }
    if (executor_now_ms(session->executor) - feed->told_ms >= SILENT_MS_MAX) {
        tell_position(feed);
    }
    return FEED_WAITS;
}

static void wake(void *context)
{
    struct change_feed *feed = context;
    if (!feed->is_full && !feed->session->is_closing) {
        list_remove(&feed->link);
        list_push_back(&feed->session->executor->feeds->ready, &feed->link);
    }
}

static void take_merge(struct change_feed *feed, struct change_merge *merge)
{
    feed->merge = merge;
    change_merge_set_waker(merge, wake, feed);
}

/* Whether the cluster was sharded while the feed ran. */
static bool must_extend(const struct change_feed *feed)
{
    return feed->merge == NULL && feed->covers_cluster && forward_is_on(feed->session);
}

/* False: the feed's log has not become that of shard 0. */
static bool extend_to_shards(struct change_feed *feed)
{
    struct executor *executor = feed->session->executor;
    const struct change_position position = {.count = 1, .shards = {{.place = feed->cursor.place}}};
    if (shards_state(executor->replica)->number != SHARD_FIRST) {
        return false;
    }
    take_merge(feed, change_merge_create(executor, &position, &feed->filter));
    return true;
}

/* Tells a bit of what there is; *left is what may be looked at in this turn. */
static enum progress advance(struct change_feed *feed, uint32_t *left)
{
    struct session *session = feed->session;
    const struct acl_user *user = login_user(session);
    size_t untaken_max =
        feed->produced_bytes < FIRST_BYTES ? UNTAKEN_BYTES_AT_FIRST : UNTAKEN_BYTES_MAX;
    if (must_extend(feed) && !extend_to_shards(feed)) {
        return tell_gap(feed, "this node has become a shard of another cluster. Start a new feed "
                              "without a position, and read all data again");
    }
    for (uint32_t count = 0; count<CHANGES_AT_ONCE && * left> 0; count++) {
        size_t untaken = buf_size(&session->output);
        if (untaken >= untaken_max) {
            return FEED_IS_FULL;
        }
        enum progress progress =
            feed->merge != NULL ? step_in_merge(feed, user) : step_in_log(feed, user);
        if (progress != FEED_HAS_MORE) {
            return progress;
        }
        feed->produced_bytes += buf_size(&session->output) - untaken;
        --*left;
    }
    return FEED_HAS_MORE;
}

/* Where it belongs now. */
static void settle(struct change_feed *feed, enum progress progress)
{
    struct change_feeds *feeds = feed->session->executor->feeds;
    list_remove(&feed->link);
    feed->is_full = progress == FEED_IS_FULL;
    if (progress == FEED_HAS_MORE) {
        list_push_back(&feeds->ready, &feed->link);
    } else if (progress == FEED_HAS_ALL) {
        list_push_back(&feeds->idle, &feed->link);
    } else if (progress == FEED_WAITS) {
        list_push_back(&feeds->waiting, &feed->link);
    }
}

/* ---- Turns ---- */

/* Whoever has heard nothing for long is told how far he is: so he sees that the node lives, and
 * can go on from there though nothing that he wants has changed for ages. */
static void give_signs_of_life(struct executor *executor)
{
    struct change_feeds *feeds = executor->feeds;
    uint64_t now_ms = executor_now_ms(executor);
    if (now_ms < feeds->look_at_ms) {
        return;
    }
    feeds->look_at_ms = now_ms + LOOK_MS;
    for (struct list *link = feeds->idle.next; link != &feeds->idle;) {
        struct change_feed *feed = LIST_MEMBER(link, struct change_feed, link);
        link = link->next;
        if (must_extend(feed)) {
            wake(feed);
        } else if (now_ms - feed->told_ms >= SILENT_MS_MAX) {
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
    return replica_changes(executor->replica)->count != executor->feeds->seen;
}

bool change_feeds_turn(struct executor *executor)
{
    struct change_feeds *feeds = executor->feeds;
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
    const uint64_t arrivals = keyspace_arrivals(replica_keyspace(executor->replica));
    if (executor_now_ms(executor) >= feeds->waiting_due_ms || arrivals != feeds->arrivals) {
        feeds->arrivals = arrivals;
        feeds->waiting_due_ms = executor_now_ms(executor) + CHANGE_MERGE_LOOK_MS;
        move_all(&feeds->waiting, &feeds->ready);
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
    const struct change_feeds *feeds = executor->feeds;
    if (replica_is_paused(executor->replica)) {
        return UINT64_MAX;
    }
    uint64_t idle_ms = has_news(executor) ? feeds->woken_ms + 1 : feeds->look_at_ms;
    return min_u64(list_is_empty(&feeds->idle) ? UINT64_MAX : idle_ms,
                   list_is_empty(&feeds->waiting) ? UINT64_MAX : feeds->waiting_due_ms);
}

/* ---- Sessions ---- */

void change_feed_begin(struct session *session, const struct change_feed_options *options)
{
    struct change_feeds *feeds = session->executor->feeds;
    change_feed_end(session);
    size_t bytes = options->filter.pattern.size;
    struct change_feed *feed = mem_alloc_zeroed(1, sizeof(*feed) + bytes);
    const struct shard_catalog *catalog = shards_catalog(session->executor->replica);
    feed->session = session;
    feed->cursor = change_cursor_at(options->place);
    feed->filter = options->filter;
    feed->filter.pattern.bytes = feed->pattern;
    feed->covers_cluster = catalog == NULL || shard_catalog_count(catalog) == 1;
    if (bytes > 0) {
        memcpy(feed->pattern, options->filter.pattern.bytes, bytes);
    }
    if (options->merge != NULL) {
        take_merge(feed, options->merge);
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
        change_merge_destroy(session->feed->merge);
        mem_free(session->feed);
        session->feed = NULL;
        session->executor->feeds->count--;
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
