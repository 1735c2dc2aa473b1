/* shard_replacement.c -- see shard_replacement.h. */
#include "wire/shard/shard_replacement.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"

enum { FORMAT = 1 };

struct load_progress load_progress_after(struct load_progress before, const struct shard_step *step)
{
    return (struct load_progress){
        before.chunks + 1, hash_bytes(hash_mix(before.hash, (uint64_t)step->time_ms), step->bytes)};
}

void replacement_name_put(struct buf *names, const struct call_origin *origin, uint64_t number)
{
    bytes_put_u64(names, origin->node);
    bytes_put_u64(names, origin->incarnation);
    bytes_put_u64(names, number);
}

bool replacement_names_have(struct slice names, struct slice name)
{
    for (size_t at = 0; at + REPLACEMENT_NAME_BYTES <= names.size; at += REPLACEMENT_NAME_BYTES) {
        if (memcmp(names.bytes + at, name.bytes, REPLACEMENT_NAME_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

uint64_t replacement_names_common(struct slice names, struct slice others)
{
    uint64_t count = 0;
    for (size_t at = 0; at + REPLACEMENT_NAME_BYTES <= names.size; at += REPLACEMENT_NAME_BYTES) {
        count += replacement_names_have(others, slice_of(names.bytes + at, REPLACEMENT_NAME_BYTES));
    }
    return count;
}

/* ---- A shard's three rows ---- */

static void put_rows(const struct shard_state *state, const struct shard_generations *generations,
                     const struct shard_catalog *catalog, uint32_t level, struct buf *out)
{
    struct buf row = {0};
    shard_state_encode(state, &row);
    bytes_put_slice(out, buf_slice(&row));
    buf_clear(&row);
    shard_generations_encode(generations, &row);
    bytes_put_slice(out, buf_slice(&row));
    buf_clear(&row);
    if (catalog != NULL) {
        shard_catalog_encode_for_level(catalog, level, &row);
    }
    bytes_put_slice(out, buf_slice(&row));
    buf_deinit(&row);
}

/* Returns the catalog, which is NULL exactly if the state is that of an unsharded cluster. */
static struct shard_catalog *get_rows(struct bytes_reader *reader, struct shard_state *state,
                                      struct shard_generations *generations)
{
    const bool has_state = shard_state_decode(bytes_get_slice(reader), state) == RESULT_OK;
    const bool has_generations = shard_generations_decode(bytes_get_slice(reader), generations);
    struct shard_catalog *catalog = shard_catalog_decode(bytes_get_slice(reader));
    reader->bad |=
        !has_state || !has_generations || (catalog == NULL) != (state->standing == SHARD_ALONE);
    return catalog;
}

/* ---- Reports ---- */

uint64_t replacement_report_extensions(const struct replacement_report *report, struct slice name)
{
    struct bytes_reader names = bytes_reader_of(buf_slice(&report->owed));
    struct bytes_reader counts = bytes_reader_of(buf_slice(&report->extensions));
    while (bytes_left(&names) > 0) {
        const uint64_t count = bytes_get_u64(&counts);
        if (slice_equals(bytes_get_bytes(&names, REPLACEMENT_NAME_BYTES), name)) {
            return count;
        }
    }
    return 0;
}

void replacement_report_encode(const struct replacement_report *report, struct buf *out)
{
    bytes_put_u8(out, FORMAT);
    shard_id_encode(&report->group, out);
    shard_id_encode(&report->greeter, out);
    const uint64_t numbers[] = {report->level,
                                report->definitions_level,
                                report->hash_seed,
                                report->token,
                                report->mark,
                                report->keys,
                                report->maxmemory_bytes,
                                report->memory_limit_bytes,
                                report->silent_ms,
                                report->is_awaiting,
                                report->load.chunks,
                                report->load.hash};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        bytes_put_varint(out, numbers[i]);
    }
    put_rows(&report->state, &report->generations, report->catalog, LEVEL_GENERATIONS, out);
    shard_roster_encode(&report->roster, out);
    bytes_put_slice(out, buf_slice(&report->awaited));
    bytes_put_slice(out, buf_slice(&report->owed));
    bytes_put_slice(out, buf_slice(&report->extensions));
    bytes_put_slice(out, buf_slice(&report->locked));
    for (uint32_t i = 0; report->catalog != NULL && i < LIMIT_SHARDS; i++) {
        bytes_put_varint(out, report->catalog->shards[i].drain);
    }
    if (buf_size(&report->shared_locks) + buf_size(&report->receipts) > 0 ||
        report->maxdata_bytes != 0) {
        bytes_put_slice(out, buf_slice(&report->shared_locks));
        bytes_put_slice(out, buf_slice(&report->receipts));
    }
    if (report->maxdata_bytes != 0) {
        bytes_put_varint(out, report->maxdata_bytes);
    }
}

static void get_names(struct bytes_reader *reader, struct buf *out)
{
    buf_append_slice(out, bytes_get_slice(reader));
    reader->bad |= buf_size(out) % REPLACEMENT_NAME_BYTES != 0;
}

struct replacement_report *replacement_report_decode(struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct replacement_report *report = mem_alloc_zeroed(1, sizeof(*report));
    const bool is_known = bytes_get_u8(&reader) == FORMAT;
    shard_id_decode(&reader, &report->group);
    shard_id_decode(&reader, &report->greeter);
    report->level = shard_number_decode(&reader, UINT32_MAX);
    report->definitions_level = shard_number_decode(&reader, UINT32_MAX);
    report->hash_seed = bytes_get_varint(&reader);
    report->token = bytes_get_varint(&reader);
    report->mark = bytes_get_varint(&reader);
    report->keys = bytes_get_varint(&reader);
    report->maxmemory_bytes = bytes_get_varint(&reader);
    report->memory_limit_bytes = bytes_get_varint(&reader);
    report->silent_ms = bytes_get_varint(&reader);
    report->is_awaiting = bytes_get_varint(&reader) != 0;
    report->load.chunks = bytes_get_varint(&reader);
    report->load.hash = bytes_get_varint(&reader);
    report->catalog = get_rows(&reader, &report->state, &report->generations);
    shard_roster_decode(&reader, &report->roster);
    get_names(&reader, &report->awaited);
    get_names(&reader, &report->owed);
    buf_append_slice(&report->extensions, bytes_get_slice(&reader));
    buf_append_slice(&report->locked, bytes_get_slice(&reader));
    for (uint32_t i = 0; report->catalog != NULL && i < LIMIT_SHARDS && bytes_left(&reader) > 0;
         i++) {
        report->catalog->shards[i].drain =
            (enum catalog_drain)shard_number_decode(&reader, CATALOG_DRAINS);
    }
    if (bytes_left(&reader) > 0) {
        buf_append_slice(&report->shared_locks, bytes_get_slice(&reader));
        buf_append_slice(&report->receipts, bytes_get_slice(&reader));
    }
    report->maxdata_bytes = bytes_left(&reader) > 0 ? bytes_get_varint(&reader) : 0;
    if (!is_known || reader.bad) {
        replacement_report_destroy(report);
        return NULL;
    }
    return report;
}

void replacement_report_deinit(struct replacement_report *report)
{
    shard_roster_deinit(&report->roster);
    buf_deinit(&report->awaited);
    buf_deinit(&report->owed);
    buf_deinit(&report->extensions);
    buf_deinit(&report->locked);
    buf_deinit(&report->shared_locks);
    buf_deinit(&report->receipts);
}

void replacement_report_destroy(struct replacement_report *report)
{
    if (report != NULL) {
        shard_catalog_destroy(report->catalog);
        replacement_report_deinit(report);
        mem_free(report);
    }
}

/* ---- Adoptions ---- */

void adoption_encode(const struct adoption *adoption, uint32_t level, struct buf *out)
{
    bytes_put_u64(out, adoption->hash_seed);
    put_rows(&adoption->state, &adoption->generations, adoption->catalog, level, out);
}

bool adoption_decode(struct slice bytes, struct adoption *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->hash_seed = bytes_get_u64(&reader);
    out->catalog = get_rows(&reader, &out->state, &out->generations);
    if (!reader.bad && out->state.standing == SHARD_MEMBER &&
        out->generations.rejection == REJECTION_UNOPENED && out->generations.own.number != 0 &&
        out->generations.own.number ==
            out->catalog->shards[out->state.number].replacement.generation) {
        return true;
    }
    shard_catalog_destroy(out->catalog);
    return false;
}

bool adoption_is_harmless(const struct shard_state *state, const struct shard_catalog *catalog,
                          uint64_t keys, const struct shard_id *cluster)
{
    if (state->standing == SHARD_ALONE) {
        return keys == 0;
    }
    return shard_id_equals(&state->cluster, cluster) && state->number != SHARD_FIRST &&
           slot_set_count(&state->owned) == 0 &&
           (state->standing == SHARD_REMOVED ||
            (shard_catalog_move_of(catalog, state->number) == NULL &&
             catalog->shards[state->number].replacement.generation == 0));
}
