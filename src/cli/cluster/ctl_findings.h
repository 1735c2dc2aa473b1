/* ctl_findings.h -- what was looked at and how it was found, a line each, with its remedy. */
#ifndef QUORUM_CLI_CLUSTER_CTL_FINDINGS_H
#define QUORUM_CLI_CLUSTER_CTL_FINDINGS_H

#include <jansson.h>

#include "base/buf.h"
#include "base/result.h"
#include "health/rules.h"

enum ctl_grade {
    CTL_WELL = HEALTH_OK,
    CTL_HINT = HEALTH_HINT, /* nothing is wrong, but something may be worth doing */
    CTL_WARNING = HEALTH_WARNING,
    CTL_PROBLEM = HEALTH_PROBLEM,
};

struct ctl_finding {
    enum ctl_grade grade;
    char *text;
    char *remedy;                   /* "": none */
    const struct health_rule *rule; /* NULL: only quorumctl makes this check */
};

/* Begins as {0}. */
struct ctl_findings {
    struct ctl_finding *items;
    int count;
};

/* Adds one line. */
void ctl_findings_add(struct ctl_findings *findings, enum ctl_grade grade, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* Says what to do about the one that was added last. */
void ctl_findings_remedy(struct ctl_findings *findings, const char *format, ...) PRINTF_LIKE(2, 3);

/* The worst grade among them; CTL_WELL when there are none. */
enum ctl_grade ctl_findings_worst(const struct ctl_findings *findings);

/* Appends "text; remedy" without a line's end. */
void ctl_finding_write(const struct ctl_finding *finding, struct buf *out);

/* Appends such a line for each finding. */
void ctl_findings_write(const struct ctl_findings *findings, struct buf *out);

/* Appends the findings of at least this grade for a terminal, the worst first. */
void ctl_findings_write_brief(const struct ctl_findings *findings, enum ctl_grade least,
                              struct buf *out);

int ctl_findings_count(const struct ctl_findings *findings, enum ctl_grade grade);

/* The findings for programs, an object each; the caller owns it. */
json_t *ctl_findings_json(const struct ctl_findings *findings);

/* Frees all; it may be used again. */
void ctl_findings_clear(struct ctl_findings *findings);

#endif
