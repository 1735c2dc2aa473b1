/* lend_round.c -- the questions of a round, and their answers (lend.h). */
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/lend/lend_internal.h"
#include "replica/lend/lend_shard.h"

enum { ROUND_FETCHES_MAX = 16 * 1024, COSTLY_STEPS = 100 * 1000 };

/* ---- Questions ---- */

/* Adds the next pieces of the values that a shard is to hide. A round takes one piece of a value
 * that has several, which bounds the shard's work. */
static void put_hidings(struct lend_scratch *scratch, struct lender *lender, struct buf *out)
{
    struct buf head = {0};
    struct buf records = {0};
    bool is_last = true;
    while (is_last && lender->hidings_done < lender->hidings.count &&
           buf_size(out) < LEND_BYTES_MAX / 2) {
        struct lent_key *key = lender->hidings.keys[lender->hidings_done];
        const struct value value = keyspace_item_value(
            scratch->keyspace, keyspace_peek(scratch->keyspace, key->database, key->name));
        buf_clear(&head);
        buf_clear(&records);
        bytes_put_varint(&head,
                         lender->hidden_count - lender->hidings.count + lender->hidings_done);
        is_last = transfer_put_piece(&records, 0, slice_of(NULL, 0), &value, &key->cursor);
        lend_put_action(out, &(struct action){ACTION_HIDE, buf_slice(&head), buf_slice(&records)});
        if (is_last) {
            buf_deinit(&key->cursor);
            lender->hidings_done++;
        }
    }
    buf_deinit(&head);
    buf_deinit(&records);
}

/* They come before the trial, because they are for the values as they were locked. */
static void put_fetches(struct lender *lender, struct buf *out)
{
    struct buf head = {0};
    for (uint32_t i = 0; i < lender->fetches.count && i < ROUND_FETCHES_MAX; i++) {
        const struct asked_action asked = {.fetched = lender->fetches.keys[i]};
        buf_clear(&head);
        bytes_put_varint(&head, asked.fetched->database);
        bytes_put_slice(&head, buf_slice(&asked.fetched->cursor));
        lend_put_action(out, &(struct action){ACTION_FETCH, buf_slice(&head), asked.fetched->name});
        buf_append(&lender->sent, &asked, sizeof(asked));
    }
    buf_deinit(&head);
}

/* Reads an event, and returns its bytes if it is an action. */
static struct slice take_action(struct bytes_reader *reader)
{
    struct bytes_reader start = *reader;
    const bool is_action = bytes_get_varint(reader) == 0;
    (void)bytes_get_varint(reader);
    (void)bytes_get_slice(reader);
    (void)bytes_get_slice(reader);
    return bytes_get_bytes(&start, is_action ? bytes_left(&start) - bytes_left(reader) : 0);
}

/* Puts each read at its place among the actions of the effects. */
static void put_trial(const struct lender *lender, struct buf *out)
{
    const size_t size = lender->ending.size;
    struct bytes_reader events = bytes_reader_of(slice_of(buf_slice(&lender->events).bytes, size));
    struct bytes_reader reads = bytes_reader_of(buf_slice(&lender->reads));
    (void)buf_reserve(out, size + bytes_left(&reads));
    while (bytes_left(&events) + bytes_left(&reads) > 0) {
        const size_t place = bytes_left(&reads) > 0 ? bytes_get_varint(&reads) : size;
        while (bytes_left(&events) > 0 && size - bytes_left(&events) < place) {
            buf_append_slice(out, take_action(&events));
        }
        if (bytes_left(&reads) > 0) {
            buf_append_slice(out, take_action(&reads));
        }
    }
}

/* A shard answers about LEND_BYTES_MAX at a time. What it leaves out is sent again. */
static void put_queued(struct lender *lender, struct buf *out)
{
    struct bytes_reader queued = bytes_reader_of(buf_slice(&lender->queued));
    const size_t end = buf_size(out) + LEND_BYTES_MAX / 2;
    while (bytes_left(&queued) > 0 && buf_size(out) < end) {
        const size_t before = bytes_left(&queued);
        struct asked_action asked = {.id = bytes_get_u64(&queued)};
        buf_append_slice(out, take_action(&queued));
        asked.queued_bytes = before - bytes_left(&queued);
        buf_append(&lender->sent, &asked, sizeof(asked));
    }
}

/* Whether a round has something to ask without a pass before it. */
static bool has_backlog(const struct lender *lender)
{
    return lender->hidings.count + lender->fetches.count + buf_size(&lender->queued) > 0 ||
           lender->is_staging;
}

bool lend_round_only_reads(const struct lend_scratch *scratch)
{
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        const struct lender *lender = scratch->lenders[i];
        if (!lender->is_exact || has_backlog(lender) || lender->ending.has_actions) {
            return false;
        }
    }
    return buf_size(&scratch->wanted) == 0;
}

uint64_t lend_hidden_bytes(const struct lend_scratch *scratch)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        bytes += scratch->lenders[i]->hidden_bytes;
    }
    return bytes;
}

struct lend_weight lend_weigh(const struct lend_scratch *scratch)
{
    struct lend_weight weight = {.sent_bytes = scratch->memory.sent + lend_hidden_bytes(scratch)};
    for (uint32_t i = 0; i < scratch->lent.count; i++) {
        const struct lent_key *key = scratch->lent.keys[i];
        if (key->was_stub && key->is_written) {
            weight.stub_bytes += key->data_bytes;
            weight.stubs_count++;
        }
    }
    return weight;
}

struct lend_question lend_ask(struct lend_scratch *scratch, uint32_t shard, struct buf *out)
{
    struct lender *lender = lend_find_lender(scratch, shard);
    if (lender == NULL || (!has_backlog(lender) && buf_size(&lender->asked) == 0)) {
        return (struct lend_question){.is_logged = false};
    }
    lend_put_header(lender, 0, 0, out);
    if (lender->hidings.count > 0) {
        put_hidings(scratch, lender, out);
        return (struct lend_question){.is_logged = true,
                                      .hidden_count = lender->hidden_count,
                                      .needs_room = lender->hidden_bytes > scratch->room_bytes};
    }
    if (lender->is_staging) { /* a full shard takes it too, because it may hold deletions */
        lend_put_stage(lender, out);
        return (struct lend_question){.is_logged = true, .hidden_count = lender->hidden_count};
    }
    put_fetches(lender, out);
    if (buf_size(&lender->asked) == 0) {
        put_queued(lender, out);
        return (struct lend_question){.is_logged = false};
    }
    put_trial(lender, out);
    buf_deinit(&lender->events); /* the pass has guessed, so its effects are of no use */
    buf_deinit(&lender->reads);
    buf_append_slice(&lender->sent, buf_slice(&lender->asked));
    buf_clear(&lender->asked);
    return (struct lend_question){.is_logged = lender->ending.has_actions};
}

/* ---- Answers ---- */

/* The first piece replaces the stub, which has the key's LFU counter. */
static bool apply_piece(struct lend_scratch *scratch, const struct lent_key *key,
                        struct slice piece)
{
    const struct item *item = keyspace_peek(scratch->keyspace, key->database, key->name);
    struct buf use = {0};
    if (item != NULL && key->lender->is_exact) {
        transfer_put_use(&use, scratch->keyspace, key->database, item,
                         keyspace_clock(scratch->keyspace));
    }
    const bool is_sound = lend_apply_records(scratch, key->lender, piece) &&
                          lend_apply_records(scratch, key->lender, buf_slice(&use));
    buf_deinit(&use);
    return is_sound;
}

static bool take_piece(struct lend_scratch *scratch, struct lent_key *key,
                       const struct lend_answer *answer, struct slice cursor)
{
    lend_rewind(scratch);
    buf_clear(&key->cursor);
    if (!apply_piece(scratch, key, answer->bytes)) {
        return false;
    }
    if ((answer->bits & ANSWER_IS_LAST) == 0) {
        buf_append_slice(&key->cursor, cursor);
        return true;
    }
    key->is_fetching = key->was_stub = false;
    if (key->expiry_ms != KEYSPACE_NEVER &&
        keyspace_peek_stored(scratch->keyspace, key->database, key->name) != NULL) {
        keyspace_set_expiry(scratch->keyspace, key->database, key->name, key->expiry_ms);
    }
    return true;
}

bool lend_hear(struct lend_scratch *scratch, uint32_t shard, struct slice answers)
{
    struct lender *lender = lend_find_lender(scratch, shard);
    struct bytes_reader reader = bytes_reader_of(answers);
    if (lender == NULL || (buf_size(&lender->sent) > 0) != (answers.size > 0)) {
        return false;
    }
    while (bytes_left(&reader) > 0 && buf_size(&lender->sent) > 0) {
        struct asked_action asked;
        memcpy(&asked, buf_slice(&lender->sent).bytes, sizeof(asked));
        buf_consume(&lender->sent, sizeof(asked));
        struct lend_answer answer = {.bits = bytes_get_varint(&reader)};
        answer.steps = bytes_get_varint(&reader);
        answer.bytes = bytes_get_slice(&reader);
        const struct slice cursor = bytes_get_slice(&reader);
        if (reader.bad ||
            (asked.fetched != NULL && !take_piece(scratch, asked.fetched, &answer, cursor))) {
            return false;
        }
        if (answer.steps > COSTLY_STEPS) {
            scratch->renewals = UINT32_MAX; /* another time would make the answer useless */
        }
        buf_consume(&lender->queued, asked.queued_bytes);
        if (asked.fetched == NULL) {
            lend_remember(scratch, asked.id, &answer);
        }
        if (asked.likeness != 0 && answer.bytes.size <= LEND_BYTES_MAX) {
            lend_remember(scratch, asked.likeness, &answer);
        }
    }
    buf_clear(&lender->sent);
    return true;
}

void lend_end_search(struct lend_scratch *scratch)
{
    scratch->wants_search = false;
}

static void drop_fetched(struct key_list *fetches)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < fetches->count; i++) {
        if (fetches->keys[i]->is_fetching) {
            fetches->keys[kept++] = fetches->keys[i];
        }
    }
    fetches->count = kept;
}

void lend_end_round(struct lend_scratch *scratch)
{
    bool is_hiding = false;
    size_t certain_bytes = 0;
    buf_consume(&scratch->wanted, lend_wanted_keys(scratch, &certain_bytes).size);
    scratch->certain_bytes -= certain_bytes;
    scratch->wants_round = buf_size(&scratch->wanted) > 0;
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        struct lender *lender = scratch->lenders[i];
        drop_fetched(&lender->fetches);
        if (lender->hidings_done == lender->hidings.count) {
            lender->hidings.count = lender->hidings_done = 0;
        }
        is_hiding |= lender->hidings.count > 0;
        scratch->wants_round |= has_backlog(lender);
        if (buf_size(&lender->queued) == 0) {
            buf_deinit(&lender->queued);
        }
    }
    /* Hidden values are taken from the scratch as the pass has left it. */
    if (!is_hiding && !scratch->is_complete) {
        lend_discard_pass(scratch);
        scratch->refusal = scratch->refusal == NULL ? lend_charge(scratch, 0) : scratch->refusal;
    }
}
