/* call_origins.c -- see call_origins.h. */
#include "replica/call/call_origins.h"

#include "base/mem.h"
#include "replica/call/calls_internal.h"
#include "replica/call/number_set.h"

struct known_origin {
    struct call_origin origin;
    struct number_set used;
    bool has_changed;
};

static struct known_origin *find(struct call_origins *origins, uint64_t node)
{
    for (uint32_t i = 0; i < origins->count; i++) {
        if (origins->rows[origins->last].origin.node == node) {
            return &origins->rows[origins->last];
        }
        origins->last = (origins->last + 1) % origins->count;
    }
    return NULL;
}

/* NULL: a later incarnation is known. */
static struct known_origin *find_or_add(struct call_origins *origins,
                                        const struct call_origin *origin)
{
    struct known_origin *known = find(origins, origin->node);
    if (known == NULL) {
        origins->rows =
            mem_grow(origins->rows, origins->count, &origins->capacity, sizeof(*origins->rows));
        /* The state hash follows the order in which rows are stored, so all nodes need one. */
        for (known = &origins->rows[origins->count++];
             known > origins->rows && known[-1].origin.node > origin->node; known--) {
            *known = known[-1];
        }
        *known = (struct known_origin){.origin = *origin};
    } else if (known->origin.incarnation < origin->incarnation) {
        number_set_deinit(&known->used);
        *known = (struct known_origin){.origin = *origin};
    }
    return known->origin.incarnation == origin->incarnation ? known : NULL;
}

uint64_t call_origins_incarnation(struct replica *replica, uint64_t node)
{
    const struct known_origin *known = find(&replica->calls->origins, node);
    return known == NULL ? 0 : known->origin.incarnation;
}

bool call_origins_is_used(struct replica *replica, const struct call_name *name)
{
    const struct known_origin *known = find(&replica->calls->origins, name->origin.node);
    if (known == NULL || known->origin.incarnation != name->origin.incarnation) {
        return known != NULL && known->origin.incarnation > name->origin.incarnation;
    }
    return number_set_has(&known->used, name->number);
}

bool call_origins_use(struct replica *replica, const struct call_name *name, uint64_t floor)
{
    struct known_origin *known = find_or_add(&replica->calls->origins, &name->origin);
    if (known == NULL) {
        return false;
    }
    number_set_add_below(&known->used, floor);
    known->has_changed = true;
    replica->calls->origins.has_changed = true;
    return number_set_add(&known->used, name->number);
}

void call_origins_store(struct replica *replica)
{
    struct call_origins *origins = &replica->calls->origins;
    for (uint32_t i = 0; i < origins->count && origins->has_changed; i++) {
        struct known_origin *known = &origins->rows[i];
        if (known->has_changed) {
            struct buf *row = call_scratch(replica);
            const struct call_name name = {.origin.node = known->origin.node};
            bytes_put_u64(row, known->origin.incarnation);
            number_set_encode(&known->used, row);
            call_row_store(replica->keyspace, CALL_ROW_ORIGIN, &name, buf_slice(row));
            known->has_changed = false;
        }
    }
    origins->has_changed = false;
}

/* ---- Life ---- */

static void load_row(void *context, const struct call_name *name, struct slice value)
{
    struct bytes_reader reader = bytes_reader_of(value);
    const struct call_origin origin = {name->origin.node, bytes_get_u64(&reader)};
    number_set_decode(&reader, &find_or_add(context, &origin)->used);
}

void call_origins_load(struct replica *replica)
{
    call_origins_deinit(&replica->calls->origins);
    call_rows_visit(replica->keyspace, CALL_ROW_ORIGIN, load_row, &replica->calls->origins);
}

void call_origins_deinit(struct call_origins *origins)
{
    for (uint32_t i = 0; i < origins->count; i++) {
        number_set_deinit(&origins->rows[i].used);
    }
    mem_free(origins->rows);
    *origins = (struct call_origins){.count = 0};
}
