/* search_run.h -- how the commands that read an index run: each shard collects a part, and the
 * client's node makes the reply from all parts. Without shards there is one part.
 *
 * A part shows one instant of its shard. It is collected on a stack of its own, and pauses while
 * the node serves other clients and applies their writes. A query may repeat both stages in further
 * rounds (search_inquiry.h).
 */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_RUN_H
#define QUORUM_COMMAND_SEARCH_SEARCH_RUN_H

#include "command/command.h"
#include "command/search/search_inquiry.h"
#include "kv/value.h"
#include "search/index/search_index.h"
#include "search/search_profile.h"

struct search_job;
struct search_site;

/* What a command collects its part with. All of it stays valid during pauses. */
struct search_run {
    struct text_list arguments; /* after the index's name */
    const struct schema *schema;
    struct search_work *work;
    struct search_error *error;
    struct query_host host; /* for query_parse */
    struct search_brief brief;
    bool is_alone;                  /* no other part will join this one */
    enum part_kind kind;            /* the command sets it, unless it is PART_ROWS */
    struct search_profile *profile; /* NULL: nothing is measured */
    const struct search_site *site; /* for its clock */
    struct search_job *job;         /* private */
};

/* Stops the work with an error once the command has run for this long; 0 changes nothing. */
void search_run_set_timeout(struct search_run *run, uint64_t timeout_ms);

/* Waits until the index has all writes, and searches it. That fixes the instant of the part, so
 * call it once. search->hidden is ignored. False: an error, or the work was stopped. */
MUST_CHECK bool search_run_find(struct search_run *run, const struct index_search *search,
                                struct hits *out);

/* As search_run_find, with several searches at one instant. Each fills its own hits. */
MUST_CHECK bool search_run_find_each(struct search_run *run, const struct index_search *searches,
                                     uint32_t count, struct hits *out);

/* Whether the scores of a search depend on statistics of other shards that the brief lacks. */
bool search_run_lacks_statistics(const struct search_run *run, const struct index_search *search);

/* In place of search_run_find: makes the part this shard's PART_STATISTICS. False as there. */
MUST_CHECK bool search_run_count_terms(struct search_run *run, const struct index_search *search,
                                       struct buf *part);

/* Whether a key may have changed since the marks of the brief. False if it has none. */
bool search_run_has_changed(const struct search_run *run, struct slice key);

/* The hash or JSON value that a hit's key had at that instant. It is valid until the next call
 * that may pause. False: an error, or the work was stopped. */
MUST_CHECK bool search_run_load(struct search_run *run, struct slice key, struct value *out);

/* Call it before the document of a hit is loaded, if those of the following hits will be too. Their
 * cold values are then read side by side. */
void search_run_look_ahead(struct search_run *run, const struct hits *hits, uint32_t position);

/* In place of search_run_find: calls search_index_list_tags. False: the work was stopped. */
MUST_CHECK bool search_run_list_tags(struct search_run *run, uint32_t field, struct buf *out);

struct index_state {
    struct index_figures figures;
    bool is_building;
    bool lacks_memory; /* so the build has paused */
    double progress;   /* of the build, from 0 to 1 */
    uint64_t marked_keys;
    uint64_t uses; /* queries on this node */
};

/* In place of search_run_find. It waits for the marked keys, but only briefly for a build. The
 * texts are valid until the next call that may pause. False: the work was stopped. */
MUST_CHECK bool search_run_describe(struct search_run *run, struct index_state *out);

/* What the reply is made from. The parts are of equal definitions, but may be malformed. */
struct search_parts {
    struct text_list arguments; /* after the index's name */
    const struct schema *schema;
    struct text_list parts;
    struct search_work *work;
    struct search_error *error;
    struct query_host host;  /* for query_parse */
    struct cursors *cursors; /* of this node */
    struct slice user;       /* the name of the client's user */
    uint64_t now_ms;         /* monotonic */
    struct reply *reply;     /* it is dropped if the inquiry asks for a further round */
    struct search_inquiry *inquiry;
    struct search_brief brief;
    enum part_kind kind; /* of all parts, or PART_REFUSED if any has that */
    struct slice marks;
    bool is_alone;                  /* as search_run.is_alone */
    bool omits_shards;              /* its part is alone, although there are other shards */
    struct search_profile *profile; /* NULL: nothing is measured */
    const struct search_site *site; /* for its clock */
};

/* Finishes a round of PART_STATISTICS: asks for another, with the sums. */
MUST_CHECK bool search_sum_statistics(const struct search_parts *parts);

/* Both functions return false after an error, or when the work was stopped. */
struct search_form {
    bool (*collect)(struct search_run *run, struct buf *part);
    bool (*finish)(const struct search_parts *parts);
};

extern const struct search_form ft_search_form, ft_aggregate_form, ft_info_form, ft_tagvals_form,
    ft_profile_form, ft_hybrid_form;

#endif
