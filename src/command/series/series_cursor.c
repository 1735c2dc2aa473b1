/* series_cursor.c -- see series_cursor.h. */
#include "command/series/series_cursor.h"

#include "base/mem.h"

enum { FIND_CHUNK_STEPS = 20, DECODE_STEPS = 2 };

void series_cursor_deinit(struct series_cursor *cursor)
{
    mem_free(cursor->samples);
}

static bool has_times(const struct series_cursor *cursor)
{
    return cursor->filter != NULL && cursor->filter->times_count > 0;
}

static uint32_t filter_samples(const struct sample_filter *filter, struct sample *samples,
                               uint32_t count)
{
    uint32_t kept = 0;
    uint32_t listed = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct sample sample = samples[i];
        while (listed + 1 < filter->times_count && filter->times[listed] < sample.time) {
            listed++;
        }
        samples[kept] = sample;
        kept += (filter->times_count == 0 || filter->times[listed] == sample.time) &&
                (!filter->has_values ||
                 (sample.value >= filter->value_min && sample.value <= filter->value_max));
    }
    return kept;
}

static bool owns_edited_sample(const struct series_edit *edit, const struct chunk_place *place)
{
    return edit != NULL && edit->has_value && edit->from >= place->owned_from &&
           edit->from <= place->entry.last_time;
}

static void decode_chunk(struct series_cursor *cursor, const struct chunk_place *place)
{
    const struct chunk chunk = series_scan_chunk(cursor->series, &place->entry, &cursor->reader);
    struct chunk_reader reader = chunk_reader_of(&chunk);
    if (cursor->capacity <= chunk.count) {
        mem_free(cursor->samples);
        cursor->capacity = (uint32_t)chunk.count + 1;
        cursor->samples = mem_alloc(cursor->capacity * sizeof(*cursor->samples));
    }
    cursor->count = chunk_read(&reader, cursor->samples, (uint32_t)chunk.count);
    const struct series_edit *edit = cursor->edit;
    if (edit != NULL && (!edit->has_value || owns_edited_sample(edit, place))) {
        cursor->count = series_edit_samples(edit, cursor->samples, cursor->count);
    }
    if (cursor->filter != NULL && (cursor->filter->has_values || has_times(cursor))) {
        cursor->count = filter_samples(cursor->filter, cursor->samples, cursor->count);
    }
    cursor->hint = 0;
    cursor->owned_from = place->owned_from;
    cursor->owned_to = place->entry.last_time;
}

/* Returns the position of the first decoded sample after a time. Most searches end near the hint.
 */
static uint32_t find_after(struct series_cursor *cursor, int64_t time)
{
    const struct sample *samples = cursor->samples;
    uint32_t low = cursor->hint > 0 && samples[cursor->hint - 1].time <= time ? cursor->hint : 0;
    uint32_t high = low;
    for (uint32_t step = 1; high < cursor->count && samples[high].time <= time; step *= 2) {
        low = high + 1;
        high += step;
    }
    high = high < cursor->count ? high : cursor->count;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (samples[middle].time <= time) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    cursor->hint = low;
    return low;
}

/* A range of times, inclusive. It is empty if from exceeds to. */
struct times {
    int64_t from;
    int64_t to;
};

/* Cuts off the ends of a range that are known to be without samples. */
static struct times narrow(const struct series_cursor *cursor, struct times times)
{
    const struct times none = {1, 0};
    const int64_t horizon = series_horizon(cursor->series);
    const struct series_edit *edit = cursor->edit;
    times.from = times.from < horizon ? horizon : times.from;
    if (edit != NULL && !edit->has_value) {
        if (times.from >= edit->from && times.to <= edit->to) {
            return none;
        }
        times.from = times.from >= edit->from && times.from <= edit->to ? edit->to + 1 : times.from;
        times.to = times.to >= edit->from && times.to <= edit->to ? edit->from - 1 : times.to;
    }
    if (has_times(cursor)) {
        const int64_t *first = cursor->filter->times;
        const int64_t *last = first + cursor->filter->times_count - 1;
        while (first < last && *first < times.from) {
            first++;
        }
        while (first < last && times.to < *last) {
            last--;
        }
        command_charge(cursor->context, cursor->filter->times_count / 2);
        return *first < times.from || *last > times.to ? none : (struct times){*first, *last};
    }
    return times;
}

static struct sample_run find_run(struct series_cursor *cursor, struct times times, bool is_last)
{
    for (times = narrow(cursor, times); times.from <= times.to; times = narrow(cursor, times)) {
        const int64_t time = is_last ? times.to : times.from;
        struct times owned = {cursor->owned_from, cursor->owned_to};
        bool has_candidates = cursor->samples != NULL && time >= owned.from && time <= owned.to;
        if (!has_candidates) {
            const struct chunk_place place = series_find_chunk(cursor->series, time);
            owned = (struct times){place.owned_from, place.entry.last_time};
            has_candidates =
                place.entry.first_time <= times.to || owns_edited_sample(cursor->edit, &place);
            const uint64_t samples = has_candidates ? place.entry.count : 0;
            if (!command_spend(cursor->context, FIND_CHUNK_STEPS + samples * DECODE_STEPS)) {
                break;
            }
            if (has_candidates) {
                cursor->reader.is_backward = is_last;
                decode_chunk(cursor, &place);
            }
        }
        const uint32_t first = has_candidates ? find_after(cursor, times.from - 1) : 0;
        const uint32_t end = has_candidates ? find_after(cursor, times.to) : 0;
        if (first < end) {
            return (struct sample_run){cursor->samples + first, end - first};
        }
        if (is_last ? owned.from <= times.from : owned.to >= times.to) {
            break;
        }
        times = is_last ? (struct times){times.from, owned.from - 1}
                        : (struct times){owned.to + 1, times.to};
    }
    return (struct sample_run){0};
}

struct sample_run series_cursor_first(struct series_cursor *cursor, int64_t from, int64_t to)
{
    return find_run(cursor, (struct times){from, to}, false);
}

struct sample_run series_cursor_last(struct series_cursor *cursor, int64_t from, int64_t to)
{
    return find_run(cursor, (struct times){from, to}, true);
}

uint64_t series_cursor_count(struct series_cursor *cursor, int64_t from, int64_t to)
{
    uint64_t count = 0;
    from = narrow(cursor, (struct times){from, to}).from;
    for (int64_t time = from; time <= to && command_spend(cursor->context, FIND_CHUNK_STEPS);) {
        struct chunk_entry entry = series_find_chunk(cursor->series, time).entry;
        const int64_t last = entry.number == 0 ? cursor->series->newest.last.time : entry.last_time;
        if (entry.first_time >= from && last <= to) {
            count += entry.count;
        } else if (last >= from) {
            count += series_cursor_first(cursor, time, last < to ? last : to).count;
        }
        if (entry.last_time >= to) {
            break;
        }
        time = entry.last_time + 1;
    }
    return count;
}
