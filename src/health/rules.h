/* rules.h -- applies the health rules of rule_table.h to a view of one shard.
 *
 * A node fills the view from its own INFO and its peers' reports. quorumctl fills it from the INFO
 * of every member, so that it also judges older versions. A missing field causes no finding.
 */
#ifndef QUORUM_HEALTH_RULES_H
#define QUORUM_HEALTH_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

enum health_severity { HEALTH_OK, HEALTH_HINT, HEALTH_WARNING, HEALTH_PROBLEM };

/* "ok", "hint", "warning" and "problem". */
extern const char *const health_severity_names[];

/* The wide output of quorumctl status prints each group at a place of its own. */
enum health_group {
    HEALTH_MEMBERS = 1, /* its table already shows these findings */
    HEALTH_STATE = 2,
    HEALTH_LAG = 4,
    HEALTH_GENERAL = 8,
    HEALTH_SURVEYED = HEALTH_MEMBERS | HEALTH_STATE | HEALTH_LAG | HEALTH_GENERAL,
    /* Only a node applies these rules. quorumctl gets more detail by asking the other nodes. */
    HEALTH_SECOND_HAND = 16,
};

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
    int voters_following;
    int voters_behind; /* of those that follow */
    struct health_memory {
        uint64_t used;
        uint64_t limit; /* 0: none, or not known */
    } other_shards[LIMIT_SHARDS];
};

struct health_check;

/* rule_table.h explains the fields. */
struct health_rule {
    const char *name;
    bool (*condition)(struct health_check *check);
    enum health_severity severity;
    enum health_group group;
    enum { HEALTH_OF_CLUSTER, HEALTH_OF_SHARD, HEALTH_OF_MEMBER } scope;
    const char *text;
    const char *remedy;
    const char *alert;
    const char *no_alert;
    int repeats;
};

extern const struct health_rule health_rules[];
extern const int health_rules_count;

enum { HEALTH_ARCHIVE_LAG_MS = 60 * 1000, HEALTH_CERTIFICATE_DAYS = 30 };

/* Receives one finding. The texts are valid during the call, and remedy may be empty. */
typedef void health_visitor(const struct health_rule *rule, const char *text, const char *remedy,
                            void *context);

/* Applies the rules of some groups (bits of enum health_group), in the order of the table. */
void health_apply(const struct health_view *view, unsigned groups, health_visitor *visit,
                  void *context);

/* Whether the shard has a leader, a majority, and a voter that applies entries. One such voter is
 * enough, because quarantined voters replicate the log and hand it the leadership. */
bool health_can_serve(const struct health_view *view);

/* The lag of the slowest archive, by the member with the newest report. UINT64_MAX: no archive. */
uint64_t health_archive_lag_ms(const struct health_view *view);

/* Whether the node with this INFO may lack the disk space for a snapshot or a merge. */
bool health_lacks_space(const char *info);

#endif
