/* ctl_table.c -- rows of text in columns that are as wide as they must be. */
#include "cli/ctl_table.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

enum { GAP_BYTES = 2 }; /* between columns */

struct ctl_table {
    const struct ctl_column *columns;
    int columns_count;
    size_t widths[CTL_TABLE_COLUMNS_MAX];
    bool is_left_out[CTL_TABLE_COLUMNS_MAX];
    char **cells; /* row by row; owned */
    int rows_count;
};

struct ctl_table *ctl_table_create(const struct ctl_column *columns, int columns_count)
{
    ASSERT(columns_count > 0 && columns_count <= CTL_TABLE_COLUMNS_MAX);
    struct ctl_table *table = mem_alloc_zeroed(1, sizeof(*table));
    table->columns = columns;
    table->columns_count = columns_count;
    for (int i = 0; i < columns_count; i++) {
        table->widths[i] = strlen(columns[i].title);
    }
    return table;
}

void ctl_table_add(struct ctl_table *table, const char *const *cells)
{
    size_t used = (size_t)table->rows_count * (size_t)table->columns_count;
    size_t count = used + (size_t)table->columns_count;
    table->cells = mem_realloc(table->cells, count * sizeof(*table->cells));
    for (int i = 0; i < table->columns_count; i++) {
        size_t size = strlen(cells[i]);
        table->cells[used + (size_t)i] = mem_copy_string(cells[i]);
        if (size > table->widths[i]) {
            table->widths[i] = size;
        }
    }
    table->rows_count++;
}

static size_t width_of(const struct ctl_table *table)
{
    size_t width = 0;
    for (int i = 0; i < table->columns_count; i++) {
        width += table->is_left_out[i] ? 0 : table->widths[i] + (width == 0 ? 0 : GAP_BYTES);
    }
    return width;
}

void ctl_table_leave_out(struct ctl_table *table, int column)
{
    table->is_left_out[column] = true;
}

void ctl_table_fit(struct ctl_table *table, size_t width, const int *leaving, int leaving_count)
{
    for (int i = 0; i < leaving_count && width_of(table) > width; i++) {
        table->is_left_out[leaving[i]] = true;
    }
}

static void write_cell(const struct ctl_table *table, int column, const char *text, struct buf *out)
{
    if (table->is_left_out[column]) {
        return;
    }
    int width = (int)table->widths[column];
    bool is_last = true;
    for (int i = column + 1; i < table->columns_count; i++) {
        is_last &= table->is_left_out[i];
    }
    bool is_first = true;
    for (int i = 0; i < column; i++) {
        is_first &= table->is_left_out[i];
    }
    const char *gap = is_first ? "" : "  ";
    if (table->columns[column].is_number) {
        buf_append_format(out, "%s%*s", gap, width, text);
    } else {
        buf_append_format(out, "%s%-*s", gap, is_last ? 0 : width, text);
    }
}

void ctl_table_write(const struct ctl_table *table, struct buf *out)
{
    for (int i = 0; i < table->columns_count; i++) {
        write_cell(table, i, table->columns[i].title, out);
    }
    buf_append_byte(out, '\n');
    for (int row = 0; row < table->rows_count; row++) {
        for (int i = 0; i < table->columns_count; i++) {
            write_cell(table, i, table->cells[row * table->columns_count + i], out);
        }
        buf_append_byte(out, '\n');
    }
}

void ctl_table_destroy(struct ctl_table *table)
{
    for (int i = 0; i < table->rows_count * table->columns_count; i++) {
        mem_free(table->cells[i]);
    }
    mem_free(table->cells);
    mem_free(table);
}
