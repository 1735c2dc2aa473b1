/* term_statistics.c -- see term_statistics.h. */
#include "search/terms/term_statistics.h"

#include "base/bytes.h"

enum { LENGTH_AT = 8, TERMS_AT = 16, CELLS_AT = 24, COUNT_AT = 8, CELL_BYTES = 16, CELLS_MIN = 4 };

static size_t count_cells(struct slice statistics)
{
    return statistics.size < CELLS_AT ? 0 : (statistics.size - CELLS_AT) / CELL_BYTES;
}

/* The offset of the term's cell, or of the free one for it. 0: the table is malformed. */
static size_t find_cell(struct slice statistics, uint64_t term)
{
    const size_t cells = count_cells(statistics);
    for (size_t i = 0; i < cells; i++) {
        const size_t at = CELLS_AT + (term % cells + i) % cells * CELL_BYTES;
        if (bytes_read_u64(statistics.bytes + at) == term ||
            bytes_read_u64(statistics.bytes + at + COUNT_AT) == 0) {
            return at;
        }
    }
    return 0;
}

static void create(struct buf *statistics, struct index_totals totals, size_t cells)
{
    const size_t size = CELLS_AT + cells * CELL_BYTES;
    uint8_t *bytes = memset(buf_reserve(statistics, size), 0, size);
    bytes_set_u64(bytes, totals.documents);
    bytes_set_u64(bytes + LENGTH_AT, totals.length);
    buf_commit(statistics, size);
}

void term_statistics_begin(struct buf *statistics, struct index_totals totals)
{
    create(statistics, totals, CELLS_MIN);
}

static void add_terms(struct buf *sums, struct slice statistics, struct search_work *work)
{
    for (size_t i = 0; i < count_cells(statistics); i++) {
        const uint8_t *cell = statistics.bytes + CELLS_AT + i * CELL_BYTES;
        const uint64_t term = bytes_read_u64(cell);
        const uint64_t documents = bytes_read_u64(cell + COUNT_AT);
        if (documents > 0) {
            term_statistics_put(sums, term, term_statistics_find(buf_slice(sums), term) + documents,
                                work);
        }
    }
}

void term_statistics_put(struct buf *statistics, uint64_t term, uint64_t documents,
                         struct search_work *work)
{
    uint8_t *bytes = statistics->bytes + statistics->head;
    uint8_t *cell = bytes + find_cell(buf_slice(statistics), term);
    const uint64_t terms =
        bytes_read_u64(bytes + TERMS_AT) + (bytes_read_u64(cell + COUNT_AT) == 0);
    search_charge(work, 10);
    if (documents == 0 || terms > STATISTICS_TERMS_MAX) {
        return;
    }
    bytes_set_u64(bytes + TERMS_AT, terms);
    bytes_set_u64(cell, term);
    bytes_set_u64(cell + COUNT_AT, documents);
    const size_t cells = count_cells(buf_slice(statistics));
    if (2 * terms > cells) {
        struct buf grown = {0};
        create(&grown, term_statistics_totals(buf_slice(statistics)), 2 * cells);
        add_terms(&grown, buf_slice(statistics), work);
        buf_deinit(statistics);
        *statistics = grown;
    }
}

bool term_statistics_add(struct buf *sums, struct slice statistics, struct search_work *work)
{
    const size_t cells = count_cells(statistics);
    if (cells == 0 || cells > 2 * (size_t)STATISTICS_TERMS_MAX) {
        return false;
    }
    if (buf_size(sums) == 0) {
        create(sums, (struct index_totals){0}, cells < CELLS_MIN ? CELLS_MIN : cells);
    }
    const struct index_totals own = term_statistics_totals(buf_slice(sums));
    const struct index_totals added = term_statistics_totals(statistics);
    bytes_set_u64(sums->bytes + sums->head, own.documents + added.documents);
    bytes_set_u64(sums->bytes + sums->head + LENGTH_AT, own.length + added.length);
    add_terms(sums, statistics, work);
    return true;
}

struct index_totals term_statistics_totals(struct slice statistics)
{
    if (statistics.size < CELLS_AT) {
        return (struct index_totals){0};
    }
    return (struct index_totals){bytes_read_u64(statistics.bytes),
                                 bytes_read_u64(statistics.bytes + LENGTH_AT)};
}

uint64_t term_statistics_find(struct slice statistics, uint64_t term)
{
    const size_t at = find_cell(statistics, term);
    return at == 0 ? 0 : bytes_read_u64(statistics.bytes + at + COUNT_AT);
}
