/* cursor_pages.h -- divides a cursor's result into pages, and loads their rows when they are due.
 */
#ifndef QUORUM_COMMAND_SEARCH_CURSOR_PAGES_H
#define QUORUM_COMMAND_SEARCH_CURSOR_PAGES_H

#include "command/search/ft_aggregate_reply.h"
#include "command/search/search_inquiry.h"

/* A cursor in the order of the keys holds this many of them at a time. */
enum { CURSOR_KEYS_MAX = 32 * 1024 };

/* The loaded rows of the next page. */
struct aggregate_page cursor_find_page(const struct cursor *cursor, struct search_work *work);

/* Asks for a round, and returns true, if the next page needs further rows. */
bool cursor_ask(const struct cursor *cursor, struct search_inquiry *inquiry,
                struct search_work *work);

/* For FT.CURSOR READ: begins such a round in a zeroed inquiry. False: the page needs none. */
bool cursor_begin_refill(const struct cursor *cursor, struct search_inquiry *inquiry);

/* Removes the page that cursor_find_page has returned. */
void cursor_consume(struct cursor *cursor, struct aggregate_page page);

#endif
