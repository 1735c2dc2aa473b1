/* metrics_disk.c -- metrics of the disk, the files of the log, snapshots and backups. */
#include "client/stats/metrics_internal.h"
#include "replica/shard/shard_archives.h"

static void write_space(struct metrics *metrics)
{
    const struct host_facts *facts = &metrics->facts;
    struct metric_text *text = &metrics->text;
    if (facts->disk_free_bytes != UINT64_MAX) {
        metric_text_gauge(text, "quorum_disk_free_bytes",
                          "Space available to the node on the data directory's file system.",
                          (int64_t)facts->disk_free_bytes, METRIC_WHOLE);
        metric_text_gauge(text, "quorum_disk_size_bytes",
                          "Size of the data directory's file system.",
                          (int64_t)facts->disk_total_bytes, METRIC_WHOLE);
    }
    metric_text_gauge(text, "quorum_disk_low",
                      "1 while disk space is low and writes that need space are refused.",
                      facts->disk_is_low, METRIC_WHOLE);
}

static void write_log(struct metrics *metrics)
{
    const struct host_facts *facts = &metrics->facts;
    const struct snapshot_save *save = metrics->figures.snapshot_save;
    struct metric_text *text = &metrics->text;
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_disk_wal_fsync_duration_seconds",
                      "Time to write and fsync a group of Raft log entries.");
    metric_text_histogram(text, &facts->storage_fsync_us, METRIC_MICRO);
    metric_text_gauge(text, "quorum_disk_waiting_seconds",
                      "Age of the oldest Raft log write that has not reached the disk yet.",
                      (int64_t)facts->storage_waiting_us, METRIC_MICRO);
    metric_text_gauge(text, "quorum_log_file_bytes", "Size of the Raft log files.",
                      (int64_t)(facts->storage_database_bytes + facts->storage_wal_bytes),
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_log_kept_bytes",
                      "Size of the old Raft log files that keep-log or an archive needs.",
                      (int64_t)facts->storage_kept_bytes, METRIC_WHOLE);
    metric_text_gauge(
        text, "quorum_log_entries", "Entries in the Raft log.",
        (int64_t)(metrics->figures.raft.last_index + 1 - metrics->figures.raft.first_index),
        METRIC_WHOLE);
    metric_text_gauge(text, "quorum_log_unsaved_bytes",
                      "Bytes of Raft log since the last snapshot.",
                      (int64_t)(save->log_bytes - save->saved_log_bytes), METRIC_WHOLE);
    metric_text_gauge(text, "quorum_log_unsaved_max_bytes",
                      "Bytes of Raft log that trigger the next snapshot at the latest.",
                      (int64_t)save->schedule.interval_bytes, METRIC_WHOLE);
}

static void write_snapshots(struct metrics *metrics)
{
    const struct snapshot_save *save = metrics->figures.snapshot_save;
    struct metric_text *text = &metrics->text;
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_snapshot_duration_seconds",
                      "Time to save a snapshot. The work is deliberately spread over time.");
    metric_text_histogram(text, &save->durations_ms, METRIC_MILLI);
    metric_text_counter(text, "quorum_snapshot_failures_total",
                        "Snapshots that failed for lack of disk space.", save->failures,
                        METRIC_WHOLE);
    metric_text_gauge(text, "quorum_snapshot_last_time_seconds",
                      "Unix time of the last snapshot, or of the node's start.",
                      save->saved_wall_ms, METRIC_MILLI);
    metric_text_counter(text, "quorum_snapshots_installed_total",
                        "Snapshots that were fetched from another node.",
                        metrics->figures.snapshots_installed, METRIC_WHOLE);
}

static void write_backups(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_backup_last_time_seconds",
                      "Unix time at which a client last read a whole backup from this node; 0 if "
                      "none has since the node started.",
                      snapshot_send_last_backup_ms(metrics->replica), METRIC_MILLI);
    metric_text_gauge(
        text, "quorum_archives",
        "Continuous archives that have reported to this shard, and were not forgotten.",
        shard_archives_count(metrics->replica), METRIC_WHOLE);
    metric_text_gauge(text, "quorum_archive_lag_seconds",
                      "Age of this shard's oldest change that an archive cannot restore.",
                      shard_archives_lag_ms(metrics->replica), METRIC_MILLI);
}

void metrics_write_disk(struct metrics *metrics)
{
    write_space(metrics);
    write_log(metrics);
    write_snapshots(metrics);
    write_backups(metrics);
}
