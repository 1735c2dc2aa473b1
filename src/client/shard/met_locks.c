/* met_locks.c -- see met_locks.h. */
#include "client/shard/met_locks.h"

#include "base/assert.h"
#include "base/level.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/transaction.h"
#include "command/command_links.h"
#include "command/command_slots.h"
#include "command/search/ft_define.h"
#include "replica/apply/watches.h"
#include "replica/call/calls.h"
#include "replica/call/lock_limits.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

struct search {
    const struct replica *replica;
    bool wants_one_slot; /* routing.c has to refuse a command with keys in several */
    bool has_any;
    bool has_shared;
    bool awaits_memory;
    bool needs_confinement; /* it could not be forwarded below LEVEL_CONFINED_CALLS */
    bool must_wait;         /* a call could not do what the command does in this shard */
    bool has_keys;
    bool was_locked; /* one of the slots, lately */
};

static void note_key(struct search *search, struct slice key)
{
    const uint32_t slot = hash_slot(key);
    if (key.bytes != NULL) {
        search->has_any |= calls_is_locked(search->replica, key);
        search->has_shared |= calls_is_locked_shared(search->replica, key);
    }
    search->has_keys = true;
    search->was_locked |= calls_was_locked(search->replica, slot);
    search->must_wait |= shards_route(search->replica, slot) != SLOT_SERVED;
}

static void note_any_key(struct search *search)
{
    search->needs_confinement = search->has_keys = true;
    search->was_locked |= calls_was_locked(search->replica, HASH_SLOTS);
}

static void note_command(struct search *search, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count)
{
    struct command_slots walk;
    uint32_t slot = HASH_SLOTS;
    if (command->class == COMMAND_CLASS_NODE) { /* it runs on this node in either case */
        search->needs_confinement = true;
        return;
    }
    command_slots_begin(&walk, command, arguments, arguments_count);
    for (struct slice key; command_slots_next(&walk, &key); slot = hash_slot(key)) {
        note_key(search, key);
        search->must_wait |= search->wants_one_slot && slot != HASH_SLOTS && slot != hash_slot(key);
    }
    if (command_has(command, TRAIT_FLUSHES)) {
        search->has_any |= calls_is_locked(search->replica, slice_of(NULL, 0));
        note_any_key(search);
    }
    search->awaits_memory |= lock_limits_delay_command(search->replica, command);
    search->must_wait |= ft_drop_deletes(command, arguments, arguments_count);
    search->needs_confinement |= (command->flags & COMMAND_FLAG_BLOCKING) != 0 ||
                                 (slot == HASH_SLOTS && command->across != ACROSS_ANY_SHARD &&
                                  !command_runs_script(command));
}

static void note_transaction(struct search *search, struct slice watches, struct slice commands)
{
    struct command_arguments part = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    while (bytes_left(&reader) > 0) {
        const enum result result = batch_get_command(&reader, &part);
        ASSERT(result == RESULT_OK);
        const struct command *command = command_lookup_words(part.slices, part.count);
        note_command(search, command, part.slices, part.count);
        /* If such a command met a lock, the other parts would stay. */
        if (command_uses_other_keys(command) ||
            command_may_use_links(command, part.slices, part.count)) {
            note_any_key(search);
        }
    }
    command_arguments_deinit(&part);
    reader = bytes_reader_of(watches);
    for (struct slice key; watches_next_key(&reader, replica_keyspace(search->replica), &key);) {
        note_key(search, key);
    }
}

/* A lock that reaches the log just before the command would have it refused. */
static bool is_contended(const struct session *session, const struct command *command,
                         const struct search *search)
{
    return !session->is_local_reader && search->was_locked &&
           (!command_uses_other_keys(command) || met_locks_confine(session)) &&
           shard_identity_heard_at_level_5(search->replica);
}

bool met_locks_confine(const struct session *session)
{
    return shards_are_at_level(session->executor->replica, LEVEL_CONFINED_CALLS);
}

bool met_locks_may_queue_again(const struct session *session, const struct command_context *run)
{
    struct search search = {.replica = session->executor->replica};
    if (run->command->id == COMMAND_EXEC) {
        note_transaction(&search, run->arguments[1], run->arguments[2]);
    } else {
        note_command(&search, run->command, run->arguments, run->arguments_count);
    }
    return !search.must_wait && !session->is_local_reader && calls_are_needed(search.replica) &&
           met_locks_confine(session);
}

struct met_locks met_locks_find(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count)
{
    const struct transaction *transaction = session->transaction;
    struct search search = {.replica = session->executor->replica,
                            .wants_one_slot = node_is_in_cluster_mode(session)};
    if ((!calls_is_locked(search.replica, slice_of(NULL, 0)) &&
         !calls_was_locked(search.replica, HASH_SLOTS)) ||
        command_has(command, TRAIT_ONLY_NOTES_KEYS)) {
        return (struct met_locks){.has_any = false};
    }
    if (!transaction->is_open) {
        note_command(&search, command, arguments, arguments_count);
    } else if (command->id == COMMAND_EXEC && !transaction->is_aborted) {
        note_transaction(&search, buf_slice(&transaction->watches),
                         buf_slice(&transaction->commands));
        search.needs_confinement |= transaction->watches_count + transaction->queued_watches > 0;
    }
    const bool needs_level = search.needs_confinement || session->numbering->is_on;
    const bool may_queue = search.has_keys && !search.must_wait &&
                           calls_are_needed(search.replica) &&
                           (!needs_level || met_locks_confine(session));
    const bool queues = may_queue && (search.has_shared || search.awaits_memory ||
                                      is_contended(session, command, &search));
    /* A call needs the watches, so EXEC first waits for a WATCH that is pipelined before it. */
    const bool awaits_watch = queues && transaction->is_open && transaction->queued_watches > 0;
    return (struct met_locks){.has_any = search.has_any || awaits_watch,
                              .needs_calls = queues && !awaits_watch};
}
