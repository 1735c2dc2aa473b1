/* part_cache.c -- see part_cache.h. */
#include "kv/part_cache.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "kv/container_parts.h"

enum {
    RUN_BYTES_MAX = 256 * 1024,
    AHEAD_BYTES_MAX = 1024 * 1024,
    UNREAD_BYTES_MIN = 64 * 1024,
    UNREAD_MS_MAX = 10 * 1000,
    /* These divide the memory for values. */
    UNREAD_DIVISOR = 2,
    AHEAD_DIVISOR = 16,
    USED_DIVISOR = 16,
    BORROWED_PAGES = 4,
    STEP_PAGES = 64,
};

/* The name of a page in the table. That of a run has all four numbers. */
struct page_name {
    uint64_t slot;
    uint64_t first;
    uint64_t index; /* A type may give the number of a removed part to a new one. */
    uint64_t last;
};
#define PAGE_NAME_BYTES offsetof(struct page_name, last)

/* One load. */
struct run {
    struct container_parts *parts;
    struct list link;  /* among those of the container */
    struct list pages; /* that wait for it, in order */
    struct row_name name;
    uint64_t bytes;
    struct name_entry entry;
};

struct page {
    struct list link;       /* among those of the container */
    struct list place;      /* in a page_list or a run */
    struct page_list *list; /* NULL: it waits for its run */
    struct run *run;
    uint64_t number;
    uint64_t modified_index;
    void *cell;
    size_t cell_bytes;
    uint64_t streak_bytes; /* of the first reader that used it */
    int64_t since_ms;
    struct name_entry entry;
};

static struct part_cache *cache_of(const struct container_parts *parts)
{
    return &parts->shared->cache;
}

static uint32_t count_of(const struct container_parts *parts)
{
    return parts->type->parts->cold->count(&parts->container->head);
}

static struct part_facts facts_of(const struct container_parts *parts, uint32_t position)
{
    return parts->type->parts->cold->facts(&parts->container->head, position);
}

/* ---- Pages ---- */

static struct page *find_page(const struct container_parts *parts, struct part_facts part)
{
    const struct name_table *table = &cache_of(parts)->table;
    const struct page_name name = {parts->slot, part.number, part.modified_index, 0};
    return NAME_OWNER(
        name_table_find(table, name_table_key(table, 0, slice_of(&name, PAGE_NAME_BYTES))),
        struct page);
}

static uint64_t page_memory(const struct page *page)
{
    return sizeof(*page) + PAGE_NAME_BYTES + cell_size(page->cell_bytes);
}

/* Moves a page to the end of a list, or out of all lists for NULL. */
static void move_page(const struct part_cache *cache, struct page *page, struct page_list *list)
{
    list_remove(&page->place);
    if (page->list != NULL) {
        page->list->count--;
        page->list->bytes -= page_memory(page);
    }
    page->list = list;
    page->since_ms = cache->now_ms;
    if (list != NULL) {
        list_push_back(&list->pages, &page->place);
        list->count++;
        list->bytes += page_memory(page);
    }
}

static void free_page(struct part_cache *cache, struct page *page)
{
    move_page(cache, page, NULL);
    list_remove(&page->link);
    name_table_remove(&cache->table, &page->entry);
    if (page->cell != NULL) {
        cell_free(page->cell, page->cell_bytes);
    }
    mem_free(page);
}

static struct page *oldest_of(const struct page_list *list)
{
    return LIST_MEMBER(list->pages.next, struct page, place);
}

static bool has_too_many_used(const struct part_cache *cache)
{
    return cache->used.bytes > max_u64(cache->values_bytes_max / USED_DIVISOR,
                                       minus_u64(cache->spare_bytes, cache->unread.bytes));
}

static uint64_t unread_bytes_max(const struct part_cache *cache)
{
    return max_u64(cache->values_bytes_max / UNREAD_DIVISOR, UNREAD_BYTES_MIN);
}

bool part_cache_shrink(struct part_cache *cache)
{
    struct page_list *unread = &cache->unread;
    for (uint32_t i = 0; i < STEP_PAGES; i++) {
        if (has_too_many_used(cache)) {
            free_page(cache, oldest_of(&cache->used));
        } else if ((unread->count > 1 && unread->bytes > unread_bytes_max(cache)) ||
                   (unread->count > 0 &&
                    cache->now_ms - oldest_of(unread)->since_ms > UNREAD_MS_MAX)) {
            move_page(cache, oldest_of(unread), &cache->used);
        } else {
            return false;
        }
    }
    return true;
}

/* ---- Runs ---- */

static struct name_key key_of_run(const struct part_cache *cache, const struct row_name *name,
                                  struct page_name *out)
{
    *out =
        (struct page_name){name->parts_slot, name->first_part, name->parts_index, name->last_part};
    return name_table_key(&cache->table, 0, slice_of(out, sizeof(*out)));
}

static void free_run(struct part_cache *cache, struct run *run)
{
    while (!list_is_empty(&run->pages)) {
        free_page(cache, LIST_MEMBER(run->pages.next, struct page, place));
    }
    list_remove(&run->link);
    name_table_remove(&cache->table, &run->entry);
    mem_free(run);
}

static struct row_name name_part(uint32_t slot, struct part_facts part)
{
    return (struct row_name){.slot = slot,
                             .type = STATE_ROW_PART,
                             .modified_index = part.modified_index,
                             .parts_slot = slot,
                             .parts_index = part.modified_index,
                             .first_part = part.number,
                             .last_part = part.number};
}

/* Names the cold part at first and those after it that have no page either. *end is a limit at
 * first, and becomes the position after the run. */
static struct row_name plan_run(const struct container_parts *parts, uint32_t first, uint32_t *end,
                                uint64_t *bytes)
{
    struct row_name name = name_part(parts->slot, facts_of(parts, first));
    uint32_t position = first;
    for (*bytes = 0; position < *end && *bytes < RUN_BYTES_MAX; position++) {
        const struct part_facts part = facts_of(parts, position);
        if (!part.is_cold || find_page(parts, part) != NULL) {
            break;
        }
        name.last_part = part.number;
        name.modified_index = min_u64(name.modified_index, part.modified_index);
        name.parts_index = max_u64(name.parts_index, part.modified_index);
        *bytes += part.bytes;
    }
    *end = position;
    return name;
}

static struct run *add_run(struct container_parts *parts, const struct row_name *name,
                           uint64_t bytes, uint32_t first, uint32_t end)
{
    struct part_cache *cache = cache_of(parts);
    struct page_name text;
    const struct name_key key = key_of_run(cache, name, &text);
    struct run *run = mem_alloc(sizeof(*run) + sizeof(text));
    *run = (struct run){.parts = parts, .name = *name, .bytes = bytes};
    list_init(&run->pages);
    list_push_back(&parts->cold.runs, &run->link);
    name_table_add(&cache->table, &run->entry, key);
    for (uint32_t position = first; position < end; position++) {
        struct page *page = mem_alloc(sizeof(*page) + PAGE_NAME_BYTES);
        const struct part_facts part = facts_of(parts, position);
        text.first = part.number;
        text.index = part.modified_index;
        *page = (struct page){.run = run, .number = text.first, .modified_index = text.index};
        list_push_back(&parts->cold.pages, &page->link);
        list_push_back(&run->pages, &page->place);
        name_table_add(&cache->table, &page->entry,
                       name_table_key(&cache->table, 0, slice_of(&text, PAGE_NAME_BYTES)));
    }
    return run;
}

/* Skips to the row of a part. False: the rows lack that version of it. */
static bool seek_row(struct bytes_reader *rows, struct part_facts part, struct state_row *out)
{
    while (bytes_left(rows) > 0 && state_row_decode(rows, out) == RESULT_OK &&
           out->key.size == sizeof(uint64_t)) {
        if (bytes_read_u64_big_endian(out->key.bytes) == part.number) {
            return out->type == STATE_ROW_PART && out->modified_index == part.modified_index;
        }
    }
    return false;
}

/* Fills the pages of a run, and frees it. The parts that were removed meanwhile need no rows. */
static enum result finish_run(struct run *run, struct slice rows)
{
    const struct container_parts *parts = run->parts;
    const struct cold_operations *operations = parts->type->parts->cold;
    const struct container *container = &parts->container->head;
    struct part_cache *cache = cache_of(parts);
    struct bytes_reader reader = bytes_reader_of(rows);
    enum result result = RESULT_OK;
    while (!list_is_empty(&run->pages) && result == RESULT_OK) {
        struct page *page = LIST_MEMBER(run->pages.next, struct page, place);
        const uint32_t position = operations->find(container, page->number);
        struct state_row row;
        const struct part_facts part =
            position == count_of(parts) ? (struct part_facts){0} : facts_of(parts, position);
        if (!part.is_cold || part.number != page->number ||
            part.modified_index != page->modified_index) {
            free_page(cache, page);
        } else if (seek_row(&reader, part, &row) &&
                   (page->cell = operations->decode(container, position, row.value,
                                                    &page->cell_bytes)) != NULL) {
            page->run = NULL;
            move_page(cache, page, &cache->unread);
            cache->loads++;
        } else {
            result = RESULT_CORRUPT;
        }
    }
    free_run(cache, run);
    return result;
}

enum result part_cache_install(struct part_cache *cache, const struct row_name *name,
                               const struct slice *rows)
{
    struct page_name text;
    struct run *run =
        NAME_OWNER(name_table_find(&cache->table, key_of_run(cache, name, &text)), struct run);
    return run == NULL || !row_name_equals(name, &run->name)
               ? RESULT_OK
               : finish_run(run, rows == NULL ? slice_of(NULL, 0) : *rows);
}

/* ---- Ordering ---- */

uint64_t part_cache_want_bytes_max(const struct container_parts *parts)
{
    return unread_bytes_max(cache_of(parts)) / 2;
}

static bool order(const struct part_cache *cache, const struct row_name *name, uint64_t bytes,
                  struct value_request *request)
{
    /* Nothing shrinks the cache while a command is paused. */
    const bool is_full =
        request->rank == LOAD_AHEAD && cache->unread.bytes > unread_bytes_max(cache);
    const bool comes =
        !is_full && cache->loader->order(cache->loader->context, name, bytes, request->rank);
    value_request_note(request, comes ? WANTED_COMES : WANTED_LATER, bytes);
    request->indirect += comes;
    return comes;
}

void part_cache_want(struct container_parts *parts, uint32_t first, uint32_t end,
                     struct value_request *request)
{
    struct part_cache *cache = cache_of(parts);
    const struct run *ordered = NULL;
    while (first < end && request->worst != WANTED_LATER) {
        const struct part_facts part = facts_of(parts, first);
        struct page *page = part.is_cold ? find_page(parts, part) : NULL;
        uint32_t next = first + 1;
        if (page != NULL && page->run == NULL) {
            move_page(cache, page, &cache->unread);
        } else if (page != NULL && page->run != ordered) { /* Its rank may have to rise. */
            ordered = page->run;
            (void)order(cache, &ordered->name, ordered->bytes, request);
        } else if (page == NULL && part.is_cold) {
            uint64_t bytes;
            next = end;
            const struct row_name name = plan_run(parts, first, &next, &bytes);
            if (order(cache, &name, bytes, request) && request->rank != LOAD_COUNT_ONLY) {
                (void)add_run(parts, &name, bytes, first, next);
            }
        }
        for (; first < next; first++) {
            request->parts_bytes += part.is_cold ? facts_of(parts, first).bytes : 0;
        }
    }
}

/* ---- Reading ---- */

/* How many parts after this one a reader should have at hand. */
static uint32_t count_ahead(const struct container_parts *parts, uint32_t position,
                            const struct part_reader *reader)
{
    const uint64_t bytes_max =
        min_u64(AHEAD_BYTES_MAX, cache_of(parts)->values_bytes_max / AHEAD_DIVISOR);
    const uint64_t bytes = reader->reads_ahead ? min_u64(2 * reader->streak_bytes, bytes_max) : 0;
    const uint32_t left = reader->is_backward ? position : count_of(parts) - 1 - position;
    return (uint32_t)min_u64(bytes / facts_of(parts, position).bytes, left);
}

/* Orders more parts only after half of the read-ahead is consumed, so that runs are long. */
static void read_ahead(struct container_parts *parts, uint32_t position,
                       const struct part_reader *reader)
{
    const uint32_t count = count_ahead(parts, position, reader);
    const uint32_t half = (count + 1) / 2;
    const struct part_facts probe =
        facts_of(parts, reader->is_backward ? position - half : position + half);
    if (probe.is_cold && find_page(parts, probe) == NULL) {
        const uint32_t first = reader->is_backward ? position - count : position + 1;
        part_cache_want(parts, first, first + count,
                        &(struct value_request){.rank = reader->polls ? reader->rank : LOAD_AHEAD});
    }
}

/* A reader continues a replay if its first part, or the one before that, has been used. */
static void find_streak(const struct container_parts *parts, uint32_t position,
                        const struct page *page, struct part_reader *reader)
{
    const uint32_t before = reader->is_backward ? position + 1 : position - 1;
    if ((page == NULL || page->streak_bytes == 0) && before < count_of(parts)) {
        page = find_page(parts, facts_of(parts, before));
    }
    reader->streak_bytes = page == NULL ? 0 : page->streak_bytes;
    reader->reads_ahead = reader->streak_bytes > 0;
}

static void read_now(struct container_parts *parts, uint32_t position, struct page *page,
                     const struct part_reader *reader)
{
    const struct part_cache *cache = cache_of(parts);
    struct run *run = page == NULL ? NULL : page->run;
    if (run == NULL) {
        uint32_t end =
            position + 1 + (reader->is_backward ? 0 : count_ahead(parts, position, reader));
        uint64_t bytes;
        const struct row_name name = plan_run(parts, position, &end, &bytes);
        run = add_run(parts, &name, bytes, position, end);
    }
    struct buf rows = {0};
    cache->loader->read(cache->loader->context, &run->name, cache->is_for_digest, &rows);
    const enum result result = finish_run(run, buf_slice(&rows));
    ASSERT(result == RESULT_OK); /* the rows have matched their checksums */
    buf_deinit(&rows);
}

/* NULL: the reader polls. */
static struct page *load_page(struct container_parts *parts, uint32_t position,
                              const struct part_reader *reader)
{
    struct part_cache *cache = cache_of(parts);
    const struct loader *loader = cache->loader;
    const struct part_facts part = facts_of(parts, position);
    struct page *page;
    cache->waited_bytes += reader->polls ? 0 : part.bytes;
    while ((page = find_page(parts, part)) == NULL || page->run != NULL) {
        if (!reader->polls &&
            (cache->is_for_digest || !cache->allows_waits || !loader->can_wait(loader->context))) {
            read_now(parts, position, page, reader);
            continue;
        }
        const uint32_t more = count_ahead(parts, position, reader) / 2;
        const uint32_t first = reader->is_backward ? position - more : position;
        part_cache_want(
            parts, first, first + more + 1,
            &(struct value_request){.rank = reader->polls ? reader->rank : LOAD_FOR_LOG});
        if (reader->polls) {
            return NULL;
        }
        loader->wait(loader->context);
    }
    return page;
}

static struct page *read_page(struct container_parts *parts, uint32_t position,
                              struct part_reader *reader)
{
    struct part_cache *cache = cache_of(parts);
    const struct part_facts part = facts_of(parts, position);
    struct page *page = find_page(parts, part);
    const bool has_begun = reader->streak_bytes > 0;
    if (!has_begun) {
        find_streak(parts, position, page, reader);
    }
    if (page == NULL || page->run != NULL) {
        reader->reads_ahead |= has_begun;
        page = load_page(parts, position, reader);
    }
    if (page == NULL) {
        return NULL;
    }
    if (reader->reads_ahead && !cache->is_for_digest) {
        read_ahead(parts, position, reader);
    }
    reader->streak_bytes += has_begun || page->streak_bytes == 0 ? part.bytes : 0;
    page->streak_bytes = page->streak_bytes == 0 ? reader->streak_bytes : page->streak_bytes;
    move_page(cache, page, &cache->used);
    while (cache->used.count > BORROWED_PAGES && has_too_many_used(cache)) {
        free_page(cache, oldest_of(&cache->used));
    }
    return page;
}

const void *part_cache_read(struct container_parts *parts, uint32_t position,
                            struct part_reader *reader)
{
    const struct page *page = read_page(parts, position, reader);
    return page == NULL ? NULL : page->cell;
}

bool part_cache_warm(struct container_parts *parts, uint32_t position, struct part_reader *reader)
{
    struct page *page = read_page(parts, position, reader);
    if (page == NULL) {
        return false;
    }
    void *cell = page->cell;
    page->cell = NULL;
    free_page(cache_of(parts), page);
    parts->type->parts->cold->warm(&parts->container->head, position, cell);
    cold_parts_note_hot(parts, facts_of(parts, position));
    return true;
}

struct slice part_cache_read_row(const struct part_cache *cache, uint32_t slot,
                                 struct part_facts part, struct buf *scratch)
{
    const struct row_name name = name_part(slot, part);
    struct state_row row;
    cache->loader->read(cache->loader->context, &name, true, scratch);
    struct bytes_reader reader = bytes_reader_of(buf_slice(scratch));
    const bool is_found = seek_row(&reader, part, &row);
    ASSERT(is_found);
    return row.value;
}

/* ---- Life ---- */

static void forget(struct container_parts *parts)
{
    while (!list_is_empty(&parts->cold.runs)) {
        free_run(cache_of(parts), LIST_MEMBER(parts->cold.runs.next, struct run, link));
    }
    while (!list_is_empty(&parts->cold.pages)) {
        free_page(cache_of(parts), LIST_MEMBER(parts->cold.pages.next, struct page, link));
    }
}

void part_cache_init(struct part_cache *cache)
{
    *cache = (struct part_cache){.values_bytes_max = UINT64_MAX, .forget = forget};
    list_init(&cache->unread.pages);
    list_init(&cache->used.pages);
}

void part_cache_deinit(struct part_cache *cache)
{
    name_table_deinit(&cache->table);
}
