/* forward_return.c -- the calls that put popped elements back: see forward_return.h. */
#include "client/forward/forward_return.h"

#include "client/forward/forward_internal.h"

/* Any shard can name the owner. */
static uint32_t find_return_shard(struct replica *replica, struct slice key)
{
    const uint32_t shard = calls_find_owner(replica, hash_slot(key));
    return shard < LIMIT_SHARDS ? shard : SHARD_FIRST;
}

void forward_return_lock(struct replica *replica, struct slice key, struct return_lock *lock)
{
    const uint32_t shard = find_return_shard(replica, key);
    uint8_t claim[CLAIM_BYTES];
    bytes_set_u32(claim, claim_of_key(key));
    lock->origin = calls_origin(replica);
    lock->decision = calls_open_decision(replica, shard, true, NULL);
    lock->call = calls_open(replica, shard, false, NULL);
    calls_send(replica, lock->call,
               &(struct call){.kind = CALL_LOCK,
                              .flags = CALL_QUEUES,
                              .claims = slice_of(claim, sizeof(claim)),
                              .shard = shard,
                              .decision = calls_number(lock->decision)},
               replica_now_ms(replica) + replica_options(replica)->request_timeout_ms);
}

static bool is_return_lock_held(const struct replica *replica, const struct return_lock *lock)
{
    const struct call_origin origin = calls_origin(replica);
    return lock->call != NULL && calls_answer(lock->call)->outcome == CALL_DONE &&
           call_origin_equals(&origin, &lock->origin) && !calls_is_shard_gone(replica, lock->call);
}

/* The call has no deadline. It names no command flags, so a full shard takes it too. */
struct open_call *forward_return_push(struct replica *replica, uint32_t database,
                                      const struct slice *arguments, uint32_t count,
                                      struct return_lock *lock)
{
    uint8_t claim[CLAIM_BYTES];
    struct buf command = {0};
    struct open_call *open = lock->decision;
    bytes_set_u32(claim, claim_of_key(arguments[1]));
    batch_put_command_with(&command, database, arguments, count,
                           &(struct command_tail){.user = SLICE_LITERAL("")});
    struct call call = {.kind = CALL_RUN, .commands = buf_slice(&command)};
    if (is_return_lock_held(replica, lock)) {
        call.flags = CALL_HOLDS_LOCK;
        call.lock = calls_number(lock->call);
        lock->decision = NULL;
    } else {
        call.claims = slice_of(claim, sizeof(claim));
        open = calls_open(replica, find_return_shard(replica, arguments[1]), false, NULL);
    }
    calls_send(replica, open, &call, CALLS_NO_DEADLINE);
    buf_deinit(&command);
    return open;
}

void forward_return_unlock(struct replica *replica, struct return_lock *lock)
{
    run_unlock(replica, &lock->origin, lock->call);
    calls_close(lock->call);
    calls_close(lock->decision);
    *lock = (struct return_lock){.call = NULL};
}
