/* archive_times.c -- quorumctl times: what an archive can restore, from its manifests alone. */
#include <stdio.h>

#include "archive/archive_backups.h"
#include "archive/archive_ranges.h"
#include "base/mem.h"
#include "cli/archive/archive.h"
#include "cli/archive/archive_progress.h"
#include "cli/ctl_commands.h"

struct listing {
    struct archive archive;
    enum ctl_exit answer;
    bool has_any;
};

static bool goes_on(void *context, bool has_failed)
{
    struct listing *listing = context;
    if (has_failed) {
        archive_progress_hide();
        listing->answer = archive_complain(&listing->archive);
    }
    return listing->answer != CTL_FAILED;
}

static void print_cluster(struct listing *listing)
{
    struct archive *archive = &listing->archive;
    struct archive_ranges ranges = {.archive = archive, .goes_on = goes_on, .context = listing};
    struct archive_backups backups = {.count = 0};
    (void)printf("cluster %s\n", archive_id_text(&archive->cluster).text);
    const bool is_listed =
        archive_ranges_find_bounds(&ranges) && archive_backups_list(archive, &backups);
    if (goes_on(listing, !is_listed) && is_listed) {
        listing->has_any |= ranges.newest_ms != 0 && archive_ranges_print(&ranges);
        archive_progress_hide();
        for (uint32_t i = 0; i < backups.count; i++) {
            (void)printf("  restorable %s (a backup%s)\n",
                         archive_time_text(backups.items[i].time_ms).text,
                         backups.items[i].index == 0 ? ", by the time of its upload" : "");
            listing->has_any = true;
        }
    }
    mem_free(backups.items);
}

static enum ctl_exit run(const struct ctl_options *options)
{
    const struct archive_source source = {.location = options->arguments[0],
                                          .key_file = options->encryption_key,
                                          .cluster = options->cluster};
    struct listing listing = {.answer = CTL_OK};
    struct archive_groups clusters = {.count = 0};
    const bool is_open = archive_open(&listing.archive, &source, NULL) &&
                         archive_find_clusters(&listing.archive, source.cluster, &clusters);
    (void)goes_on(&listing, !is_open);
    for (uint32_t i = 0; is_open && i < clusters.count && goes_on(&listing, false); i++) {
        listing.archive.cluster = clusters.items[i].id;
        print_cluster(&listing);
    }
    (void)fflush(stdout);
    if (listing.has_any) {
        (void)fprintf(stderr,
                      "quorumctl: times does not check the archived data. To check the data, run "
                      "quorumctl verify %s\n",
                      source.location);
    } else if (listing.answer == CTL_OK) {
        (void)fprintf(stderr, "quorumctl: %s has no restorable point yet\n", source.location);
        listing.answer = CTL_NO;
    }
    mem_free(clusters.items);
    archive_close(&listing.archive);
    return listing.answer;
}

const struct ctl_command ctl_command_times = {
    .name = "times",
    .summary = "list the times that an archive can restore",
    .usage = "ARCHIVE [--cluster ID] [--encryption-key FILE]",
    .help = "Prints the restorable times, gaps and clock steps of each cluster in ARCHIVE, a\n"
            "directory or s3://BUCKET/PREFIX. It reads only the small manifests, and the log\n"
            "around clock steps, so it is quick. Only quorumctl verify checks the data.\n"
            "In a span that it lists as ambiguous, restore may refuse a time, and then offers\n"
            "the points that it can mean. If an archiver of version 0.5.0 or earlier missed\n"
            "a clock step, restore may find further ambiguous times in the log.\n\n"
            "  --cluster ID           list only this cluster\n"
            "  --encryption-key FILE  the key of an encrypted archive\n",
    .exits = "0 success; 1 a manifest is damaged, or the archive has no point;\n"
             "2 invalid command line; 4 the archive cannot be read.",
    .options = CTL_BIT(CTL_OPTION_CLUSTER) | CTL_BIT(CTL_OPTION_ENCRYPTION_KEY),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run,
};
