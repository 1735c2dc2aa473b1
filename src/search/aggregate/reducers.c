/* reducers.c -- see reducers.h. */
#include "search/aggregate/reducers.h"

#include <math.h>

#include "base/min_max.h"

/* The columns of a candidate. Ties go to the earlier row. */
enum { CANDIDATE_BY, CANDIDATE_ORDER, CANDIDATE_VALUE, CANDIDATE_WIDTH };

enum { STATE_NUMBERS = 4 };

static const struct row_key ascending[] = {{CANDIDATE_BY, false}, {CANDIDATE_ORDER, false}};
static const struct row_key descending[] = {{CANDIDATE_BY, true}, {CANDIDATE_ORDER, false}};

void reducer_memory_deinit(struct reducer_memory *memory)
{
    row_set_deinit(&memory->distinct, memory->work);
    datum_store_deinit(&memory->kept, memory->work);
    datum_store_deinit(&memory->scratch, memory->work);
    row_list_deinit(&memory->sorted, memory->work);
}

static bool keeps_numbers(const struct reducer *reducer)
{
    return reducer->kind <= REDUCER_MAX;
}

/* Of the rows that it keeps. */
static uint32_t width_of(const struct reducer *reducer)
{
    return reducer->kind >= REDUCER_FIRST_VALUE ? CANDIDATE_WIDTH : 1;
}

static struct row_order order_of(const struct reducer *reducer)
{
    return (struct row_order){reducer->by.is_descending ? descending : ascending,
                              min_u32(width_of(reducer), 2)};
}

/* ---- Numbers ----
 *
 * Sums keep their rounding errors (Knuth's TwoSum). They are exact while they fit in 106 bits, and
 * then do not depend on the order of the rows or on the number of shards.
 */

static void add_to(struct long_sum *sum, double x)
{
    const double high = sum->high + x;
    if (isfinite(high)) {
        const double taken = high - sum->high;
        sum->low += (sum->high - (high - taken)) + (x - taken);
    }
    sum->high = high;
}

static void add_product(struct long_sum *sum, double a, double b)
{
    const double product = a * b;
    add_to(sum, product);
    if (isfinite(product)) {
        add_to(sum, fma(a, b, -product));
    }
}

static void add_extreme(const struct reducer *reducer, struct reducer_state *state, double x)
{
    if (state->count == 0 ||
        (reducer->kind == REDUCER_MIN ? x < state->sum.high : x > state->sum.high)) {
        state->sum.high = x;
    }
}

static void add_number(const struct reducer *reducer, struct reducer_state *state, double x)
{
    if (reducer->kind < REDUCER_MIN) {
        add_to(&state->sum, x);
    } else if (isnan(x)) {
        return;
    } else {
        add_extreme(reducer, state, x);
    }
    if (reducer->kind == REDUCER_STDDEV) {
        add_product(&state->squares, x, x);
    }
    state->count++;
}

/* Of a sample. The subtraction cancels many bits, so it is made with long sums too. */
static double deviation_of(const struct reducer_state *state)
{
    if (state->count < 2) {
        return 0;
    }
    const double count = (double)state->count;
    struct long_sum spread = {0};
    add_product(&spread, count, state->squares.high);
    add_product(&spread, -state->sum.high, state->sum.high);
    add_product(&spread, count, state->squares.low);
    add_product(&spread, -2 * state->sum.high, state->sum.low);
    add_product(&spread, -state->sum.low, state->sum.low);
    const double variance = (spread.high + spread.low) / (count * (count - 1));
    return variance < 0 ? 0 : sqrt(variance);
}

static double number_of(const struct reducer *reducer, const struct reducer_state *state)
{
    const double sum = state->sum.high + state->sum.low;
    if (reducer->kind >= REDUCER_MIN && state->count == 0) {
        return reducer->kind == REDUCER_MIN ? INFINITY : -INFINITY;
    }
    if (reducer->kind == REDUCER_SUM && reducer->has_no_empty_sum && state->count == 0) {
        return NAN;
    }
    return reducer->kind == REDUCER_COUNT    ? (double)state->count
           : reducer->kind == REDUCER_AVG    ? sum / (double)state->count
           : reducer->kind == REDUCER_STDDEV ? deviation_of(state)
                                             : sum;
}

static uint32_t numbers_count(const struct reducer *reducer)
{
    return reducer->kind == REDUCER_COUNT ? 0 : reducer->kind == REDUCER_STDDEV ? STATE_NUMBERS : 2;
}

static bool merge_numbers(const struct reducer *reducer, struct reducer_state *state,
                          uint64_t count, struct bytes_reader *reader,
                          struct reducer_memory *memory)
{
    struct datum numbers[STATE_NUMBERS];
    if (!row_get(reader, numbers, numbers_count(reducer), &memory->scratch, memory->work)) {
        return false;
    }
    for (uint32_t i = 0; i < numbers_count(reducer); i++) {
        if (numbers[i].kind != DATUM_NUMBER) {
            reader->bad = true;
        } else if (reducer->kind < REDUCER_MIN) {
            add_to(i < 2 ? &state->sum : &state->squares, numbers[i].number);
        } else if (i == 0 && count > 0) {
            add_extreme(reducer, state, numbers[0].number);
        }
    }
    state->count += count;
    return !reader->bad;
}

/* ---- Values and candidates ---- */

static void link_node(struct reducer_state *state, struct row_node *node)
{
    node->link = state->values;
    state->values = node;
    state->count++;
}

static bool sort_values(const struct reducer *reducer, const struct reducer_state *state,
                        struct reducer_memory *memory)
{
    memory->sorted.count = 0;
    for (struct row_node *node = state->values; node != NULL; node = node->link) {
        if (!row_list_add(&memory->sorted, node->row, memory->work)) {
            return false;
        }
    }
    return row_list_sort(&memory->sorted, order_of(reducer), memory->work);
}

/* Few candidates pass the last one, because their order is random. So their memory is not reused.
 */
static bool trim_sample(const struct reducer *reducer, struct reducer_state *state,
                        struct reducer_memory *memory)
{
    if (reducer->kind != REDUCER_RANDOM_SAMPLE || state->count <= reducer->sample_size) {
        return true;
    }
    if (!sort_values(reducer, state, memory)) {
        return false;
    }
    state->values = NULL;
    state->count = 0;
    for (uint32_t i = 0; i < reducer->sample_size; i++) {
        link_node(state, row_node_of(memory->sorted.items[i].row));
        state->last = state->values->row;
    }
    return true;
}

static bool replace_first(struct reducer_state *state, const struct datum *row,
                          struct reducer_memory *memory)
{
    const size_t size = datum_copy_bytes(row, CANDIDATE_WIDTH, memory->work);
    if (size > state->capacity) {
        state->capacity = max_u64(size, 2 * state->capacity);
        state->values =
            datum_store_take(&memory->kept, sizeof(*state->values) + state->capacity, memory->work);
        if (state->values == NULL) {
            return false;
        }
    }
    state->values->link = NULL;
    state->last = datum_copy(state->values->row, row, CANDIDATE_WIDTH, memory->work);
    state->count = 1;
    return true;
}

/* Takes a value or a candidate, from a row or from another shard's state. */
static bool keep(const struct reducer *reducer, struct reducer_state *state,
                 const struct datum *row, struct reducer_memory *memory)
{
    if (state->last != NULL &&
        rows_compare(row, state->last, order_of(reducer), memory->work) > 0) {
        return true;
    }
    if (reducer->kind == REDUCER_FIRST_VALUE) {
        return replace_first(state, row, memory);
    }
    const bool is_distinct = reducer->kind != REDUCER_QUANTILE && width_of(reducer) == 1;
    const size_t known = memory->distinct.count;
    struct row_node *node =
        is_distinct ? row_set_add(&memory->distinct, state, row, 1, memory->work)
                    : row_node_create(&memory->kept, row, width_of(reducer), memory->work);
    if (node != NULL && (!is_distinct || memory->distinct.count > known)) {
        link_node(state, node);
    }
    return node != NULL &&
           (state->count / 2 < reducer->sample_size || trim_sample(reducer, state, memory));
}

static bool add_value(const struct reducer *reducer, struct reducer_state *state,
                      const struct datum *value, struct reducer_memory *memory)
{
    enum { HASH_BYTES = 8 };
    if (reducer->kind <= REDUCER_QUANTILE) {
        struct datum number = datum_of_number(0);
        if (!datum_to_operand(value, &number.number, memory->work)) {
            return true;
        }
        if (reducer->kind == REDUCER_QUANTILE) {
            return keep(reducer, state, &number, memory);
        }
        add_number(reducer, state, number.number);
        return true;
    }
    if (reducer->kind == REDUCER_COUNT_DISTINCTISH && value->kind == DATUM_TEXT &&
        value->text.size > HASH_BYTES) {
        uint8_t bytes[HASH_BYTES];
        bytes_set_u64(bytes, datum_hash(0, value, memory->work));
        const struct datum hash = datum_of_text(slice_of(bytes, sizeof(bytes)));
        return keep(reducer, state, &hash, memory);
    }
    return value->kind <= DATUM_NULL || keep(reducer, state, value, memory);
}

static bool add_candidate(const struct reducer *reducer, struct reducer_state *state,
                          const struct datum *row, struct reducer_memory *memory)
{
    struct datum candidate[CANDIDATE_WIDTH] = {row[reducer->by.column], row[0],
                                               row[reducer->column]};
    if (reducer->kind == REDUCER_RANDOM_SAMPLE) {
        if (candidate[CANDIDATE_VALUE].kind == DATUM_MISSING || reducer->sample_size == 0) {
            return true;
        }
        /* The rows with the lowest hashes are a uniform sample, which all nodes agree on. */
        candidate[CANDIDATE_BY] =
            datum_of_number((double)(datum_hash(0, &row[0], memory->work) >> 11));
    } else if (candidate[CANDIDATE_BY].kind == DATUM_NULL) {
        candidate[CANDIDATE_BY].kind = DATUM_MISSING;
    }
    return keep(reducer, state, candidate, memory);
}

bool reducer_add(const struct reducer *reducer, struct reducer_state *state,
                 const struct datum *row, struct reducer_memory *memory)
{
    if (reducer->kind == REDUCER_COUNT) {
        state->count++;
        return true;
    }
    if (width_of(reducer) == CANDIDATE_WIDTH) {
        return add_candidate(reducer, state, row, memory);
    }
    const struct datum *value = &row[reducer->column];
    const bool takes_items = reducer->kind == REDUCER_STDDEV || reducer->kind == REDUCER_QUANTILE ||
                             reducer->kind == REDUCER_TOLIST;
    if (value->kind != DATUM_ARRAY || !takes_items) {
        return add_value(reducer, state, value, memory);
    }
    for (uint32_t i = 0; i < value->array.count; i++) {
        if (!add_value(reducer, state, &value->array.items[i], memory) ||
            !search_spend(memory->work, 4)) {
            return false;
        }
    }
    return true;
}

bool reducer_put(const struct reducer *reducer, struct reducer_state *state, struct buf *out,
                 struct reducer_memory *memory)
{
    if (!trim_sample(reducer, state, memory) || !datum_put_count(out, state->count, memory->work)) {
        return false;
    }
    if (keeps_numbers(reducer)) {
        const struct datum numbers[STATE_NUMBERS] = {
            datum_of_number(state->sum.high), datum_of_number(state->sum.low),
            datum_of_number(state->squares.high), datum_of_number(state->squares.low)};
        return row_put(out, numbers, numbers_count(reducer), memory->work);
    }
    for (const struct row_node *node = state->values; node != NULL; node = node->link) {
        if (!row_put(out, node->row, width_of(reducer), memory->work)) {
            return false;
        }
    }
    return true;
}

bool reducer_merge(const struct reducer *reducer, struct reducer_state *state,
                   struct bytes_reader *reader, struct reducer_memory *memory)
{
    const uint64_t count = bytes_get_varint(reader);
    if (keeps_numbers(reducer)) {
        return merge_numbers(reducer, state, count, reader, memory);
    }
    for (uint64_t i = 0; i < count; i++) {
        struct datum row[CANDIDATE_WIDTH];
        if (!row_get(reader, row, width_of(reducer), &memory->scratch, memory->work) ||
            !keep(reducer, state, row, memory)) {
            return false;
        }
    }
    return !reader->bad;
}

bool reducer_finish(const struct reducer *reducer, struct reducer_state *state, struct datum *out,
                    struct reducer_memory *memory)
{
    if (keeps_numbers(reducer)) {
        *out = datum_of_number(number_of(reducer, state));
        return true;
    }
    if (reducer->kind == REDUCER_COUNT_DISTINCT || reducer->kind == REDUCER_COUNT_DISTINCTISH) {
        *out = datum_of_number((double)state->count);
        return true;
    }
    if (reducer->kind == REDUCER_FIRST_VALUE) {
        const bool has_value =
            state->last != NULL && state->last[CANDIDATE_VALUE].kind != DATUM_MISSING;
        *out = has_value ? state->last[CANDIDATE_VALUE] : (struct datum){.kind = DATUM_NULL};
        return true;
    }
    if (!trim_sample(reducer, state, memory) || !sort_values(reducer, state, memory)) {
        return false;
    }
    const struct row_list *sorted = &memory->sorted;
    if (reducer->kind == REDUCER_QUANTILE) {
        const uint64_t rank = (uint64_t)ceil(reducer->quantile * (double)sorted->count);
        *out = sorted->count == 0 ? datum_of_number(NAN) : *sorted->items[minus_u64(rank, 1)].row;
        return true;
    }
    struct datum *items =
        datum_store_take(&memory->kept, sorted->count * sizeof(*items), memory->work);
    for (size_t i = 0; items != NULL && i < sorted->count; i++) {
        items[i] = sorted->items[i].row[width_of(reducer) - 1];
        search_charge(memory->work, 8);
    }
    *out = datum_of_array(items, (uint32_t)sorted->count);
    return items != NULL;
}
