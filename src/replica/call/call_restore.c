/* call_restore.c -- see call_restore.h. */
#include "replica/call/call_restore.h"

#include "base/level.h"
#include "base/sort.h"
#include "replica/apply/metering.h"
#include "replica/call/calls_internal.h"
#include "replica/call/decisions.h"
#include "replica/call/receipts.h"
#include "wire/shard/shard_replacement.h"

void calls_list_waiting(struct replica *replica, uint32_t shard, struct replacement_report *report)
{
    const struct calls *calls = replica->calls;
    const struct call_record *record = NULL;
    while ((record = call_table_next(&calls->locks.table, record)) != NULL) {
        const struct lock *lock = (const struct lock *)record;
        if (lock->call.shard == shard && lock->granted_ms != 0 &&
            (lock->call.flags & (CALL_ONLY_READS | CALL_ONLY_POPS)) == 0) {
            replacement_name_put(&report->awaited, &record->name.origin, lock->call.decision);
            if (lock_is_shared(lock) && keyspace_level(replica->keyspace) >= LEVEL_RECEIPTS) {
                replacement_name_put(&report->shared_locks, &record->name.origin,
                                     lock->call.decision);
                bytes_put_u64(&report->shared_locks, record->name.number);
            }
        }
    }
    buf_append_slice(&report->receipts, receipts_of(replica, shard));
    while ((record = call_table_next(&calls->decisions, record)) != NULL) {
        struct decision decision = {.token = 0};
        const bool is_found = decisions_find(replica, &record->name, &decision);
        struct bytes_reader participants = bytes_reader_of(decision.participants);
        struct slice bytes;
        struct call finish;
        for (uint32_t to; is_found && decisions_next_participant(&participants, &to, &bytes);) {
            if (to == shard && call_decode(bytes, &finish)) {
                replacement_name_put(&report->owed, &record->name.origin, finish.lock);
                bytes_put_u64(&report->extensions, finish.request);
            }
        }
    }
}

/* ---- Discarding ---- */

static void note_name(void *context, const struct call_name *name, struct slice value)
{
    (void)value;
    buf_append(context, name, sizeof(*name));
}

static int compare_names(const void *a, const void *b)
{
    const struct call_name *left = a;
    const struct call_name *right = b;
    const uint64_t pairs[][2] = {{left->origin.node, right->origin.node},
                                 {left->origin.incarnation, right->origin.incarnation},
                                 {left->number, right->number}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] < pairs[i][1] ? -1 : 1;
        }
    }
    return 0;
}

/* The state hash follows the order of the deletions, so all nodes need the same one. */
static void delete_rows(struct keyspace *keyspace, uint8_t letter)
{
    struct buf list = {0};
    call_rows_visit(keyspace, letter, note_name, &list);
    struct call_name *names = (struct call_name *)(void *)list.bytes;
    const size_t count = buf_size(&list) / sizeof(*names);
    if (count > 0) {
        sort_stable(names, count, sizeof(*names), compare_names);
    }
    for (size_t i = 0; i < count; i++) {
        call_row_delete(keyspace, letter, &names[i]);
    }
    buf_deinit(&list);
}

void calls_discard(struct replica *replica)
{
    struct calls *calls = replica->calls;
    /* Each release may grant a lock. This entry has no limits to store in it, and a node that has
     * restarted lacks those of the earlier entries. */
    replica->metering->data_bytes_max = replica->metering->string_bytes_max = 0;
    metering_use_values_rule(replica, VALUES_FIT);
    for (struct call_record *lock; (lock = call_table_next(&calls->locks.table, NULL)) != NULL;) {
        locks_release(replica, (struct lock *)lock);
    }
    delete_rows(replica->keyspace, CALL_ROW_DECISION);
    delete_rows(replica->keyspace, CALL_ROW_TIME);
    delete_rows(replica->keyspace, CALL_ROW_RECEIPTS);
    /* An origin counts its calls to each shard apart, so those to this group's former number say
     * nothing about the next ones. */
    delete_rows(replica->keyspace, CALL_ROW_ORIGIN);
    call_serve_destroy(calls);
    calls_load(replica);
}

/* ---- Restoring ---- */

bool calls_may_restore_lock(struct slice row, const struct slot_set *slots, uint64_t extensions)
{
    struct bytes_reader reader = bytes_reader_of(row);
    struct call call;
    (void)bytes_get_u64(&reader);
    const uint64_t granted_ms = bytes_get_u64(&reader);
    if (!call_decode(bytes_get_bytes(&reader, bytes_left(&reader)), &call) || reader.bad ||
        call.kind != CALL_LOCK || granted_ms == 0 || granted_ms > INT64_MAX / 4 ||
        call.token != 0 || call.request < extensions || (call.flags & CALL_ONLY_READS) != 0) {
        return false;
    }
    for (size_t at = 0; at < call.claims.size; at += CLAIM_BYTES) {
        if (!slot_set_has(slots, claim_slot(bytes_read_u32(call.claims.bytes + at)))) {
            return false;
        }
    }
    return true;
}

static void restore_lock(struct replica *replica, const struct call_name *name, struct slice value,
                         int64_t shift_ms)
{
    struct bytes_reader reader = bytes_reader_of(value);
    struct buf *row = call_scratch(replica);
    bytes_put_u64(row, bytes_get_u64(&reader));
    const int64_t granted_ms = (int64_t)bytes_get_u64(&reader) + shift_ms;
    bytes_put_u64(row, granted_ms < 1 ? 1 : (uint64_t)granted_ms);
    buf_append_slice(row, bytes_get_bytes(&reader, bytes_left(&reader)));
    call_row_store(replica->keyspace, CALL_ROW_LOCK, name, buf_slice(row));
}

static bool restore_row(struct replica *replica, struct bytes_reader *rows, int64_t shift_ms)
{
    struct bytes_reader key = bytes_reader_of(bytes_get_slice(rows));
    const struct slice value = bytes_get_slice(rows);
    const uint8_t letter = bytes_get_u8(&key);
    struct call_name name = {.origin.node = bytes_get_u64(&key)};
    name.origin.incarnation = bytes_get_u64(&key);
    name.number = bytes_get_u64(&key);
    if (rows->bad || key.bad || bytes_left(&key) > 0 || name.number > INT64_MAX) {
        return false;
    }
    if (letter == CALL_ROW_LOCK &&
        calls_may_restore_lock(value, &replica->shards->state.owned, 0)) {
        restore_lock(replica, &name, value, shift_ms);
        return true;
    }
    if (letter != CALL_ROW_DECISION ||
        !decisions_decode(value, &(struct decision){.token = 0}, &(uint64_t){0})) {
        return false;
    }
    call_row_store(replica->keyspace, CALL_ROW_DECISION, &name, value);
    (void)call_origins_use(replica, &name, 0);
    return true;
}

bool calls_restore(struct replica *replica, struct slice rows, int64_t shift_ms)
{
    struct bytes_reader reader = bytes_reader_of(rows);
    bool is_sound = true;
    while (is_sound && bytes_left(&reader) > 0) {
        is_sound = restore_row(replica, &reader, shift_ms);
    }
    call_origins_store(replica);
    calls_load(replica);
    return is_sound;
}
