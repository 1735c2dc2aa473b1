/* log_time.h -- the time of a log entry, as log prints it and as --until takes it.
 *
 * An entry's stamp is by the log's clock, which never steps (replica/time/log_clock.h). Its time is
 * the stamp less an offset plus the entry's lead (replica/time/wall_clocks.h), and is what the wall
 * clocks of its shard showed. Entries with settings and marks give the offset. Where that changes,
 * the wall clocks were set: some times then occur twice in the log, and others never.
 */
#ifndef QUORUM_ARCHIVE_LOG_TIME_H
#define QUORUM_ARCHIVE_LOG_TIME_H

#include "base/buf.h"
#include "raft/raft.h"

/* A smaller change of the offset is noise, and the nodes log none. */
enum { LOG_TIME_STEP_MS = 500 };

/* How far the wall clock was set forward between two offsets; 0: that is no step. */
int64_t log_time_step(int64_t offset_ms, int64_t later_offset_ms);

/* A node that starts with its clock ahead takes the log's clock along, which looks like an outage.
 * If a later step back undoes most of that outage, it was a step forward. Returns whether that step
 * skipped the time that lies elapsed_ms into the outage. */
bool log_time_is_skipped_at_start(int64_t elapsed_ms, int64_t outage_ms, int64_t later_step_ms);

/* Follows the entries of one log in order. Zeroed memory has read none. */
struct log_time {
    bool is_known; /* otherwise the offset is a guess */
    int64_t offset_ms;
    int64_t stamp_ms; /* of the last entry that has one */
    uint64_t mark;    /* the number of the last mark; 0: none was read */
    uint64_t term;    /* of the entry with that stamp */
    int64_t lead_ms;  /* of the entry with that stamp */
};

/* Returns the step that the entry shows, or 0. */
int64_t log_time_follow(struct log_time *time, const struct raft_entry *entry);
/* The same for a caller that knows the epoch from which it starts, and so needs no marks. */
int64_t log_time_follow_epoch(struct log_time *time, const struct raft_entry *entry);

static inline int64_t log_time_now(const struct log_time *time)
{
    return time->stamp_ms - time->offset_ms + time->lead_ms;
}

/* Appends "2026-12-21 17:00:00.000Z", or the number if its year is not from 1970 to 9999. */
void log_time_put_date(struct buf *out, int64_t unix_ms);
/* Appends "the clock was set back by 20.000 s". */
void log_time_put_step(struct buf *out, int64_t step_ms);
/* Appends the comment of quorumctl log on a step, unless that is 0. */
void log_time_put_remark(struct buf *out, int64_t step_ms);

/* ---- From a time to an entry ---- */

enum { LOG_SEARCH_HITS = 8 };

struct log_hit {
    uint64_t index;    /* the last entry that counts */
    uint64_t changed;  /* the last one of those that can change data */
    int64_t offset_ms; /* by which the time falls there */
    int64_t time_ms;   /* of that entry */
    uint64_t mark;     /* the last one up to there */
    int64_t outage_ms; /* until the next entry, if that has another term; otherwise 0 */
    bool is_end;       /* the log ends before the time */
};

/* The caller zeroes it, and sets until_ms. */
struct log_search {
    int64_t until_ms;
    /* The results. Hits differ in their data, so several make the time ambiguous. */
    struct log_hit hits[LOG_SEARCH_HITS];
    uint32_t count;
    struct log_hit skip; /* where the clock was set forward over the time; index 0: nowhere */
    int64_t skip_ms;     /* how far; the time may mean this much earlier or later */
    bool has_step_back;  /* The search has crossed a backward step, not just small corrections. */
    /* The position. */
    struct log_hit last;
    uint64_t term;
    int64_t changed_stamp_ms; /* with the lead */
    bool has_hit;             /* since the last step */
};

/* Takes each entry in turn, after time has followed it. */
void log_search_take(struct log_search *search, const struct log_time *time,
                     const struct raft_entry *entry);
/* Moves the search to the next reading of the clock, without taking an entry. */
void log_search_advance(struct log_search *search, const struct log_time *time);
/* Call this at the end of the log, or of a part that a gap follows. */
void log_search_end(struct log_search *search);

/* Texts that all kinds of saved data share. */
#define LOG_TIME_AMBIGUOUS                                                                         \
    "is ambiguous, because the cluster's clock was set back, and showed that time more than once"
#define LOG_TIME_SKIPPED "is ambiguous, because the cluster's clock was set forward over that time"
#define LOG_TIME_CHOOSE ". Choose a point from this list, or with quorumctl log:"

/* Appends a line that offers a point after LOG_TIME_CHOOSE, unless out has it already. */
void log_time_put_choice(struct buf *out, const char *until, int64_t time_ms);

#endif
