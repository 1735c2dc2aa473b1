/* shard_catalog.c -- see shard_catalog.h. */
#include "wire/shard/shard_catalog.h"

#include "base/level.h"
#include "base/mem.h"

enum { FORMAT = 1, FORMAT_REPLACED = 2, FORMAT_DRAINED = 3 };

struct shard_catalog *shard_catalog_create(void)
{
    return mem_alloc_zeroed(1, sizeof(struct shard_catalog));
}

void shard_catalog_destroy(struct shard_catalog *catalog)
{
    for (uint32_t i = 0; catalog != NULL && i < LIMIT_SHARDS; i++) {
        shard_roster_deinit(&catalog->shards[i].roster);
    }
    mem_free(catalog);
}

void shard_catalog_remove(struct shard_catalog *catalog, uint32_t shard)
{
    shard_roster_deinit(&catalog->shards[shard].roster);
    catalog->shards[shard] = (struct catalog_shard){.exists = false};
}

/* ---- Bytes ---- */

static void encode_move(const struct catalog_move *move, uint32_t level, struct buf *out)
{
    bytes_put_varint(out, move->number);
    bytes_put_varint(out, move->from);
    bytes_put_varint(out, move->to);
    slot_set_encode(&move->slots, out);
    bytes_put_varint(out, move->is_cancelled);
    bytes_put_varint(out, move->has_ended);
    bytes_put_varint(out, move_outcome_for_level(move->outcome, level));
}

void catalog_replacement_encode(const struct catalog_replacement *replacement, struct buf *out)
{
    bytes_put_varint(out, replacement->generation);
    shard_id_encode(&replacement->group, out);
    shard_id_encode(&replacement->lost_group, out);
    bytes_put_varint(out, replacement->token);
    bytes_put_varint(out, replacement->is_pending);
}

void catalog_replacement_decode(struct bytes_reader *reader, struct catalog_replacement *out)
{
    out->generation = bytes_get_varint(reader);
    shard_id_decode(reader, &out->group);
    shard_id_decode(reader, &out->lost_group);
    out->token = bytes_get_varint(reader);
    out->is_pending = shard_number_decode(reader, 2) == 1;
    reader->bad |=
        out->generation == 0 || out->generation > UINT32_MAX || out->token > INT64_MAX / 2;
}

static uint8_t choose_format(const struct shard_catalog *catalog, uint32_t level)
{
    uint8_t format = FORMAT;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].drain != CATALOG_DRAIN_UNKNOWN && level >= LEVEL_DRAINED_SHARDS) {
            return FORMAT_DRAINED;
        }
        format = catalog->shards[i].replacement.generation != 0 ? FORMAT_REPLACED : format;
    }
    return format;
}

void shard_catalog_encode(const struct shard_catalog *catalog, struct buf *out)
{
    shard_catalog_encode_for_level(catalog, LEVEL_LATEST, out);
}

void shard_catalog_encode_for_level(const struct shard_catalog *catalog, uint32_t level,
                                    struct buf *out)
{
    const uint8_t format = choose_format(catalog, level);
    bytes_put_u8(out, format);
    bytes_put_varint(out, catalog->version);
    bytes_put_varint(out, catalog->last_move);
    bytes_put_varint(out, shard_catalog_count(catalog));
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct catalog_shard *shard = &catalog->shards[i];
        if (shard->exists) {
            bytes_put_varint(out, i);
            shard_id_encode(&shard->id, out);
            slot_set_encode(&shard->slots, out);
            shard_roster_encode(&shard->roster, out);
        }
    }
    bytes_put_varint(out, catalog->moves_count);
    for (uint32_t i = 0; i < catalog->moves_count; i++) {
        encode_move(&catalog->moves[i], level, out);
    }
    bytes_put_varint(out, catalog->answers_count);
    for (uint32_t i = 0; i < catalog->answers_count; i++) {
        bytes_put_varint(out, catalog->answers[i].request);
        bytes_put_varint(out, catalog->answers[i].move);
        bytes_put_slice(out, slice_of_string(catalog->answers[i].error));
    }
    bytes_put_slice(out, slice_of_string(catalog->lock_holder));
    bytes_put_varint(out, (uint64_t)catalog->lock_until_ms);
    for (uint32_t i = 0; format == FORMAT_DRAINED && i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists) {
            bytes_put_varint(out, catalog->shards[i].drain);
        }
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].replacement.generation != 0) {
            bytes_put_varint(out, i);
            catalog_replacement_encode(&catalog->shards[i].replacement, out);
        }
    }
}

static void decode_move(struct bytes_reader *reader, struct catalog_move *move)
{
    move->number = bytes_get_varint(reader);
    move->from = shard_number_decode(reader, LIMIT_SHARDS);
    move->to = shard_number_decode(reader, LIMIT_SHARDS);
    slot_set_decode(reader, &move->slots);
    move->is_cancelled = shard_number_decode(reader, 2) == 1;
    move->has_ended = shard_number_decode(reader, 2) == 1;
    move->outcome = (enum move_outcome)shard_number_decode(reader, MOVE_OUTCOMES);
}

struct shard_catalog *shard_catalog_decode(struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct shard_catalog *catalog = shard_catalog_create();
    const uint8_t format = bytes_get_u8(&reader);
    const bool is_known = format >= FORMAT && format <= FORMAT_DRAINED;
    catalog->version = bytes_get_varint(&reader);
    catalog->last_move = bytes_get_varint(&reader);
    for (uint32_t left = shard_number_decode(&reader, LIMIT_SHARDS + 1); left > 0; left--) {
        struct catalog_shard *shard = &catalog->shards[shard_number_decode(&reader, LIMIT_SHARDS)];
        shard->exists = true;
        shard_id_decode(&reader, &shard->id);
        slot_set_decode(&reader, &shard->slots);
        shard_roster_decode(&reader, &shard->roster);
    }
    catalog->moves_count = shard_number_decode(&reader, CATALOG_MOVES + 1);
    for (uint32_t i = 0; i < catalog->moves_count; i++) {
        decode_move(&reader, &catalog->moves[i]);
    }
    catalog->answers_count = shard_number_decode(&reader, CATALOG_ANSWERS + 1);
    for (uint32_t i = 0; i < catalog->answers_count; i++) {
        struct catalog_answer *answer = &catalog->answers[i];
        answer->request = bytes_get_varint(&reader);
        answer->move = bytes_get_varint(&reader);
        shard_text_decode(&reader, answer->error, sizeof(answer->error));
    }
    shard_text_decode(&reader, catalog->lock_holder, sizeof(catalog->lock_holder));
    catalog->lock_until_ms = (int64_t)bytes_get_varint(&reader);
    for (uint32_t i = 0; format == FORMAT_DRAINED && i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists) {
            catalog->shards[i].drain =
                (enum catalog_drain)shard_number_decode(&reader, CATALOG_DRAINS);
        }
    }
    while (format >= FORMAT_REPLACED && bytes_left(&reader) > 0 && !reader.bad) {
        struct catalog_shard *shard = &catalog->shards[shard_number_decode(&reader, LIMIT_SHARDS)];
        catalog_replacement_decode(&reader, &shard->replacement);
        reader.bad |= !shard->exists;
    }
    if (!is_known || reader.bad || bytes_left(&reader) > 0) {
        shard_catalog_destroy(catalog);
        return NULL;
    }
    return catalog;
}

/* ---- Lookups ---- */

uint32_t shard_catalog_count(const struct shard_catalog *catalog)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        count += catalog->shards[i].exists;
    }
    return count;
}

uint32_t shard_catalog_owner(const struct shard_catalog *catalog, uint32_t slot)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (slot_set_has(&catalog->shards[i].slots, slot)) {
            return i;
        }
    }
    return SHARD_NONE;
}

uint32_t shard_catalog_find(const struct shard_catalog *catalog, const struct shard_id *id)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists && shard_id_equals(&catalog->shards[i].id, id)) {
            return i;
        }
    }
    return SHARD_NONE;
}

uint32_t shard_catalog_find_replaced(const struct shard_catalog *catalog,
                                     const struct shard_id *group)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct catalog_replacement *replacement = &catalog->shards[i].replacement;
        if (replacement->generation != 0 && shard_id_equals(&replacement->group, group)) {
            return i;
        }
    }
    return SHARD_NONE;
}

const struct catalog_move *shard_catalog_move_of(const struct shard_catalog *catalog,
                                                 uint32_t shard)
{
    for (uint32_t i = 0; i < catalog->moves_count; i++) {
        const struct catalog_move *move = &catalog->moves[i];
        if (!move->has_ended && (move->from == shard || move->to == shard)) {
            return move;
        }
    }
    return NULL;
}

bool shard_catalog_is_empty(const struct shard_catalog *catalog, uint32_t shard)
{
    return slot_set_count(&catalog->shards[shard].slots) == 0 &&
           shard_catalog_move_of(catalog, shard) == NULL;
}

const struct catalog_answer *shard_catalog_answer(const struct shard_catalog *catalog,
                                                  uint64_t request)
{
    for (uint32_t i = 0; i < catalog->answers_count; i++) {
        if (catalog->answers[i].request == request) {
            return &catalog->answers[i];
        }
    }
    return NULL;
}
