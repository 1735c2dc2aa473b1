/* conditions.h -- private: the condition of each health rule. */
#ifndef QUORUM_HEALTH_CONDITIONS_H
#define QUORUM_HEALTH_CONDITIONS_H

#include "base/buf.h"
#include "health/rules.h"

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
