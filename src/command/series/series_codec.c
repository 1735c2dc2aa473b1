/* series_codec.c -- the RDB encoding of a time series, and the descriptor of the type. */
#include "command/module_types.h"
#include "command/series/rule.h"
#include "command/series/series_reach.h"

static void write_series(const struct container *container, struct buf *out)
{
    (void)container;
    (void)out;
}

static void read_series(struct module_reader *reader, struct container *container)
{
    (void)container;
    (void)module_require(reader, false, "Quorum does not read time series yet");
}

static const struct module series_module = {"timeseries", 80600, .position = 3,
                                            .needs_redis_compat_8 = true};

const struct module_type series_module_type = {
    .module = &series_module,
    .codec = {.version = 8, .write = write_series, .read = read_series},
    .visit_blocks = series_reach,
    .category = "timeseries",
    .group = "timeseries",
    .heading = "Time series",
    .name = "timeseries",
    .one = "time series",
    .many = "time series",
    .summary_command = "TS.INFO",
    .summary_fields = {"totalSamples", "firstTimestamp", "lastTimestamp", "retentionTime",
                       "labels"},
    .missing_error = "ERR TSDB: the key does not exist",
};
