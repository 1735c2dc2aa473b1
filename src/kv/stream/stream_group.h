/* stream_group.h -- the consumer groups of a stream: who has read how far, and which entries were
 * delivered and not acknowledged.
 *
 * Groups and consumers are found by name, and walked in the order of their names' bytes. A pointer
 * to one is good until it, or the group or stream that it belongs to, is removed. Functions that
 * change something are called between keyspace_change_begin and keyspace_change_end only
 * (container.h), the others at any time.
 */
#ifndef QUORUM_KV_STREAM_STREAM_GROUP_H
#define QUORUM_KV_STREAM_STREAM_GROUP_H

#include "kv/stream/stream.h"

/* entries_read of a group that does not know how many entries come before its place. */
#define STREAM_READ_UNKNOWN (-1)

struct stream_consumer;
struct stream_group;

/* ---- Groups ---- */

uint32_t stream_groups_count(const struct stream *stream);
struct stream_group *stream_group_at(const struct stream *stream, uint32_t position);

/* NULL when there is none of that name. */
struct stream_group *stream_group_find(const struct stream *stream, struct slice name);

/* Makes a group, of whose name there is none yet. */
struct stream_group *stream_group_create(struct stream *stream, struct slice name,
                                         struct stream_id last_id, int64_t entries_read);

/* Removes a group with its consumers and pending entries. */
void stream_group_remove(struct stream_group *group);

struct slice stream_group_name(const struct stream_group *group);
struct stream_id stream_group_last_id(const struct stream_group *group);
int64_t stream_group_entries_read(const struct stream_group *group);

/* Sets what was delivered last (XGROUP SETID, XCLAIM LASTID). */
void stream_group_set_last_id(struct stream_group *group, struct stream_id last_id,
                              int64_t entries_read);

/* Notes that the entry with an ID behind last_id, the next one there is, was delivered: last_id
 * becomes its ID, and entries_read is counted on or found out. sees_removals: entries that were
 * trimmed or deleted unread count as read. Redis 7.0 leaves them in the lag for ever. */
void stream_group_advance(struct stream_group *group, struct stream_id id, bool sees_removals);

/* How many entries the group has still to read; false when that is not known. */
bool stream_group_lag(const struct stream_group *group, bool sees_removals, uint64_t *out);

/* How many entries were added up to and with an ID, or STREAM_READ_UNKNOWN: deleted entries may
 * have left holes. */
int64_t stream_entries_up_to(const struct stream *stream, struct stream_id id);

/* ---- Consumers ---- */

uint32_t stream_consumers_count(const struct stream_group *group);
struct stream_consumer *stream_consumer_at(const struct stream_group *group, uint32_t position);

/* NULL when there is none of that name. */
struct stream_consumer *stream_consumer_find(const struct stream_group *group, struct slice name);

/* Makes a consumer, of whose name there is none yet. */
struct stream_consumer *stream_consumer_create(struct stream_group *group, struct slice name,
                                               int64_t seen_ms);

/* Removes a consumer with its pending entries. */
void stream_consumer_remove(struct stream_consumer *consumer);

struct slice stream_consumer_name(const struct stream_consumer *consumer);
struct stream_group *stream_consumer_group(const struct stream_consumer *consumer);

/* The active time of a consumer that has never been given a pending entry. */
#define STREAM_NEVER_ACTIVE (-1)

/* When a consumer last tried to read or claim (seen), and when it was last given a pending entry
 * (active), by the log's clock. A new consumer has its seen time as both. The two times may differ
 * only from LEVEL_REDIS_7_4 on, because earlier versions cannot decode such a consumer. */
int64_t stream_consumer_seen_ms(const struct stream_consumer *consumer);
int64_t stream_consumer_active_ms(const struct stream_consumer *consumer);
void stream_consumer_set_times(struct stream_consumer *consumer, int64_t seen_ms,
                               int64_t active_ms);

/* ---- Pending entries: those delivered to a consumer and not acknowledged ---- */

/* XNACK releases a pending entry, which then has no consumer. Its delivered_ms is not a time but a
 * rank in this range. Released entries are therefore the idlest ones, in the order of release. */
#define STREAM_RELEASED_FIRST (-(INT64_C(1) << 62))
#define STREAM_RELEASED_END (STREAM_RELEASED_FIRST + (INT64_C(1) << 59))

static inline bool stream_is_release_rank(int64_t delivered_ms)
{
    return delivered_ms >= STREAM_RELEASED_FIRST && delivered_ms < STREAM_RELEASED_END;
}

struct stream_pending {
    struct stream_id id;              /* the entry itself may be deleted */
    struct stream_consumer *consumer; /* NULL: it is released */
    int64_t delivered_ms;             /* the last time, by the log's clock */
    uint64_t deliveries;
};

uint64_t stream_group_pending_count(const struct stream_group *group);
uint64_t stream_group_released_count(const struct stream_group *group);
uint64_t stream_consumer_pending_count(const struct stream_consumer *consumer);

/* The pending entry with an ID, whosever it is; false when it is not pending. out may be NULL. */
bool stream_pending_find(const struct stream_group *group, struct stream_id id,
                         struct stream_pending *out);

/* The first one whose ID is from or above, of a group or of one consumer; false when there is none.
 * To walk: step the ID up and ask again. What changes meanwhile does no harm. */
bool stream_pending_from(const struct stream_group *group, struct stream_id from,
                         struct stream_pending *out);
bool stream_consumer_pending_from(const struct stream_consumer *consumer, struct stream_id from,
                                  struct stream_pending *out);

/* The entry in a note of CONTAINER_ADD_PENDING (container.h), and the group that the index of a
 * note about a pending entry stands for. */
struct stream_pending stream_noted_pending(const struct element_change *change);
const struct stream_group *stream_noted_group(const struct stream *stream, uint64_t number);

/* Whether a group has still to read an entry or to acknowledge it. */
bool stream_is_referred_to(const struct stream *stream, struct stream_id id);

/* The last one of a group; false when there is none. */
bool stream_pending_last(const struct stream_group *group, struct stream_pending *out);

/* Lists the entries that are there and were delivered before a time, those that have waited longest
 * first: count_max at most (0: all). Returns how many; *out is the caller's to free. */
uint64_t stream_pending_list_idle(const struct stream_group *group, int64_t end_ms,
                                  uint64_t count_max, struct stream_pending **out);

/* As stream_pending_list_idle without a load, so it may list deleted entries of cold nodes. */
uint64_t stream_pending_guess_idle(const struct stream_group *group, int64_t end_ms,
                                   uint64_t count_max, struct stream_pending **out);

/* Makes an entry pending as told: a new one, or one that is pending already, which changes hands if
 * it was another consumer's (delivery, XCLAIM, XAUTOCLAIM). */
void stream_pending_put(struct stream_group *group, const struct stream_pending *pending);

/* Makes an entry pending without a consumer, as the last released one. Call it only from
 * LEVEL_LATER_STREAMS on, because earlier versions cannot decode it. */
void stream_pending_release(struct stream_group *group, struct stream_id id, uint64_t deliveries);

/* Ends that an entry is pending (XACK); returns whether it was. */
bool stream_pending_remove(struct stream_group *group, struct stream_id id);

#endif
