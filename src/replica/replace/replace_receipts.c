/* replace_receipts.c -- rebuilds the lost shard's decision records from the survivors' receipts.
 *
 * A record keeps its position in the order, and lists the survivors whose locks still wait for it.
 */
#include "replica/call/decisions.h"
#include "replica/call/receipts.h"
#include "replica/replace/replace_internal.h"

static void put_shares(const struct replacement_report *report, struct slice name, int64_t time_ms,
                       struct buf *participants)
{
    struct bytes_reader locks = bytes_reader_of(buf_slice(&report->shared_locks));
    while (bytes_left(&locks) > 0 && !locks.bad) {
        const struct slice decision = bytes_get_bytes(&locks, REPLACEMENT_NAME_BYTES);
        const uint64_t lock = bytes_get_u64(&locks);
        if (!locks.bad && slice_equals(decision, name)) {
            struct buf finish = {0};
            call_encode(&(struct call){.kind = CALL_FINISH, .lock = lock, .time_ms = time_ms},
                        &finish);
            bytes_put_varint(participants, report->state.number);
            bytes_put_slice(participants, buf_slice(&finish));
            buf_deinit(&finish);
        }
    }
}

static void rebuild(const struct replace *replace, const struct receipt *receipt, struct buf *names,
                    struct buf *rows)
{
    struct buf key = {0};
    struct buf participants = {0};
    buf_append_byte(&key, CALL_ROW_DECISION);
    replacement_name_put(&key, &receipt->decision.origin, receipt->decision.number);
    const struct slice name = slice_of(buf_slice(&key).bytes + 1, REPLACEMENT_NAME_BYTES);
    const bool is_known = replacement_names_have(buf_slice(names), name);
    for (uint32_t i = 0; i < LIMIT_SHARDS && !is_known; i++) {
        if (replace->survivors[i] != NULL) {
            put_shares(replace->survivors[i], name, receipt->time_ms, &participants);
        }
    }
    if (buf_size(&participants) > 0) {
        struct buf row = {0};
        decisions_encode(&(struct decision){.token = receipt->token,
                                            .participants = buf_slice(&participants),
                                            .is_shared = true},
                         receipt->place, &row);
        buf_append_slice(names, name);
        bytes_put_slice(rows, buf_slice(&key));
        bytes_put_slice(rows, buf_slice(&row));
        buf_deinit(&row);
    }
    buf_deinit(&participants);
    buf_deinit(&key);
}

void replace_rebuild_records(const struct replace *replace, struct buf *names, struct buf *rows)
{
    struct bytes_reader saved = bytes_reader_of(buf_slice(&replace->call_rows));
    while (bytes_left(&saved) > 0) {
        const struct slice key = bytes_get_slice(&saved);
        (void)bytes_get_slice(&saved);
        if (key.bytes[0] == CALL_ROW_DECISION) {
            buf_append(names, key.bytes + 1, REPLACEMENT_NAME_BYTES);
        }
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] == NULL) {
            continue;
        }
        struct bytes_reader receipts = bytes_reader_of(buf_slice(&replace->survivors[i]->receipts));
        for (struct receipt receipt; receipts_next(&receipts, &receipt);) {
            rebuild(replace, &receipt, names, rows);
        }
    }
}
