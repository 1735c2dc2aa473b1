/* top_load.c -- see top_load.h. */
#include "cli/top/top_load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/ctl_info.h"

enum { NAME_BYTES = 64, US_PER_SECOND = 1000000 };

static const char stats_prefix[] = "cmdstat_";

/* ---- Which commands write ---- */

/* A command's reply is its name, its arity, its flags and so on; the tenth are its subcommands. */
enum { NAME_AT, FLAGS_AT = 2, SUBCOMMANDS_AT = 9 };

static bool is_writing(const redisReply *command)
{
    const redisReply *flags = command->element[FLAGS_AT];
    for (size_t i = 0; i < flags->elements; i++) {
        if (strcmp(flags->element[i]->str, "write") == 0) {
            return true;
        }
    }
    return false;
}

static void add_names(const redisReply *commands, struct buf *names)
{
    for (size_t i = 0; i < commands->elements; i++) {
        const redisReply *command = commands->element[i];
        if (command->type == REDIS_REPLY_ARRAY && command->elements > FLAGS_AT &&
            is_writing(command)) {
            buf_append_format(names, "%s ", command->element[NAME_AT]->str);
        }
    }
}

void top_load_name_writes(const redisReply *commands, struct buf *names)
{
    buf_append_byte(names, ' ');
    add_names(commands, names);
    for (size_t i = 0; i < commands->elements; i++) {
        const redisReply *command = commands->element[i];
        if (command->type == REDIS_REPLY_ARRAY && command->elements > SUBCOMMANDS_AT) {
            add_names(command->element[SUBCOMMANDS_AT], names);
        }
    }
}

/* ---- One look ---- */

/* The calls of a line "cmdstat_NAME:calls=N,...". */
static uint64_t calls_of(const char *line)
{
    const char *calls = strstr(line, ":calls=");
    return calls == NULL ? 0 : strtoull(calls + strlen(":calls="), NULL, 10);
}

static uint64_t count_writes(const char *info, const char *names)
{
    uint64_t count = 0;
    for (const char *line = strstr(info, stats_prefix); line != NULL;
         line = strstr(line + 1, stats_prefix)) {
        const char *name = line + strlen(stats_prefix);
        char word[NAME_BYTES];
        (void)snprintf(word, sizeof(word), " %.*s ", (int)strcspn(name, ":\r\n"), name);
        count += strstr(names, word) == NULL ? 0 : calls_of(name);
    }
    return count;
}

static uint64_t count_commands(const char *info)
{
    static const char *const own_commands[] = {
        "cmdstat_info:", "cmdstat_auth:", "cmdstat_quorum|shards:"};
    uint64_t commands = ctl_info_number(info, "total_commands_processed", CTL_UNKNOWN);
    uint64_t watching = 0;
    for (size_t i = 0; i < sizeof(own_commands) / sizeof(own_commands[0]); i++) {
        const char *line = strstr(info, own_commands[i]);
        watching += line == NULL ? 0 : calls_of(line);
    }
    return commands == CTL_UNKNOWN || commands < watching ? commands : commands - watching;
}

/* Of the newest snapshot. */
static uint64_t read_age(const char *info, uint64_t time_us)
{
    uint64_t saved_s = ctl_info_number(info, "rdb_last_save_time", CTL_UNKNOWN);
    uint64_t now_s = time_us / US_PER_SECOND;
    if (ctl_info_number(info, "snapshot_index", 0) == 0 || time_us == CTL_UNKNOWN ||
        saved_s == CTL_UNKNOWN) {
        return CTL_UNKNOWN;
    }
    return now_s > saved_s ? now_s - saved_s : 0;
}

void top_load_read(const char *info, const char *names, struct top_load *out)
{
    uint64_t clients = ctl_info_number(info, "connected_clients", CTL_UNKNOWN);
    uint64_t time_us = ctl_info_number(info, "server_time_usec", CTL_UNKNOWN);
    *out = (struct top_load){
        .time_us = time_us,
        .commands = count_commands(info),
        .writes = names[0] == '\0' ? CTL_UNKNOWN : count_writes(info, names),
        .flushes = ctl_info_number(info, "raft_db_commits", CTL_UNKNOWN),
        .flushes_us = ctl_info_number(info, "raft_db_fsync_usec", CTL_UNKNOWN),
        /* This program is one of them. */
        .clients = clients == 0 || clients == CTL_UNKNOWN ? clients : clients - 1,
        .memory_bytes = ctl_info_number(info, "used_memory", CTL_UNKNOWN),
        .maxdata = ctl_info_number(info, "maxdata", 0),
        .cold_bytes = ctl_info_number(info, "cold_bytes", CTL_UNKNOWN),
        .lookups = ctl_info_number(info, "key_lookups", CTL_UNKNOWN),
        .cold_reads = ctl_info_number(info, "cold_reads", CTL_UNKNOWN),
        .cold_reads_us = ctl_info_number(info, "cold_read_usec", CTL_UNKNOWN),
        .disk_free_bytes = ctl_info_number(info, "disk_free_bytes", CTL_UNKNOWN),
        .log_bytes = ctl_info_number(info, "snapshot_log_bytes", CTL_UNKNOWN),
        .snapshot_age_s = read_age(info, time_us),
        .is_saving = ctl_info_number(info, "rdb_bgsave_in_progress", 0) != 0,
    };
}

/* ---- Two looks ---- */

/* How much more there is of something; negative: it is not known. */
static double growth(uint64_t before, uint64_t now)
{
    return before == CTL_UNKNOWN || now == CTL_UNKNOWN || now < before ? -1
                                                                       : (double)(now - before);
}

struct top_rates top_load_compare(const struct top_load *before, const struct top_load *now)
{
    struct top_rates rates = {-1, -1, -1, -1, -1};
    double seconds = growth(before->time_us, now->time_us) / US_PER_SECOND;
    double commands = growth(before->commands, now->commands);
    double writes = growth(before->writes, now->writes);
    double flushes = growth(before->flushes, now->flushes);
    double flushes_us = growth(before->flushes_us, now->flushes_us);
    if (seconds > 0) {
        rates.commands = commands < 0 ? -1 : commands / seconds;
        rates.writes = writes < 0 ? -1 : writes / seconds;
    }
    if (flushes > 0 && flushes_us >= 0) {
        rates.flush_ms = flushes_us / flushes / 1000;
    }
    const double lookups = growth(before->lookups, now->lookups);
    const double reads = growth(before->cold_reads, now->cold_reads);
    if (lookups > 0 && reads >= 0) {
        rates.hit_percent = reads < lookups ? 100 * (1 - reads / lookups) : 0;
    }
    if (reads > 0) {
        rates.read_ms = growth(before->cold_reads_us, now->cold_reads_us) / reads / 1000;
    }
    return rates;
}
