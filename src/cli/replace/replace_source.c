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

/* Whether the new shard would get the frozen copy of slots that the move's target may have served.
 * A target that is still importing them has never served them. */
static bool may_have_left(const struct shard_state *lost, const struct replace *replace)
{
    if (lost->move.phase != MOVE_FROZEN) {
        return false;
    }
    const struct replacement_report *target = replace->survivors[lost->move_partner];
    struct slot_set slots;
    replace_find_slots(replace, &slots);
    struct slot_set from_elsewhere = slots;
    slot_set_remove(&from_elsewhere, &lost->owned);
    slot_set_remove(&slots, &from_elsewhere);
    return slot_set_overlaps(&slots, &lost->move_slots) &&
           (target == NULL || target->state.move.number != lost->move.number ||
            target->state.move.phase != MOVE_IMPORTING);
}

/* Replays the move's target as of until. The frozen slots that it owns there come from that state
 * instead of the lost shard's. Sets *has_gap if until is a time that the archive does not cover. */
static enum ctl_exit try_target(struct replace_source *source, const struct replace *replace,
                                struct ctl_moment until, struct replayed_shard *out, bool *has_gap)
{
    struct shard_state *lost = &source->saved[0].state;
    struct archived_shard shard = {.number = lost->move_partner, .until = until};
    struct shard_state state;
    const enum ctl_exit answer = replay(&source->request.place, replace, &shard, out, &state);
    const bool has_state = answer == CTL_OK && out->is_open;
    *has_gap |= until.is_time && (!has_state || shard.is_end);
    if (has_state && saved_shard_keep_accepted(&state, lost)) {
        slot_set_remove(&lost->owned, &state.owned);
        return add_replayed(source, replace, &shard, &out->db, &state);
    }
    close_replayed(out);
    /* Damage and an ambiguous time are not errors here, because repeating the command would not
     * help, and the frozen copy is still usable. */
    return answer == CTL_NO || shard.is_ambiguous ? CTL_OK : answer;
}

/* The frozen copy lacks the writes of the move's target, so the target's copy replaces it. */
static enum ctl_exit add_target(struct replace_source *source, const struct replace *replace)
{
    const struct shard_state *lost = &source->saved[0].state;
    const bool is_lost_too = (replace->also_lost >> lost->move_partner & 1) != 0;
    bool has_gap = false;
    enum ctl_exit answer = CTL_OK;
    /* Without --until, a target that is lost too may have served the slots until its log ends. */
    if (source->until.is_time || (is_lost_too && source->until.index == 0)) {
        answer = try_target(source, replace, source->until, &source->targets[0], &has_gap);
    }
    /* If the lost shard's archived log ends early, slots may have left the target since then. */
    if (answer == CTL_OK && may_have_left(lost, replace)) {
        const struct ctl_moment saved = {.is_time = true, .unix_ms = source->times_ms[0]};
        answer = try_target(source, replace, saved, &source->targets[1], &has_gap);
    }
    if (answer == CTL_OK && has_gap && may_have_left(lost, replace)) {
        (void)shard_complain("warning: at the time of the saved data, some slots were moving to "
                             "shard %u, and the archive cannot restore that shard as of that time. "
                             "If it had already written to those slots, these writes will be lost",
                             lost->move_partner);
    }
    return answer;
}

static enum ctl_exit use_log(struct replace_source *source, struct replace *replace,
                             struct archived_shard *shard)
{
    struct shard_state state;
    enum ctl_exit answer = replay(&source->request.place, replace, shard, &source->lost, &state);
    if (answer != CTL_OK || !source->lost.is_open) {
        return answer;
    }
    answer = add_replayed(source, replace, shard, &source->lost.db, &state);
    source->earlier_ms = shard->earlier_ms;
    replace->saved_count = source->count;
    return answer == CTL_OK && may_have_left(&source->saved[0].state, replace)
               ? add_target(source, replace)
               : answer;
}

static bool lacks_slots(const struct replace_source *source, struct replace *replace)
{
    struct slot_set slots;
    replace->saved_count = source->count;
    replace_find_slots(replace, &slots);
    for (uint32_t i = 0; i < source->count; i++) {
        slot_set_remove(&slots, &source->saved[i].state.owned);
    }
    return source->count == 0 || slot_set_count(&slots) > 0;
}

static enum ctl_exit use_archive(struct replace_source *source, struct replace *replace)
{
    struct source_request request = source->request;
    struct archived_shard shard = {.number = replace->shard,
                                   .group = shard_id_is_zero(&source->until_group)
                                                ? replace_lost_group(replace)
                                                : source->until_group,
                                   .until = source->until};
    const enum ctl_exit answer = use_log(source, replace, &shard);
    if (answer != CTL_OK || !lacks_slots(source, replace)) {
        return answer;
    }
    /* There are no points while a shard is lost, so --until itself may be in a gap. */
    const struct archive_text entry =
        archive_entry_name(&(struct archive_group){shard.number, shard.found}, shard.index, NULL);
    const struct archive_text cluster = archive_id_text(&shard.cluster);
    if (shard.index != 0) {
        request.place.cluster = cluster.text;
        request.until = request.until == NULL ? NULL : entry.text;
    }
    return use_backup(source, &request, replace);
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
    close_replayed(&source->lost);
    close_replayed(&source->targets[0]);
    close_replayed(&source->targets[1]);
}
