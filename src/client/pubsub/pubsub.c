/* pubsub.c -- subscriptions and handing out: see pubsub.h. */
#include "client/pubsub/pubsub.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/glob.h"
#include "base/limits.h"
#include "base/mem.h"
#include "client/auth/login.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/tracking.h"
#include "command/acl/acl_user.h"

enum {
    /* Up to this size, all channel names cost a pattern the same. */
    SHORT_CHANNEL_BYTES = 64,
    /* About what RESP adds to a message. */
    FRAMING_BYTES = 48,
    /* From this size on, moving an output to larger memory is charged as another copy. */
    LARGE_OUTPUT_BYTES = 256 * 1024,
};

struct subscription {
    struct list topic_link;
    struct list session_link;
    struct session *session;
    struct pubsub_topic *topic;
};

void pubsub_init(struct pubsub *pubsub, uint64_t hash_seed)
{
    list_init(&pubsub->missed);
    for (uint32_t kind = 0; kind < PUBSUB_KINDS; kind++) {
        pubsub->kinds[kind].names.seed = hash_seed;
        list_init(&pubsub->kinds[kind].all);
    }
}

void pubsub_deinit(struct pubsub *pubsub)
{
    ASSERT(pubsub->subscriptions_count == 0);
    for (uint32_t kind = 0; kind < PUBSUB_KINDS; kind++) {
        name_table_deinit(&pubsub->kinds[kind].names);
    }
}

void pubsub_session_init(struct session_subscriptions *subscriptions, struct pubsub *pubsub)
{
    subscriptions->pubsub = pubsub;
    list_init(&subscriptions->missed_link);
    for (uint32_t kind = 0; kind < PUBSUB_KINDS; kind++) {
        list_init(&subscriptions->lists[kind]);
    }
}

/* ---- Topics ---- */

static struct pubsub_topic *find(const struct pubsub_topics *topics, struct slice name)
{
    return NAME_OWNER(name_table_find(&topics->names, name_table_key(&topics->names, 0, name)),
                      struct pubsub_topic);
}

static struct pubsub_topic *find_or_add(struct pubsub *pubsub, enum pubsub_kind kind,
                                        struct slice name)
{
    struct pubsub_topics *topics = &pubsub->kinds[kind];
    struct pubsub_topic *topic = find(topics, name);
    if (topic != NULL) {
        return topic;
    }
    topic = mem_alloc_zeroed(1, sizeof(*topic) + name.size);
    name_table_add(&topics->names, &topic->entry, name_table_key(&topics->names, 0, name));
    topic->name = name_entry_name(&topic->entry);
    topic->match_steps = kind == PUBSUB_PATTERN ? glob_steps(name, SHORT_CHANNEL_BYTES) : 0;
    list_init(&topic->subscriptions);
    list_push_back(&topics->all, &topic->link);
    pubsub->bytes += sizeof(*topic) + name.size;
    return topic;
}

static void remove_topic(struct pubsub *pubsub, enum pubsub_kind kind, struct pubsub_topic *topic)
{
    name_table_remove(&pubsub->kinds[kind].names, &topic->entry);
    list_remove(&topic->link);
    pubsub->bytes -= sizeof(*topic) + topic->name.size;
    mem_free(topic);
}

const struct pubsub_topic *pubsub_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                       struct slice name)
{
    return find(&pubsub->kinds[kind], name);
}

/* ---- Subscriptions ---- */

uint32_t pubsub_count(const struct session *session, enum pubsub_kind kind)
{
    const uint32_t *counts = session->subscriptions->counts;
    return kind == PUBSUB_SHARD ? counts[PUBSUB_SHARD]
                                : counts[PUBSUB_CHANNEL] + counts[PUBSUB_PATTERN];
}

bool pubsub_listens(const struct session *session)
{
    return session->feed != NULL ||
           pubsub_count(session, PUBSUB_CHANNEL) + pubsub_count(session, PUBSUB_SHARD) > 0;
}

bool pubsub_has_room(const struct pubsub *pubsub, struct slice name)
{
    return pubsub->bytes + sizeof(struct pubsub_topic) + sizeof(struct subscription) + name.size <=
           LIMIT_PUBSUB_BYTES;
}

/* The session's subscription, or NULL: looked for where there are fewer. */
static struct subscription *find_subscription(const struct session *session, enum pubsub_kind kind,
                                              const struct pubsub_topic *topic)
{
    bool in_topic = topic->subscriptions_count < session->subscriptions->counts[kind];
    const struct list *all =
        in_topic ? &topic->subscriptions : &session->subscriptions->lists[kind];
    for (struct list *link = all->next; link != all; link = link->next) {
        struct subscription *subscription =
            in_topic ? LIST_MEMBER(link, struct subscription, topic_link)
                     : LIST_MEMBER(link, struct subscription, session_link);
        if (subscription->topic == topic && subscription->session == session) {
            return subscription;
        }
    }
    return NULL;
}

void pubsub_subscribe(struct session *session, enum pubsub_kind kind, struct slice name)
{
    struct pubsub *pubsub = session->subscriptions->pubsub;
    struct pubsub_topic *topic = find_or_add(pubsub, kind, name);
    if (find_subscription(session, kind, topic) != NULL) {
        return;
    }
    struct subscription *subscription = mem_alloc(sizeof(*subscription));
    subscription->session = session;
    subscription->topic = topic;
    list_push_back(&topic->subscriptions, &subscription->topic_link);
    list_push_back(&session->subscriptions->lists[kind], &subscription->session_link);
    topic->subscriptions_count++;
    session->subscriptions->counts[kind]++;
    pubsub->subscriptions_count++;
    pubsub->bytes += sizeof(*subscription);
    session->subscriptions->bytes += sizeof(*subscription);
}

static void end_subscription(struct session *session, enum pubsub_kind kind,
                             struct subscription *subscription)
{
    struct pubsub *pubsub = session->subscriptions->pubsub;
    struct pubsub_topic *topic = subscription->topic;
    list_remove(&subscription->topic_link);
    list_remove(&subscription->session_link);
    mem_free(subscription);
    session->subscriptions->counts[kind]--;
    pubsub->subscriptions_count--;
    pubsub->bytes -= sizeof(*subscription);
    session->subscriptions->bytes -= sizeof(*subscription);
    if (--topic->subscriptions_count == 0) {
        remove_topic(pubsub, kind, topic);
    }
}

void pubsub_unsubscribe(struct session *session, enum pubsub_kind kind, struct slice name)
{
    struct pubsub *pubsub = session->subscriptions->pubsub;
    struct pubsub_topic *topic = find(&pubsub->kinds[kind], name);
    struct subscription *subscription =
        topic == NULL ? NULL : find_subscription(session, kind, topic);
    if (subscription != NULL) {
        end_subscription(session, kind, subscription);
    }
}

static struct subscription *first_of(const struct session *session, enum pubsub_kind kind)
{
    const struct list *all = &session->subscriptions->lists[kind];
    return list_is_empty(all) ? NULL : LIST_MEMBER(all->next, struct subscription, session_link);
}

bool pubsub_first(const struct session *session, enum pubsub_kind kind, struct slice *name)
{
    const struct subscription *first = first_of(session, kind);
    if (first != NULL) {
        *name = first->topic->name;
    }
    return first != NULL;
}

bool pubsub_may_listen(const struct session *session, const struct acl_user *user)
{
    for (enum pubsub_kind kind = 0; kind < PUBSUB_KINDS; kind++) {
        const struct list *all = &session->subscriptions->lists[kind];
        for (struct list *link = all->next; link != all && kind != PUBSUB_PREFIX;
             link = link->next) {
            if (!acl_allows_channel(
                    user, LIST_MEMBER(link, struct subscription, session_link)->topic->name,
                    kind == PUBSUB_PATTERN)) {
                return false;
            }
        }
    }
    return true;
}

void pubsub_get_names(const struct session *session, enum pubsub_kind kind, struct slice *names)
{
    const struct list *all = &session->subscriptions->lists[kind];
    for (struct list *link = all->next; link != all; link = link->next) {
        *names++ = LIST_MEMBER(link, struct subscription, session_link)->topic->name;
    }
}

bool pubsub_has_channel(const struct session *session,
                        bool (*passes)(enum pubsub_kind kind, struct slice name))
{
    for (enum pubsub_kind kind = PUBSUB_CHANNEL; kind <= PUBSUB_PATTERN; kind++) {
        const struct list *all = &session->subscriptions->lists[kind];
        for (struct list *link = all->next; link != all; link = link->next) {
            if (passes(kind, LIST_MEMBER(link, struct subscription, session_link)->topic->name)) {
                return true;
            }
        }
    }
    return false;
}

void pubsub_leave(struct session *session)
{
    for (uint32_t kind = 0; kind < PUBSUB_KINDS; kind++) {
        struct subscription *first;
        while ((first = first_of(session, (enum pubsub_kind)kind)) != NULL) {
            end_subscription(session, (enum pubsub_kind)kind, first);
        }
    }
}

bool pubsub_refuses(const struct session *session, const struct command *command, char *error)
{
    const bool is_refused =
        session->reply.protocol == REPLY_RESP2 && pubsub_listens(session) &&
        !command_has(command, TRAIT_SUBSCRIBES | TRAIT_UNSUBSCRIBES | TRAIT_WHILE_SUBSCRIBED);
    if (is_refused) {
        (void)snprintf(error, PUBSUB_REFUSAL_BYTES,
                       "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
                       "QUIT / RESET are allowed in this context",
                       command->name);
    }
    return is_refused;
}

/* ---- Messages ---- */

void pubsub_for_each(const struct pubsub_topic *topic,
                     void (*visit)(struct session *session, void *context), void *context)
{
    const struct list *all = &topic->subscriptions;
    for (struct list *link = all->next; link != all; link = link->next) {
        visit(LIST_MEMBER(link, struct subscription, topic_link)->session, context);
    }
}

static void note_missed(struct session *session)
{
    struct session_subscriptions *subscriptions = session->subscriptions;
    if (list_is_empty(&subscriptions->missed_link)) {
        list_push_back(&subscriptions->pubsub->missed, &subscriptions->missed_link);
    }
    fanout_close(session);
}

/* Subscriptions end only here, because that frees the topics which the loops below walk. */
static void unsubscribe_missed(struct pubsub *pubsub)
{
    struct list *link;
    while ((link = list_pop_front(&pubsub->missed)) != NULL) {
        struct session *session =
            LIST_MEMBER(link, struct session_subscriptions, missed_link)->session;
        tracking_stop(session);
        pubsub_leave(session);
    }
}

static void miss_pattern(struct session *session, void *context)
{
    (void)context;
    note_missed(session);
}

/* Without an allowance, the pattern's subscribers miss the message whether it matches or not. */
static bool matches(const struct pubsub_topic *pattern, struct fanout *fanout, struct slice channel)
{
    fanout_charge(fanout, FANOUT_PATTERNS,
                  channel.size <= SHORT_CHANNEL_BYTES ? pattern->match_steps
                                                      : glob_steps(pattern->name, channel.size));
    if (fanout_is_used_up(fanout, FANOUT_PATTERNS)) {
        pubsub_for_each(pattern, miss_pattern, NULL);
        return false;
    }
    return glob_matches(pattern->name, channel, false);
}

uint64_t pubsub_receivers(struct pubsub *pubsub, struct fanout *fanout, bool is_sharded,
                          struct slice channel)
{
    const struct pubsub_topic *topic =
        pubsub_find(pubsub, is_sharded ? PUBSUB_SHARD : PUBSUB_CHANNEL, channel);
    uint64_t count = topic == NULL ? 0 : topic->subscriptions_count;
    const struct list *patterns = &pubsub->kinds[PUBSUB_PATTERN].all;
    for (struct list *link = patterns->next; !is_sharded && link != patterns; link = link->next) {
        const struct pubsub_topic *pattern = LIST_MEMBER(link, struct pubsub_topic, link);
        if (matches(pattern, fanout, channel)) {
            count += pattern->subscriptions_count;
        }
    }
    unsubscribe_missed(pubsub);
    return count;
}

/* Hands a message to all subscribers of a topic; pattern: by which they get it, or NULL. */
static void hand_out(const struct pubsub_topic *topic, struct fanout *fanout, const char *word,
                     const struct slice *pattern, const struct slice message[2])
{
    size_t bytes =
        FRAMING_BYTES + message[0].size + message[1].size + (pattern == NULL ? 0 : pattern->size);
    const struct list *all = &topic->subscriptions;
    for (struct list *link = all->next; link != all; link = link->next) {
        struct session *session = LIST_MEMBER(link, struct subscription, topic_link)->session;
        struct reply *reply = &session->reply;
        const struct pubsub *pubsub = session->subscriptions->pubsub;
        if (!login_may_receive(session) || (pubsub->admits != NULL && !pubsub->admits(session))) {
            continue;
        }
        if (fanout_is_used_up(fanout, FANOUT_MESSAGES) || reply->is_cut ||
            !fanout_has_memory(session, bytes)) {
            note_missed(session);
            continue;
        }
        fanout_charge(fanout, FANOUT_MESSAGES, fanout_copy_steps(bytes));
        size_t capacity = session->output.capacity;
        /* Thousands of outputs may grow at once, and doubling would waste a third of their memory.
         */
        (void)buf_reserve_sparingly(&session->output, bytes);
        reply_push(reply, pattern == NULL ? 3 : 4);
        reply_bulk_string(reply, word);
        if (pattern != NULL) {
            reply_bulk(reply, *pattern);
        }
        reply_bulk(reply, message[0]);
        reply_bulk(reply, message[1]);
        if (session->output.capacity != capacity) {
            fanout_charge(fanout, FANOUT_MESSAGES,
                          capacity < LARGE_OUTPUT_BYTES ? 0 : fanout_copy_steps(capacity));
            client_memory_note(session);
        }
        session_touch(session);
    }
}

void pubsub_publish(struct pubsub *pubsub, struct fanout *fanout, bool is_sharded,
                    struct slice channel, struct slice message)
{
    const struct slice parts[2] = {channel, message};
    const struct pubsub_topic *topic =
        pubsub_find(pubsub, is_sharded ? PUBSUB_SHARD : PUBSUB_CHANNEL, channel);
    if (topic != NULL) {
        hand_out(topic, fanout, is_sharded ? "smessage" : "message", NULL, parts);
    }
    const struct list *patterns = &pubsub->kinds[PUBSUB_PATTERN].all;
    for (struct list *link = patterns->next; !is_sharded && link != patterns; link = link->next) {
        const struct pubsub_topic *pattern = LIST_MEMBER(link, struct pubsub_topic, link);
        if (matches(pattern, fanout, channel)) {
            hand_out(pattern, fanout, "pmessage", &pattern->name, parts);
        }
    }
    unsubscribe_missed(pubsub);
}
