/* top_load.h -- what a node does, from what INFO says at two moments. */
#ifndef QUORUM_CLI_TOP_TOP_LOAD_H
#define QUORUM_CLI_TOP_TOP_LOAD_H

#include <hiredis/hiredis.h>
#include <stdint.h>

#include "base/buf.h"
#include "cli/cluster/ctl_survey.h"

/* At one moment. Counters are since the node's start; CTL_UNKNOWN what it does not tell. */
struct top_load {
    uint64_t time_us;  /* by the node's clock */
    uint64_t commands; /* that it ran, without those that top itself sends */
    uint64_t writes;   /* those of them that write: of all nodes' clients */
    uint64_t flushes;
    uint64_t flushes_us; /* that these took */
    uint64_t clients;
    uint64_t memory_bytes;
    uint64_t maxdata; /* 0: all data is in memory, and the next four do not matter */
    uint64_t cold_bytes;
    uint64_t lookups;
    uint64_t cold_reads;
    uint64_t cold_reads_us;
    uint64_t disk_free_bytes;
    uint64_t log_bytes;      /* behind the newest snapshot */
    uint64_t snapshot_age_s; /* CTL_UNKNOWN: there is none */
    bool is_saving;          /* a snapshot is being made */
};

/* Between two moments; negative: not known. */
struct top_rates {
    double commands;    /* a second */
    double writes;      /* a second */
    double flush_ms;    /* a flush, on average */
    double hit_percent; /* of the lookups, which needed no disk read */
    double read_ms;     /* a cold value, on average */
};

/* Appends the names of the commands that write, as INFO commandstats has them, each between two
 * spaces, from the reply to COMMAND. */
void top_load_name_writes(const redisReply *commands, struct buf *names);

/* Reads all but the rates from INFO. names is what top_load_name_writes has made, with its NUL; "":
 * which commands write is not known. */
void top_load_read(const char *info, const char *names, struct top_load *out);

/* What happened between two looks at the same node. One that was started again, or whose counters
 * were set back meanwhile, has none. */
struct top_rates top_load_compare(const struct top_load *before, const struct top_load *now);

#endif
