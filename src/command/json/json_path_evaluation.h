/* json_path_evaluation.h -- private: one search, as its selectors, filters and operands share it.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_PATH_EVALUATION_H
#define QUORUM_COMMAND_JSON_JSON_PATH_EVALUATION_H

#include "command/json/json_path.h"
#include "command/meter.h"

enum { VISIT_STEPS = 6 };

struct evaluation {
    const struct json_search *search;
    const struct path_node *nodes;
    struct json_node root;
    uint32_t quirks;
    uint64_t steps_left;
    uint32_t recursion;
    bool has_failed;
    const char *error;
    struct buf texts[2];           /* long strings of the left and the right operand */
    struct kept_pattern *patterns; /* NULL, or PATH_PATTERN_SLOTS of them */
    struct memo *memos;            /* NULL, or one for each node of the path */
    uint32_t listed;               /* matches in all memos */
    struct buf selected;           /* struct json_node, for QUIRK_EARLY_FILTERS */
};

/* The walk along the whole path, or along an operand. */
struct walk {
    struct evaluation *evaluation;
    uint32_t end; /* the segment at which a value is a match */
    json_visitor *visit;
    void *argument;
};

static inline bool fail(struct evaluation *evaluation, const char *error)
{
    evaluation->error = evaluation->has_failed ? evaluation->error : error;
    evaluation->has_failed = true;
    return false;
}

static inline bool pay(struct evaluation *evaluation, uint64_t steps)
{
    if (steps >= evaluation->steps_left) {
        return fail(evaluation, "ERR the path would take too long, because it passes the same "
                                "values many times: use fewer '..', unions or nested filters");
    }
    evaluation->steps_left -= steps;
    return !evaluation->has_failed &&
           (command_spend(evaluation->search->context, steps) || fail(evaluation, NULL));
}

static inline bool has_quirk(const struct evaluation *evaluation, enum path_quirk quirk)
{
    return (evaluation->quirks & quirk) != 0;
}

/* ---- json_path_search.c ---- */

/* Applies a segment and all later ones to a value. False ends the walk. */
bool json_path_follow(const struct walk *walk, uint32_t segment, const struct json_trail *trail);

/* ---- json_path_filter.c ---- */

/* Whether a filter selects a value. */
bool json_filter_passes(struct evaluation *evaluation, const struct path_node *filter,
                        struct json_node value);

/* Frees what the filters have kept. */
void json_filter_deinit(struct evaluation *evaluation);

/* ---- json_path_operand.c ---- */

struct operand {
    uint32_t count;  /* of values, up to 2 */
    bool is_literal; /* or computed, so that it has no node */
    struct json_node node;
    struct path_scalar scalar;
};

/* The result of a condition or operand without "@", which is the same for every child. */
struct memo {
    bool is_known;
    bool is_true;
    struct operand operand;
    /* All matches of an operand, once a comparison has needed them. NULL if they are too many. */
    bool is_listed;
    uint32_t count;
    uint32_t capacity;
    struct json_node *matches;
};

/* NULL: the node has to be evaluated each time. */
struct memo *json_operand_memo(struct evaluation *evaluation, const struct path_node *node);

/* current is the value of "@". */
struct operand json_operand_find(struct evaluation *evaluation, const struct path_node *node,
                                 struct json_node current);

/* Visits the matches of an operand that begins with "$" or "@". Their trails have only values. */
void json_operand_visit(const struct walk *walk, const struct path_node *node,
                        struct json_node current);

/* Fills in the scalar of an operand from the document. False: the operand has no single value. */
bool json_operand_read(struct evaluation *evaluation, struct operand *operand, struct buf *text);

#endif
