/* replace_origin.c -- compares the generations in saved data with those that the survivors know.
 *
 * A copy of the cluster's disks has all of its IDs. Only the generations that either side has begun
 * since then tell the two apart.
 */
#include "replica/replace/replace_internal.h"

#include "base/min_max.h"

/* What one shard knows of the shard with that number and ID. The number is 0 if it knows nothing.
 */
static struct shard_generation generation_in(const struct shard_generations *generations,
                                             uint32_t holder, const struct shard_catalog *catalog,
                                             uint32_t shard, const struct shard_id *id)
{
    const struct shard_record record =
        holder == shard
            ? (struct shard_record){catalog->shards[shard].id, {.generation = generations->own}}
            : generations->records[shard];
    return shard_id_equals(&record.id, id) ? record.position.generation
                                           : (struct shard_generation){.number = 0};
}

static enum replace_origin judge_shard(const struct replace *replace, uint32_t number,
                                       const struct shard_generations *generations,
                                       const struct shard_catalog *catalog, uint32_t shard)
{
    const struct shard_catalog *current = replace_newest(replace)->catalog;
    const struct shard_id *id = &current->shards[shard].id;
    const struct shard_generation saved = generation_in(generations, number, catalog, shard, id);
    if (saved.number == 0) {
        return REPLACE_ORIGIN_OWN;
    }
    const struct replacement_report *survivor = replace->survivors[shard];
    const struct catalog_replacement *listed = &catalog->shards[shard].replacement;
    const uint64_t replaced_then = listed->is_pending ? 0 : listed->generation;
    const uint64_t replaced_now = replace_latest(replace, shard).generation;
    uint64_t highest = replaced_now;
    bool is_known = false;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct replacement_report *report = replace->survivors[i];
        if (report != NULL) {
            const struct shard_generation known =
                generation_in(&report->generations, i, report->catalog, shard, id);
            highest = max_u64(highest, known.number);
            is_known |= known.number == saved.number && shard_generation_equals(&known, &saved);
        }
    }
    if (survivor != NULL && survivor->generations.own.nonce != 0 &&
        saved.number < survivor->generations.own.number) {
        return REPLACE_ORIGIN_BEFORE_ADMISSION;
    }
    /* A replacement reuses the number of a generation that none of its survivors had learned. With
     * two shards, the other one was its survivor. */
    const bool may_be_reused =
        replaced_then < replaced_now && (shard == number || shard_catalog_count(current) > 2);
    if (is_known || saved.number < highest || may_be_reused) {
        return REPLACE_ORIGIN_OWN;
    }
    /* A shard may be lost before it has announced its admission or recovery. Its replacement is
     * logged by the other shards first. */
    return saved.number == highest || survivor != NULL || replaced_then > highest
               ? REPLACE_ORIGIN_COPY
               : REPLACE_ORIGIN_OWN;
}

enum replace_origin replace_find_origin(const struct replace *replace, uint32_t number,
                                        const struct shard_generations *generations,
                                        const struct shard_catalog *catalog)
{
    enum replace_origin origin = REPLACE_ORIGIN_OWN;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const enum replace_origin found = judge_shard(replace, number, generations, catalog, i);
        origin = found > origin ? found : origin;
    }
    return origin;
}
