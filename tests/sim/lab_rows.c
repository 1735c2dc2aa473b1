/* lab_rows.c -- see lab_rows.h. */
#include "sim/lab_rows.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/resources/loads.h"
#include "sim/lab.h"

bool lab_rows_are_drawn;
bool lab_rows_are_quick;

struct lab_row {
    uint64_t number;
    uint64_t due_ms;
    struct row_name name;
    struct blob *key;
};

uint64_t lab_rows_start(struct lab_node *node)
{
    struct lab_rows *rows = &node->rows;
    const struct lab *lab = node->lab;
    prng_init(&rows->prng, hash_mix(lab->options.seed + lab->now_ms, node->number));
    rows->blocking_reads = 0;
    if (lab_rows_are_drawn) {
        /* One node in three drops all that it can, and one in six drops nothing. */
        const uint64_t kind = prng_below(&rows->prng, 6);
        rows->value_bytes_max = kind < 2 ? 1 : kind < 5 ? 2 + prng_below(&rows->prng, 20000) : 0;
        rows->delay_ms = prng_below(&rows->prng, 4) == 0 ? prng_below(&rows->prng, 20) : 0;
    }
    return rows->value_bytes_max;
}

void lab_rows_order(void *context, uint64_t number, const struct row_name *name, bool is_urgent)
{
    struct lab_node *node = context;
    struct lab_rows *rows = &node->rows;
    (void)is_urgent;
    rows->pending = mem_grow(rows->pending, rows->count, &rows->capacity, sizeof(*rows->pending));
    struct lab_row *row = &rows->pending[rows->count++];
    const uint64_t delay_ms = (lab_rows_are_quick ? 0 : rows->delay_ms) +
                              prng_below(&rows->prng, node->state.delay_ms_max + 1);
    *row = (struct lab_row){number, node->lab->now_ms + delay_ms, *name, blob_copy(name->key)};
    row->name.key = blob_slice(row->key);
}

static bool find(const struct lab_node *node, const struct row_name *name, struct buf *value)
{
    if (name->parts_slot != 0) {
        lab_image_read_slot(&node->state.saved, name, value);
        return buf_size(value) > 0;
    }
    struct state_row row = {.slot = name->slot, .key = name->key};
    const bool is_found = lab_image_find(&node->state.saved, &row);
    buf_append_slice(value, row.value);
    return is_found && row.modified_index == name->modified_index && row.type == name->type;
}

void lab_rows_read(void *context, const struct row_name *name, struct buf *out)
{
    struct lab_node *node = context;
    const struct replica *replica = node->replica;
    const uint64_t blocking_reads = replica == NULL ? 0 : replica->loads->blocking_reads;
    const bool is_new = blocking_reads > node->rows.blocking_reads;
    node->rows.blocking_reads = blocking_reads;
    if (is_new && replica->is_in_turn) {
        lab_fail(node->lab, "node %u has blocked its event loop to read %.*s", node->number + 1,
                 (int)name->key.size, (const char *)name->key.bytes);
    }
    const bool is_found = find(node, name, out);
    ASSERT(is_found);
}

uint64_t lab_rows_due_ms(const struct lab_rows *rows)
{
    uint64_t due_ms = UINT64_MAX;
    for (uint32_t i = 0; i < rows->count; i++) {
        due_ms = min_u64(due_ms, rows->pending[i].due_ms);
    }
    return due_ms;
}

bool lab_rows_complete(struct lab_node *node)
{
    struct lab_rows *rows = &node->rows;
    for (uint32_t i = rows->count; i-- > 0;) {
        const struct lab_row row = rows->pending[i];
        if (row.due_ms > node->lab->now_ms) {
            continue;
        }
        rows->pending[i] = rows->pending[--rows->count];
        struct buf bytes = {0};
        /* A node whose crash is planned anyway may end this way instead. */
        const bool is_damaged = node->state.crash_at != 0 && prng_below(&rows->prng, 2) == 0;
        const bool is_read = find(node, &row.name, &bytes) && !is_damaged;
        const struct slice value = buf_slice(&bytes);
        const enum result result =
            replica_on_row_read(node->replica, row.number, is_read ? &value : NULL);
        if (result != RESULT_OK && !is_damaged) {
            lab_fail(node->lab, "node %u has dropped the value of %.*s, which its files lack",
                     node->number + 1, (int)row.name.key.size, (const char *)row.name.key.bytes);
        }
        blob_release(row.key);
        buf_deinit(&bytes);
        if (result != RESULT_OK) {
            return false;
        }
    }
    return true;
}

void lab_rows_forget(struct lab_rows *rows)
{
    while (rows->count > 0) {
        blob_release(rows->pending[--rows->count].key);
    }
    mem_free(rows->pending);
    rows->pending = NULL;
    rows->capacity = 0;
}
