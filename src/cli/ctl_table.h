/* ctl_table.h -- rows of text in columns that are as wide as they must be. */
#ifndef QUORUM_CLI_CTL_TABLE_H
#define QUORUM_CLI_CTL_TABLE_H

#include <stdbool.h>

#include "base/buf.h"

enum { CTL_TABLE_COLUMNS_MAX = 20 };

struct ctl_column {
    const char *title;
    bool is_number; /* set to the right */
};

struct ctl_table;

/* columns is borrowed for the table's life; columns_count at most CTL_TABLE_COLUMNS_MAX. */
struct ctl_table *ctl_table_create(const struct ctl_column *columns, int columns_count);

/* Adds a row of columns_count cells, which are copied. */
void ctl_table_add(struct ctl_table *table, const char *const *cells);

/* Leaves out one column. */
void ctl_table_leave_out(struct ctl_table *table, int column);

/* Leaves out columns until a line is at most width bytes, if that can be: those of leaving in their
 * order, by their places among columns. */
void ctl_table_fit(struct ctl_table *table, size_t width, const int *leaving, int leaving_count);

/* Appends titles and rows, one a line, with two spaces between columns and none at the end. */
void ctl_table_write(const struct ctl_table *table, struct buf *out);

void ctl_table_destroy(struct ctl_table *table);

#endif
