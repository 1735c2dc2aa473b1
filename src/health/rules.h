/* rules.h -- applies the health rules of rule_table.h to a view of one shard.
 *
 * A node fills the view from its own INFO and its peers' reports. quorumctl fills it from the INFO
 * of every member, so that it also checks older versions. A missing field causes no finding.
 */
#ifndef QUORUM_HEALTH_RULES_H
#define QUORUM_HEALTH_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "health/conditions.h"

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
    /* Only doctor applies these rules, because a cluster on modest machines can be healthy. */
    HEALTH_ADVICE = 32,
};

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

/* Receives one finding. The texts are valid during the call, and remedy may be empty. */
typedef void health_visitor(const struct health_rule *rule, const char *text, const char *remedy,
                            void *context);

/* Applies the rules of some groups (bits of enum health_group), in the order of the table. */
void health_apply(const struct health_view *view, unsigned groups, health_visitor *visit,
                  void *context);

#endif
