/* shard_generation.c -- see shard_generation.h. */
#include "wire/shard/shard_generation.h"

enum { FORMAT = 1 };

bool shard_generation_equals(const struct shard_generation *generation,
                             const struct shard_generation *other)
{
    return generation->nonce == other->nonce && shard_id_equals(&generation->group, &other->group);
}

void shard_generation_encode(const struct shard_generation *generation, struct buf *out)
{
    bytes_put_varint(out, generation->number);
    shard_id_encode(&generation->group, out);
    bytes_put_varint(out, generation->nonce);
}

void shard_generation_decode(struct bytes_reader *reader, struct shard_generation *out)
{
    out->number = bytes_get_varint(reader);
    shard_id_decode(reader, &out->group);
    out->nonce = bytes_get_varint(reader);
}

void generation_position_encode(const struct generation_position *position, struct buf *out)
{
    shard_generation_encode(&position->generation, out);
    bytes_put_varint(out, position->term);
    bytes_put_varint(out, position->index);
}

void generation_position_decode(struct bytes_reader *reader, struct generation_position *out)
{
    shard_generation_decode(reader, &out->generation);
    out->term = bytes_get_varint(reader);
    out->index = bytes_get_varint(reader);
}

void shard_record_encode(const struct shard_record *record, struct buf *out)
{
    shard_id_encode(&record->id, out);
    generation_position_encode(&record->position, out);
}

void shard_record_decode(struct bytes_reader *reader, struct shard_record *out)
{
    shard_id_decode(reader, &out->id);
    generation_position_decode(reader, &out->position);
}

void shard_generations_put(struct shard_generations *generations, uint32_t shard,
                           const struct shard_record *record)
{
    struct shard_generation *former = generations->former[shard];
    const struct shard_generation *old = &generations->records[shard].position.generation;
    if (!shard_id_equals(&record->id, &generations->records[shard].id)) {
        memset(former, 0, sizeof(generations->former[shard]));
    } else if (old->number > 1 && !shard_generation_equals(old, &record->position.generation)) {
        memmove(former + 1, former, (SHARD_FORMER_GENERATIONS - 1) * sizeof(*former));
        former[0] = *old;
    }
    generations->records[shard] = *record;
}

static void put_record(uint32_t shard, const struct shard_record *record, struct buf *out)
{
    if (record->position.generation.number != 0) {
        bytes_put_varint(out, shard);
        shard_record_encode(record, out);
    }
}

void shard_generations_encode(const struct shard_generations *generations, struct buf *out)
{
    bytes_put_u8(out, FORMAT);
    shard_generation_encode(&generations->own, out);
    bytes_put_varint(out, generations->directory);
    bytes_put_varint(out, generations->rejection);
    shard_id_encode(&generations->left_cluster, out);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct shard_record former = {.id = generations->records[i].id};
        for (uint32_t age = SHARD_FORMER_GENERATIONS; age > 0; age--) {
            former.position.generation = generations->former[i][age - 1];
            put_record(i, &former, out);
        }
        put_record(i, &generations->records[i], out);
    }
}

bool shard_generations_decode(struct slice bytes, struct shard_generations *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    bool is_known = bytes_get_u8(&reader) == FORMAT;
    memset(out, 0, sizeof(*out));
    shard_generation_decode(&reader, &out->own);
    out->directory = bytes_get_varint(&reader);
    out->rejection = (enum shard_rejection)shard_number_decode(&reader, REJECTIONS);
    shard_id_decode(&reader, &out->left_cluster);
    while (bytes_left(&reader) > 0 && !reader.bad) {
        struct shard_record record;
        uint32_t shard = shard_number_decode(&reader, LIMIT_SHARDS);
        shard_record_decode(&reader, &record);
        shard_generations_put(out, shard, &record);
    }
    return is_known && !reader.bad;
}

const char *shard_rejection_text(enum shard_rejection rejection)
{
    static const char *const texts[REJECTIONS] = {
        [REJECTION_REPLACED] =
            "other nodes have replaced this shard, by quorumctl recover, shard admit or shard "
            "replace, "
            "so this node's data is out of date. Stop the node. To use its machine again, join it "
            "to the new nodes with an empty data directory",
        [REJECTION_ROLLED_BACK] =
            "this shard lacks writes that other shards have seen it commit, so it runs on an old "
            "copy of its disks. Start it with its current data, or restore all shards from a "
            "backup. To accept the loss of those writes, run quorumctl shard admit on this node",
        [REJECTION_ORIGINAL_LIVES] =
            "this node was recovered while its shard still had a leader, so its data is out of "
            "date. Stop the node, and join it to the shard with an empty data directory. If the "
            "other nodes are lost by now, run quorumctl shard admit on this node",
        [REJECTION_LOST_DATA] =
            "other shards expect one of their cluster at this address, so this shard has lost its "
            "data. Start it with that data, or run quorumctl shard replace. To use these "
            "nodes as a separate cluster, run quorumctl shard admit --force on this node",
        [REJECTION_RELOCATED] =
            "all nodes of this shard run at new addresses, so they may be a copy of a running "
            "shard. For a separate copy of the cluster, use quorumctl backup and restore. If the "
            "shard has moved and its old nodes are gone, run quorumctl shard admit on this node",
        [REJECTION_UNOPENED] =
            "these nodes are replacing a lost shard, and serve once quorumctl shard replace has "
            "loaded its data. If that command was interrupted, run it again",
    };
    return texts[rejection];
}
