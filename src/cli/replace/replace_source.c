/* replace_source.c -- see replace_source.h. */
#include "cli/replace/replace_source.h"

#include <stdio.h>
#include <unistd.h>

#include "archive/archive_moment.h"
#include "base/level.h"
#include "base/mem.h"
#include "cli/archive/archive_shard.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_reshard.h"
#include "cli/replay/backup_time.h"
#include "cli/shard/shard_complain.h"

static enum result read_rows(void *db, saved_on_row *on_row, void *row_context)
{
    return state_db_load(db, on_row, row_context);
}

static enum ctl_exit refuse_foreign(const char *given)
{
    return shard_complain("%s has the data of another cluster; nothing was changed", given);
}

/* The value stays empty if there is no such row. */
static bool read_library_row(struct state_db *db, struct slice key, struct buf *value)
{
    const struct state_row wanted = {.slot = STATE_ROW_LIBRARY_SLOT, .key = key};
    const enum result result = state_db_find_row(db, &wanted, value);
    return result == RESULT_OK || result == RESULT_NOT_FOUND;
}

/* Clusters that were restored from one backup or point have the same ID. The IDs of their shards
 * are random, and a shard keeps its ID when it is recovered or replaced. */
static bool is_of_twin(const struct state_db *db, const struct shard_state *state,
                       const struct shard_catalog *catalog, const struct replace *replace)
{
    /* Just after a restore, a shard knows only its own ID, which is that of its Raft group. */
    const bool knows_first = catalog != NULL && !shard_id_is_zero(&catalog->shards[SHARD_FIRST].id);
    const uint32_t number = knows_first ? SHARD_FIRST : state->number;
    struct shard_id id;
    memcpy(id.bytes,
           knows_first ? catalog->shards[SHARD_FIRST].id.bytes : db->meta.configuration.cluster_id,
           sizeof(id.bytes));
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_id *own = replace->survivors[i] == NULL
                                         ? NULL
                                         : &replace->survivors[i]->catalog->shards[number].id;
        if (own != NULL && !shard_id_is_zero(own)) {
            return !shard_id_equals(own, &id);
        }
    }
    return false;
}

/* For the data of a shard that has this cluster's ID. */
static enum ctl_exit check_origin(struct replace_source *source, const char *given,
                                  struct state_db *db, const struct shard_state *state,
                                  const struct replace *replace)
{
    struct buf catalog_row = {0};
    struct buf generations_row = {0};
    struct shard_generations generations = {.own.number = 0};
    const bool is_read = read_library_row(db, SHARD_CATALOG_ROW, &catalog_row) &&
                         read_library_row(db, SHARD_GENERATIONS_ROW, &generations_row) &&
                         (buf_size(&generations_row) == 0 ||
                          shard_generations_decode(buf_slice(&generations_row), &generations));
    struct shard_catalog *catalog =
        buf_size(&catalog_row) == 0 ? NULL : shard_catalog_decode(buf_slice(&catalog_row));
    enum ctl_exit answer = CTL_OK;
    if (!is_read || (catalog == NULL && buf_size(&catalog_row) > 0)) {
        answer = shard_complain("cannot read which cluster %s belongs to; nothing was changed. "
                                "Check it with quorumctl verify, or use other data",
                                given);
    } else if (is_of_twin(db, state, catalog, replace)) {
        answer = refuse_foreign(given);
    } else if (state->standing == SHARD_MEMBER && catalog != NULL) {
        const enum replace_origin origin =
            replace_find_origin(replace, state->number, &generations, catalog);
        source->origin = origin > source->origin ? origin : source->origin;
    }
    shard_catalog_destroy(catalog);
    buf_deinit(&generations_row);
    buf_deinit(&catalog_row);
    return answer;
}

static enum ctl_exit add_saved(struct replace_source *source, const char *given,
                               struct state_db *db, const struct shard_state *state,
                               const struct replace *replace)
{
    struct reshard_settings settings;
    if (!reshard_read_settings(db->meta.replica_state, &settings) ||
        settings.level > LEVEL_LATEST) {
        return shard_complain("the saved data has an unknown format; use the quorumctl of the "
                              "version that wrote it");
    }
    const enum ctl_exit answer =
        state->standing != SHARD_ALONE && shard_id_equals(&state->cluster, &replace->cluster)
            ? check_origin(source, given, db, state, replace)
            : CTL_OK;
    if (answer != CTL_OK) {
        return answer;
    }
    if (source->origin == REPLACE_ORIGIN_COPY) {
        return shard_complain(
            "%s has data from a copy of this cluster: a shard was admitted, recovered or replaced "
            "there, but not here; nothing was changed. Use this cluster's own archive or backup, "
            "or data from before the disks were copied. If the surviving shards run on old disk "
            "images, restore all shards instead",
            given);
    }
    struct saved_shard *saved = &source->saved[source->count];
    *saved = (struct saved_shard){.read = read_rows,
                                  .context = db,
                                  .meta.next_slot = db->meta.next_slot,
                                  .index = db->meta.index,
                                  .hash_seed = settings.hash_seed,
                                  .level = settings.level,
                                  .epoch_ms = settings.epoch_ms,
                                  .state = *state};
    memcpy(saved->meta.slots, db->meta.slots, sizeof(saved->meta.slots));
    source->times_ms[source->count++] = backup_time_of_state(&db->meta);
    return CTL_OK;
}

/* ---- Backups ---- */

/* The backup may be from before the cluster was sharded, or be the one that it was restored from.
 */
static bool is_of_cluster(struct ctl_parts *parts, const struct replace *replace)
{
    struct shard_id id = parts->states[0].cluster;
    if (parts->states[0].standing == SHARD_ALONE) {
        memcpy(id.bytes, parts->dbs[0].meta.configuration.cluster_id, sizeof(id.bytes));
    }
    for (uint32_t count = 2; !shard_id_equals(&id, &replace->cluster) && count <= LIMIT_SHARDS;
         count++) {
        id = ctl_reshard_cluster(parts, count);
    }
    return shard_id_equals(&id, &replace->cluster);
}

static enum ctl_exit use_backup(struct replace_source *source, const struct source_request *request,
                                const struct replace *replace)
{
    const char *given = request->place.location;
    enum ctl_exit answer = source_open(&source->backup, request);
    struct ctl_parts *parts = source->backup.parts;
    answer = answer != CTL_OK || is_of_cluster(parts, replace) ? answer : refuse_foreign(given);
    for (uint32_t i = 0; answer == CTL_OK && i < parts->count; i++) {
        answer = add_saved(source, given, &parts->dbs[i], &parts->states[i], replace);
    }
    return answer;
}

/* ---- Archives ---- */

static void list_relatives(const struct replace *replace, struct archived_shard *shard)
{
    const struct shard_id lost = replace_lost_group(replace);
    archived_shard_add_relative(shard, &lost);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct replacement_report *survivor = replace->survivors[i];
        for (uint32_t at = 0; survivor != NULL && at < LIMIT_SHARDS; at++) {
            archived_shard_add_relative(shard, at == i ? &survivor->group
                                                       : &survivor->catalog->shards[at].id);
        }
    }
}

/* Rebuilds the requested state in a temporary file, and reads its shard state. out->is_open stays
 * false if the archive lacks that state. */
static enum ctl_exit replay(const struct archive_source *archive, const struct replace *replace,
                            struct archived_shard *shard, struct replayed_shard *out,
                            struct shard_state *state)
{
    const int descriptor = ctl_input_create(out->path);
    if (descriptor < 0) {
        return CTL_FAILED;
    }
    (void)close(descriptor);
    (void)unlink(out->path);
    list_relatives(replace, shard);
    enum ctl_exit answer = archived_shard_fetch(archive, shard, out->path);
    mem_free(shard->relatives.items);
    if (answer == CTL_OK && shard->index != 0) {
        out->is_open = true;
        answer = ctl_data_exit(state_db_open_still(&out->db, out->path));
        (void)unlink(out->path); /* The file needs no name once it is open. */
    }
    return answer == CTL_OK && out->is_open
               ? ctl_data_exit(ctl_parts_read_state(&out->db, archive->location, state))
               : answer;
}

static void close_replayed(struct replayed_shard *shard)
{
    if (shard->is_open) {
        state_db_close(&shard->db, false);
    }
    shard->is_open = false;
}

static enum ctl_exit add_replayed(struct replace_source *source, const struct replace *replace,
                                  const struct archived_shard *shard, struct state_db *db,
                                  const struct shard_state *state)
{
    const char *given = source->request.place.location;
    /* A group that was removed from one cluster may have joined another. */
    if (state->standing != SHARD_ALONE && !shard_id_equals(&state->cluster, &replace->cluster)) {
        return refuse_foreign(given);
    }
    const enum ctl_exit answer = add_saved(source, given, db, state, replace);
    if (answer == CTL_OK && shard->until.is_time) {
        source->times_ms[source->count - 1] = shard->time_ms;
    }
    return answer;
}

/* Whether the new shard gets slots of the move that no state of a target has supplied yet. */
static bool needs_target(const struct replace_source *source, const struct replace *replace,
                         const struct catalog_move *move)
{
    struct slot_set slots;
    replace_find_slots(replace, &slots);
    for (uint32_t i = 1; i < source->count; i++) {
        slot_set_remove(&slots, &source->saved[i].state.owned);
    }
    return slot_set_overlaps(&slots, &move->slots);
}

/* Replays the move's target as of shard.until, and takes the slots that it has accepted from there.
 * Sets *has_gap unless it has replayed a state whose log reaches the wanted time. */
static enum ctl_exit try_target(struct replace_source *source, const struct replace *replace,
                                const struct catalog_move *move, struct archived_shard shard,
                                bool *has_gap)
{
    struct replayed_shard *out = &source->replayed[source->count];
    struct shard_state state;
    shard.number = move->to;
    const enum ctl_exit answer = replay(&source->request.place, replace, &shard, out, &state);
    const bool has_state = answer == CTL_OK && out->is_open;
    *has_gap |= !has_state || shard.is_end;
    if (has_state && saved_shard_keep_accepted(&state, move->number, &move->slots)) {
        slot_set_remove(&source->saved[0].state.owned, &state.owned);
        return add_replayed(source, replace, &shard, &out->db, &state);
    }
    close_replayed(out);
    /* Damage and an ambiguous time are not errors here, because repeating the command would not
     * help, and the lost shard's copy is still usable. */
    return answer == CTL_NO || shard.is_ambiguous ? CTL_OK : answer;
}

/* A move is rolled back if both of its shards are lost. Its target may have served the slots until
 * then, even if the source's archived log ends before it froze them. */
static enum ctl_exit add_lost_target(struct replace_source *source, const struct replace *replace)
{
    const struct move_report *own = &source->saved[0].state.move;
    struct archived_shard shard = {.until = source->until};
    const struct catalog_move *move = replace_find_lost_move(replace, &shard.group);
    bool has_gap = false; /* It is ignored, because the plan shows the time of each copy. */
    if (move == NULL || (!source->until.is_time && source->until.index != 0)) {
        return CTL_OK;
    }
    /* The survivors' catalog may be out of date. A source that is past the move has newer data. */
    const bool is_past =
        own->number > move->number || (own->number == move->number && own->phase == MOVE_THAWED);
    return is_past ? CTL_OK : try_target(source, replace, move, shard, &has_gap);
}

/* If the lost shard's state has frozen slots, it lacks the writes that their target has made. */
static enum ctl_exit add_frozen_target(struct replace_source *source, const struct replace *replace)
{
    const struct shard_state *lost = &source->saved[0].state;
    if (lost->move.phase != MOVE_FROZEN) {
        return CTL_OK;
    }
    const struct replacement_report *target = replace->survivors[lost->move_partner];
    if (target != NULL && target->state.move.number == lost->move.number &&
        target->state.move.phase == MOVE_IMPORTING) {
        return CTL_OK; /* It has never served them. */
    }
    const struct catalog_move move = {
        .number = lost->move.number, .to = lost->move_partner, .slots = lost->move_slots};
    /* If the lost shard's archived log ends early, slots may have left the target between that end
     * and the time of --until. So both times are tried. */
    const struct ctl_moment times[] = {source->until,
                                       {.is_time = true, .unix_ms = source->times_ms[0]}};
    bool has_gap = false;
    enum ctl_exit answer = CTL_OK;
    for (size_t i = 0; answer == CTL_OK && i < 2 && needs_target(source, replace, &move); i++) {
        if (times[i].is_time) {
            const struct archived_shard shard = {.until = times[i]};
            answer = try_target(source, replace, &move, shard, &has_gap);
        }
    }
    if (answer == CTL_OK && has_gap && needs_target(source, replace, &move)) {
        (void)shard_complain("warning: at the time of the saved data, some slots were moving to "
                             "shard %u, and the archive cannot restore that shard as of that time. "
                             "If it had already written to those slots, these writes will be lost",
                             move.to);
    }
    return answer;
}

static enum ctl_exit use_log(struct replace_source *source, struct replace *replace,
                             struct archived_shard *shard)
{
    struct replayed_shard *lost = &source->replayed[0];
    struct shard_state state;
    enum ctl_exit answer = replay(&source->request.place, replace, shard, lost, &state);
    if (answer != CTL_OK || !lost->is_open) {
        return answer;
    }
    answer = add_replayed(source, replace, shard, &lost->db, &state);
    source->earlier_ms = shard->earlier_ms;
    replace->saved_count = source->count;
    answer = answer == CTL_OK ? add_lost_target(source, replace) : answer;
    return answer == CTL_OK ? add_frozen_target(source, replace) : answer;
}

/* Whether the new shard has slots that the first count states lack. */
static bool lacks_slots(const struct replace_source *source, const struct replace *replace,
                        uint32_t count, struct slot_set *out)
{
    replace_find_slots(replace, out);
    for (uint32_t i = 0; i < count; i++) {
        slot_set_remove(out, &source->saved[i].state.owned);
    }
    return slot_set_count(out) > 0;
}

/* Whether slots would come from a state that is after the time of --until. */
static bool has_later_data(const struct replace_source *source, const struct replace *replace)
{
    struct slot_set slots;
    for (uint32_t i = 0; i < source->count && lacks_slots(source, replace, i, &slots); i++) {
        if (source->times_ms[i] > source->until.unix_ms &&
            slot_set_overlaps(&slots, &source->saved[i].state.owned)) {
            return true;
        }
    }
    return false;
}

/* Adds the shards of a point to the first count states, in place of an earlier call's point. */
static enum ctl_exit use_point(struct replace_source *source, const struct replace *replace,
                               struct source_request request, const char *until, uint32_t count)
{
    source_close(&source->backup);
    source->count = count;
    request.until = until;
    return use_backup(source, &request, replace);
}

static enum ctl_exit use_archive(struct replace_source *source, struct replace *replace)
{
    struct source_request request = source->request;
    struct archived_shard shard = {
        .number = replace->shard, .group = source->until_group, .until = source->until};
    if (!source->until.is_time && shard_id_is_zero(&shard.group)) {
        shard.group = replace_lost_group(replace);
    }
    struct slot_set slots;
    enum ctl_exit answer = use_log(source, replace, &shard);
    const uint32_t count = source->count;
    if (answer != CTL_OK || count == 0) {
        return answer == CTL_OK ? use_backup(source, &request, replace) : answer;
    }
    if (!lacks_slots(source, replace, count, &slots)) {
        return CTL_OK;
    }
    /* There are no points while a shard is lost, so --until itself may be in a gap. */
    const struct archive_text entry =
        archive_entry_name(&(struct archive_group){shard.number, shard.found}, shard.index, NULL);
    const struct archive_text cluster = archive_id_text(&shard.cluster);
    request.place.cluster = cluster.text;
    answer = use_point(source, replace, request, request.until == NULL ? NULL : entry.text, count);
    /* Another shard may have marked that point late. The time itself selects an earlier one. */
    if (answer == CTL_OK && source->until.is_time && has_later_data(source, replace) &&
        use_point(source, replace, request, request.until, count) != CTL_OK) {
        (void)shard_complain("warning: some slots get data from after the time of --until, because "
                             "that time selects no usable point. The plan shows their time");
        answer = use_point(source, replace, request, entry.text, count);
    }
    return answer;
}

enum ctl_exit replace_source_open(struct replace_source *source, struct replace *replace)
{
    const char *given = source->request.place.location;
    replace->saved = source->saved;
    const enum ctl_exit answer = source->request.kind == SOURCE_ARCHIVE
                                     ? use_archive(source, replace)
                                     : use_backup(source, &source->request, replace);
    replace->saved_count = source->count;
    if (answer == CTL_OK && source->origin == REPLACE_ORIGIN_UNKNOWN) {
        (void)shard_complain("warning: %s has a generation of a lost shard that no surviving shard "
                             "remembers. Check that the data is not from a copy of this cluster",
                             given);
    } else if (answer == CTL_OK && source->origin == REPLACE_ORIGIN_BEFORE_ADMISSION) {
        (void)shard_complain("warning: a shard of this cluster was admitted, and %s does not know "
                             "of that. If this cluster is a copy of another, check that the data "
                             "is from before the copy was made. Later data is the original's",
                             given);
    }
    return answer;
}

void replace_source_close(struct replace_source *source)
{
    source_close(&source->backup);
    for (uint32_t i = 0; i < REPLAYED_SHARDS_MAX; i++) {
        close_replayed(&source->replayed[i]);
    }
}
