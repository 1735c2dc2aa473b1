/* cold_figures.c -- see cold_figures.h. */
#include "client/stats/cold_figures.h"

#include <inttypes.h>

#include "replica/resources/cold_limit.h"
#include "replica/resources/loads.h"
#include "replica/service.h"
#include "wire/metric_text.h"

struct figure {
    const char *field; /* of INFO, with its colon */
    const char *metric;
    const char *help;
    uint64_t value;
    bool is_counter;
};

enum { FIGURES = 13 };

struct figures {
    struct figure rows[FIGURES];
};

static struct figures gather(const struct replica *replica)
{
    const struct keyspace *keyspace = replica_keyspace(replica);
    const struct cold_figures cold = keyspace_cold_figures(keyspace);
    const struct loads *loads = loads_of(replica);
    return (struct figures){{
        {"maxdata:", "quorum_data_max_bytes",
         "Limit for the data in memory and on disk (maxdata); 0 if all data is in memory.",
         cold_limit_maxdata(replica), false},
        {"data_bytes:", "quorum_data_bytes", "Size of the hot and cold data, as maxdata counts it.",
         cold_limit_data_bytes(replica), false},
        {"pinned_memory:", "quorum_memory_pinned_bytes",
         "Memory of keys, indexes and the values that cannot be dropped.",
         cold_limit_pinned_bytes(replica), false},
        {"pinned_memory_limit:", "quorum_memory_pinned_max_bytes",
         "Limit for the pinned memory; 0 without maxdata.", cold_limit_pinned_bytes_max(replica),
         false},
        {"hot_value_memory:", "quorum_memory_hot_values_bytes",
         "Memory of the values that can be dropped.", cold_figures_hot_bytes(cold), false},
        {"cold_keys:", "quorum_cold_keys", "Keys whose values are only on disk.", cold.cold_keys,
         false},
        {"cold_stream_nodes:", "quorum_cold_stream_nodes",
         "Stream nodes and time series chunks that are only on disk.", cold.cold_parts, false},
        {"cold_bytes:", "quorum_cold_bytes", "Size of the values that are only on disk.",
         cold.cold_bytes, false},
        {"key_lookups:", "quorum_key_lookups_total",
         "Lookups by reads and writes that found a key.", cold.lookups, true},
        {"cold_reads:", "quorum_cold_reads_total", "Values that were loaded from disk.", cold.loads,
         true},
        {"cold_drops:", "quorum_cold_drops_total", "Values that were dropped from memory.",
         cold.drops, true},
        {"cold_pauses:", "quorum_cold_pauses_total",
         "Event-loop iterations in which all commands waited for one command's cold value.",
         loads->pauses, true},
        {"cold_blocking_reads:", "quorum_cold_blocking_reads_total",
         "Reads of cold values that have blocked the event loop.", loads->blocking_reads, true},
    }};
}

void cold_figures_write_info(const struct replica *replica, struct buf *out)
{
    const struct figures figures = gather(replica);
    for (const struct figure *row = figures.rows; row < figures.rows + FIGURES; row++) {
        buf_append_format(out, "%s%" PRIu64 "\r\n", row->field, row->value);
    }
    buf_append_format(out, "cold_read_usec:%" PRIu64 "\r\n", loads_of(replica)->durations_us.sum);
}

void cold_figures_write_metrics(const struct replica *replica, struct metric_text *text)
{
    const struct figures figures = gather(replica);
    for (const struct figure *row = figures.rows; row < figures.rows + FIGURES; row++) {
        if (row->is_counter) {
            metric_text_counter(text, row->metric, row->help, row->value, METRIC_WHOLE);
        } else {
            metric_text_gauge(text, row->metric, row->help, (int64_t)row->value, METRIC_WHOLE);
        }
    }
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_cold_read_duration_seconds",
                      "Time to read a cold value, including its wait for a thread.");
    metric_text_histogram(text, &loads_of(replica)->durations_us, METRIC_MICRO);
}
