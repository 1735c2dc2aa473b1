/* ft_search.h -- private: what the two halves of FT.SEARCH share.
 *
 * Bytes of a part: varints for the number of matches, for the k of KNN plus 1 (0 without KNN), for
 * the enum hit_order and for the number of rows. Then each row has two slices, its key and its
 * body:
 *
 *   double  score
 *   double  distance of KNN, or 0
 *   u8      enum sort_kind, and then a double or a slice
 *   u8      1 if a slice with the payload follows
 *   slices  names and values in turn, up to the end
 *
 * The bodies in PART_KEYS lack the payload and the fields. They are the heads of search_fetch.h,
 * whose rows are whole bodies.
 */
#ifndef QUORUM_COMMAND_SEARCH_FT_SEARCH_H
#define QUORUM_COMMAND_SEARCH_FT_SEARCH_H

#include "command/search/search_run.h"
#include "search/terms/highlight.h"

enum { FT_SEARCH_FILTERS_MAX = 64 };

/* It borrows from the arguments, and must not be copied. */
struct ft_search_options {
    struct query_options query;
    struct text_list filters[FT_SEARCH_FILTERS_MAX];
    bool has_content;
    bool has_scores;
    bool has_payloads;
    bool has_sort_keys;
    bool has_in_keys;
    struct text_list in_keys;
    struct text_list returned; /* the arguments of RETURN, with any AS; none: all fields */
    bool is_sorted;
    bool is_descending;
    struct slice sort_by;
    uint64_t offset;
    uint64_t count;
    struct slice payload; /* for the scorer HAMMING */
    struct highlight_options highlight;
    struct text_list highlighted; /* the fields; none: all */
    struct text_list summarized;
};

/* Parses the arguments after the index's name. */
MUST_CHECK bool ft_search_parse(struct text_list arguments, struct ft_search_options *out,
                                struct search_error *error);

/* Takes the next property off the arguments of RETURN, with the name that the reply gives it. */
bool ft_search_next_returned(struct text_list *returned, struct slice *property,
                             struct slice *name);

/* How many rows a part leaves out at its beginning. Only a part that no other joins can do so, and
 * not if the client's node has yet to order the nearest documents. */
static inline uint64_t ft_search_skipped(const struct ft_search_options *options, bool is_alone,
                                         bool has_nearest)
{
    return is_alone && !has_nearest ? options->offset : 0;
}

bool ft_search_collect(struct search_run *run, struct buf *part);

#endif
