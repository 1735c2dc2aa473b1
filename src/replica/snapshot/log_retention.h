/* log_retention.h -- private: keeps the Raft log that other members need, although a snapshot
 * covers it.
 *
 * The leader has a hold on the log for each member. A member loses its hold, and then needs a
 * snapshot, when it lags by more than its limit:
 *
 *   The member                                   Its limit
 *   responds, but stores nothing                 4 times snapshot-log-bytes
 *   has stopped lately, as in a restart          the size of the data
 *   fetches, verifies or loads a snapshot        the budget
 *   replays the log, or stops in a transfer      twice its earlier lag, plus the size of the data
 *
 * The budget is a part of the spare disk space, and bounds every limit. Payloads stay on disk, and
 * the budget also bounds the memory for the headers of entries. The leader announces where the log
 * of catching-up members begins. The others keep it too, so that a new leader can continue.
 *
 * catch_up.h slows writes down for a member that cannot catch up otherwise.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_LOG_RETENTION_H
#define QUORUM_REPLICA_SNAPSHOT_LOG_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "replica/snapshot/catch_up_state.h"

struct replica;

/* An applied entry, and the value of snapshot_save.log_bytes after it. */
struct log_position {
    uint64_t index;
    uint64_t bytes;
};

enum hold_stage { HOLD_NONE, HOLD_FOLLOWING, HOLD_TRANSFER, HOLD_REPLAY };

struct log_hold {
    uint64_t member;
    enum hold_stage stage;
    struct log_position after; /* the member needs the entries after this one */
    bool is_heard;
    uint64_t progress_ms;  /* when it last advanced, or was up to date */
    uint64_t data_bytes;   /* the size of the data when it was last up to date */
    uint64_t asked_ms;     /* when it last asked for a piece of any snapshot */
    uint64_t transfer_ms;  /* when the transfer began */
    uint64_t replay_bytes; /* its lag when the replay began, or so far in a transfer */
    uint64_t budget_bytes; /* at the last review */
    struct apply_trial apply_trial;
    struct catch_up catch_up;
};

struct log_retention {
    struct log_position base; /* the log is compacted up to here, or is about to be */
    uint64_t covered_index;   /* without holds, the log would be compacted up to here */
    struct log_hold holds[LIMIT_MEMBERS];
    uint32_t holds_count;
    uint64_t review_at_ms;
    bool has_news; /* the holds were reviewed since the pace was set */
    struct catch_up_pace pace;
};

/* Forgets all holds. The next entry that snapshot_save.log_bytes counts follows index. */
void log_retention_reset(struct replica *replica, uint64_t index);

/* Raises snapshot_save.compact_to as far towards index as the holds allow. */
void log_retention_compact(struct replica *replica, uint64_t index);

/* Reviews the holds a few times a second, and raises compact_to when one has ended. */
void log_retention_turn(struct replica *replica);

/* Whether a hold's member has asked for a snapshot so recently that it may still be loading it. */
bool log_retention_has_asked_lately(const struct replica *replica, const struct log_hold *hold);

/* The size of the data, including cold values. */
uint64_t log_retention_data_bytes(const struct replica *replica);

#endif
