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

/* What the survivors know of one shard's generations, compared with a saved one. */
struct evidence {
    uint64_t highest;
    bool is_known;
    bool has_rival; /* another generation with its number */
};

static void compare(const struct shard_generation *known, const struct shard_generation *saved,
                    struct evidence *evidence)
{
    evidence->highest = max_u64(evidence->highest, known->number);
    if (known->number == saved->number) {
        evidence->is_known |= shard_generation_equals(known, saved);
        evidence->has_rival |= !shard_generation_equals(known, saved);
    }
}

static struct evidence find_evidence(const struct replace *replace, uint32_t shard,
                                     const struct shard_id *id,
                                     const struct shard_generation *saved)
{
    struct evidence evidence = {.highest = replace_latest(replace, shard).generation};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct replacement_report *report = replace->survivors[i];
        const struct shard_generation known =
            report == NULL ? (struct shard_generation){.number = 0}
                           : generation_in(&report->generations, i, report->catalog, shard, id);
        compare(&known, saved, &evidence);
        for (uint32_t age = 0; known.number != 0 && age < SHARD_FORMER_GENERATIONS; age++) {
            compare(&report->generations.former[shard][age], saved, &evidence);
        }
    }
    return evidence;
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
    const struct evidence evidence = find_evidence(replace, shard, id, &saved);
    const bool is_passed = saved.number < evidence.highest && !evidence.has_rival;
    /* All copies share the first generation. A survivor keeps no list of its own former ones, so
     * the generation of the lost shard decides. */
    if (evidence.is_known || saved.number == 1 || (is_passed && survivor != NULL)) {
        const bool is_before_admission = survivor != NULL && survivor->generations.own.nonce != 0 &&
                                         saved.number < survivor->generations.own.number;
        return is_before_admission ? REPLACE_ORIGIN_BEFORE_ADMISSION : REPLACE_ORIGIN_OWN;
    }
    const struct catalog_replacement *listed = &catalog->shards[shard].replacement;
    const uint64_t replaced_then = listed->is_pending ? 0 : listed->generation;
    /* A replacement reuses the number of a generation that none of its survivors had learned. With
     * two shards, the other one was its survivor. */
    const bool may_be_reused = replaced_then < replace_latest(replace, shard).generation &&
                               (shard == number || shard_catalog_count(current) > 2);
    /* A shard may be lost before it has announced its admission or recovery. Its replacement is
     * logged by the other shards first. */
    const bool may_be_unannounced =
        saved.number > evidence.highest && survivor == NULL && replaced_then <= evidence.highest;
    return is_passed || may_be_reused || may_be_unannounced ? REPLACE_ORIGIN_UNKNOWN
                                                            : REPLACE_ORIGIN_COPY;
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
