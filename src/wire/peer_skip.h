/* peer_skip.h -- the messages between nodes about QUORUM SKIP; replica/quarantine/skip_request.h
 * and replica/quarantine/skips.h describe the protocol, and peer_frames.h the bytes. */
#ifndef QUORUM_WIRE_PEER_SKIP_H
#define QUORUM_WIRE_PEER_SKIP_H

#include <stdbool.h>
#include <stdint.h>

/* From any node to the leader. */
struct peer_skip_request {
    uint64_t number; /* the sender's own; the answer repeats it */
    uint64_t index;
    bool force;
};

/* The values are sent: new ones go to the end. */
enum skip_outcome {
    SKIP_APPENDED,        /* detail: the index of the SKIP entry */
    SKIP_NOT_QUARANTINED, /* detail: an entry at which a member is quarantined, or 0 */
    SKIP_APPLIED,         /* detail: a member that has applied the command; 0: other shards */
    SKIP_OUTDATED,        /* detail: a member that is not known to have LEVEL_SKIP */
    SKIP_NO_SOURCE,       /* no voter that answers has a state without the command */
    SKIP_NO_LEADER,       /* the request was never sent */
    SKIP_UNKNOWN,         /* it was sent, and not confirmed in time */
};

struct peer_skip_answer {
    uint64_t number;
    uint64_t detail;
    enum skip_outcome outcome;
};

/* The leader asks a member for a report. The member does not apply the entry at index for the next
 * hold_ms, which replaces an earlier hold. */
struct peer_skip_survey {
    uint64_t index; /* 0: the leader only wants the report */
    uint32_t hold_ms;
};

/* The values are sent: new ones go to the end. */
enum apply_state {
    APPLY_BETWEEN_ENTRIES,
    APPLY_IN_COMMAND, /* a script is paused */
    APPLY_QUARANTINED,
    APPLY_NO_STATE, /* the member waits for a snapshot */
};

struct peer_skip_report {
    uint64_t survey_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t index; /* of the command that is running or quarantined; 0: there is none */
    uint32_t offset;
    enum apply_state state;
};

/* The committed entry at skip_index skips a command of the entry at index. */
struct peer_skip_notice {
    uint64_t index;
    uint64_t skip_index;
};

#endif
