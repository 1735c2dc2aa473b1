/* search_round.h -- private: the state of one search round (run_search.h). */
#ifndef QUORUM_CLIENT_FORWARD_SEARCH_ROUND_H
#define QUORUM_CLIENT_FORWARD_SEARCH_ROUND_H

#include "client/forward/large_replies.h"

struct search_inquiry;
struct search_job;

/* The questions of one round. */
enum { SEARCHES_MAX = 64 };

struct searched_shard {
    struct open_call *call;
    struct large_replies large;
    struct slice parts; /* those that were not merged yet */
};

struct search_round {
    struct bytes_reader questions;    /* that have no reply yet */
    uint32_t first;                   /* the position of the first of them */
    uint32_t count;                   /* of all questions */
    struct search_inquiry *inquiries; /* one for each question */
    uint32_t asked_end;               /* the shards got the questions up to this position */
    /* The question whose parts are merged next. It is ahead if the first needs a further round. */
    struct bytes_reader merged;
    uint32_t position;
    struct search_job *job; /* that merges those parts */
    struct buf reply;
    bool has_merged;
    bool is_appending; /* to its parts, so they cannot be freed now */
    bool drops_parts;  /* because this node has no room for them */
    size_t item;       /* of the first question, if the questions are items */
    uint64_t since_us; /* when that item's time began */
    uint32_t shards_count;
    struct searched_shard shards[LIMIT_SHARDS];
};

#endif
