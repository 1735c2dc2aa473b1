/* label_filter.h -- the expressions after FILTER, and the labels that a reply shows. */
#ifndef QUORUM_COMMAND_SERIES_LABEL_FILTER_H
#define QUORUM_COMMAND_SERIES_LABEL_FILTER_H

#include "command/series/series_support.h"

/* Zeroed memory matches every series. It borrows the arguments. */
struct label_filter {
    struct label_test *tests;
    uint32_t count;
    struct buf values; /* slices, which are sorted within each test */
};

/* Reads the expressions from one argument to before another. False: the reply has the error, or a
 * budget has stopped the command. */
MUST_CHECK bool label_filter_read(struct command_context *context, uint32_t at, uint32_t end,
                                  struct label_filter *out);
void label_filter_deinit(struct label_filter *filter);

/* Whether labels pass all tests. It pays for them, so a budget may stop the command. */
bool label_filter_matches(const struct command_context *context, const struct label_filter *filter,
                          struct slice labels);

/* Zeroed memory shows no labels. */
struct label_view {
    bool shows_all;        /* WITHLABELS */
    struct slice selected; /* the names after SELECTED_LABELS, as bytes_put_slice writes them */
};

/* The price of label_view_reply. */
uint64_t label_view_steps(const struct label_view *view, struct slice labels);
void label_view_reply(struct reply *reply, const struct label_view *view, struct slice labels);

#endif
