/* ctl_survey.h -- asking every node of a cluster what it says of itself.
 *
 * Where clients reach a node and where this program does may differ, as inside a container: then it
 * is looked for at the host by which its peers know it, and if it is not there either, what the
 * others say of it is told as that. Who answers at a node's address may be somebody else.
 *
 * What a node says may be old the moment it is read; two leaders of different terms are a leader
 * and one that has not yet heard of it.
 */
#ifndef QUORUM_CLI_CLUSTER_CTL_SURVEY_H
#define QUORUM_CLI_CLUSTER_CTL_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"
#include "cli/ctl_info.h"
#include "cli/ctl_shards.h"

/* What is not known of a node. */
#define CTL_UNKNOWN UINT64_MAX

/* The error of a node that has never run, or has no Redis port. */
#define CTL_SURVEY_NO_ADDRESS "its Redis address is not known"
/* The error of a node with another cluster ID begins with this. */
#define CTL_SURVEY_OTHER_CLUSTER "it belongs to another cluster"

enum { CTL_DIFFERENCES_MAX = 4, CTL_DIFFERENCE_BYTES = 512 };

struct ctl_node {
    struct ctl_member member;           /* as the node that was asked first lists it */
    bool is_asked;                      /* it is the one that was asked first */
    bool is_reachable;                  /* what follows is known */
    char error[CTL_ERROR_BYTES];        /* why not */
    char told[CTL_ERROR_BYTES];         /* what others say of it, when it does not answer; "" */
    char role[16];                      /* leader, follower, candidate; learner, joining, removed */
    char leader[LIMIT_NODE_NAME_BYTES]; /* whom it takes for the leader; "": nobody */
    char version[16];
    char commit[48];
    uint64_t level; /* the cluster's, as far as it has applied the log */
    char level_waits_for[LIMIT_NODE_NAME_BYTES]; /* who holds back the next one */
    bool is_disk_low;                            /* it refuses writes that need room */
    bool is_behind;                              /* it is catching up, or its disk hangs */
    uint64_t term;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t snapshot_index;
    char differences[CTL_DIFFERENCES_MAX][CTL_DIFFERENCE_BYTES]; /* as it finds the others */
    int differences_count;
    struct ctl_target at; /* where it answered */
    char *info;           /* all that it said, in INFO's words; owned; NULL: it does not answer */
};

struct ctl_survey {
    char cluster_id[2 * 16 + 1];              /* hexadecimal; "": no node answered */
    struct ctl_node nodes[LIMIT_MEMBERS + 1]; /* the one asked may be none of its own members */
    int nodes_count;
    int leader;          /* in nodes; -1: no node says that it is */
    int voters;          /* of the configuration */
    int followers_of_it; /* voters that answer and take that node for the leader, it included, or
                          * of which it says that they do */
    /* The leader does not answer here, but those who do hear it: it leads by a majority, or it
     * would have stepped down. */
    bool is_leader_told;
};

/* Fills node from a node's INFO server, raft and persistence; of member, only the placement. */
void ctl_survey_read_node(const char *info, struct ctl_node *node);

/* Finds leader, voters and followers_of_it, from nodes. */
void ctl_survey_judge(struct ctl_survey *survey);

/* Whether the node that answered with this INFO is the member, and of the cluster of the survey;
 * else says in its error who it is. */
bool ctl_survey_is_member(const struct ctl_survey *survey, const char *info, struct ctl_node *node);

/* What a leader says of nodes that do not answer. */
void ctl_survey_hear_leader(struct ctl_survey *survey, const char *info);

/* Whether there is a leader that a majority of the voters follows. */
bool ctl_survey_is_well(const struct ctl_survey *survey);

/* The number of voters that follow the leader, but are too far behind to stand in for another. */
int ctl_survey_voters_behind(const struct ctl_survey *survey);

/* How many more voters can fail; 0 or less: none. */
int ctl_survey_spare_voters(const struct ctl_survey *survey);

/* Whether any node has a zone, or a priority other than the default. */
bool ctl_survey_has_placement(const struct ctl_survey *survey);

/* Whether a node that has answered has cluster-enabled yes. */
bool ctl_survey_is_cluster_enabled(const struct ctl_node *node);

/* Entries known to be committed that the node has not applied; CTL_UNKNOWN when it is not. */
uint64_t ctl_survey_lag(const struct ctl_survey *survey, const struct ctl_node *node);

/* The cluster's level (base/level.h) and, in waits_for, who holds back the next one ("": nobody),
 * as the leader says, or another node in its place; CTL_UNKNOWN when none that answers does. */
uint64_t ctl_survey_level(const struct ctl_survey *survey, const char **waits_for);

enum { CTL_SURVEY_TARGETS_MAX = LIMIT_MEMBERS + 2 };

/* Asks the first of the targets that answers who the members are, and then each. Returns which
 * target answered, or -1, and prints the causes of those before it on standard error. */
int ctl_survey_take(const struct ctl_target *targets, int targets_count, struct ctl_survey *out);

/* The same, and keeps the causes to itself: errors has one for each target that was asked in vain.
 * Returns which of them answered; -1: none. */
int ctl_survey_take_quietly(const struct ctl_target *targets, int targets_count,
                            struct ctl_survey *out, char (*errors)[CTL_ERROR_BYTES]);

/* The same, but it does not wait for a transfer of leadership to end. */
int ctl_survey_take_once(const struct ctl_target *targets, int targets_count,
                         struct ctl_survey *out, char (*errors)[CTL_ERROR_BYTES]);

/* Surveys one shard. False, with the cause in error (CTL_ERROR_BYTES): no node of it answers. */
bool ctl_survey_take_shard(const struct ctl_shards *shards, const struct ctl_shard *shard,
                           struct ctl_survey *out, char *error);

/* Finds where the leader responds, by asking the node at asked. Returns false if that node leads
 * itself or knows no leader, or if either node does not respond. */
bool ctl_survey_find_leader(const struct ctl_target *asked, struct ctl_target *out);

/* Frees what a survey that was taken holds, also one that nobody answered. */
void ctl_survey_release(struct ctl_survey *survey);

#endif
