/* suggestions.h -- the value of FT.SUGADD: a sorted set whose members all have the score 0.
 *
 * A member is the folded text, a NUL, the text if it differs from that, a NUL, the suggestion's
 * score (the u32 of a float) and its payload. So the texts with one prefix are neighbours. This
 * layout is replicated state. A member that has arrived from another shard may be any bytes.
 */
#ifndef QUORUM_COMMAND_SEARCH_SUGGESTIONS_H
#define QUORUM_COMMAND_SEARCH_SUGGESTIONS_H

#include "kv/types/sorted_set.h"

/* It borrows its texts. */
struct suggestion {
    struct slice text;
    struct slice folded;  /* only of one that was read */
    float score;          /* never NaN */
    struct slice payload; /* empty: it has none */
};

/* Whether a text can be stored. As in RediSearch, it has 1 to 255 characters, at most 512 bytes,
 * and no NUL. */
bool suggestion_fits(struct slice text);

size_t suggestion_count_characters(struct slice text);

struct suggestion suggestion_of_member(struct slice member);

/* Appends the member for a suggestion whose text fits. */
void suggestion_put_member(const struct suggestion *suggestion, struct buf *out);

/* The ranks of the members with this text begin at *rank. Returns their number, which is 0 or 1,
 * except in the middle of suggestions_replace. */
uint32_t suggestions_find(const struct container *container, struct slice text, uint64_t *rank);

/* Adds a member, and then removes the former one with its text, unless that is empty. Neither lies
 * in the container. */
void suggestions_replace(struct container *container, struct slice former, struct slice member);

#endif
