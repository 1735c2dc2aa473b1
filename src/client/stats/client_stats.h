/* client_stats.h -- private: the executor's counters, which INFO and /metrics show. */
#ifndef QUORUM_CLIENT_STATS_CLIENT_STATS_H
#define QUORUM_CLIENT_STATS_CLIENT_STATS_H

#include "client/stats/latency.h"
#include "client/stats/lifetime.h"
#include "command/acl/acl_user.h"
#include "command/command.h"

/* The number of script steps that count as one microsecond. */
enum { SCRIPT_CALLS_MICROSECOND_STEPS = 100 };

struct keyspace_stats;

/* Clients' traffic as INFO shows it. */
struct traffic_sample {
    uint64_t sampled_ms;
    uint64_t input_bytes, output_bytes; /* totals then */
    double input_kbps, output_kbps;
};

struct client_stats {
    /* CONFIG RESETSTAT resets these. */
    uint64_t commands_processed;
    uint64_t error_replies;
    uint64_t evicted_clients;
    uint64_t wrong_passwords;
    uint64_t refused_certificates;
    uint64_t memory_peak_bytes;               /* the highest used_memory that INFO has seen */
    uint64_t denials[ACL_NO_SORT_OPTION + 1]; /* commands that ACL rules refused, by reason */
    struct command_stats commands[COMMAND_ID_COUNT];
    struct latency_histogram histograms[COMMAND_ID_COUNT];
    struct error_stat errors[ERROR_CODES_MAX];
    uint32_t errors_count;

    /* CONFIG RESETSTAT keeps these. */
    uint64_t failed_writes;         /* answered with an error before they were applied, if ever */
    uint64_t operations_per_second; /* in the last full second */
    uint64_t sampled_ms;
    uint64_t sampled_commands;
    struct traffic_sample traffic;
    struct lifetime lifetime;
    struct hot_keys *hot_keys; /* hot_keys.h; NULL before HOTKEYS START and after HOTKEYS RESET */
};

/* INFO's used_memory: what was allocated at the start and what the keyspace takes; and notes the
 * most that it ever was. */
uint64_t executor_note_memory(struct executor *executor, const struct host_facts *facts,
                              const struct keyspace_stats *stats);

/* Returns the time of a command that began at begin_us and has just ended. */
uint64_t executor_measure(struct executor *executor, const struct command *command,
                          uint64_t begin_us);

/* Counts a command that has run. Its reply begins at the offset before. */
void executor_count_run(struct executor *executor, const struct command_context *run, size_t before,
                        uint64_t took_us);

/* Updates the command rate that INFO shows, at most once a second. Returns whether it did. */
bool executor_sample(struct executor *executor);

/* Counts an error reply by its code. text starts with the code word. */
void executor_count_error(struct executor *executor, struct slice text);

#endif
