/* catch_up_state.h -- private: the state of catch_up.h, which is stored with the log's holds. */
#ifndef QUORUM_REPLICA_SNAPSHOT_CATCH_UP_STATE_H
#define QUORUM_REPLICA_SNAPSHOT_CATCH_UP_STATE_H

#include <stdbool.h>
#include <stdint.h>

/* Two counters at one time: the bytes that a member has received, and those of the whole log. */
struct catch_up_mark {
    uint64_t at_ms; /* 0: there is no mark */
    uint64_t member_bytes;
    uint64_t log_bytes;
};

/* The measurement of how fast a member applies the log. */
struct apply_trial {
    uint64_t in_step_ms; /* when the member last kept up, or waited for a snapshot */
    uint64_t absent_ms;  /* when it was last out of contact */
    uint64_t begun_ms;   /* 0: no trial is running */
    uint64_t lag_ms;     /* at that time */
    uint64_t rested_ms;  /* when the leader last rested for it */
    bool needs_proof;    /* It gets rests only after it has kept up with the full load. */
};

/* What a leader has learned about one member. Zeroed memory is valid. */
struct catch_up {
    uint64_t lagged_ms; /* when the member last lagged */

    uint64_t stored_bytes;      /* its position in the log at the last review */
    struct catch_up_mark trial; /* the start of the current measurement of its speed */
    uint32_t failed_trials;     /* trials in which it did not gain despite rests */
    bool gets_rests;

    uint64_t offered_ms; /* since when it has left an offered snapshot unused; 0: it has not */
    bool gets_limit;
    bool has_overrun;      /* it has just lost its hold while it was catching up */
    bool wants_newer_copy; /* its hold should end at the next review */
    uint64_t replay_ms;    /* when its replay began */
    uint64_t reviewed_ms;
    uint64_t limited_ms; /* the total time for which the rate was limited for it */
    uint64_t retry_ms;   /* an overrun before this time starts no new rate limit */
};

/* How writes should be slowed. All zero: not at all. */
struct catch_up_pace {
    uint64_t write_rate;   /* in bytes a second */
    bool wants_rests;      /* between log flushes */
    bool wants_work_rests; /* from applying entries and saving snapshots */
};

#endif
