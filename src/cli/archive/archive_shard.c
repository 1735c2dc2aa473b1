/* archive_shard.c -- see archive_shard.h.
 *
 * The numbers of marks order the states of different groups, because a group that takes the place
 * of another continues them.
 */
#include "cli/archive/archive_shard.h"

#include <inttypes.h>

#include "archive/archive_log.h"
#include "archive/archive_moment.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_fetch.h"

struct state {
    struct shard_id cluster;
    struct archive_group group;
    struct log_hit hit; /* index 0: there is no such state */
    int64_t skip_ms;    /* not 0: the clock was set forward over the time after it */
};

struct search {
    struct archive *archive;
    struct archived_shard *shard;
    struct archive_groups clusters;
    struct shard_id only;   /* all zero: any group */
    struct shard_id except; /* all zero: none */
    struct ctl_moment until;
    struct state hits[LOG_SEARCH_HITS]; /* at which a clock showed the time */
    uint32_t count;
    struct state last; /* the latest at which a log ends before the time, or skips it */
};

/* ---- The folders of the cluster ---- */

static bool is_relative(const struct archived_shard *shard, const struct shard_id *group)
{
    for (uint32_t i = 0; i < shard->relatives.count; i++) {
        if (shard_id_equals(&shard->relatives.items[i].id, group)) {
            return true;
        }
    }
    return false;
}

void archived_shard_add_relative(struct archived_shard *shard, const struct shard_id *group)
{
    struct archive_groups *list = &shard->relatives;
    if (!shard_id_is_zero(group) && !is_relative(shard, group)) {
        list->items = mem_grow(list->items, list->count, &list->capacity, sizeof(*list->items));
        list->items[list->count++] = (struct archive_group){.id = *group};
    }
}

/* A folder is named by its shard 0. A new one begins when that is recovered or replaced, and then
 * shares the other groups with the folder before it. */
static bool find_relatives(struct search *search)
{
    struct archived_shard *shard = search->shard;
    bool is_read = true;
    for (uint32_t known = 0; is_read && known < shard->relatives.count;) {
        known = shard->relatives.count;
        for (uint32_t i = 0; i < search->clusters.count && is_read; i++) {
            struct archive_groups groups;
            bool is_related = false;
            search->archive->cluster = search->clusters.items[i].id;
            is_read = archive_list_groups(search->archive, &groups);
            for (uint32_t at = 0; at < groups.count; at++) {
                is_related |= is_relative(shard, &groups.items[at].id);
            }
            for (uint32_t at = 0; at < groups.count && is_related; at++) {
                archived_shard_add_relative(shard, &groups.items[at].id);
            }
            mem_free(groups.items);
        }
    }
    return is_read;
}

/* ---- One group ---- */

static bool is_later(const struct state *state, const struct state *other)
{
    return state->hit.mark != other->hit.mark ? state->hit.mark > other->hit.mark
                                              : state->hit.index > other->hit.index;
}

static void add_state(struct search *search, const struct archive_group *group, struct log_hit hit,
                      int64_t skip_ms)
{
    const struct state state = {search->archive->cluster, *group, hit, skip_ms};
    if (skip_ms != 0 || hit.is_end) {
        search->last = is_later(&state, &search->last) ? state : search->last;
        return;
    }
    for (uint32_t i = 0; i < search->count; i++) { /* Two folders may have the same entries. */
        if (shard_id_equals(&search->hits[i].group.id, &group->id) &&
            search->hits[i].hit.index == hit.index) {
            return;
        }
    }
    search->count += search->count < LOG_SEARCH_HITS;
    search->hits[search->count - 1] = state;
}

/* Finds the last snapshot before which the log cannot have shown the time, or else the first. */
static bool find_start(const struct search *search, const struct archive_group *group,
                       uint64_t oldest_set, uint64_t *out)
{
    const struct archive_tree tree = archive_tree_of(search->archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_cursor cursor;
    struct archive_object snapshot;
    struct log_time before = {.mark = 0};
    *out = 0;
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &snapshot)) {
        struct log_time time;
        if (snapshot.detail < oldest_set) {
            continue;
        }
        *out = *out == 0 ? snapshot.key : *out;
        if (!archive_log_find_mark(search->archive, group, snapshot.key, &time) &&
            !archive_is_damaged(search->archive)) {
            return false;
        }
        if (time.mark == 0) {
            continue;
        }
        if (log_time_now(&time) > search->until.unix_ms ||
            (before.mark != 0 && log_time_step(before.offset_ms, time.offset_ms) < 0 &&
             time.stamp_ms - before.offset_ms > search->until.unix_ms)) {
            break;
        }
        *out = snapshot.key;
        before = time;
    }
    return !cursor.has_failed;
}

/* Searches the log from a snapshot to a gap or its end, and sets index to the next snapshot or 0.
 */
static bool search_run(struct archive *archive, const struct archive_group *group,
                       struct log_search *entries, uint64_t *index)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_log log;
    struct log_time time = {.is_known = false};
    struct archive_cursor cursor;
    struct archive_object next = {.key = 0};
    enum archive_log_step step;
    archive_log_begin(&log, archive, group, *index);
    while ((step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY) {
        (void)log_time_follow(&time, &log.current.entry);
        if (time.mark != 0) {
            log_search_take(entries, &time, &log.current.entry);
        }
    }
    archive_log_close(&log);
    if (step == ARCHIVE_LOG_FAILED && (entries->count == 0 || !archive_is_damaged(archive))) {
        return false;
    }
    log_search_end(entries);
    archive_cursor_begin(&cursor, &tree, log.index + 1);
    *index = archive_cursor_next(&cursor, &next) ? next.key : 0;
    return !cursor.has_failed;
}

static bool search_time(struct search *search, const struct archive_group *group)
{
    struct log_search entries = {.until_ms = search->until.unix_ms};
    struct archive_object oldest;
    uint64_t index = 0;
    bool is_read = archive_set_find_oldest(search->archive, &oldest) &&
                   find_start(search, group, oldest.key, &index);
    while (is_read && index != 0) {
        is_read = search_run(search->archive, group, &entries, &index);
    }
    for (uint32_t i = 0; i < entries.count; i++) {
        add_state(search, group, entries.hits[i], 0);
    }
    if (entries.skip.index != 0) {
        add_state(search, group, entries.skip, entries.skip_ms);
    }
    return is_read;
}

/* Takes the end of the group's log, if there is a snapshot for the wanted entry. */
static bool search_end(struct search *search, const struct archive_group *group)
{
    const uint64_t wanted = search->until.index;
    struct archive_log_end end;
    struct archive_object snapshot;
    struct log_time time;
    if (!archive_snapshot_find(search->archive, group, wanted == 0 ? UINT64_MAX : wanted, 0,
                               &snapshot) ||
        !archive_log_find_end(search->archive, group, UINT64_MAX, &end) ||
        !archive_log_find_time(search->archive, group, end.span.last, &time)) {
        return false;
    }
    const struct log_hit hit = {
        .index = max_u64(snapshot.key, end.span.last), .mark = time.mark, .is_end = true};
    if (snapshot.key != 0 && hit.index >= wanted) {
        add_state(search, group, hit, 0);
    }
    return true;
}

static bool search_clusters(struct search *search, const char *prefix)
{
    struct archive *archive = search->archive;
    bool is_read = true;
    for (uint32_t i = 0; i < search->clusters.count && is_read; i++) {
        struct archive_groups groups = {.count = 0};
        archive->cluster = search->clusters.items[i].id;
        if (prefix == NULL ||
            strncasecmp(archive_id_text(&archive->cluster).text, prefix, strlen(prefix)) == 0) {
            is_read = archive_list_groups(archive, &groups);
        }
        for (uint32_t at = 0; at < groups.count && is_read; at++) {
            const struct archive_group *group = &groups.items[at];
            if (group->number == search->shard->number && is_relative(search->shard, &group->id) &&
                !shard_id_equals(&search->except, &group->id) &&
                (shard_id_is_zero(&search->only) || shard_id_equals(&search->only, &group->id))) {
                is_read =
                    search->until.is_time ? search_time(search, group) : search_end(search, group);
            }
        }
        mem_free(groups.items);
    }
    return is_read;
}

/* ---- The state ---- */

static void put_choices(const struct search *search, struct buf *out)
{
    for (const struct state *state = search->hits; state < search->hits + search->count; state++) {
        log_time_put_choice(out, archive_entry_name(&state->group, state->hit.index, NULL).text,
                            state->hit.time_ms);
    }
}

/* Leaves the state in hits[0], unless there is none. */
static bool choose_state(struct search *search, const char *prefix)
{
    bool counts = search->last.hit.index != 0 && (search->count == 0 || search->last.skip_ms == 0);
    for (uint32_t i = 0; i < search->count; i++) {
        counts = counts && is_later(&search->last, &search->hits[i]);
    }
    if (counts) {
        search->count += search->count < LOG_SEARCH_HITS;
        search->hits[search->count - 1] = search->last;
    }
    if (search->count <= 1 && search->hits[0].skip_ms == 0) {
        return true;
    }
    struct buf choices = {0};
    search->shard->is_ambiguous = true;
    put_choices(search, &choices);
    for (int sign = -1; search->count == 1 && sign <= 1; sign += 2) {
        struct search other = *search;
        other.count = 0;
        other.until.unix_ms += sign * search->last.skip_ms;
        (void)search_clusters(&other, prefix);
        put_choices(&other, &choices);
    }
    (void)archive_fail(search->archive, STORE_REFUSED, "%s %s" LOG_TIME_CHOOSE "%.*s",
                       archive_time_text(search->until.unix_ms).text,
                       search->count == 1 ? LOG_TIME_SKIPPED : LOG_TIME_AMBIGUOUS,
                       (int)buf_size(&choices), (const char *)buf_slice(&choices).bytes);
    buf_deinit(&choices);
    return false;
}

/* Reads on from the cut until no later entry decides the outcome of one that counts. */
static bool find_decisions(struct archive *archive, struct archive_part *part)
{
    struct archive_log log;
    struct shard_mark mark;
    enum archive_log_step step;
    archive_log_begin(&log, archive, &part->group, part->cut);
    while ((step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY &&
           !(shard_mark_read(&log.current.entry, &mark) && mark.applied_index >= part->cut)) {
    }
    part->end = log.index;
    archive_log_close(&log);
    return step != ARCHIVE_LOG_FAILED;
}

/* The log after a gap is of no use until a snapshot follows the gap. */
static bool find_end(struct archive *archive, struct archive_part *part)
{
    struct archive_object snapshot;
    struct archive_log_end end = {.span.start = UINT64_MAX};
    struct archive_point newest;
    bool is_found = archive_snapshot_find(archive, &part->group, UINT64_MAX, 0, &snapshot);
    for (bool is_first = true; is_found && end.span.start > snapshot.key; is_first = false) {
        if (!is_first) {
            (void)fprintf(stderr,
                          "quorumctl: the archived log of shard %u has a gap before entry %" PRIu64
                          ", and no snapshot after the gap, so the later entries are not used\n",
                          part->group.number, end.span.start + 1);
        }
        is_found = archive_log_find_end(archive, &part->group, end.span.start, &end);
    }
    if (!is_found || !archive_points_find(archive, INT64_MAX, &newest, NULL)) {
        return false;
    }
    part->snapshot = snapshot.key;
    part->cut = part->end = max_u64(snapshot.key, end.span.last);
    const struct archive_part *known = archive_point_group_part(&newest, &part->group);
    const uint64_t known_end = known == NULL ? 0 : archive_part_stored(known).end;
    return known_end <= part->end ||
           archive_log_lacks(archive, &part->group, part->end + 1, known_end);
}

/* Leaves the cut 0 if the archive lacks the state. */
static bool find_part(struct search *search, const char *prefix, struct archive_part *out)
{
    struct archive *archive = search->archive;
    const struct state *state = &search->hits[0];
    if (!archive_find_clusters(archive, NULL, &search->clusters) || !find_relatives(search) ||
        !search_clusters(search, prefix) || !choose_state(search, prefix)) {
        return false;
    }
    if (search->count == 0) {
        return search->until.index == 0 ||
               archive_fail(archive, STORE_REFUSED,
                            "the archive cannot restore entry %" PRIu64 " of that group of this "
                            "cluster's shard %u; choose an entry that quorumctl log prints",
                            search->until.index, search->shard->number);
    }
    archive->cluster = state->cluster;
    out->group = state->group;
    out->cut = search->until.is_time ? state->hit.index : search->until.index;
    return out->cut == 0 ? find_end(archive, out) : find_decisions(archive, out);
}

/* The result is only a hint, so damage to an earlier group does not fail the fetch. */
static int64_t find_earlier_end(const struct search *done)
{
    struct search search = {.archive = done->archive,
                            .shard = done->shard,
                            .clusters = done->clusters,
                            .except = done->shard->found,
                            .until = {.is_time = true, .unix_ms = INT64_MAX / 2}};
    return search_clusters(&search, NULL) ? search.last.hit.time_ms : 0;
}

enum ctl_exit archived_shard_fetch(const struct archive_source *source,
                                   struct archived_shard *shard, const char *path)
{
    struct archive archive;
    struct archive_part part = {.mark_checksum = 0};
    struct search search = {
        .archive = &archive, .shard = shard, .only = shard->group, .until = shard->until};
    enum ctl_exit answer =
        archive_open(&archive, source, NULL) && find_part(&search, source->cluster, &part)
            ? CTL_OK
            : archive_complain(&archive);
    shard->index = part.cut;
    shard->found = part.group.id;
    shard->cluster = archive.cluster;
    shard->time_ms = search.hits[0].hit.time_ms;
    shard->is_end = search.hits[0].hit.is_end;
    if (answer == CTL_OK && shard->index != 0) {
        answer = archive_fetch_part(&archive, &part, path);
    }
    if (answer == CTL_OK && shard->index != 0 && !shard->until.is_time && shard->until.index == 0) {
        shard->earlier_ms = find_earlier_end(&search);
    }
    mem_free(search.clusters.items);
    archive_close(&archive);
    return answer;
}
