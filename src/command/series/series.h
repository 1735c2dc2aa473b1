/* series.h -- a time series as blocks (kv/block/blocks.h), and the changes of its samples.
 *
 * Block 0 has the head and then the newest chunk, so a short series is one allocation. The head
 * holds the options, the labels and the compaction rules. The newest chunk is empty only if the
 * series is. Each older chunk is a block that begins with BLOCK_MAY_BE_COLD, and chunk_index.h
 * finds it. The layout is replicated state.
 *
 * Retention counts from the newest sample. Reads hide expired samples. An append that fills a chunk
 * drops the chunks whose samples have all expired.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_H
#define QUORUM_COMMAND_SERIES_SERIES_H

#include "command/series/chunk.h"
#include "command/series/chunk_index.h"

/* The numbers are stored, and are those of RDB files. */
enum duplicate_policy {
    DUPLICATE_UNSET, /* as DUPLICATE_BLOCK */
    DUPLICATE_BLOCK,
    DUPLICATE_LAST,
    DUPLICATE_FIRST,
    DUPLICATE_MIN,
    DUPLICATE_MAX,
    DUPLICATE_SUM,
    DUPLICATE_POLICIES,
};

enum { SERIES_HEAD_BYTES_MAX = 28 * 1024 };

/* Its slices are borrowed from the container, and keyspace_change_begin invalidates them. */
struct series {
    const struct container *container;
    int64_t retention_ms; /* 0: samples stay for ever */
    enum duplicate_policy policy;
    int64_t ignore_ms; /* the two arguments of IGNORE */
    double ignore_value;
    uint32_t chunk_size; /* CHUNK_SIZE and ENCODING are only reported */
    bool is_uncompressed;
    struct slice labels; /* for series_next_label */
    bool has_source;     /* it names the series whose compactions it gets */
    struct slice source;
    struct slice rules; /* for rule_next (rule.h) */
    struct slice head;  /* all of the above as it is stored */
    struct chunk newest;
};

/* False: the value is damaged. */
MUST_CHECK bool series_open(const struct container *container, struct series *out);

/* Reads only the head at the start of some bytes. */
MUST_CHECK bool series_open_head(struct slice bytes, struct series *out);

/* Appends the head. The result may exceed SERIES_HEAD_BYTES_MAX, and cannot be stored then. */
void series_encode_head(const struct series *series, struct buf *out);

/* Replaces the head of a series, or makes an empty container a series. */
void series_store_head(struct container *container, struct slice head);

struct label {
    struct slice name;
    struct slice value;
};

/* Each label is its name and its value, as bytes_put_slice writes them. */
static inline bool series_next_label(struct bytes_reader *labels, struct label *out)
{
    if (bytes_left(labels) == 0) {
        return false;
    }
    out->name = bytes_get_slice(labels);
    out->value = bytes_get_slice(labels);
    return !labels->bad;
}

/* The earliest time that retention keeps. */
static inline int64_t series_horizon(const struct series *series)
{
    const int64_t last = series->newest.last.time;
    return series->retention_ms > 0 && last > series->retention_ms ? last - series->retention_ms
                                                                   : 0;
}

/* As chunk_index_find, but the newest chunk, whose number is 0, owns all later times. */
struct chunk_place series_find_chunk(const struct series *series, int64_t time);

/* Returns the chunk of an entry, which is empty if it is damaged. A cold chunk is loaded, and stays
 * valid as for blocks_read. The reader holds the state of the read-ahead, and must not poll. */
struct chunk series_scan_chunk(const struct series *series, const struct chunk_entry *entry,
                               struct part_reader *reader);

/* Returns the chunk of an entry, for a caller that reads forwards without a part_reader. */
static inline struct chunk series_read_chunk(const struct series *series,
                                             const struct chunk_entry *entry)
{
    return series_scan_chunk(series, entry, NULL);
}

/* ---- Changes ---- */

/* Removes the samples between two times, inclusive. If it has a value, both times are the same, and
 * it adds that sample. */
struct series_edit {
    int64_t from;
    int64_t to;
    bool has_value;
    double value;
};

static inline struct series_edit series_edit_of(struct sample sample)
{
    return (struct series_edit){sample.time, sample.time, true, sample.value};
}

/* Applies an edit to decoded samples, which have room for one more, and returns their new count. */
uint32_t series_edit_samples(const struct series_edit *edit, struct sample *samples,
                             uint32_t count);

/* The price of the chunks that series_apply encodes again. */
uint64_t series_edit_steps(const struct series *series, const struct series_edit *edit);

/* Applies an edit to the full form of a series. It decodes at most two chunks, and none for a
 * sample at the newest time or later. */
void series_apply(struct container *container, const struct series_edit *edit);

/* Appends samples in order of time after those of a series, and ignores retention. False: the
 * series is full. */
MUST_CHECK bool series_append(struct container *container, const struct sample *samples,
                              uint32_t count);

#endif
