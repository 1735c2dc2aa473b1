/* sort_column.c -- see sort_column.h. */
#include "search/index/sort_column.h"

#include "base/double_bytes.h"
#include "base/min_max.h"
#include "search/words/tokenizer.h"

enum { FOLD_BYTES = 2048, FREE_STEPS = 8 };

struct sort_text {
    size_t size;
    uint8_t bytes[];
};

/* Zeroed memory means no value, so a number is stored with its bits inverted: those of 0 are NaN.
 */
union sort_cell {
    uint64_t inverted_number;
    struct sort_text *text;
};

void sort_column_init(struct sort_column *column, const struct schema_field *field,
                      struct search_memory *memory)
{
    const bool has_texts = field->type == FIELD_TEXT || field->type == FIELD_TAG;
    *column = (struct sort_column){.cells = record_array_of(memory, sizeof(union sort_cell)),
                                   .kind = field->type == FIELD_NUMERIC      ? SORT_NUMBER
                                           : has_texts && field->is_sortable ? SORT_TEXT
                                                                             : SORT_NONE,
                                   .folds = !field->is_unnormalized};
}

void sort_column_deinit(struct sort_column *column, struct search_work *work)
{
    for (uint32_t doc = 0; column->kind == SORT_TEXT && doc < column->cells.count; doc++) {
        sort_column_clear(column, doc);
        search_charge(work, FREE_STEPS);
    }
    record_array_truncate(&column->cells, 0, work);
}

static struct sort_text *copy_text(const struct sort_column *column, struct slice text,
                                   struct search_work *work)
{
    struct sort_text *copy = NULL;
    struct buf folded = {0};
    size_t size = 0;
    size_t offset = 0;
    do {
        /* A piece does not end within a character. */
        size_t end = min_u64(offset + FOLD_BYTES, text.size);
        for (uint32_t i = 0; i < 3 && end < text.size && (text.bytes[end] & 0xc0) == 0x80; i++) {
            end++;
        }
        struct slice piece = end == offset ? text : slice_of(text.bytes + offset, end - offset);
        if (column->folds) {
            buf_clear(&folded);
            word_fold(piece, &folded);
            piece = buf_slice(&folded);
        }
        copy = search_resize(column->cells.memory, copy, copy == NULL ? 0 : sizeof(*copy) + size,
                             sizeof(*copy) + size + piece.size);
        if (piece.size > 0) {
            memcpy(copy->bytes + size, piece.bytes, piece.size);
        }
        size += piece.size;
        offset = end;
        search_charge(work, FREE_STEPS + piece.size);
    } while (offset < text.size);
    buf_deinit(&folded);
    copy->size = size;
    return copy;
}

void sort_column_set(struct sort_column *column, uint32_t doc, const struct field_values *values,
                     struct search_work *work)
{
    if (column->kind == SORT_NONE || values->count == 0) {
        return;
    }
    while (column->cells.count <= doc) {
        *(union sort_cell *)record_array_push(&column->cells) = (union sort_cell){0};
        search_charge(work, 2);
    }
    union sort_cell *cell = record_array_change(&column->cells, doc);
    if (column->kind == SORT_TEXT) {
        cell->text = copy_text(column, values->items[0].text, work);
        return;
    }
    cell->inverted_number = ~double_to_bits(values->items[0].number);
}

void sort_column_clear(struct sort_column *column, uint32_t doc)
{
    if (doc >= column->cells.count) {
        return;
    }
    union sort_cell *cell = record_array_change(&column->cells, doc);
    if (column->kind == SORT_TEXT && cell->text != NULL) {
        search_free(column->cells.memory, cell->text, sizeof(*cell->text) + cell->text->size);
    }
    cell->inverted_number = 0;
}

void sort_column_trim(struct sort_column *column, uint32_t numbers, struct search_work *work)
{
    record_array_truncate(&column->cells, min_u32(column->cells.count, numbers), work);
}

struct sort_value sort_column_get(const struct sort_column *column, uint32_t doc)
{
    const union sort_cell cell =
        doc < column->cells.count ? *(const union sort_cell *)record_array_at(&column->cells, doc)
                                  : (union sort_cell){0};
    if (cell.inverted_number == 0) {
        return (struct sort_value){.kind = SORT_NONE};
    }
    struct sort_value value = {.kind = column->kind};
    if (column->kind == SORT_TEXT) {
        value.text = slice_of(cell.text->bytes, cell.text->size);
    } else {
        const uint64_t bits = ~cell.inverted_number;
        memcpy(&value.number, &bits, sizeof(bits));
    }
    return value;
}
