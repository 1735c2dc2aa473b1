/* key_routes.c -- see key_routes.h. */
#include "command/search/key_routes.h"

#include "base/mem.h"
#include "base/sort.h"

void key_routes_deinit(struct key_routes *routes)
{
    routes->tree.memory = &routes->memory;
    term_tree_deinit(&routes->tree, &(struct search_work){0});
}

static size_t count_common_bytes(struct slice a, struct slice b)
{
    size_t count = 0;
    while (count < a.size && count < b.size && a.bytes[count] == b.bytes[count]) {
        count++;
    }
    return count;
}

static int compare_prefixes(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* A prefix that begins with another one is left out, so that no key finds the index twice. */
uint32_t key_routes_add(struct key_routes *routes, struct text_list prefixes,
                        struct live_index *index)
{
    const size_t bytes = prefixes.count * sizeof(struct slice);
    struct slice *sorted = memcpy(mem_alloc(bytes), prefixes.items, bytes);
    sort_stable(sorted, prefixes.count, sizeof(*sorted), compare_prefixes);
    routes->tree.memory = &routes->memory;
    routes->last_number++;
    struct search_work work = {0};
    struct term_cursor cursor = term_cursor_of(&routes->tree, &work);
    for (uint32_t i = 0, added = 0; i < prefixes.count; i++) {
        if (i == 0 || count_common_bytes(sorted[added], sorted[i]) < sorted[added].size) {
            added = i;
            term_tree_insert(&routes->tree, &cursor,
                             (struct term_key){sorted[i], routes->last_number},
                             slice_of((const void *)&index, sizeof(void *)));
        }
    }
    mem_free(sorted);
    return routes->last_number;
}

void key_routes_remove(struct key_routes *routes, struct text_list prefixes, uint32_t number)
{
    struct search_work work = {0};
    for (uint32_t i = 0; i < prefixes.count; i++) {
        struct term_cursor cursor = term_cursor_of(&routes->tree, &work);
        if (term_cursor_floor(&cursor, (struct term_key){prefixes.items[i], number}) &&
            cursor.key.number == number && term_cursor_has_text(&cursor, prefixes.items[i])) {
            term_tree_remove(&routes->tree, &cursor);
        }
    }
}

/* The longest prefix of a key is the last text up to the key, or a prefix of what the two share. */
void key_routes_visit(const struct key_routes *routes, struct slice key, route_visitor *visit,
                      void *context)
{
    struct search_work work = {0};
    struct term_cursor cursor = term_cursor_of(&routes->tree, &work);
    for (struct term_key last = {key, UINT32_MAX}; term_cursor_floor(&cursor, last);) {
        const size_t common = count_common_bytes(cursor.key.text, key);
        last = (struct term_key){slice_of(key.bytes, common), UINT32_MAX};
        if (common == cursor.key.text.size) {
            struct live_index *index;
            memcpy((void *)&index, cursor.value.bytes, sizeof(void *));
            visit(context, index);
            last.number = cursor.key.number - 1;
        }
    }
}
