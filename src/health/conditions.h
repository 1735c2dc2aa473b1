/* conditions.h -- a view of one shard, and the condition of each health rule. */
#ifndef QUORUM_HEALTH_CONDITIONS_H
#define QUORUM_HEALTH_CONDITIONS_H

#include "base/buf.h"
#include "base/limits.h"

enum { HEALTH_ARCHIVE_LAG_MS = 60 * 1000, HEALTH_CERTIFICATE_DAYS = 30, HEALTH_FLUSH_SLOW_MS = 20 };

/* All texts are borrowed. Only those marked optional may be NULL. */
struct health_member {
    const char *id;
    const char *role;    /* voter, learner, joining or none */
    const char *info;    /* "": not available */
    const char *version; /* "": not known */
    const char *silence; /* optional: describes how it fails to respond */
    const char *remedy;  /* optional: for a silence whose cause is known */
    bool responds;
    bool is_behind;
    bool is_disk_low;
    bool lacks_vote;     /* by its own report */
    uint64_t next_index; /* after its last log entry, so 1 without data; 0: not known */
};

struct health_view {
    struct health_member members[LIMIT_MEMBERS + 1]; /* the asked node may not be a member */
    int members_count;
    const char *info;   /* for the rules about the shard, preferably the leader's */
    const char *leader; /* NULL: there is none */
    bool has_majority;
    bool is_survey; /* rules about the whole cluster then apply only to shard 0 */
    int voters;
    int voters_in_other_cluster;
    int voters_following;
    int voters_behind; /* of those that follow */
    struct health_memory {
        uint64_t used;
        uint64_t limit; /* 0: none, or not known */
    } other_shards[LIMIT_SHARDS];
};

/* Whether the shard has a leader, a majority, and a voter that applies entries. One such voter is
 * enough, because quarantined voters replicate the log and hand it the leadership. */
bool health_can_serve(const struct health_view *view);

/* The lag of the slowest archive, by the member with the newest report. UINT64_MAX: no archive. */
uint64_t health_archive_lag_ms(const struct health_view *view);

/* Whether the node with this INFO may lack the disk space for a snapshot or a merge. */
bool health_lacks_space(const char *info);

/* The average time of a flush of the log since the node's start. Negative: not known. */
double health_flush_ms(const char *info);

enum { HEALTH_VALUES = 2, HEALTH_FIELD_BYTES = 512 };

/* One application of a rule. */
struct health_check {
    const struct health_view *view;
    const struct health_member *member; /* NULL unless the rule is about a member */
    const char *info;                   /* of that member, or of the view */
    int repeat;                         /* counts from 0 */
    /* A condition fills these, and may choose a more specific remedy than the table's. */
    struct buf values[HEALTH_VALUES];
    const char *remedy;
};

#define RULE(name, ...) bool health_if_##name(struct health_check *check);
#include "health/rule_table.h"

#endif
