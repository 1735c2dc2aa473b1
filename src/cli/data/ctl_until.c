/* ctl_until.c -- see ctl_until.h. */
#include "cli/data/ctl_until.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_moment.h"
#include "cli/ctl_scratch.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_parts.h"
#include "cli/data/log_epochs.h"
#include "cli/data/retained_log.h"
#include "cli/data/source_series.h"
#include "cli/replay/backup_time.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/offline_past.h"
#include "wire/entry_decision.h"
#include "wire/entry_payload.h"
#include "wire/entry_skip.h"
#include "wire/shard/shard_mark.h"

typedef unsigned long long u64;

/* A SKIP entry after the backup, for a command that the backup contains (QUORUM SKIP FORCE). */
struct undone {
    uint64_t index; /* of the command; 0: there is none */
    uint64_t skip_index;
};

struct finding {
    const char *log;
    const uint8_t *cluster_id; /* of the log */
    struct ctl_moment moment;  /* a time is by the log's clock, once find_stamp has run */
    uint64_t index_max;        /* no later entry counts */
    struct log_time time;      /* of the last entry that counts */
    struct state_meta meta;    /* of the backup */
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct ctl_until *out;
    uint64_t seen_index;   /* of the last entry that was read */
    bool is_over;          /* one of a later time, or behind a gap, was read */
    uint64_t commit_index; /* as the log records it at that entry */
    struct undone undone;
    uint64_t backup_index_max;
};

static enum ctl_exit complain(const char *what, const char *file, const char *remedy)
{
    (void)fprintf(stderr, "quorumctl: %s%s: %s\n", what, file, remedy);
    return CTL_FAILED;
}

/* The logs of shards have no common order, and a move cannot be replayed by one shard alone. */
static enum ctl_exit refuse_shards(const char *what, const char *file)
{
    return complain(what, file,
                    "point-in-time recovery is not available for a sharded cluster, because the "
                    "shards' logs have no common order. Restore a backup without --until, or an "
                    "archive (quorumctl backup --follow)");
}

/* For a trial whose failures a later step reports, if they matter. Returns the former level. */
static enum logger_level silence_logger(void)
{
    const enum logger_level level = logger_level();
    logger_set_level((enum logger_level)(LOGGER_ERROR + 1));
    return level;
}

/* ---- Whether the log continues a backup ---- */

/* What the log says about the state after one entry. */
struct junction {
    uint64_t index;
    uint64_t first_index;  /* of the unbroken entries that were read */
    uint64_t term;         /* 0: the log lacks the entry */
    int64_t stamp_ms;      /* the last one up to the entry; 0: none was read */
    int64_t next_stamp_ms; /* of the entry after it; 0: unknown */
};

static enum result read_junction(const struct offline_past_entry *past, void *context)
{
    struct junction *junction = context;
    const struct raft_entry *entry = &past->entry;
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header = {.stamp_ms = 0};
    if (entry->type == RAFT_ENTRY_COMMAND &&
        entry_payload_get_header(&reader, &header) != RESULT_OK) {
        return RESULT_CLOSED;
    }
    if (entry->index > junction->index) {
        junction->next_stamp_ms = entry->index == junction->index + 1 ? header.stamp_ms : 0;
        return RESULT_CLOSED;
    }
    if (junction->first_index == 0 || !past->follows) {
        junction->first_index = entry->index;
        junction->stamp_ms = 0;
    }
    junction->stamp_ms = header.stamp_ms != 0 ? header.stamp_ms : junction->stamp_ms;
    junction->term = entry->index == junction->index ? entry->term : 0;
    return junction->term != 0 ? RESULT_CLOSED : RESULT_OK;
}

/* Elections and changes of membership have no stamp, so this may have to look further back. */
static struct junction find_junction(const char *log, uint64_t index)
{
    const enum logger_level level = silence_logger();
    struct junction junction = {.index = index};
    struct offline_summary summary;
    for (uint64_t count = 1;; count *= 2) {
        const uint64_t from = index > count ? index - count + 1 : 1;
        struct junction longer = {.index = index};
        const enum result result = offline_read_past(log, from, &summary, read_junction, &longer);
        junction = count == 1 || longer.term != 0 ? longer : junction;
        if (result != RESULT_CLOSED || longer.term == 0 || longer.stamp_ms != 0 ||
            longer.first_index != from || from == 1) {
            break;
        }
    }
    logger_set_level(level);
    return junction;
}

/* After a rollback of the disks, two histories share the cluster ID and even terms. But the clock
 * of a state is the last stamp that it has applied, and the histories wrote theirs at other times.
 */
static bool is_of_other_history(const struct finding *finding)
{
    const struct state_meta *meta = &finding->meta;
    if (memcmp(meta->configuration.cluster_id, finding->cluster_id, RAFT_CLUSTER_ID_BYTES) != 0) {
        return false; /* offline_check_span has a better message */
    }
    const struct junction log = find_junction(finding->log, meta->index);
    char cause[128];
    if (log.term != 0 && log.term != meta->term) {
        (void)snprintf(cause, sizeof(cause),
                       "of term %llu, but that entry has term %llu in the log", (u64)meta->term,
                       (u64)log.term);
    } else if (log.term != 0 && log.stamp_ms != 0
                   ? log.stamp_ms != meta->clock_ms
                   : log.next_stamp_ms != 0 && log.next_stamp_ms < meta->clock_ms) {
        (void)snprintf(cause, sizeof(cause), "with another time than the log has there");
    } else {
        return false;
    }
    (void)fprintf(stderr,
                  "quorumctl: the log in %s does not continue %s: that backup ends at entry %llu "
                  "%s. They are of different histories, as when a disk was rolled back or copied\n",
                  finding->log, finding->out->backup, (u64)meta->index, cause);
    return true;
}

#define OTHER_HISTORY_REMEDY                                                                       \
    "use a backup from before the histories parted, or a log and a backup of the same history"

/* ---- The backup ---- */

static bool is_old_enough(const struct finding *finding)
{
    if (finding->meta.index > min_u64(finding->index_max, finding->backup_index_max)) {
        return false;
    }
    const struct log_time time = backup_time_position(&finding->meta);
    return finding->moment.is_time ? time.stamp_ms + time.lead_ms <= finding->moment.unix_ms
                                   : finding->meta.index <= finding->moment.index;
}

static enum ctl_exit read_backup(struct finding *finding)
{
    const char *path = finding->out->backup;
    bool is_shard = backup_set_is_at(path);
    enum result result = RESULT_OK;
    if (!is_shard) {
        result = backup_file_verify(path, &finding->meta, finding->replica_state);
        result = result == RESULT_OK ? ctl_parts_check_single(path, &is_shard) : result;
    }
    return is_shard ? refuse_shards("shards are backed up in ", path) : ctl_data_exit(result);
}

/* Names have the time of the machine that took the backup, which says nothing about its data. */
static int compare_indexes(const void *a, const void *b)
{
    const struct backup_name *left = a;
    const struct backup_name *right = b;
    return left->index != right->index
               ? (left->index < right->index ? -1 : 1)
               : (left->seconds > right->seconds) - (left->seconds < right->seconds);
}

static enum ctl_exit choose_of_series(struct finding *finding, const struct backup_series *series)
{
    bool has_other_history = false;
    if (series->count > 0) {
        qsort(series->names, series->count, sizeof(*series->names), compare_indexes);
    }
    for (uint32_t i = series->count; i > 0; i--) {
        if (series->names[i - 1].index > finding->index_max) {
            continue;
        }
        backup_series_path(series, &series->names[i - 1], finding->out->backup);
        if (backup_file_is_foreign(finding->out->backup, finding->cluster_id)) {
            (void)complain("skipping ", finding->out->backup,
                           "it belongs to another cluster than the log");
            continue;
        }
        enum ctl_exit answer = read_backup(finding);
        if (answer != CTL_OK || (is_old_enough(finding) && !is_of_other_history(finding))) {
            return answer;
        }
        has_other_history |= is_old_enough(finding);
    }
    if (has_other_history) {
        return complain("the log continues no backup that is old enough in ", series->directory,
                        OTHER_HISTORY_REMEDY);
    }
    if (finding->undone.index != 0) {
        return complain("no backup predates the skipped command in ", series->directory,
                        "use an older backup, or one made after the SKIP");
    }
    return complain("no backup is old enough in ", series->directory,
                    series->count == 0
                        ? "it contains no backups; name a backup file or another directory"
                        : "choose a later point in time, or a directory with older backups");
}

static enum ctl_exit choose_backup(struct finding *finding, const char *path)
{
    struct stat status;
    if (stat(path, &status) == 0 && S_ISDIR(status.st_mode)) {
        struct backup_series series;
        enum result result = backup_series_open(&series, path);
        enum ctl_exit answer =
            result == RESULT_OK ? choose_of_series(finding, &series) : ctl_data_exit(result);
        backup_series_close(&series);
        return answer;
    }
    if (finding->undone.index != 0) {
        return complain("cannot restore to that point from ", path,
                        "use an older backup, or one made after the SKIP");
    }
    (void)snprintf(finding->out->backup, sizeof(finding->out->backup), "%s", path);
    enum ctl_exit answer = read_backup(finding);
    if (answer == CTL_OK && !is_old_enough(finding)) {
        struct buf time = {0};
        ctl_text_time(&time, backup_time_of_state(&finding->meta));
        (void)fprintf(stderr,
                      "quorumctl: %s was taken at entry %llu, %.*s, which is after the requested "
                      "point; use an older backup\n",
                      path, (u64)finding->meta.index, (int)buf_size(&time),
                      (const char *)buf_slice(&time).bytes);
        buf_deinit(&time);
        answer = CTL_FAILED;
    } else if (answer == CTL_OK && is_of_other_history(finding)) {
        answer = complain("cannot replay the log on ", path, OTHER_HISTORY_REMEDY);
    }
    return answer;
}

/* ---- The entry ---- */

static void note_undone(struct finding *finding, const struct raft_entry *entry)
{
    struct command_position command;
    if (finding->undone.index == 0 && entry->index > finding->meta.index &&
        entry->type == RAFT_ENTRY_COMMAND &&
        entry_skip_find(blob_slice(entry->payload), &command) &&
        command.index <= finding->meta.index) {
        finding->undone = (struct undone){command.index, entry->index};
    }
}

static enum result on_entry(const struct offline_past_entry *past, void *context)
{
    struct finding *finding = context;
    const struct raft_entry *entry = &past->entry;
    struct entry_header header = {.stamp_ms = finding->time.stamp_ms};
    if (!past->follows || entry->index > finding->seen_index + 1) {
        /* What is missing may count: that is for offline_check_span to say. */
        finding->out->index = entry->index - 1;
        finding->is_over = true;
        return RESULT_CLOSED;
    }
    if (entry->type == RAFT_ENTRY_COMMAND) {
        struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
        enum result result = entry_payload_get_header(&reader, &header);
        if (result != RESULT_OK) {
            (void)fprintf(stderr, "quorumctl: entry %llu cannot be read: %s\n", (u64)entry->index,
                          result_text(result));
            return result;
        }
    }
    const struct ctl_moment *moment = &finding->moment;
    finding->is_over = moment->is_time ? header.stamp_ms + header.lead_ms > moment->unix_ms
                                       : entry->index > moment->index;
    if (finding->is_over) {
        return RESULT_CLOSED;
    }
    if (entry->type == RAFT_ENTRY_COMMAND && header.kind == ENTRY_SHARD &&
        !shard_mark_is_for_archive(entry)) {
        (void)fprintf(stderr,
                      "quorumctl: only points before entry %llu can be restored from this log\n",
                      (u64)entry->index);
        (void)refuse_shards("the cluster became sharded in the log of ", finding->log);
        return RESULT_INVALID;
    }
    note_undone(finding, entry);
    finding->seen_index = entry->index;
    finding->commit_index = past->commit_index;
    finding->out->index = entry->index;
    (void)log_time_follow_epoch(&finding->time, entry);
    finding->out->time_ms = log_time_now(&finding->time);
    return RESULT_OK;
}

/* Takes the entries that may not be committed. No entry that they decide can be restored. */
static enum result lower_end(const struct offline_past_entry *past, void *context)
{
    struct offline_span *span = context;
    const uint64_t decided = entry_decided_index(&past->entry);
    if (decided > span->meta->index) {
        span->until_index = min_u64(span->until_index, decided - 1);
    }
    return RESULT_OK;
}

/* A node that was killed has not recorded that its last entries were committed. Lowers the end of
 * the span to an entry that can be restored. */
static enum result keep_committed(struct offline_span *span, uint64_t commit_index)
{
    struct offline_summary summary;
    const enum logger_level level = silence_logger();
    const enum result result = offline_check_span(span);
    logger_set_level(level);
    if (result != RESULT_CONFLICT) {
        /* After another failure no index would work, and the second check logs why. */
        return result == RESULT_OK ? result : offline_check_span(span);
    }
    span->until_index = max_u64(commit_index, span->meta->index);
    return offline_read_past(span->directory, span->until_index + 1, &summary, lower_end, span);
}

#define UNCOMMITTED_REMEDY "start its node, stop it after a few seconds, and try again"

static enum ctl_exit refuse_end(const struct finding *finding)
{
    struct offline_span span = {finding->log, &finding->meta, finding->out->index};
    const enum result result = keep_committed(&span, finding->commit_index);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    struct buf time = {0};
    ctl_text_time(&time, finding->out->time_ms);
    (void)fprintf(
        stderr,
        "quorumctl: the log in %s ends at %.*s, before that time; use the log of a "
        "node that ran longer, or --until %llu to restore all %s\n",
        finding->log, (int)buf_size(&time), (const char *)buf_slice(&time).bytes,
        (u64)span.until_index,
        span.until_index == finding->out->index
            ? "of this log"
            : "that this log records as committed. For its later entries, " UNCOMMITTED_REMEDY);
    buf_deinit(&time);
    return CTL_FAILED;
}

static enum ctl_exit find_entry(struct finding *finding)
{
    struct offline_summary summary;
    finding->is_over = false;
    finding->undone = (struct undone){0, 0};
    finding->seen_index = finding->meta.index;
    finding->out->index = finding->meta.index;
    finding->time = backup_time_position(&finding->meta);
    finding->out->time_ms = log_time_now(&finding->time);
    enum result result =
        offline_read_past(finding->log, finding->meta.index + 1, &summary, on_entry, finding);
    if (result != RESULT_OK && result != RESULT_CLOSED) {
        return ctl_data_exit(result);
    }
    if (!finding->moment.is_time) {
        finding->out->index = finding->moment.index;
    } else if (!finding->is_over) {
        /* The advice must hold for the backup that is used in the end. */
        return finding->undone.index != 0 ? CTL_OK : refuse_end(finding);
    }
    struct offline_span span = {
        .directory = finding->log, .meta = &finding->meta, .until_index = finding->out->index};
    return ctl_data_exit(offline_check_span(&span));
}

/* The log cannot take a skipped command out of a backup, so an older backup is needed then. */
static enum ctl_exit find_backup_and_entry(struct finding *finding, const char *path)
{
    for (;;) {
        enum ctl_exit answer = choose_backup(finding, path);
        answer = answer == CTL_OK ? find_entry(finding) : answer;
        if (answer != CTL_OK || finding->undone.index == 0) {
            return answer;
        }
        (void)fprintf(stderr,
                      "quorumctl: %s is not used: it contains a command of entry %llu, which "
                      "QUORUM SKIP undid in entry %llu\n",
                      finding->out->backup, (u64)finding->undone.index,
                      (u64)finding->undone.skip_index);
        finding->backup_index_max = finding->undone.index - 1;
    }
}

/* ---- From a time of day to the log's clock ---- */

static void learn_epoch(const struct finding *finding, const char *path, struct log_epochs *epochs)
{
    struct backup_time time;
    if (!backup_file_is_foreign(path, finding->cluster_id) &&
        backup_time_read(path, &time) == RESULT_OK) {
        log_epochs_learn(epochs, time.index, time.epoch_ms);
    }
}

/* The oldest entries of a log may have an epoch that only a backup knows. */
static void learn_epochs(const struct finding *finding, const char *path, struct log_epochs *epochs)
{
    struct stat status;
    struct backup_series series = {.count = 0};
    const bool is_series = stat(path, &status) == 0 && S_ISDIR(status.st_mode);
    const bool is_listed = is_series && backup_series_open(&series, path) == RESULT_OK;
    for (uint32_t at = 0; at < epochs->count; at++) {
        const struct log_stretch *stretch = &epochs->stretches[at];
        if (!is_series && !stretch->is_known) {
            learn_epoch(finding, path, epochs);
        }
        for (uint32_t i = 0; is_listed && i < series.count && !stretch->is_known; i++) {
            char file[PATH_MAX];
            backup_series_path(&series, &series.names[i], file);
            if (series.names[i].index + 1 >= stretch->first &&
                series.names[i].index <= stretch->last) {
                learn_epoch(finding, file, epochs);
            }
        }
    }
    backup_series_close(&series);
}

struct choices {
    struct finding *finding; /* is overwritten */
    const char *backups;
    uint64_t commit_index;
    uint64_t uncommitted; /* the first choice that had to be lowered; 0: none */
    struct buf text;
};

static void lower_choice(struct choices *choices, struct log_hit *hit)
{
    struct finding *finding = choices->finding;
    struct offline_span span = {finding->log, &finding->meta, hit->index};
    finding->moment = (struct ctl_moment){.index = finding->index_max = hit->index};
    if (choose_backup(finding, choices->backups) != CTL_OK ||
        keep_committed(&span, choices->commit_index) != RESULT_OK ||
        span.until_index == hit->index) {
        return;
    }
    choices->uncommitted = choices->uncommitted == 0 ? hit->index : choices->uncommitted;
    finding->moment.index = hit->index = span.until_index;
    hit->time_ms = find_entry(finding) == CTL_OK ? finding->out->time_ms : hit->time_ms;
}

static void put_choices(struct choices *choices, const struct log_hit *hits, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char index[24];
        struct log_hit hit = hits[i];
        if (hit.index > choices->commit_index) {
            lower_choice(choices, &hit);
        }
        (void)snprintf(index, sizeof(index), "%llu", (u64)hit.index);
        log_time_put_choice(&choices->text, index, hit.time_ms);
    }
}

static enum ctl_exit refuse_time(struct choices *choices, struct log_epochs *epochs,
                                 const struct log_search *search)
{
    struct buf *text = &choices->text;
    ctl_text_time(text, search->until_ms);
    buf_append_format(text, " %s" LOG_TIME_CHOOSE,
                      search->count == 0 ? LOG_TIME_SKIPPED : LOG_TIME_AMBIGUOUS);
    put_choices(choices, search->count == 0 ? &search->skip : search->hits,
                max_u32(search->count, 1));
    for (int sign = -1; search->count == 0 && sign <= 1; sign += 2) {
        struct log_search other = {.until_ms = search->until_ms + sign * search->skip_ms};
        log_epochs_search(epochs, choices->finding->log, &other);
        put_choices(choices, other.hits, other.count);
    }
    if (choices->uncommitted != 0) {
        buf_append_format(text,
                          "\nThe time may also mean entry %llu, which the log does not record as "
                          "committed. For that entry, " UNCOMMITTED_REMEDY,
                          (u64)choices->uncommitted);
    }
    (void)fprintf(stderr, "quorumctl: %.*s\n", (int)buf_size(text),
                  (const char *)buf_slice(text).bytes);
    buf_deinit(text);
    return CTL_FAILED;
}

static enum ctl_exit find_stamp(struct finding *finding, const char *path, uint64_t commit_index)
{
    struct choices choices = {.finding = finding, .backups = path, .commit_index = commit_index};
    struct log_epochs epochs;
    struct log_search search = {.until_ms = finding->moment.unix_ms};
    log_epochs_read(&epochs, finding->log, 1);
    learn_epochs(finding, path, &epochs);
    log_epochs_search(&epochs, finding->log, &search);
    if (search.count > 0) {
        finding->moment.unix_ms += search.hits[0].offset_ms;
        /* A backup may end with idle entries that are dated after its own time. */
        finding->index_max = search.hits[0].is_end
                                 ? UINT64_MAX
                                 : retained_log_skip_idle(finding->log, search.hits[0].index);
    } else if (epochs.count > 0) { /* The time precedes the log, but perhaps not a backup. */
        finding->moment.unix_ms += epochs.stretches[0].epoch_ms;
    }
    const enum ctl_exit answer = search.count > 1 || (search.count == 0 && search.skip.index != 0)
                                     ? refuse_time(&choices, &epochs, &search)
                                     : CTL_OK;
    mem_free(epochs.stretches);
    return answer;
}

static void print_moment(const struct ctl_moment *moment, FILE *to)
{
    struct buf text = {0};
    if (moment->is_time) {
        ctl_text_time(&text, moment->unix_ms);
    } else {
        buf_append_format(&text, "log entry %llu", (u64)moment->index);
    }
    (void)fprintf(to, "Restoring up to %.*s\n", (int)buf_size(&text),
                  (const char *)buf_slice(&text).bytes);
    (void)fflush(to); /* It should precede any error. */
    buf_deinit(&text);
}

/* The replay opens its base several times, and a new backup of the series may turn that file into a
 * delta meanwhile. So even a whole backup is copied. */
static enum ctl_exit replay(const struct finding *finding, const char *path)
{
    char base[PATH_MAX];
    const struct offline_span span = {finding->log, &finding->meta, finding->out->index};
    enum result result = backup_file_copy(finding->out->backup, ctl_scratch_path("base", base));
    result = result == RESULT_OK ? retained_log_replay(&span, base, path) : result;
    (void)unlink(base);
    finding->out->backup_index = finding->meta.index;
    return ctl_data_exit(result);
}

enum ctl_exit ctl_until_replay(const struct source_request *request, const char *backups,
                               struct ctl_until *out, const char *path)
{
    *out = (struct ctl_until){.index = 0};
    struct finding finding = {.log = request->log, .out = out, .backup_index_max = UINT64_MAX};
    struct offline_summary summary;
    enum result result = offline_read_summary(request->log, &summary);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    if (!ctl_moment_parse(request->until, summary.last_index, &finding.moment)) {
        return ctl_usage(request->command, "--until takes a time, such as 2026-12-21T17:00:00Z or "
                                           "@SECONDS of Unix time, or a log index");
    }
    if (!source_series_allows(request, summary.cluster_id)) {
        return complain("--cluster does not name the cluster of the log in ", request->log,
                        "omit it, or use the log of a node of that cluster");
    }
    finding.cluster_id = summary.cluster_id;
    if (request->notes != NULL) {
        print_moment(&finding.moment, request->notes);
    }
    finding.index_max = finding.moment.is_time ? UINT64_MAX : finding.moment.index;
    enum ctl_exit answer =
        finding.moment.is_time ? find_stamp(&finding, backups, summary.commit_index) : CTL_OK;
    answer = answer == CTL_OK ? find_backup_and_entry(&finding, backups) : answer;
    return answer == CTL_OK ? replay(&finding, path) : answer;
}
