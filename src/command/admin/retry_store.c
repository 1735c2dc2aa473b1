/* retry_store.c -- see retry_store.h.
 *
 * Key: the user's name as a slice, then the id. Value: the greatest number done (varint), the
 * greatest whose answer was dropped for want of room (varint), and the answers, oldest first, each
 *   varint number, u64 request, varint index, u8 protocol, slice reply.
 */
#include "command/admin/retry_store.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "base/sort.h"
#include "base/state_row.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_retries.h"
#include "kv/value.h"

struct answers {
    uint64_t last;
    uint64_t dropped;
    struct slice rows;
};

static uint64_t greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void key_of(const struct retry_id *id, struct buf *key)
{
    bool is_default = slice_equals(id->user, SLICE_LITERAL("default"));
    bytes_put_slice(key, is_default ? slice_of(NULL, 0) : id->user);
    buf_append_slice(key, id->id);
}

static struct answers get_answers(struct bytes_reader *reader)
{
    struct answers answers = {.last = bytes_get_varint(reader)};
    answers.dropped = bytes_get_varint(reader);
    answers.rows = bytes_get_bytes(reader, bytes_left(reader));
    return answers;
}

static void get_answer(struct bytes_reader *reader, struct retry_answer *out)
{
    out->number = bytes_get_varint(reader);
    out->request = bytes_get_u64(reader);
    out->index = bytes_get_varint(reader);
    out->protocol = bytes_get_u8(reader);
    out->reply = bytes_get_slice(reader);
}

static struct answers read_answers(const struct item *item)
{
    if (item == NULL) {
        return (struct answers){0};
    }
    struct bytes_reader reader = bytes_reader_of(keyspace_row_value(item).string);
    return get_answers(&reader);
}

/* Takes the first answer off the rows; false: there is none. */
static bool take_answer(struct slice *rows, struct retry_answer *out)
{
    if (rows->size == 0) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(*rows);
    get_answer(&reader, out);
    ASSERT(!reader.bad); /* the row has a checksum, and nobody else writes it */
    *rows = bytes_get_bytes(&reader, bytes_left(&reader));
    return true;
}

static void put_answer(const struct retry_answer *answer, struct buf *out)
{
    bytes_put_varint(out, answer->number);
    bytes_put_u64(out, answer->request);
    bytes_put_varint(out, answer->index);
    bytes_put_u8(out, answer->protocol);
    bytes_put_slice(out, answer->reply);
}

static const struct item *find_record(struct keyspace *keyspace, const struct retry_id *id,
                                      bool is_applied)
{
    struct buf key = {0};
    key_of(id, &key);
    const struct item *record =
        is_applied ? keyspace_lookup_write(keyspace, KEYSPACE_RETRIES, buf_slice(&key))
                   : keyspace_peek(keyspace, KEYSPACE_RETRIES, buf_slice(&key));
    buf_deinit(&key);
    return record;
}

static enum retry_state find_answer(const struct item *record, uint64_t number, uint64_t request,
                                    struct retry_answer *out)
{
    struct answers answers = read_answers(record);
    if (answers.last == 0) {
        return RETRY_HAS_NO_RECORD;
    }
    if (number > answers.last) {
        return RETRY_IS_NEW;
    }
    struct retry_answer answer;
    bool is_used = false;
    while (take_answer(&answers.rows, &answer)) {
        if (answer.number == number) {
            *out = answer;
            is_used = true;
            if (answer.request == request) {
                return RETRY_IS_DONE;
            }
        }
    }
    if (number <= answers.dropped) {
        return RETRY_IS_BEHIND;
    }
    return is_used ? RETRY_IS_DONE : RETRY_IS_NEW;
}

enum retry_state retry_store_find(struct keyspace *keyspace, const struct retry_id *id,
                                  uint64_t number, uint64_t request, struct retry_answer *out)
{
    return find_answer(find_record(keyspace, id, true), number, request, out);
}

enum retry_state retry_store_peek(struct keyspace *keyspace, const struct retry_id *id,
                                  uint64_t number, uint64_t request, struct retry_answer *out)
{
    return find_answer(find_record(keyspace, id, false), number, request, out);
}

/* ---- Dropped records ---- */

struct drops {
    int64_t until_ms; /* every record that was dropped early would have expired by then */
    /* The same as of the last merge, which may have put one part of a session in the place of a
     * dropped part. */
    int64_t merged_until_ms;
};

static struct drops read_drops(struct keyspace *keyspace)
{
    const struct item *item = keyspace_peek(keyspace, KEYSPACE_LIBRARY, STATE_ROW_DROPS_KEY);
    if (item == NULL) {
        return (struct drops){0, 0};
    }
    struct bytes_reader reader = bytes_reader_of(keyspace_row_value(item).string);
    int64_t until_ms = (int64_t)bytes_get_u64(&reader);
    return (struct drops){until_ms, (int64_t)bytes_get_u64(&reader)};
}

static void raise_drops(struct keyspace *keyspace, int64_t until_ms, int64_t merged_until_ms)
{
    struct drops old = read_drops(keyspace);
    if (keyspace_level(keyspace) < LEVEL_DROPPED_REPLIES ||
        (until_ms <= old.until_ms && merged_until_ms <= old.merged_until_ms)) {
        return;
    }
    uint8_t row[2 * sizeof(uint64_t)];
    bytes_set_u64(row, greater((uint64_t)until_ms, (uint64_t)old.until_ms));
    bytes_set_u64(row + sizeof(uint64_t),
                  greater((uint64_t)merged_until_ms, (uint64_t)old.merged_until_ms));
    keyspace_set_retry_drops(keyspace, slice_of(row, sizeof(row)));
}

/* The time is rounded up, so that the row changes once a second at most. One more second covers the
 * difference between the clocks of two shards. */
static void drop_oldest(struct keyspace *keyspace)
{
    int64_t expiry_ms = keyspace_item_expiry(keyspace_earliest(keyspace, KEYSPACE_RETRIES));
    int64_t latest_ms = keyspace_clock(keyspace) + RETRY_KEPT_MS;
    raise_drops(keyspace, ((expiry_ms < latest_ms ? expiry_ms : latest_ms) / 1000 + 2) * 1000, 0);
    keyspace_drop_retry(keyspace);
}

int64_t retry_store_dropped_until(struct keyspace *keyspace)
{
    int64_t until_ms = read_drops(keyspace).until_ms;
    return until_ms > keyspace_clock(keyspace) ? until_ms : 0;
}

void retry_store_merge_drops(struct keyspace *keyspace, int64_t until_ms)
{
    raise_drops(keyspace, until_ms, until_ms);
}

bool retry_store_may_lack(struct keyspace *keyspace, const struct retry_id *id, uint64_t number)
{
    const struct item *item = find_record(keyspace, id, false);
    uint64_t last = read_answers(item).last;
    if (last == 0) { /* The earlier writes of a session may all have gone to other shards. */
        return keyspace_level(keyspace) < LEVEL_DROPPED_REPLIES ||
               retry_store_dropped_until(keyspace) != 0;
    }
    /* A record that was written after all dropped ones has a higher number than they had. */
    int64_t until_ms = read_drops(keyspace).merged_until_ms;
    return until_ms > keyspace_clock(keyspace) &&
           (number <= last || keyspace_item_expiry(item) <= until_ms);
}

/* ---- Keeping answers ---- */

static bool exceeds_budget(const struct keyspace *keyspace, uint64_t more_bytes)
{
    return keyspace_level(keyspace) >= LEVEL_RETRY_BUDGET &&
           keyspace_keys_count(keyspace, KEYSPACE_RETRIES) > 0 &&
           keyspace_retry_use(keyspace)->bytes + more_bytes >
               keyspace_budgets(keyspace)->retry_bytes_max;
}

/* Drops the records that were idle longest, so that this one fits. The record that it replaces may
 * be among them. */
static void make_room(struct keyspace *keyspace, struct slice key, struct slice record)
{
    /* Enough for the largest record. Records from before the budget go over several writes. */
    enum { DROPS_MAX = 128 };
    const struct item *old = keyspace_peek(keyspace, KEYSPACE_RETRIES, key);
    while (old == NULL && keyspace_keys_count(keyspace, KEYSPACE_RETRIES) >= RETRY_IDS_MAX) {
        drop_oldest(keyspace);
    }
    uint64_t old_bytes =
        old == NULL ? 0 : keyspace_retry_bytes(key, keyspace_row_value(old).string);
    uint64_t bytes = keyspace_retry_bytes(key, record);
    for (uint32_t i = 0; i < DROPS_MAX; i++) {
        if (!exceeds_budget(keyspace, bytes > old_bytes ? bytes - old_bytes : 0)) {
            return;
        }
        if (keyspace_earliest(keyspace, KEYSPACE_RETRIES) == old) {
            (void)keyspace_delete(keyspace, KEYSPACE_RETRIES, key);
            old = NULL;
            old_bytes = 0;
        } else {
            drop_oldest(keyspace);
        }
    }
}

void retry_store_trim(struct keyspace *keyspace)
{
    while (exceeds_budget(keyspace, 0)) {
        drop_oldest(keyspace);
    }
}

uint64_t retry_store_clear(struct keyspace *keyspace)
{
    uint64_t count = keyspace_keys_count(keyspace, KEYSPACE_RETRIES);
    for (uint64_t i = 0; i < count; i++) {
        drop_oldest(keyspace);
    }
    return count;
}

/* Returns the rows without an earlier answer to the same write. */
static struct slice leave_out(struct slice rows, const struct retry_answer *answer, struct buf *out)
{
    for (struct retry_answer other; take_answer(&rows, &other);) {
        if (other.number != answer->number || other.request != answer->request) {
            put_answer(&other, out);
        }
    }
    return buf_slice(out);
}

void retry_store_keep(struct keyspace *keyspace, const struct retry_id *id,
                      const struct retry_answer *answer)
{
    struct buf key = {0};
    struct buf newest = {0};
    struct buf kept = {0};
    key_of(id, &key);
    const struct item *item = keyspace_lookup_write(keyspace, KEYSPACE_RETRIES, buf_slice(&key));
    struct answers answers = read_answers(item);
    if ((item == NULL && answer->follows_others) ||
        (answers.last == 0 && retry_store_dropped_until(keyspace) != 0)) {
        answers.dropped = answer->number - 1;
    }
    put_answer(answer, &newest);
    struct buf others = {0};
    if (answer->number <= answers.last) {
        answers.rows = leave_out(answers.rows, answer, &others);
    }
    struct retry_answer oldest;
    while (answers.rows.size + buf_size(&newest) > RETRY_ANSWERS_BYTES_MAX &&
           take_answer(&answers.rows, &oldest)) {
        answers.dropped = oldest.number > answers.dropped ? oldest.number : answers.dropped;
    }
    bytes_put_varint(&kept, answer->number > answers.last ? answer->number : answers.last);
    bytes_put_varint(&kept, answers.dropped);
    buf_append_slice(&kept, answers.rows);
    buf_append_slice(&kept, buf_slice(&newest));
    make_room(keyspace, buf_slice(&key), buf_slice(&kept));
    keyspace_set_retry(keyspace, buf_slice(&key), buf_slice(&kept),
                       keyspace_clock(keyspace) + RETRY_KEPT_MS);
    buf_deinit(&others);
    buf_deinit(&kept);
    buf_deinit(&newest);
    buf_deinit(&key);
}

void retry_store_begin(struct keyspace *keyspace, const struct retry_id *id)
{
    const struct slice empty = SLICE_LITERAL("\0\0");
    struct buf key = {0};
    key_of(id, &key);
    if (keyspace_lookup_write(keyspace, KEYSPACE_RETRIES, buf_slice(&key)) == NULL) {
        make_room(keyspace, buf_slice(&key), empty);
        keyspace_set_retry(keyspace, buf_slice(&key), empty,
                           keyspace_clock(keyspace) + RETRY_KEPT_MS);
    }
    buf_deinit(&key);
}

/* ---- Merging ---- */

enum { ANSWER_BYTES_MIN = 12, MERGED_ROWS_MAX = 2 * (RETRY_ANSWERS_BYTES_MAX / ANSWER_BYTES_MIN) };

struct merged_row {
    uint64_t number;
    uint64_t request;
    uint32_t rank; /* of two answers to the same write, the lower one stays */
    struct slice bytes;
};

struct merged_rows {
    uint32_t count;
    struct merged_row rows[MERGED_ROWS_MAX];
};

static bool add_rows(struct merged_rows *merged, struct slice rows)
{
    struct bytes_reader reader = bytes_reader_of(rows);
    while (bytes_left(&reader) > 0) {
        const uint8_t *begin = reader.at;
        struct retry_answer answer;
        get_answer(&reader, &answer);
        if (reader.bad || merged->count == MERGED_ROWS_MAX) {
            return false;
        }
        /* The reply to a write over several shards is added later, so one copy may lack it. */
        uint32_t rank = merged->count + (answer.protocol == 0 ? MERGED_ROWS_MAX : 0);
        merged->rows[merged->count++] = (struct merged_row){
            answer.number, answer.request, rank, slice_of(begin, (size_t)(reader.at - begin))};
    }
    return true;
}

static int compare_rows(const void *a, const void *b)
{
    const struct merged_row *row_a = a;
    const struct merged_row *row_b = b;
    if (row_a->number != row_b->number) {
        return row_a->number < row_b->number ? -1 : 1;
    }
    if (row_a->request != row_b->request) {
        return row_a->request < row_b->request ? -1 : 1;
    }
    return (int)row_a->rank - (int)row_b->rank;
}

static void put_merged(struct merged_rows *merged, struct answers answers, struct buf *out)
{
    struct buf rows = {0};
    sort_stable(merged->rows, merged->count, sizeof(*merged->rows), compare_rows);
    for (uint32_t i = 0; i < merged->count; i++) {
        if (i == 0 || merged->rows[i].number != merged->rows[i - 1].number ||
            merged->rows[i].request != merged->rows[i - 1].request) {
            buf_append_slice(&rows, merged->rows[i].bytes);
        }
    }
    answers.rows = buf_slice(&rows);
    struct retry_answer oldest;
    while (answers.rows.size > RETRY_ANSWERS_BYTES_MAX && take_answer(&answers.rows, &oldest)) {
        answers.dropped = greater(answers.dropped, oldest.number);
    }
    bytes_put_varint(out, answers.last);
    bytes_put_varint(out, answers.dropped);
    buf_append_slice(out, answers.rows);
    buf_deinit(&rows);
}

bool retry_store_merge(struct keyspace *keyspace, struct slice key, struct slice record,
                       int64_t expiry_ms)
{
    struct bytes_reader reader = bytes_reader_of(record);
    struct answers theirs = get_answers(&reader);
    const struct item *item = keyspace_lookup_write(keyspace, KEYSPACE_RETRIES, key);
    struct answers ours = read_answers(item);
    struct merged_rows merged;
    merged.count = 0;
    if (reader.bad || !add_rows(&merged, ours.rows) || !add_rows(&merged, theirs.rows)) {
        return false;
    }
    if (item != NULL && keyspace_item_expiry(item) > expiry_ms) {
        expiry_ms = keyspace_item_expiry(item);
    }
    struct buf kept = {0};
    ours.last = greater(ours.last, theirs.last);
    ours.dropped = greater(ours.dropped, theirs.dropped);
    put_merged(&merged, ours, &kept);
    make_room(keyspace, key, buf_slice(&kept));
    keyspace_set_retry(keyspace, key, buf_slice(&kept), expiry_ms);
    retry_store_merge_drops(keyspace, retry_store_dropped_until(keyspace));
    buf_deinit(&kept);
    return true;
}

uint64_t retry_store_last(struct keyspace *keyspace, const struct retry_id *id)
{
    struct buf key = {0};
    key_of(id, &key);
    const struct item *item =
        keyspace_lookup_read(keyspace, KEYSPACE_RETRIES, buf_slice(&key), KEYSPACE_UNTOUCHED);
    uint64_t last = read_answers(item).last;
    buf_deinit(&key);
    return last;
}
