/* ft_aggregate_reply.h -- the finished rows of FT.AGGREGATE, and the replies that show them.
 *
 * The rows do not depend on the protocol, because another connection may read a cursor.
 */
#ifndef QUORUM_COMMAND_SEARCH_FT_AGGREGATE_REPLY_H
#define QUORUM_COMMAND_SEARCH_FT_AGGREGATE_REPLY_H

#include "search/aggregate/plan.h"
#include "wire/reply.h"

enum { ROW_HEADER_BYTES = 12 };

/* Appends a row that has left the pipeline. False: an error, or the work was stopped. */
MUST_CHECK bool ft_aggregate_put_row(struct buf *rows, const struct plan *plan,
                                     const struct datum *row, struct search_work *work,
                                     struct search_error *error);

/* Appends such a row from another node, or nothing if it is empty. False as above. */
MUST_CHECK bool ft_aggregate_copy_row(struct buf *rows, struct slice row, struct search_work *work,
                                      struct search_error *error);

struct aggregate_page {
    struct slice bytes;
    uint64_t count;
    /* No row is left. As in RediSearch, a page that has all the wanted rows is never the last. */
    bool is_last;
};

/* The first rows: the wanted number, or fewer if they have more than bytes_max, but at least one.
 */
struct aggregate_page ft_aggregate_find_page(struct slice rows, uint64_t wanted, size_t bytes_max,
                                             struct search_work *work);

/* Replies with the map of the next row. False: the work was stopped. */
MUST_CHECK bool ft_aggregate_reply_row(struct reply *reply, struct bytes_reader *rows,
                                       struct search_work *work);

/* False: the work was stopped. */
MUST_CHECK bool ft_aggregate_reply(struct reply *reply, struct aggregate_page page, uint64_t total,
                                   struct search_work *work);

#endif
