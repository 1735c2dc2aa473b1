/* call_time.c -- see call_time.h. */
#include "replica/call/call_time.h"

#include "base/level.h"
#include "command/command_slots.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"
#include "replica/apply/watches.h"
#include "replica/call/calls_internal.h"
#include "replica/call/decisions.h"
#include "replica/call/lock_limits.h"

static bool has_one_clock(const struct replica *replica)
{
    return keyspace_level(replica->keyspace) >= LEVEL_ONE_CLOCK;
}

static int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* ---- Running a share ---- */

static int64_t find_clock_ms(const struct replica *replica, const struct lock *lock,
                             int64_t time_ms)
{
    const int64_t clock_ms = keyspace_clock(replica->keyspace);
    if (time_ms != 0 && has_one_clock(replica)) {
        return later(lock->granted_ms,
                     earlier(time_ms + keyspace_epoch(replica->keyspace), clock_ms));
    }
    /* Others may have seen the keys of such a lock expire since its grant. */
    return lock->is_transparent || lock_only_reads(lock) ? clock_ms : lock->granted_ms;
}

/* Shared locks of one home have keys in common, so time must not go back between them. */
static int64_t advance_home(struct replica *replica, uint32_t home, int64_t clock_ms)
{
    const struct call_name name = {.number = home};
    struct bytes_reader last =
        bytes_reader_of(call_row_read(replica->keyspace, CALL_ROW_TIME, &name));
    const int64_t last_ms = (int64_t)bytes_get_u64(&last);
    if (clock_ms <= last_ms) {
        return last_ms;
    }
    uint8_t row[sizeof(uint64_t)];
    bytes_set_u64(row, (uint64_t)clock_ms);
    call_row_store(replica->keyspace, CALL_ROW_TIME, &name, slice_of(row, sizeof(row)));
    return clock_ms;
}

void call_time_enter(struct replica *replica, const struct lock *lock, int64_t time_ms)
{
    const int64_t clock_ms = find_clock_ms(replica, lock, time_ms);
    locks_enter_at(replica, lock,
                   lock_is_shared(lock) ? advance_home(replica, lock->call.shard, clock_ms)
                                        : clock_ms);
}

struct slice call_time_stamp(struct replica *replica, const struct call *run,
                             struct call_answer *answer, struct buf *out)
{
    if ((run->flags & CALL_HAS_CLOCK) == 0 || !has_one_clock(replica)) {
        return run->participants;
    }
    struct bytes_reader participants = bytes_reader_of(run->participants);
    struct slice bytes;
    answer->clock_ms = keyspace_clock(replica->keyspace) - keyspace_epoch(replica->keyspace);
    for (uint32_t shard; decisions_next_participant(&participants, &shard, &bytes);) {
        struct call finish;
        if (call_decode(bytes, &finish) && (finish.flags & CALL_HAS_CLOCK) != 0) {
            struct buf *stamped = call_scratch(replica);
            finish.flags &= ~(uint32_t)CALL_HAS_CLOCK;
            finish.time_ms = answer->clock_ms;
            call_encode(&finish, stamped);
            bytes = buf_slice(stamped);
        }
        bytes_put_varint(out, shard);
        bytes_put_slice(out, bytes);
    }
    return buf_slice(out);
}

bool call_time_renew(struct replica *replica, const struct call_name *name, const struct call *call)
{
    struct lock *lock = locks_find(replica, &(struct call_name){name->origin, call->lock});
    if (lock == NULL || lock->granted_ms == 0 || lock->call.token != 0 || lock_is_shared(lock)) {
        return false;
    }
    locks_renew(replica, lock, name, find_clock_ms(replica, lock, call->time_ms));
    return true;
}

/* ---- The first expiry among the keys that a call reads ---- */

static int64_t expiry_of_key(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    const struct item *item = keyspace_peek(keyspace, database, key);
    return item == NULL ? KEYSPACE_NEVER : keyspace_item_next_expiry(item);
}

static int64_t expiry_of_command(struct keyspace *keyspace,
                                 const struct command_arguments *arguments)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    if (command == NULL || !command_accepts_count(command, arguments->count)) {
        return KEYSPACE_NEVER;
    }
    if (command_uses_other_keys(command) || command_concerns_all_keys(command)) {
        return keyspace_next_expiry(keyspace);
    }
    int64_t first_ms = KEYSPACE_NEVER;
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        first_ms = earlier(first_ms, expiry_of_key(keyspace, arguments->database, key));
    }
    return first_ms;
}

/* Whether a write may compare the clock with a time in its arguments or in a stream. A value
 * that is mistaken for an option such as EXAT only shortens the dry run's validity. */
static bool compares_times(const struct command_arguments *arguments)
{
    static const char *const words[] = {"expireat", "pexpireat", "hexpireat", "hpexpireat", "exat",
                                        "pxat",     "absttl",    "xclaim",    "xautoclaim"};
    for (uint32_t i = 0; i < arguments->count; i++) {
        for (size_t j = 0; j < sizeof(words) / sizeof(*words); j++) {
            if (slice_is_word(arguments->slices[i], words[j])) {
                return true;
            }
        }
    }
    return false;
}

/* The time from which a share may behave differently than in the dry run at its grant. */
static int64_t expiry_of_dry_run(struct replica *replica, const struct call *lock)
{
    struct command_arguments *arguments = &replica->arguments;
    struct bytes_reader reader = bytes_reader_of(lock_limits_checked_commands(replica, lock));
    int64_t first_ms = KEYSPACE_NEVER;
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, arguments) == RESULT_OK) {
        if (compares_times(arguments)) {
            return 0;
        }
        /* COPY and MOVE can name another database. */
        for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
            struct command_arguments there = *arguments;
            there.database = database;
            first_ms = earlier(first_ms, expiry_of_command(replica->keyspace, &there));
        }
    }
    return first_ms;
}

static int64_t expiry_of_call(struct replica *replica, const struct call *call)
{
    struct keyspace *keyspace = replica->keyspace;
    const uint32_t lends_any = CALL_CLAIMS_ALL | CALL_LENDS_KEYS; /* in later steps */
    int64_t first_ms =
        (call->flags & lends_any) == lends_any ? keyspace_next_expiry(keyspace) : KEYSPACE_NEVER;
    struct bytes_reader reader = bytes_reader_of(call->keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        first_ms = earlier(first_ms, expiry_of_key(keyspace, key.database, key.name));
    }
    reader = bytes_reader_of(call->watches);
    for (struct slice key; watches_next_key(&reader, keyspace, &key);) {
        for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
            first_ms = earlier(first_ms, expiry_of_key(keyspace, database, key));
        }
    }
    reader = bytes_reader_of(call->commands);
    while ((call->flags & CALL_IS_WEIGHED) == 0 && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &replica->arguments) == RESULT_OK) {
        first_ms = earlier(first_ms, expiry_of_command(keyspace, &replica->arguments));
    }
    return call->kind == CALL_LOCK ? earlier(first_ms, expiry_of_dry_run(replica, call)) : first_ms;
}

void call_time_report(struct replica *replica, const struct call *call, struct call_answer *answer)
{
    const struct keyspace *keyspace = replica->keyspace;
    answer->has_clock = (call->flags & CALL_HAS_CLOCK) != 0 && has_one_clock(replica);
    if (!answer->has_clock || (call->flags & CALL_IS_SHARED) != 0) {
        return;
    }
    /* A due key that is still in memory hides the next expiry time of the whole shard. */
    const int64_t alive_ms = keyspace_clock(keyspace) + later(keyspace_paused_ms(keyspace), 1);
    const int64_t first_ms = later(expiry_of_call(replica, call), alive_ms);
    answer->expiry_ms = first_ms > CALL_TIME_MS_MAX ? 0 : first_ms - keyspace_epoch(keyspace);
    /* The origin measures clock skew by a LOCK. A step's new keys were free until now. */
    if (call->kind == CALL_LOCK ? (call->flags & CALL_HOLDS_LOCK) != 0
                                : call->request != 0 && call->keys.size > 0) {
        answer->clock_ms = replica->calls->locks.clock_ms - keyspace_epoch(keyspace);
    }
}
