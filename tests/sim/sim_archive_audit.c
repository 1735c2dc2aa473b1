/* sim_archive_audit.c -- checks the archive as if the archiver had stopped after each change.
 *
 * It lists the times as quorumctl times does. No point may change, or vanish before its set
 * expires, unless another archiver's point supersedes it. Each listed point must have its
 * snapshots, and exactly the committed log. Times and indexes are chosen as by quorumctl restore:
 * one after each change, and those of all points at the end.
 */
#include "sim/sim_archive_internal.h"

#include <inttypes.h>
#include <stdio.h>

#include "archive/archive_choice.h"
#include "archive/archive_log.h"
#include "archive/archive_moment.h"
#include "archive/archive_ranges.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "base/min_max.h"

#define RESTORABLE "  restorable "

static bool is_clean(const struct sim_audit *audit)
{
    return audit->run->sim->lab.failures == 0;
}

static bool expect(struct sim_audit *audit, bool holds, const char *problem)
{
    if (!holds && is_clean(audit)) {
        lab_fail(&audit->run->sim->lab, "archive, step %" PRIu64 ": %s",
                 audit->run->counts[SIM_ARCHIVE_STEPS], problem);
    }
    return holds;
}

static bool expect_done(struct sim_audit *audit, bool is_done)
{
    return expect(audit, is_done, audit->archive.error);
}

/* ---- Parts ---- */

static bool append_bytes(void *context, struct slice bytes)
{
    buf_append_slice(context, bytes);
    return true;
}

/* Reads what a restore of the stored part reads, and returns the index of its snapshot. */
static uint64_t read_part(struct sim_audit *audit, const struct archive_part *part)
{
    struct archive *archive = &audit->archive;
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FILES, &part->group);
    const struct lab *lab = audit->run->labs[sim_archive_site(&part->group)];
    struct archive_snapshot snapshot = {.count = 0};
    struct archive_object object;
    struct archive_log log;
    struct buf bytes = {0};
    expect_done(audit, archive_snapshot_find_for(archive, part, audit->oldest.key, &object) &&
                           archive_snapshot_load(archive, &part->group, &object, &snapshot) &&
                           archive_tree_get_all(&tree, snapshot.files, snapshot.count, append_bytes,
                                                &bytes));
    const uint64_t files[SIM_SNAPSHOT_FILES] = {object.detail, object.key};
    expect(audit,
           object.key <= part->cut &&
               slice_equals(buf_slice(&bytes), slice_of(files, sizeof(files))),
           "a restore gets a wrong snapshot");
    archive_log_begin(&log, archive, &part->group, object.key);
    while (is_clean(audit) && log.index < part->end &&
           expect_done(audit, archive_log_next(&log) == ARCHIVE_LOG_ENTRY)) {
        const struct raft_entry *read = &log.current.entry;
        const struct raft_entry *entry = sim_archive_entry(lab, log.index);
        expect(audit,
               entry != NULL && entry->index == read->index && entry->term == read->term &&
                   slice_equals(blob_slice(entry->payload), blob_slice(read->payload)),
               "a restore gets an entry that was not committed");
    }
    archive_log_close(&log);
    buf_deinit(&bytes);
    mem_free(snapshot.files);
    return object.key;
}

/* Reads the parts of the points from that position on, if the name is in their folder or
 * the name is NULL. One reading covers the earlier parts with the same snapshot. */
static void read_parts(struct sim_audit *audit, uint32_t from, const char *name)
{
    struct archive_part covered[SIM_ARCHIVE_SITES] = {{.end = 0}};
    for (uint32_t at = audit->count; at-- > from && is_clean(audit);) {
        const struct archive_point *point = &audit->points[at].point;
        for (uint32_t i = 0; i < point->count; i++) {
            const struct archive_part part = archive_part_stored(&point->parts[i]);
            struct archive_part *known = &covered[sim_archive_site(&part.group)];
            if (part.cut < known->snapshot || part.end > known->end) {
                const bool is_changed =
                    name == NULL || strstr(name, archive_id_text(&part.group.id).text) != NULL;
                known->snapshot = is_changed ? read_part(audit, &part) : 0;
                known->end = part.end;
            }
        }
    }
}

/* ---- The listing ---- */

static bool has_same_cuts(const struct archive_point *point, const struct archive_point *other)
{
    bool is_same = point->number == other->number && point->count == other->count;
    for (uint32_t i = 0; is_same && i < point->count; i++) {
        is_same = point->parts[i].cut == other->parts[i].cut;
    }
    return is_same;
}

/* Two steps between the marks may cancel each other, so only the log shows them. */
static void follow_clock(struct sim_audit *audit, const struct archive_part *part)
{
    const uint32_t site = sim_archive_site(&part->group);
    const struct lab *lab = audit->run->labs[site];
    while (audit->followed[site] < lab->oracle.committed_count) {
        audit->has_step |= log_time_follow(&audit->clocks[site],
                                           sim_archive_entry(lab, ++audit->followed[site])) != 0;
    }
}

/* The list has space for it. */
static void insert_point(struct sim_audit *audit, const struct archive_point *point)
{
    struct timed_point *added = &audit->points[audit->listed];
    memmove(added + 1, added, (audit->count++ - audit->listed) * sizeof(*added));
    added->point = *point;
    expect_done(audit, timed_point_read(&audit->archive, added));
    for (uint32_t i = 0; i < point->count; i++) {
        follow_clock(audit, &point->parts[i]);
    }
    audit->has_step |= audit->listed > 0 && timed_point_step(added - 1, added) != 0;
    audit->has_odd_clocks |= audit->has_step || added->point.clock_ms != point->time_ms;
    audit->unread = min_u32(audit->unread, audit->listed);
}

/* Once two archivers have published, a point may appear between the known ones. It may replace only
 * those that have neither a later mark nor an earlier key. */
static bool note_listed(void *context, const struct archive_point *point)
{
    struct sim_audit *audit = context;
    audit->points = mem_grow(audit->points, audit->count, &audit->capacity, sizeof(*audit->points));
    struct timed_point *known = &audit->points[audit->listed];
    if (audit->listed == audit->count || !has_same_cuts(point, &known->point) ||
        point->time_ms != known->point.time_ms || point->set != known->point.set ||
        point->is_lost != known->point.is_lost) {
        expect(audit,
               audit->listed == audit->count ||
                   (audit->has_rival && point->time_ms <= known->point.time_ms),
               "a listed point has changed or vanished");
        while (audit->listed < audit->count && known->point.number <= point->number) {
            memmove(known, known + 1, (--audit->count - audit->listed) * sizeof(*known));
        }
        insert_point(audit, point);
    }
    audit->listed++;
    return is_clean(audit);
}

static bool continues_listing(void *context, bool has_failed)
{
    return expect_done(context, !has_failed);
}

/* Counts the objects whose key and detail are below those limits. */
static uint32_t count_objects(struct archive_tree tree, uint64_t key_end, uint64_t detail_end)
{
    struct archive_cursor cursor;
    struct archive_object object;
    uint32_t count = 0;
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object)) {
        count += object.key < key_end && object.detail < detail_end;
    }
    return count;
}

static void list_times(struct sim_audit *audit)
{
    struct archive *archive = &audit->archive;
    struct archive_ranges ranges = {.archive = archive,
                                    .goes_on = continues_listing,
                                    .is_sound = note_listed,
                                    .context = audit};
    const uint32_t sets =
        count_objects(archive_tree_of(archive, ARCHIVE_SETS, NULL), UINT64_MAX, UINT64_MAX);
    audit->sets_max = max_u32(audit->sets_max, sets);
    expect(audit, sets >= min_u64(audit->sets_max, audit->keep.count), "too few sets are kept");
    expect_done(audit, archive_set_find_oldest(archive, &audit->oldest) &&
                           archive_ranges_find_bounds(&ranges));
    while (audit->first < audit->count &&
           audit->points[audit->first].point.time_ms < ranges.kept_from_ms) {
        audit->first++;
        audit->run->counts[SIM_ARCHIVE_EXPIRED]++;
    }
    audit->listed = audit->first;
    audit->unread = audit->count;
    buf_clear(&audit->store.output);
    if (ranges.newest_ms != 0) {
        (void)archive_ranges_print(&ranges);
    }
    buf_append_byte(&audit->store.output, '\0');
    const size_t size = strlen(archive_time_text(0).text);
    for (const char *at = (const char *)buf_slice(&audit->store.output).bytes;
         (at = strstr(at, RESTORABLE)) != NULL;) {
        at += strlen(RESTORABLE);
        expect(audit, strncmp(at, at + size + strlen(" to "), size) <= 0, "a range runs backwards");
    }
    expect(audit,
           audit->listed == audit->count && (audit->count == 0 || audit->first < audit->count),
           "the newest point has vanished");
}

/* Whether a printed line of this kind has the time. Times sort as their texts do. */
static bool is_listed_as(const struct sim_audit *audit, const char *kind, int64_t time_ms)
{
    const struct archive_text time = archive_time_text(time_ms);
    const size_t size = strlen(time.text);
    for (const char *at = (const char *)buf_slice(&audit->store.output).bytes;
         (at = strstr(at, kind)) != NULL;) {
        at += strlen(kind);
        if (strncmp(at, time.text, size) <= 0 &&
            strncmp(time.text, at + size + strlen(" to "), size) <= 0) {
            return true;
        }
    }
    return false;
}

/* ---- Choices ---- */

/* Returns the listed point that the choice is, or that it extends. NULL: there is none. */
static const struct timed_point *choose(struct sim_audit *audit,
                                        const struct archive_request *request, uint64_t *first_cut)
{
    struct archive_choice choice = {.archive = audit->archive};
    const struct archive_point *point = &choice.chosen.point;
    audit->run->counts[SIM_ARCHIVE_CHOICES]++;
    if (!expect(audit, archive_choice_make(&choice, request), choice.archive.error)) {
        return NULL;
    }
    *first_cut = point->parts[0].cut;
    for (const struct timed_point *known = audit->points + audit->first;
         known < audit->points + audit->count; known++) {
        if (known->point.number == point->number && point->count == 1 && known->point.count == 1) {
            const struct archive_part part = archive_part_stored(&point->parts[0]);
            expect(audit, part.cut == *first_cut || has_same_cuts(point, &known->point),
                   "a restore ends before the chosen entry");
            (void)read_part(audit, &part);
            return known;
        }
        if (has_same_cuts(point, &known->point)) {
            return known;
        }
    }
    expect(audit, false, "the chosen point is not listed");
    return NULL;
}

/* With one shard, a time selects the entries before the first one that is later. */
static void check_cut(struct sim_audit *audit, const struct timed_point *known, uint64_t cut,
                      int64_t until_ms)
{
    struct log_time time = {.is_known = false};
    const struct raft_entry *entry;
    for (uint64_t index = known->point.parts[0].cut + 1;
         index <= cut + 1 && (entry = sim_archive_entry(audit->run->labs[0], index)) != NULL;
         index++) {
        (void)log_time_follow(&time, entry);
        expect(audit, index > cut || log_time_now(&time) <= until_ms,
               "a restore has an entry from after its time");
    }
    expect(audit,
           audit->run->labs_count > 1 || known + 1 == audit->points + audit->count ||
               known[1].point.is_lost || log_time_now(&time) > until_ms,
           "a restore lacks an entry from before its time");
}

static void choose_time(struct sim_audit *audit, int64_t time_ms)
{
    uint64_t cut;
    if (!is_listed_as(audit, RESTORABLE, time_ms) ||
        is_listed_as(audit, "  ambiguous  ", time_ms)) {
        return;
    }
    const struct timed_point *known =
        choose(audit, &(struct archive_request){.has_time = true, .unix_ms = time_ms}, &cut);
    if (known != NULL && !audit->has_odd_clocks) {
        expect(audit,
               known->point.clock_ms <= time_ms &&
                   (known + 1 == audit->points + audit->count || known[1].point.clock_ms > time_ms),
               "a time does not select the newest point up to it");
        if (known->point.count == 1) {
            check_cut(audit, known, cut, time_ms);
        }
    }
}

/* A point's name selects exactly that point. */
static void choose_name(struct sim_audit *audit, const struct timed_point *timed)
{
    const struct archive_text name =
        archive_point_name(timed, &audit->points[audit->count - 1].point);
    struct archive_request request = {.has_index = true, .names_shard = true};
    uint64_t cut;
    expect(audit,
           archive_parse_entry(name.text, &request.group, &request.index) &&
               choose(audit, &request, &cut) == timed && cut == timed->point.parts[0].cut,
           "a point's name selects other data");
}

enum way { AT_ITS_TIME, BEFORE_THE_NEXT, BY_NAME, WAYS };

static void choose_near(struct sim_audit *audit, uint32_t at, uint64_t way)
{
    const struct timed_point *timed = &audit->points[at];
    const int64_t time_ms = timed->point.clock_ms;
    const int64_t span_ms = at + 1 == audit->count ? 0 : timed[1].point.clock_ms - time_ms;
    if (way == BY_NAME) {
        choose_name(audit, timed);
    } else if (way == AT_ITS_TIME || span_ms <= 0) {
        expect(audit, audit->has_odd_clocks || is_listed_as(audit, RESTORABLE, time_ms),
               "the time of a point is not listed");
        choose_time(audit, time_ms);
    } else {
        choose_time(audit, time_ms + (int64_t)prng_below(&audit->run->prng, (uint64_t)span_ms));
    }
}

/* ---- Steps ---- */

/* A change in a shard's folder can only affect that shard's parts. */
static void check_change(void *context, const char *name)
{
    struct sim_audit *audit = context;
    struct prng *prng = &audit->run->prng;
    const uint64_t oldest_set = audit->oldest.key;
    audit->run->counts[SIM_ARCHIVE_STEPS]++;
    if (strstr(name, "/shard-") != NULL) {
        read_parts(audit, audit->first, name);
        /* With wrong clocks, more log can make more times ambiguous. */
        if (audit->has_odd_clocks && strstr(name, "/log/") != NULL) {
            list_times(audit);
        }
    } else {
        list_times(audit);
        /* Only a refused note lets the deletion of a set change which one is the oldest. */
        audit->is_full = strstr(name, "/kept/") == NULL &&
                         (audit->is_full || (oldest_set != 0 && audit->oldest.key > oldest_set));
        read_parts(audit, audit->oldest.key == oldest_set ? audit->unread : audit->first, NULL);
    }
    if (is_clean(audit) && audit->first < audit->count) {
        const uint32_t at = audit->first + (uint32_t)prng_below(prng, audit->count - audit->first);
        choose_near(audit, at, prng_below(prng, WAYS));
    }
}

void sim_audit_check_expired(struct sim_audit *audit)
{
    struct archive *archive = &audit->archive;
    const uint64_t fails_one_in = audit->store.fails_one_in;
    const uint64_t set = audit->oldest.key;
    struct archive_groups groups;
    audit->store.fails_one_in = 0;
    expect_done(audit, archive_list_groups(archive, &groups));
    uint32_t left = count_objects(archive_tree_of(archive, ARCHIVE_POINTS, NULL),
                                  audit->oldest.detail, UINT64_MAX);
    for (const struct archive_group *group = groups.items; group < groups.items + groups.count;
         group++) {
        left += count_objects(archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group), UINT64_MAX, set) +
                count_objects(archive_tree_of(archive, ARCHIVE_FILES, group), set, UINT64_MAX);
    }
    expect(audit, left == 0, "retention has left objects of an expired set");
    audit->store.fails_one_in = fails_one_in;
    mem_free(groups.items);
}

void sim_audit_check_all(struct sim_audit *audit)
{
    uint64_t cut;
    check_change(audit, "");
    for (uint32_t i = audit->first * WAYS; i < audit->count * WAYS && is_clean(audit); i++) {
        choose_near(audit, i / WAYS, i % WAYS);
    }
    expect(audit,
           audit->count == 0 || choose(audit, &(struct archive_request){.has_time = false}, &cut) ==
                                    &audit->points[audit->count - 1],
           "a restore without --until does not get the newest point");
}

void sim_audit_init(struct sim_audit *audit, struct sim_archive *run)
{
    *audit = (struct sim_audit){.run = run, .keep.count = 1 + prng_below(&run->prng, 3)};
    audit->keep.every_ms = 1 + prng_below(&run->prng, 1000);
    audit->archive = sim_store_init(&audit->store, &run->prng);
    audit->store.on_change = run->keeps_all ? NULL : check_change;
    audit->store.context = audit;
}

void sim_audit_deinit(struct sim_audit *audit)
{
    sim_store_deinit(&audit->store);
    mem_free(audit->points);
}
