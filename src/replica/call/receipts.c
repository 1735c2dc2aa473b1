/* receipts.c -- see receipts.h. */
#include "replica/call/receipts.h"

#include "base/level.h"
#include "replica/call/calls_internal.h"

bool receipts_next(struct bytes_reader *receipts, struct receipt *out)
{
    if (bytes_left(receipts) == 0) {
        return false;
    }
    out->decision.origin.node = bytes_get_u64(receipts);
    out->decision.origin.incarnation = bytes_get_varint(receipts);
    out->decision.number = bytes_get_varint(receipts);
    out->token = bytes_get_varint(receipts);
    out->place = bytes_get_varint(receipts);
    out->participants = bytes_get_varint(receipts);
    out->time_ms = (int64_t)bytes_get_varint(receipts);
    return !receipts->bad;
}

static void put_receipt(struct buf *out, const struct receipt *receipt)
{
    bytes_put_u64(out, receipt->decision.origin.node);
    bytes_put_varint(out, receipt->decision.origin.incarnation);
    bytes_put_varint(out, receipt->decision.number);
    bytes_put_varint(out, receipt->token);
    bytes_put_varint(out, receipt->place);
    bytes_put_varint(out, receipt->participants);
    bytes_put_varint(out, (uint64_t)receipt->time_ms);
}

struct slice receipts_of(struct replica *replica, uint32_t home)
{
    return call_row_read(replica->keyspace, CALL_ROW_RECEIPTS, &(struct call_name){.number = home});
}

static bool has_receipt(const struct replica *replica, const struct call *finish)
{
    return finish->receipt.size > 0 && keyspace_level(replica->keyspace) >= LEVEL_RECEIPTS;
}

bool receipts_are_fenced(const struct replica *replica, const struct lock *lock,
                         const struct call *finish)
{
    struct bytes_reader reader = bytes_reader_of(finish->receipt);
    return has_receipt(replica, finish) &&
           bytes_get_varint(&reader) < shards_replacement(replica, lock->call.shard).generation;
}

/* progress: the end of call.receipt. A higher token is from a home that no longer has that log. */
static bool is_needed(const struct receipt *receipt, uint64_t token, struct bytes_reader progress)
{
    while (bytes_left(&progress) > 0 && !progress.bad && receipt->token <= token) {
        const uint32_t shard = shard_number_decode(&progress, LIMIT_SHARDS);
        const uint64_t lag = bytes_get_varint(&progress);
        if (!progress.bad && (receipt->participants >> shard & 1) != 0 &&
            token - receipt->token <= lag) {
            return true;
        }
    }
    return false;
}

void receipts_add(struct replica *replica, const struct lock *lock, const struct call *finish)
{
    if (!has_receipt(replica, finish)) {
        return;
    }
    struct bytes_reader given = bytes_reader_of(finish->receipt);
    struct receipt added = {.decision = {finish->subject, lock->call.decision},
                            .token = finish->token,
                            .time_ms = finish->time_ms};
    (void)bytes_get_varint(&given);
    added.place = bytes_get_varint(&given);
    added.participants = bytes_get_varint(&given);
    const struct slice earlier = receipts_of(replica, lock->call.shard);
    struct bytes_reader reader = bytes_reader_of(earlier);
    struct buf *row = call_scratch(replica);
    for (struct receipt receipt; receipts_next(&reader, &receipt);) {
        if (is_needed(&receipt, finish->token, given)) {
            put_receipt(row, &receipt);
        }
    }
    if (!lock_only_reads(lock) && __builtin_popcountll(added.participants) > 1) {
        put_receipt(row, &added);
    }
    const struct call_name name = {.number = lock->call.shard};
    if (buf_size(row) > 0) {
        call_row_store(replica->keyspace, CALL_ROW_RECEIPTS, &name, buf_slice(row));
    } else if (earlier.size > 0) {
        call_row_delete(replica->keyspace, CALL_ROW_RECEIPTS, &name);
    }
}
