/* groups.c -- see groups.h. */
#include "search/aggregate/groups.h"

static void *take_zeroed(struct groups *groups, size_t size)
{
    void *memory = datum_store_take(&groups->store, size, groups->memory.work);
    return memory == NULL ? NULL : memset(memory, 0, size);
}

bool groups_init(struct groups *groups, const struct plan_step *step, struct search_work *work)
{
    *groups = (struct groups){.step = step, .memory = {.work = work}};
    groups->row = take_zeroed(groups, step->output_width * sizeof(*groups->row));
    groups->positions = take_zeroed(groups, step->order.count * sizeof(*groups->positions));
    return groups->row != NULL && groups->positions != NULL;
}

void groups_deinit(struct groups *groups)
{
    struct search_work *work = groups->memory.work;
    if (work != NULL) {
        reducer_memory_deinit(&groups->memory);
        row_set_deinit(&groups->set, work);
        row_list_deinit(&groups->list, work);
        datum_store_deinit(&groups->store, work);
        datum_store_deinit(&groups->scratch, work);
    }
}

/* Finds or adds the group whose keys are in groups->row. */
static struct reducer_state *find_states(struct groups *groups)
{
    struct search_work *work = groups->memory.work;
    struct row_node *node =
        row_set_add(&groups->set, NULL, groups->row + 1, groups->step->order.count, work);
    if (node != NULL && node->link == NULL && row_list_add(&groups->list, node->row, work)) {
        node->link =
            take_zeroed(groups, groups->step->reducers_count * sizeof(struct reducer_state));
    }
    return node == NULL ? NULL : node->link;
}

/* Sets the keys to the current combination, and advances it. False: that was the last one. */
static bool take_keys(struct groups *groups, const struct datum *row)
{
    const struct row_order keys = groups->step->order;
    bool has_next = false;
    for (uint32_t i = 0; i < keys.count; i++) {
        const struct datum *value = &row[keys.keys[i].column];
        struct datum *key = &groups->row[1 + i];
        *key = *value;
        if (value->kind == DATUM_ARRAY && value->array.count > 0) {
            *key = value->array.items[groups->positions[i]];
            if (!has_next) {
                groups->positions[i] = (groups->positions[i] + 1) % value->array.count;
                has_next = groups->positions[i] != 0;
            }
        } else if (value->kind == DATUM_ARRAY || value->kind == DATUM_MISSING) {
            key->kind = DATUM_NULL;
        }
    }
    return has_next;
}

bool groups_add(struct groups *groups, const struct datum *row)
{
    const struct plan_step *step = groups->step;
    for (bool has_next = true; has_next;) {
        has_next = take_keys(groups, row);
        struct reducer_state *states = find_states(groups);
        if (states == NULL ||
            !search_spend(groups->memory.work, 3 * (uint64_t)step->reducers_count)) {
            return false;
        }
        for (uint32_t i = 0; i < step->reducers_count; i++) {
            if (!reducer_add(&step->reducers[i], &states[i], row, &groups->memory)) {
                return false;
            }
        }
    }
    return true;
}

bool groups_put(struct groups *groups, struct buf *out)
{
    const struct plan_step *step = groups->step;
    bool is_good = datum_put_count(out, groups->list.count, groups->memory.work);
    for (size_t i = 0; is_good && i < groups->list.count; i++) {
        const struct row_node *node = row_node_of(groups->list.items[i].row);
        struct reducer_state *states = node->link;
        is_good = row_put(out, node->row, step->order.count, groups->memory.work);
        for (uint32_t j = 0; is_good && j < step->reducers_count; j++) {
            is_good = reducer_put(&step->reducers[j], &states[j], out, &groups->memory);
        }
    }
    return is_good;
}

bool groups_merge(struct groups *groups, struct bytes_reader *reader)
{
    const struct plan_step *step = groups->step;
    const uint64_t count = bytes_get_varint(reader);
    /* The only group of GROUPBY 0 may have no bytes. */
    reader->bad |= step->order.count == 0 && count > 1;
    bool is_good = !reader->bad;
    for (uint64_t i = 0; is_good && i < count; i++) {
        struct reducer_state *states = row_get(reader, groups->row + 1, step->order.count,
                                               &groups->scratch, groups->memory.work)
                                           ? find_states(groups)
                                           : NULL;
        is_good = states != NULL;
        for (uint32_t j = 0; is_good && j < step->reducers_count; j++) {
            is_good = reducer_merge(&step->reducers[j], &states[j], reader, &groups->memory);
        }
    }
    return is_good;
}

bool groups_sort(struct groups *groups)
{
    const uint32_t count = groups->step->order.count;
    struct row_key *keys = take_zeroed(groups, count * sizeof(*keys));
    for (uint32_t i = 0; keys != NULL && i < count; i++) {
        keys[i].column = i;
    }
    return keys != NULL &&
           row_list_sort(&groups->list, (struct row_order){keys, count}, groups->memory.work);
}

struct datum *groups_finish(struct groups *groups, size_t position)
{
    const struct plan_step *step = groups->step;
    const struct row_node *node = row_node_of(groups->list.items[position].row);
    struct reducer_state *states = node->link;
    struct datum *results = groups->row + 1 + step->order.count;
    memcpy(groups->row + 1, node->row, step->order.count * sizeof(*results));
    for (uint32_t i = 0; i < step->reducers_count; i++) {
        if (!reducer_finish(&step->reducers[i], &states[i], &results[i], &groups->memory)) {
            return NULL;
        }
    }
    return search_spend(groups->memory.work, 10 + 5 * step->output_width) ? groups->row : NULL;
}
