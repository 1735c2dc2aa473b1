/* call_origins.c -- see call_origins.h. */
#include "replica/call/call_origins.h"

#include "base/mem.h"
#include "replica/call/calls_internal.h"
#include "replica/call/number_set.h"

enum { ANSWERS_BYTES_MAX = 8 * 1024 * 1024, ANSWERS_KEEP_BYTES = 64 * 1024 };

struct known_origin {
    struct call_origin origin;
    struct number_set used;
    bool has_changed;
    /* Not replicated. */
    uint64_t floor;     /* the origin needs no answers below it */
    struct buf answers; /* oldest first: a varint of twice the number plus is_finish, and a slice */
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
        buf_deinit(&known->answers);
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

static void drop_old_answers(struct known_origin *known)
{
    while (buf_size(&known->answers) > 0) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&known->answers));
        uint64_t number = bytes_get_varint(&reader) / 2;
        (void)bytes_get_slice(&reader);
        if (number >= known->floor &&
            (buf_size(&known->answers) <= ANSWERS_BYTES_MAX || bytes_left(&reader) == 0)) {
            return;
        }
        buf_consume(&known->answers, buf_size(&known->answers) - bytes_left(&reader));
    }
    buf_clear_and_shrink(&known->answers, ANSWERS_KEEP_BYTES);
}

bool call_origins_use(struct replica *replica, const struct call_name *name, uint64_t floor)
{
    struct known_origin *known = find_or_add(&replica->calls->origins, &name->origin);
    if (known == NULL) {
        return false;
    }
    if (floor > known->floor) {
        known->floor = floor;
        drop_old_answers(known);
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

/* ---- Answers ---- */

static struct known_origin *find_current(struct replica *replica, const struct call_name *name)
{
    struct known_origin *known = find(&replica->calls->origins, name->origin.node);
    return known != NULL && call_origin_equals(&known->origin, &name->origin) ? known : NULL;
}

void call_origins_keep(struct replica *replica, const struct call_name *name, bool is_finish,
                       struct slice answer)
{
    struct known_origin *known = find_current(replica, name);
    if (known != NULL) {
        bytes_put_varint(&known->answers, name->number * 2 + is_finish);
        bytes_put_slice(&known->answers, answer);
        if (buf_size(&known->answers) > ANSWERS_BYTES_MAX) {
            drop_old_answers(known);
        }
    }
}

struct slice call_origins_find(struct replica *replica, const struct call_name *name,
                               bool is_finish)
{
    const struct known_origin *known = find_current(replica, name);
    struct bytes_reader reader =
        bytes_reader_of(known == NULL ? slice_of(NULL, 0) : buf_slice(&known->answers));
    while (bytes_left(&reader) > 0) {
        uint64_t key = bytes_get_varint(&reader);
        struct slice answer = bytes_get_slice(&reader);
        if (key == name->number * 2 + is_finish) {
            return answer;
        }
    }
    return slice_of(NULL, 0);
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
        buf_deinit(&origins->rows[i].answers);
    }
    mem_free(origins->rows);
    *origins = (struct call_origins){.count = 0};
}
