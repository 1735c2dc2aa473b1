/* rows.c -- see rows.h. */
#include "search/aggregate/rows.h"

#include "base/min_max.h"

int rows_compare(const struct datum *a, const struct datum *b, struct row_order order,
                 struct search_work *work)
{
    for (uint32_t i = 0; i < order.count; i++) {
        const struct datum *x = &a[order.keys[i].column];
        const struct datum *y = &b[order.keys[i].column];
        const int result = datum_compare(x, y, work);
        if (result != 0) {
            return order.keys[i].is_descending || x->kind == DATUM_MISSING ||
                           y->kind == DATUM_MISSING
                       ? -result
                       : result;
        }
    }
    return 0;
}

bool row_put(struct buf *out, const struct datum *row, uint32_t width, struct search_work *work)
{
    for (uint32_t i = 0; i < width; i++) {
        if (!datum_put(out, &row[i], work)) {
            return false;
        }
    }
    return true;
}

bool row_get(struct bytes_reader *reader, struct datum *row, uint32_t width,
             struct datum_store *store, struct search_work *work)
{
    datum_store_clear(store);
    for (uint32_t i = 0; i < width; i++) {
        if (!datum_get(reader, &row[i], store, work)) {
            return false;
        }
    }
    return true;
}

/* ---- Lists ---- */

/* The second half of the items is the space that sorting needs. */
static size_t list_bytes(size_t capacity)
{
    return 2 * capacity * sizeof(struct ranked_row);
}

bool row_list_add(struct row_list *list, struct datum *row, struct search_work *work)
{
    if (list->count == list->capacity) {
        const size_t capacity = list->capacity + list->capacity / 2 + 16;
        struct ranked_row *items =
            datum_block_grow(list->items, list_bytes(list->capacity), list_bytes(capacity), work);
        if (items == NULL) {
            return false;
        }
        *list = (struct row_list){items, list->count, capacity};
    }
    list->items[list->count++].row = row;
    return search_spend(work, 2);
}

void row_list_deinit(struct row_list *list, struct search_work *work)
{
    datum_block_free(list->items, list_bytes(list->capacity), work);
    *list = (struct row_list){0};
}

/* Keys tend to share a prefix, which would make their ranks equal. */
static size_t find_common_prefix(const struct row_list *list, uint32_t column,
                                 struct search_work *work)
{
    const struct datum *first = &list->items[0].row[column];
    size_t size = 256;
    for (size_t i = 0; i < list->count && size > 0; i++) {
        const struct datum *value = &list->items[i].row[column];
        const size_t most = value->kind == DATUM_TEXT ? min_u64(size, value->text.size) : 0;
        size = 0;
        while (size < most && value->text.bytes[size] == first->text.bytes[size]) {
            size++;
        }
        search_charge(work, 4 + size);
    }
    return size;
}

static void rank_rows(struct row_list *list, struct row_key key, struct search_work *work)
{
    const size_t prefix = find_common_prefix(list, key.column, work);
    for (size_t i = 0; i < list->count; i++) {
        struct datum value = list->items[i].row[key.column];
        if (prefix > 0) {
            value.text = slice_of(value.text.bytes + prefix, value.text.size - prefix);
        }
        list->items[i].rank = value.kind == DATUM_MISSING
                                  ? UINT64_MAX
                                  : datum_rank(&value) ^ (key.is_descending ? INT64_MAX : 0);
        search_charge(work, 6);
    }
}

static bool precedes(const struct ranked_row *a, const struct ranked_row *b, struct row_order order,
                     struct search_work *work)
{
    return a->rank != b->rank ? a->rank < b->rank : rows_compare(a->row, b->row, order, work) < 0;
}

/* A merge sort, which is linear for rows that are in order already. */
static bool sort(struct ranked_row *items, size_t count, struct ranked_row *spare,
                 struct row_order order, struct search_work *work)
{
    const size_t half = count / 2;
    if (half == 0) {
        return true;
    }
    if (!sort(items, half, spare, order, work) ||
        !sort(items + half, count - half, spare, order, work) || !search_spend(work, 2)) {
        return false;
    }
    if (!precedes(&items[half], &items[half - 1], order, work)) {
        return true;
    }
    for (size_t i = 0; i < half; i++) {
        spare[i] = items[i];
        search_charge(work, 1);
    }
    for (size_t left = 0, right = half, to = 0; left < half; to++) {
        const bool takes_right =
            right < count && precedes(&items[right], &spare[left], order, work);
        items[to] = *(takes_right ? &items[right] : &spare[left]);
        right += takes_right;
        left += !takes_right;
        if (!search_spend(work, 2)) {
            return false;
        }
    }
    return true;
}

bool row_list_sort(struct row_list *list, struct row_order order, struct search_work *work)
{
    if (list->count < 2) {
        return true;
    }
    rank_rows(list, order.keys[0], work);
    return sort(list->items, list->count, list->items + list->capacity, order, work);
}

/* ---- The first rows ---- */

static struct datum *copy_row(struct datum_store *store, const struct datum *row, uint32_t width,
                              struct search_work *work)
{
    void *memory = datum_store_take(store, datum_copy_bytes(row, width, work), work);
    return memory == NULL ? NULL : datum_copy(memory, row, width, work);
}

bool top_rows_settle(struct top_rows *top, struct search_work *work)
{
    const bool is_good = row_list_sort(&top->list, top->order, work);
    top->list.count = min_u64(top->list.count, top->wanted);
    return is_good;
}

/* Frees the rows that can no longer be among the first. */
static bool compact(struct top_rows *top, struct search_work *work)
{
    struct datum_store former = top->store;
    top->store = (struct datum_store){0};
    bool is_good = top_rows_settle(top, work);
    for (size_t i = 0; is_good && i < top->list.count; i++) {
        struct ranked_row *item = &top->list.items[i];
        top->last = item->row = copy_row(&top->store, item->row, top->width, work);
        is_good = item->row != NULL;
    }
    datum_store_deinit(&former, work);
    return is_good;
}

bool top_rows_offer(struct top_rows *top, const struct datum *row, struct search_work *work)
{
    enum { SURPLUS_MIN = 8 };
    top->offered++;
    if (top->wanted == 0 ||
        (top->last != NULL && rows_compare(row, top->last, top->order, work) >= 0)) {
        return search_spend(work, 1);
    }
    struct datum *copy = copy_row(&top->store, row, top->width, work);
    return copy != NULL && row_list_add(&top->list, copy, work) &&
           (minus_u64(top->list.count, SURPLUS_MIN) / 2 < top->wanted || compact(top, work));
}

void top_rows_deinit(struct top_rows *top, struct search_work *work)
{
    row_list_deinit(&top->list, work);
    datum_store_deinit(&top->store, work);
}

/* ---- Sets ---- */

struct row_slot {
    uint64_t hash;
    struct row_node *node; /* NULL: the slot is free */
};

struct row_node *row_node_create(struct datum_store *store, const struct datum *row, uint32_t width,
                                 struct search_work *work)
{
    struct row_node *node =
        datum_store_take(store, sizeof(*node) + datum_copy_bytes(row, width, work), work);
    if (node != NULL) {
        *node = (struct row_node){0};
        (void)datum_copy(node->row, row, width, work);
    }
    return node;
}

static bool grow_set(struct row_set *set, struct search_work *work)
{
    const size_t capacity = max_u64(16, 2 * set->capacity);
    struct row_slot *slots = datum_block_grow(NULL, 0, capacity * sizeof(*slots), work);
    if (slots == NULL) {
        return false;
    }
    for (size_t i = 0; i < capacity; i++) {
        slots[i] = (struct row_slot){0};
        search_charge(work, 2);
    }
    for (size_t i = 0; i < set->capacity; i++) {
        if (set->slots[i].node != NULL) {
            size_t at = set->slots[i].hash & (capacity - 1);
            for (; slots[at].node != NULL; at = (at + 1) & (capacity - 1)) {
                search_charge(work, 1);
            }
            slots[at] = set->slots[i];
        }
        search_charge(work, 2);
    }
    datum_block_free(set->slots, set->capacity * sizeof(*slots), work);
    set->slots = slots;
    set->capacity = capacity;
    return true;
}

struct row_node *row_set_add(struct row_set *set, const void *scope, const struct datum *row,
                             uint32_t width, struct search_work *work)
{
    if (2 * set->count >= set->capacity && !grow_set(set, work)) {
        return NULL;
    }
    /* No result depends on the positions in the table, so an address may be hashed. */
    const struct datum values = datum_of_array(row, width);
    const uint64_t hash = datum_hash((uintptr_t)scope, &values, work);
    for (size_t at = hash; search_spend(work, 8); at++) {
        struct row_slot *slot = &set->slots[at & (set->capacity - 1)];
        if (slot->node == NULL) {
            *slot = (struct row_slot){hash, row_node_create(&set->store, row, width, work)};
            if (slot->node != NULL) {
                slot->node->scope = scope;
                set->count++;
            }
            return slot->node;
        }
        const struct datum known = datum_of_array(slot->node->row, width);
        if (slot->hash == hash && slot->node->scope == scope &&
            datum_compare(&known, &values, work) == 0) {
            return slot->node;
        }
    }
    return NULL;
}

void row_set_deinit(struct row_set *set, struct search_work *work)
{
    datum_block_free(set->slots, set->capacity * sizeof(*set->slots), work);
    datum_store_deinit(&set->store, work);
    *set = (struct row_set){0};
}
