/* import_live.c -- see import_live.h. */
#include "cli/import/import_live.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "cli/ctl_interrupt.h"
#include "cli/import/import_check.h"
#include "cli/import/import_clear.h"
#include "cli/import/import_cut_over.h"
#include "cli/import/import_interrupt.h"
#include "cli/import/import_load.h"
#include "cli/import/import_memory.h"
#include "cli/import/import_series.h"

enum { TICK_MS = 500, CHECK_MASTERS_MS = 2000 };

/* ---- All data ---- */

/* Libraries belong to no database, so they do not show that a chosen database is the right one. */
static bool has_data(const struct import_target *target, struct slice file)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    bool is_found = false;
    bool is_begun = import_rdb_begin(&rdb, file);
    while (is_begun && !is_found && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        is_found = item.kind == IMPORT_RDB_LIBRARY
                       ? !target->has_only
                       : item.key.bytes != NULL && item.kind != IMPORT_RDB_SCRIPT &&
                             import_target_wants(target, item.database);
    }
    import_rdb_end(&rdb);
    return is_found;
}

/* An empty source replaces the cluster's data only if it has the replication ID of the last full
 * sync, because then its own clients have emptied it. At first, some masters may be empty. */
static enum ctl_exit check_not_empty(struct import_live *live, const struct import_content *files)
{
    bool is_first = live->feeds[0].stream.parser == NULL;
    uint32_t empty = 0;
    for (uint32_t i = 0; i < live->feeds_count && live->must_empty; i++) {
        const struct import_feed *feed = &live->feeds[i];
        empty += strcmp(feed->loaded_history, feed->source.history) != 0 &&
                 !has_data(&live->target, files[i].dump);
    }
    if (empty < (is_first ? live->feeds_count : 1)) {
        return CTL_OK;
    }
    import_report_say(live->target.report,
                      "quorumctl: %s has no data to import; %s. The cluster keeps its "
                      "data. To import an empty source, run FLUSHALL and FUNCTION FLUSH on the "
                      "cluster first.",
                      empty < live->feeds_count ? "a master of the source" : "the source",
                      is_first ? "check its address and database"
                               : "it may have restarted without its data");
    return CTL_NO;
}

/* Such a key is left over from a resharding, and could replace the key of the slot's master. */
static bool has_foreign_key(const struct slot_set *slots, struct slice file)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    bool is_found = false;
    bool is_begun = import_rdb_begin(&rdb, file);
    while (is_begun && !is_found && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        is_found = item.kind == IMPORT_RDB_KEY && !slot_set_has(slots, hash_slot(item.key));
    }
    import_rdb_end(&rdb);
    return is_found;
}

static const struct slot_set *slots_of(const struct import_live *live, uint32_t index)
{
    return live->masters.count == 0 ? NULL : &live->masters.all[index].slots;
}

/* Maps and checks the data of a feed. database: where its changes begin. */
static enum ctl_exit map_file(struct import_live *live, uint32_t index, struct slice *file,
                              uint64_t *database)
{
    struct import_feed *feed = &live->feeds[index];
    char error[CTL_ERROR_BYTES];
    if (!import_spool_map(&feed->dump, file)) {
        return CTL_FAILED;
    }
    if (import_rdb_check(*file, database, error) == 0) {
        return import_source_complain(&feed->source, error);
    }
    if (slots_of(live, index) != NULL && has_foreign_key(slots_of(live, index), *file)) {
        return import_source_complain(&feed->source, "it has keys in slots of another master");
    }
    return CTL_OK;
}

static enum ctl_exit prepare_target(struct import_live *live, const struct import_content *files)
{
    enum ctl_exit answer = check_not_empty(live, files);
    /* After the first load the cluster holds only what the import itself has put there. */
    if (answer == CTL_OK && live->feeds[0].stream.parser == NULL) {
        answer = import_memory_check(&live->target, files, live->feeds_count, true);
        if (answer == CTL_OK && live->must_empty) {
            answer = import_check(&live->target, files, live->feeds_count);
        }
    }
    if (answer == CTL_OK) { /* A signal during a repeated full sync must not empty the cluster. */
        answer = import_interrupt_check(live->target.report);
    }
    if (answer == CTL_OK) {
        ctl_interrupt_catch();
        answer = import_target_pause_expiry(&live->target);
    }
    return answer == CTL_OK && live->must_empty ? import_target_empty(&live->target) : answer;
}

static enum ctl_exit check_series(struct import_live *live)
{
    if (live->target.report->has_rule_across_shards && !live->target.can_cross) {
        import_report_say(live->target.report,
                          "quorumctl: the import cannot follow the source, because %s. Import "
                          "into a cluster in which one shard has all slots, and run quorumctl "
                          "rebalance afterwards; or import an RDB file.",
                          import_rule_across_shards);
        return CTL_NO;
    }
    return import_series_check_options(&live->feeds[0].control) ? CTL_OK : CTL_NO;
}

static enum ctl_exit load(struct import_live *live)
{
    struct import_content *files = mem_alloc_zeroed(live->feeds_count, sizeof(*files));
    uint64_t *databases = mem_alloc_zeroed(live->feeds_count, sizeof(*databases));
    enum ctl_exit answer = CTL_OK;
    uint64_t total = 0;
    uint64_t before = 0;
    for (uint32_t i = 0; i < live->feeds_count && answer == CTL_OK; i++) {
        answer = map_file(live, i, &files[i].dump, &databases[i]);
        total += files[i].dump.size;
    }
    answer = answer == CTL_OK ? prepare_target(live, files) : answer;
    import_report_begin(live->target.report, 0);
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        struct import_feed *feed = &live->feeds[i];
        struct slice file = files[i].dump;
        live->target.skips_libraries = i > 0;
        answer = answer == CTL_OK ? import_load(&live->target, file, NULL, before, total) : answer;
        before += file.size;
        const struct import_json json = import_json_of(file, live->target.json_version);
        if (file.bytes != NULL) {
            (void)munmap((void *)(uintptr_t)file.bytes, file.size);
        }
        import_spool_clear(&feed->dump);
        memcpy(feed->loaded_history, feed->source.history, sizeof(feed->loaded_history));
        import_stream_end(&feed->stream);
        import_stream_begin(&feed->stream, databases[i]);
        feed->stream.rewrite.json = json;
        feed->stream.control = &feed->control;
        feed->stream.slots = slots_of(live, i);
    }
    mem_free(files);
    mem_free(databases);
    return answer == CTL_OK ? check_series(live) : answer;
}

/* The masters send their data one after the other, so only one of them forks at a time. */
static enum ctl_exit fetch(struct import_live *live)
{
    enum ctl_exit answer = import_live_check_masters(live, true) ? CTL_OK : CTL_NO;
    uint64_t fetched = 0;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        import_source_abandon(&live->feeds[i].source);
        buf_clear(&live->feeds[i].pending);
    }
    for (uint32_t i = 0; i < live->feeds_count && answer == CTL_OK; i++) {
        struct import_feed *feed = &live->feeds[i];
        feed->source.fetched_before = fetched;
        feed->source.meanwhile = i > 0 ? import_live_serve : NULL;
        feed->source.meanwhile_context = live;
        answer = import_source_fetch(&feed->source, &feed->dump, &feed->first);
        feed->source.meanwhile = NULL;
        feed->taken = feed->first;
        fetched += import_spool_size(&feed->dump);
    }
    return answer == CTL_OK && !import_live_check_masters(live, true) ? CTL_NO : answer;
}

/* Notes that the cluster has all that was taken from the feeds. */
static void note_applied(struct import_live *live)
{
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        live->feeds[i].source.applied = live->feeds[i].taken;
    }
}

/* Fetches everything, again if need be: changes that were missed cannot be told from others. */
static enum ctl_exit take_all(struct import_live *live)
{
    struct import_report *report = live->target.report;
    import_target_drop(&live->target);
    live->target.is_once = false;
    live->synced_ms = import_now_ms();
    enum ctl_exit answer = fetch(live);
    if (answer == CTL_OK) {
        answer = load(live);
    }
    live->target.is_once = true;
    live->lost_bytes = buf_size(&report->names);
    if (answer == CTL_OK) {
        note_applied(live);
        import_report_say(report, "All data is in: %llu keys. Now streaming changes.",
                          (unsigned long long)report->keys);
        import_report_begin(report, 0);
    }
    return answer;
}

bool import_live_sync_again(struct import_live *live)
{
    struct import_report *report = live->target.report;
    import_report_say(report, "%s. A new full sync replaces the cluster's data.",
                      live->feeds[live->turn].stream.is_lost
                          ? "Keys were moved or copied into the imported database from another one"
                          : "The source no longer has the changes that were missed");
    import_report_clear(report);
    live->must_empty = true;
    live->feeds[0].source.has_failed |= take_all(live) != CTL_OK;
    return !import_live_has_failed(live);
}

/* ---- Changes ---- */

/* Sends the batch and notes how far the cluster is. */
static enum ctl_exit flush(struct import_live *live)
{
    enum ctl_exit answer = import_target_flush(&live->target);
    if (answer == CTL_OK) {
        note_applied(live);
    }
    return answer;
}

/* Does what the last command of a feed has left to its caller. */
static enum ctl_exit finish_command(struct import_live *live, struct import_feed *feed)
{
    struct import_stream *stream = &feed->stream;
    uint32_t flushed = stream->flushed;
    stream->flushed = 0;
    if (stream->has_foreign_key) {
        return import_source_complain(&feed->source, import_resharded);
    }
    if (stream->has_failed) {
        import_report_say(live->target.report, "The cluster lacks this and all later changes.");
        return CTL_NO;
    }
    return flushed != 0 ? import_clear(&live->target, stream->slots, flushed) : CTL_OK;
}

/* Brings the changes that are there into batches, and these to the cluster. */
static enum ctl_exit take_changes(struct import_live *live, struct import_feed *feed)
{
    enum ctl_exit answer = CTL_OK;
    enum parse parse = PARSE_DONE;
    while (answer == CTL_OK && parse == PARSE_DONE && buf_size(&feed->pending) > 0) {
        size_t size = 0;
        parse = import_stream_take(&feed->stream, &live->target, buf_slice(&feed->pending), &size);
        if (feed->stream.is_lost) {
            import_source_abandon(&feed->source);
            return CTL_OK;
        }
        if (parse == PARSE_DONE) {
            buf_consume(&feed->pending, size);
            feed->taken += size;
            answer = finish_command(live, feed);
        }
        if (answer == CTL_OK && !feed->stream.is_in_transaction &&
            import_target_is_full(&live->target)) {
            answer = flush(live);
        }
    }
    if (parse == PARSE_BAD) {
        return import_source_complain(&feed->source,
                                      "it sent invalid data in the replication stream");
    }
    if (answer == CTL_OK && !feed->stream.is_in_transaction &&
        import_spool_size(&feed->source.changes) == 0) {
        answer = flush(live);
    }
    return answer;
}

static void show_progress(const struct import_live *live)
{
    uint64_t applied = 0;
    uint64_t received = 0;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        applied += live->feeds[i].source.applied - live->feeds[i].first;
        received += live->feeds[i].source.received - live->feeds[i].first;
    }
    import_report_progress(live->target.report, "changes", applied, received);
}

/* Gives each feed a turn. A feed keeps its turn until its transaction ends, because the feeds share
 * the batches, and these must not end within a transaction. */
static enum ctl_exit take_turns(struct import_live *live)
{
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < live->feeds_count && answer == CTL_OK; i++) {
        struct import_feed *feed = &live->feeds[live->turn];
        if (import_spool_size(&feed->source.changes) > 0) {
            answer = import_spool_take(&feed->source.changes, &feed->pending)
                         ? take_changes(live, feed)
                         : CTL_FAILED;
            show_progress(live);
        }
        if (feed->stream.is_asked) {
            feed->stream.is_asked = false;
            import_source_tell(&feed->source);
        }
        if (feed->stream.is_in_transaction || import_live_needs_full_sync(live)) {
            break;
        }
        live->turn = (live->turn + 1) % live->feeds_count;
    }
    return answer;
}

static void wait_for_changes(struct import_live *live, int wait_ms)
{
    struct pollfd *polled = mem_alloc_zeroed(live->feeds_count, sizeof(*polled));
    bool is_turn_kept = live->feeds[live->turn].stream.is_in_transaction;
    bool is_idle = !import_live_needs_full_sync(live);
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        struct import_source *source = &live->feeds[i].source;
        polled[i] = (struct pollfd){.fd = import_source_descriptor(source), .events = POLLIN};
        is_idle = is_idle &&
                  (import_spool_size(&source->changes) == 0 || (is_turn_kept && i != live->turn));
    }
    (void)poll(polled, live->feeds_count, is_idle ? wait_ms : 0);
    mem_free(polled);
}

void import_live_take_changes(struct import_live *live, int wait_ms)
{
    wait_for_changes(live, wait_ms);
    import_live_serve(live);
    if (import_live_needs_full_sync(live) || import_live_has_failed(live) ||
        (import_now_ms() - live->checked_ms >= CHECK_MASTERS_MS &&
         !import_live_check_masters(live, false))) {
        return;
    }
    bool has_failed =
        import_target_keep_paused(&live->target) != CTL_OK || take_turns(live) != CTL_OK;
    live->feeds[0].source.has_failed |= has_failed;
}

enum ctl_exit import_live_remove_lost(struct import_live *live)
{
    if (live->feeds[live->turn].stream.is_in_transaction) { /* the user ended it within one */
        import_target_drop(&live->target);
    }
    /* The removals go to the shards' own batches, which would overtake a batch across shards. */
    const enum ctl_exit answer = import_target_flush(&live->target);
    if (answer != CTL_OK) {
        return answer;
    }
    struct slice all = buf_slice(&live->target.report->names);
    struct bytes_reader names = bytes_reader_of(slice_of(all.bytes, live->lost_bytes));
    while (bytes_left(&names) > 0) {
        uint64_t database = bytes_get_varint(&names);
        struct slice name = bytes_get_slice(&names);
        if (database < LIMIT_DATABASES) {
            import_target_add_removal(import_target_for(&live->target, name), database, name);
        }
    }
    return import_target_flush(&live->target);
}

/* ---- From the beginning ---- */

/* Follows until somebody ends it; true: with a line break at the terminal, which is to cut over. */
static bool follow(struct import_live *live)
{
    bool is_terminal = isatty(STDIN_FILENO) == 1;
    import_report_say(live->target.report,
                      is_terminal ? "Press Enter to cut over, or Ctrl-C to stop."
                                  : "The import runs until it is interrupted (SIGINT).");
    while (!import_live_is_over(live)) {
        struct pollfd keys = {.fd = is_terminal ? STDIN_FILENO : -1, .events = POLLIN};
        char line[256];
        if (poll(&keys, 1, 0) > 0) {
            is_terminal = read(STDIN_FILENO, line, sizeof(line)) > 0;
            if (is_terminal && import_cut_over_is_possible(live)) {
                return true;
            }
            import_report_say(live->target.report, "The import continues.");
        }
        if (!import_live_needs_full_sync(live) || import_live_sync_again(live)) {
            import_live_take_changes(live, TICK_MS);
        }
    }
    return false;
}

enum ctl_exit import_live_run(struct import_live *live, bool cuts_over)
{
    if (cuts_over && !import_cut_over_is_possible(live)) {
        return CTL_NO;
    }
    import_eviction_read(&live->target, &live->eviction);
    enum ctl_exit answer = take_all(live);
    if (answer != CTL_OK) {
        return answer;
    }
    if (cuts_over || follow(live)) {
        return import_cut_over(live);
    }
    if (import_live_has_failed(live) || !import_live_check_masters(live, false)) {
        return CTL_NO;
    }
    if (import_live_needs_full_sync(live)) {
        import_report_say(
            live->target.report,
            "Stopped before a full sync completed: the cluster lacks changes from the source.");
        return CTL_NO;
    }
    import_report_say(
        live->target.report,
        "Stopped without a cut-over. The cluster lacks the source's latest and future writes.");
    answer = import_live_remove_lost(live);
    return answer == CTL_OK ? import_target_resume_expiry(&live->target) : answer;
}
