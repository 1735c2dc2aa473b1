/* sim_shards_points.c -- what must hold of the clients' data in each restored point.
 *
 * The accounts sum to zero, each painted row has one value, the counters are equal, and the large
 * value has exactly one name. Each list begins with that of the point before. The appends of one
 * transaction enter the points together, and no later than the first point that began after their
 * reply.
 */
#include "sim/sim_crowd.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash_slot.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/list.h"

enum { NAME_BYTES = 32, CARGO_DATABASE = 6, COUNTERS = 3 };

/* The first point that has an appended value. */
struct arrival {
    uint64_t point;       /* 0: none */
    uint64_t missed_time; /* when the point before that one began, as in struct sim_answer */
};

struct checking {
    struct sim_crowd *crowd;
    const struct sim_point *point;
    uint64_t previous_time;
    struct buf lists[SIM_LISTS_MAX]; /* of the previous point, a u64 for each value */
    struct arrival *arrivals;        /* by value */
};

static void fail(const struct checking *checking, uint64_t point, const char *reason)
{
    lab_fail(&checking->crowd->sim->lab, "point %" PRIu64 ": %s", point, reason);
}

/* ---- Reading ---- */

static const struct item *find(const struct checking *checking, uint32_t database, struct slice key)
{
    const struct sim_point *point = checking->point;
    uint32_t at = 0;
    while (!slot_set_has(&point->states[at].owned, hash_slot(key))) {
        at++;
    }
    return keyspace_peek_stored(point->keyspaces[at], database, key);
}

/* The key's name is the stem, the number, and a tag as sim_asker_tag gives it. */
static const struct item *find_numbered(const struct checking *checking, const char *stem,
                                        uint32_t number, uint32_t tag)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%s%u%s", stem, number,
                   sim_asker_tag(checking->crowd->askers[0], tag));
    return find(checking, 0, slice_of_string(name));
}

/* Long values of lists begin with zeros. */
static int64_t number_of(struct slice text)
{
    int64_t number = 0;
    while (text.size > 1 && text.bytes[0] == '0') {
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    return number_parse_int64(text, &number) ? number : INT32_MIN;
}

/* A key that does not exist has 0. */
static int64_t read_number(const struct checking *checking, const char *stem, uint32_t number,
                           uint32_t tag)
{
    char scratch[NUMBER_INT64_BYTES];
    const struct item *item = find_numbered(checking, stem, number, tag);
    const struct value value = item == NULL ? value_of_integer(0) : keyspace_row_value(item);
    return number_of(value_text(&value, scratch));
}

/* ---- One point ---- */

static const char *find_wrong_numbers(const struct checking *checking)
{
    const struct sim_crowd *crowd = checking->crowd;
    int64_t sum = 0;
    for (uint32_t i = 0; i < crowd->bank.accounts_count; i++) {
        sum += read_number(checking, "bank", i, i);
    }
    for (uint32_t i = 0; i < SIM_VIEWER * crowd->canvas.width; i++) {
        const uint32_t row = i / crowd->canvas.width;
        if (read_number(checking, "row", row, row + i % crowd->canvas.width) !=
            read_number(checking, "row", row, row)) {
            return "a row is half painted";
        }
    }
    for (uint32_t i = 1; i < COUNTERS; i++) {
        if (read_number(checking, "tally", i, i) != read_number(checking, "tally", 0, 0)) {
            return "the counters differ";
        }
    }
    return sum == 0 ? NULL : "the accounts do not sum to zero";
}

static bool has_one_cargo(const struct checking *checking)
{
    const struct item *place = find(checking, CARGO_DATABASE, SLICE_LITERAL("place{a}"));
    bool is_right = true;
    for (uint32_t i = 0; i < SIM_KEY_GROUPS; i++) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof(name), "cargo%s", sim_asker_tag(checking->crowd->askers[0], i));
        const struct slice key = slice_of_string(name);
        is_right &= (find(checking, CARGO_DATABASE, key) != NULL) ==
                    (place != NULL && slice_equals(keyspace_row_value(place).string, key));
    }
    return is_right;
}

static bool follow_list(struct checking *checking, uint32_t number)
{
    const struct item *item = find_numbered(checking, "list", number, number);
    struct buf *known = &checking->lists[number];
    struct list_walk walk;
    size_t at = 0;
    if (item == NULL) {
        return buf_size(known) == 0;
    }
    list_walk_begin(&walk, list_value_of_const(keyspace_row_value(item).container), 0, false);
    for (struct slice text; list_walk_next(&walk, &text); at += sizeof(uint64_t)) {
        const uint64_t value = (uint64_t)number_of(text);
        if (at == buf_size(known) && value <= checking->crowd->lists.values) {
            bytes_put_u64(known, value);
            checking->arrivals[value] =
                (struct arrival){checking->point->number, checking->previous_time};
        } else if (at == buf_size(known) || bytes_read_u64(buf_slice(known).bytes + at) != value) {
            return false;
        }
    }
    return at == buf_size(known);
}

static void count(uint64_t *counts, const struct sim_point *point)
{
    bool is_moving = false;
    for (uint32_t i = 0; i < point->count; i++) {
        is_moving |= point->states[i].move.phase == MOVE_FROZEN;
    }
    counts[SIM_POINTS]++;
    counts[SIM_MOVING_POINTS] += is_moving;
    counts[SIM_SETTLED_SHARES] += point->shares_count;
    counts[SIM_SETTLED_SHARED] += point->shared_count;
    counts[SIM_OMITTING_POINTS] += point->omits_shard;
    counts[SIM_REUSING_POINTS] += point->reuses_first;
    counts[SIM_RECEIPT_SHARES] += point->awaited_count;
}

static void check_point(void *context, const struct sim_point *point)
{
    struct checking *checking = context;
    checking->point = point;
    const char *wrong = find_wrong_numbers(checking);
    if (!has_one_cargo(checking)) {
        wrong = "the large value is missing, or has two names";
    }
    for (uint32_t i = 0; i < checking->crowd->lists.count; i++) {
        wrong = follow_list(checking, i) ? wrong : "a list contradicts that of the point before";
    }
    if (wrong != NULL) {
        fail(checking, point->number, wrong);
    }
    checking->previous_time = 2 * point->birth->replies;
    count(checking->crowd->world->counts, point);
}

/* ---- The history of the lists ---- */

/* Takes a line of linear/serial.h. */
static void check_transaction(const struct checking *checking, const char *line)
{
    char *rest = NULL;
    (void)strtoull(line, &rest, 10);
    (void)strtoull(rest, &rest, 10);
    const uint64_t end = strtoull(rest, &rest, 10);
    const bool is_answered = strncmp(rest, " ok", 3) == 0;
    const struct arrival *first = NULL;
    while ((rest = strstr(rest, " a ")) != NULL) {
        const struct arrival *arrival =
            &checking->arrivals[strtoull(strchr(rest + 3, ' '), &rest, 10)];
        first = first == NULL ? arrival : first;
        if (arrival->point != first->point) {
            fail(checking, first->point, "it has only a part of a transaction on lists");
        } else if (is_answered && (arrival->point == 0 || end <= arrival->missed_time)) {
            fail(checking, arrival->point, "an answered append is missing from the point before");
        }
    }
}

static void check_archive(struct sim_crowd *crowd)
{
    struct checking checking = {.crowd = crowd};
    struct buf history = {0};
    checking.arrivals = mem_alloc_zeroed(crowd->lists.values + 1, sizeof(*checking.arrivals));
    (void)sim_archive_restore(&crowd->world->archive, check_point, &checking);
    buf_append_slice(&history, buf_slice(&crowd->lists.history));
    buf_append_byte(&history, '\0');
    char *rest = (char *)history.bytes;
    for (const char *line; crowd->sim->lab.failures == 0 && (line = strsep(&rest, "\n")) != NULL;) {
        check_transaction(&checking, line);
    }
    for (uint32_t i = 0; i < SIM_LISTS_MAX; i++) {
        buf_deinit(&checking.lists[i]);
    }
    buf_deinit(&history);
    mem_free(checking.arrivals);
}

/* Injected faults make the first archive lose many points, including rare states. A second archive
 * therefore keeps all points. */
void sim_crowd_check_points(struct sim_crowd *crowd)
{
    check_archive(crowd);
    if (crowd->sim->lab.failures == 0) {
        crowd->world->archive.keeps_all = true;
        check_archive(crowd);
    }
}
