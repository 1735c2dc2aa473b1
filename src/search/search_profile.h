/* search_profile.h -- the counters and times that FT.PROFILE shows.
 *
 * Each shard and the client's node write records. Records that describe the same thing are summed,
 * so the reply has one shape for any number of shards and rounds. Times include pauses.
 * Every function accepts a NULL profile, and then does nothing.
 */
#ifndef QUORUM_SEARCH_SEARCH_PROFILE_H
#define QUORUM_SEARCH_SEARCH_PROFILE_H

#include "base/bytes.h"

enum profile_stage {
    STAGE_PARSING,
    STAGE_PLANNING,
    /* These are result processors. */
    STAGE_INDEX,
    STAGE_SCORER,
    STAGE_SORTER,
    STAGE_LOADER,
    STAGE_HIGHLIGHTER,
    STAGES,
};

/* The position of an aggregation's first step among the processors. */
enum { PROCESSOR_STEPS = STAGES };

struct profile_measure {
    uint64_t us;
    uint64_t count;
};

/* The type of the iterator of one word of a query. Its children are the terms that it stands for.
 */
#define PROFILE_WORD "WORD"

/* Iterators are in preorder. Bytes: the fields in their order, as varints and slices. */
struct profile_record {
    uint64_t depth;    /* 0: a stage or a step; 1: the root of the iterators */
    uint64_t position; /* among its siblings; 0 for all terms of a word */
    struct slice type;
    struct slice detail;
    struct profile_measure measure;
    uint64_t size; /* of a term's postings */
};

struct search_profile {
    uint64_t (*now_us)(const void *context);
    const void *context;
    uint64_t stage_begin_us;
    struct profile_measure stages[STAGES];
    bool wants_iterators;  /* the next matcher describes itself */
    uint32_t root_depth;   /* of that matcher */
    const char *root_type; /* of an iterator that no matcher describes, or NULL */
    struct buf records;
};

static inline uint64_t profile_now_us(const struct search_profile *profile)
{
    return profile == NULL ? 0 : profile->now_us(profile->context);
}

/* Adds the time since begin_us, and a count. */
static inline void profile_measure(const struct search_profile *profile,
                                   struct profile_measure *measure, uint64_t begin_us,
                                   uint64_t count)
{
    if (profile != NULL) {
        measure->us += profile_now_us(profile) - begin_us;
        measure->count += count;
    }
}

static inline void profile_add(struct search_profile *profile, enum profile_stage stage,
                               uint64_t begin_us, uint64_t count)
{
    if (profile != NULL) {
        profile_measure(profile, &profile->stages[stage], begin_us, count);
    }
}

/* Gives a stage the time since the former call. */
void profile_end_stage(struct search_profile *profile, enum profile_stage stage);

/* These enclose the search of a query. The time of its scores counts only for STAGE_SCORER. */
void profile_begin_search(struct search_profile *profile, bool has_nearest, bool matches_all);
void profile_end_search(struct search_profile *profile, uint64_t begin_us, uint64_t matches);

void profile_put(struct search_profile *profile, const struct profile_record *record);
/* It writes no record if nothing was measured, except for STAGE_INDEX. */
void profile_put_processor(struct search_profile *profile, uint64_t position, const char *type,
                           struct profile_measure measure);
/* Writes the records of the stages. */
void profile_put_stages(struct search_profile *profile);

/* False at the end of the records, and if they are malformed. */
MUST_CHECK bool profile_take(struct bytes_reader *records, struct profile_record *out);

#endif
