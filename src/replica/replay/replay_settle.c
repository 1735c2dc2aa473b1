/* replay_settle.c -- see replay_settle.h. */
#include "replica/replay/replay_settle.h"

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/sort.h"
#include "replica/apply/metering.h"
#include "replica/apply/script_permit.h"
#include "replica/call/calls_internal.h"
#include "replica/call/decisions.h"
#include "replica/call/receipts.h"
#include "replica/quarantine/quarantine.h"
#include "replica/replay/replay_internal.h"
#include "replica/write/fair_share.h"

/* ---- The shares ---- */

void replay_shares_deinit(struct replay_shares *shares)
{
    for (uint32_t i = 0; i < shares->count; i++) {
        buf_deinit(&shares->rows[i].finish);
    }
    mem_free(shares->rows);
    *shares = (struct replay_shares){.count = 0};
}

static bool read_name(const struct state_row *row, uint8_t letter, struct call_name *out)
{
    return row->slot == STATE_ROW_LIBRARY_SLOT && call_row_is(row->key, letter, out);
}

static void add_share(struct replay_shares *shares, struct replay_share share,
                      const struct call *finish)
{
    call_encode(finish, &share.finish);
    shares->rows = mem_grow(shares->rows, shares->count, &shares->capacity, sizeof(share));
    shares->rows[shares->count++] = share;
}

static bool add_receipts(struct replay_shares *shares, struct slice row)
{
    struct bytes_reader receipts = bytes_reader_of(row);
    for (struct receipt receipt; receipts_next(&receipts, &receipt);) {
        add_share(shares,
                  (struct replay_share){.shard = SHARD_NONE,
                                        .home = SHARD_FIRST,
                                        .token = receipt.token,
                                        .place = receipt.place,
                                        .lock = receipt.decision},
                  &(struct call){.kind = CALL_FINISH,
                                 .flags = CALL_IS_SHARED | CALL_IS_BOUNDED,
                                 .subject = receipt.decision.origin,
                                 .token = receipt.token,
                                 .time_ms = receipt.time_ms});
    }
    return !receipts.bad;
}

static bool add_record(struct replay_shares *shares, uint32_t home, const struct call_name *name,
                       struct slice row)
{
    struct decision decision;
    struct replay_share share = {.home = home};
    bool is_sound = decisions_decode(row, &decision, &share.place);
    struct bytes_reader participants = bytes_reader_of(decision.participants);
    share.token = decision.is_shared ? decision.token : 0;
    while (is_sound && bytes_left(&participants) > 0) {
        struct slice bytes;
        struct call finish;
        is_sound = decisions_next_participant(&participants, &share.shard, &bytes) &&
                   call_decode(bytes, &finish) && finish.kind == CALL_FINISH;
        if (is_sound) {
            finish.flags |= decision.is_shared ? CALL_IS_SHARED | CALL_IS_BOUNDED : 0;
            finish.subject = name->origin;
            finish.token = decision.token;
            share.lock = (struct call_name){name->origin, finish.lock};
            add_share(shares, share, &finish);
        }
    }
    return is_sound;
}

enum result replay_shares_add(struct replay_shares *shares, uint32_t shard,
                              const struct state_row *row)
{
    struct call_name name;
    bool is_sound = true;
    if (read_name(row, CALL_ROW_DECISION, &name)) {
        is_sound = add_record(shares, shard, &name, row->value);
    } else if (read_name(row, CALL_ROW_RECEIPTS, &name) && name.number == SHARD_FIRST) {
        is_sound = add_receipts(shares, row->value);
    }
    if (!is_sound) {
        logger_log(LOGGER_ERROR,
                   "a transaction in shard %u cannot be read; use the quorumctl of the cluster's "
                   "version",
                   shard);
    }
    return is_sound ? RESULT_OK : RESULT_CORRUPT;
}

bool replay_shares_await(const struct replay_shares *shares, uint32_t shard,
                         const struct state_row *row)
{
    struct call_name name;
    const uint32_t count = read_name(row, CALL_ROW_LOCK, &name) ? shares->count : 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct replay_share *share = &shares->rows[i];
        if ((share->shard == SHARD_NONE ||
             (share->shard == shard && share->lock.number == name.number)) &&
            call_origin_equals(&share->lock.origin, &name.origin)) {
            return true;
        }
    }
    return false;
}

/* Only shared locks of one home can have a key in common. A record precedes its receipts. The rest
 * of the order is arbitrary. */
static int compare_shares(const void *a, const void *b)
{
    const struct replay_share *left = a;
    const struct replay_share *right = b;
    const uint64_t pairs[][2] = {{left->home, right->home},
                                 {left->token, right->token},
                                 {left->place, right->place},
                                 {left->shard == SHARD_NONE, right->shard == SHARD_NONE},
                                 {left->lock.origin.node, right->lock.origin.node},
                                 {left->lock.origin.incarnation, right->lock.origin.incarnation},
                                 {left->lock.number, right->lock.number}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] < pairs[i][1] ? -1 : 1;
        }
    }
    return 0;
}

/* ---- Settling ---- */

/* NULL: the share is another shard's, or has run. */
static const struct lock *find_lock(const struct replica *replica, const struct replay_share *share)
{
    if (share->shard != SHARD_NONE) {
        return share->shard == replica->shards->state.number ? locks_find(replica, &share->lock)
                                                             : NULL;
    }
    const struct call_table *locks = &replica->calls->locks.table;
    for (const struct call_record *record = NULL;
         (record = call_table_next(locks, record)) != NULL;) {
        const struct lock *lock = (const struct lock *)record;
        if (lock_is_shared(lock) && lock->call.shard == share->home &&
            lock->call.decision == share->lock.number &&
            call_origin_equals(&record->name.origin, &share->lock.origin)) {
            return lock;
        }
    }
    return NULL;
}

static void apply_finish(struct replica *replica, const struct replay_share *share,
                         const struct lock *lock, struct prng *prng)
{
    struct call call;
    const bool is_decoded = call_decode(buf_slice(&share->finish), &call);
    ASSERT(is_decoded);
    call.lock = lock->record.name.number;
    struct buf finish = {0};
    call_encode(&call, &finish);
    struct buf head = {0};
    struct buf command = {0};
    call_entry_put_head(&head, &(struct call_entry){.conditions = 0});
    const struct slice arguments[] = {CALL_ENTRY_NAME, buf_slice(&head), buf_slice(&finish)};
    batch_put_command(&command, 0, arguments, CALL_ENTRY_ARGUMENTS);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&command));
    const enum result result = batch_get_command(&reader, &replica->arguments);
    ASSERT(result == RESULT_OK);
    (void)calls_apply(replica, false, prng);
    call_answers_clear(&replica->calls->answers);
    buf_deinit(&command);
    buf_deinit(&head);
    buf_deinit(&finish);
}

static void drop_the_rest(struct replica *replica)
{
    struct calls *calls = replica->calls;
    struct call_record *record;
    while ((record = call_table_next(&calls->locks.table, NULL)) != NULL) {
        locks_release(replica, (struct lock *)record);
    }
    while ((record = call_table_next(&calls->decisions, NULL)) != NULL) {
        const struct call_name name = record->name;
        decisions_forget(replica, &name);
    }
}

/* It differs from a logged entry in that it neither moves the clock nor removes due keys. */
static bool apply_shares(struct replica *replica)
{
    const struct replay_shares *shares = replay_job_context(replica);
    const uint64_t index = replica->applied_index + 1;
    struct prng prng;
    prng_init(&prng, index);
    keyspace_set_applied_index(replica->keyspace, index);
    script_permit_begin_entry(replica, index);
    fair_share_begin_entry(replica);
    replica->quarantine->is_skipping = false;
    replica->metering->data_bytes_max = replica->metering->string_bytes_max = 0;
    metering_use_values_rule(replica, VALUES_FIT);
    for (uint32_t i = 0; i < shares->count; i++) {
        const struct lock *lock = find_lock(replica, &shares->rows[i]);
        if (lock != NULL) {
            apply_finish(replica, &shares->rows[i], lock, &prng);
        }
    }
    drop_the_rest(replica);
    calls_end_entry(replica);
    replica->applied_index = index;
    return false;
}

enum result replay_settle(struct replay *replay, struct replay_shares *shares)
{
    struct replica *replica = replay->replica;
    for (uint32_t i = 0; i < shares->count; i++) {
        const struct lock *lock = find_lock(replica, &shares->rows[i]);
        if (lock != NULL && lock->granted_ms == 0) {
            logger_log(
                LOGGER_ERROR,
                "shard %u has committed a transaction that still waits in shard %u, so their "
                "states are not of one point; restore another point",
                shares->rows[i].home, replica->shards->state.number);
            return RESULT_CORRUPT;
        }
    }
    if (shares->count > 0) {
        sort_stable(shares->rows, shares->count, sizeof(*shares->rows), compare_shares);
    }
    replay_work(replay, apply_shares, shares);
    while (replica_is_paused(replica)) { /* its budget ends a script that never would */
        script_permit_decide(replica, false);
        replay_work(replay, apply_shares, shares);
    }
    return RESULT_OK;
}
