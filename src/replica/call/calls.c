/* calls.c -- the life of a node's calls, their turn, and their figures. */
#include "replica/call/calls_internal.h"

#include "base/hash.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_history.h"
#include "replica/call/decisions.h"

void calls_create(struct replica *replica, uint64_t incarnation, uint64_t now_ms)
{
    struct calls *calls = mem_alloc_zeroed(1, sizeof(*calls));
    calls->incarnation = incarnation;
    calls->created_ms = now_ms;
    calls->due_ms = UINT64_MAX;
    call_answers_init(&calls->answers);
    list_init(&calls->answered);
    list_init(&calls->callers);
    list_init(&calls->reads);
    list_init(&calls->cold_reads);
    list_init(&calls->lock_reads);
    list_init(&calls->recoveries);
    list_init(&calls->locks.table.records);
    list_init(&calls->decisions.records);
    sequencer_init(&calls->sequencer);
    replica->calls = calls;
}

void calls_destroy(struct replica *replica)
{
    struct calls *calls = replica->calls;
    call_recovery_end(replica);
    sequencer_reset(replica);
    call_links_destroy(replica);
    call_read_destroy(calls);
    call_serve_destroy(calls);
    call_origins_deinit(&calls->origins);
    locks_deinit(&calls->locks);
    decisions_deinit(&calls->decisions);
    buf_deinit(&calls->replies);
    buf_deinit(&calls->trace);
    call_answers_clear(&calls->answers);
    command_arguments_deinit(&calls->arguments);
    buf_deinit(&calls->scratch);
    buf_deinit(&calls->message);
    mem_free(calls->owners);
    mem_free(calls);
}

void calls_load(struct replica *replica)
{
    replica->calls->has_new_token = false;
    replica->calls->entry_reply_bytes = 0;
    call_answers_clear(&replica->calls->answers);
    call_origins_load(replica);
    locks_load(replica);
    sequencer_reset(replica);
    decisions_load(replica);
}

bool calls_are_needed(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    /* A lock can outlast the last other shard, or arrive after it has left. Only a call waits for
     * it properly. */
    return shards->state.standing == SHARD_MEMBER &&
           (shards->shards_count > 1 || replica->has_locks ||
            calls_was_locked(replica, HASH_SLOTS)) &&
           !shard_join_refuses_keys(replica);
}

struct call_origin calls_origin(const struct replica *replica)
{
    struct calls *calls = replica->calls;
    const struct shard_id id = shards_own_id(replica);
    if (calls->own.self != replica->self || !shard_id_equals(&calls->own.shard, &id)) {
        calls->own = (struct own_name){
            replica->self, id, hash_bytes(replica->self, slice_of(id.bytes, sizeof(id.bytes)))};
    }
    return (struct call_origin){calls->own.node, calls->incarnation};
}

bool calls_is_renewing(const struct replica *replica)
{
    return replica->calls->earlier_incarnation != 0;
}

uint64_t calls_applied_node(const struct replica *replica)
{
    const struct call_name *name = &replica->calls->running.name;
    return name->number == 0 ? 0 : name->origin.node;
}

bool calls_answer_is_spare(const struct replica *replica)
{
    return replica->calls->running.name.number != 0 && replica->calls->running.is_spare;
}

void calls_receive(struct replica *replica, const struct shard_message *message)
{
    if (message->address[0] == '\0') {
        return; /* its sender is no member any more */
    }
    if (message->type == SHARD_MESSAGE_CALLS) {
        replica->calls->sender_lacks_password = !message->has_password;
        call_serve_receive(replica, message);
        replica->calls->sender_lacks_password = false;
    } else {
        call_links_receive(replica, message);
    }
}

bool calls_turn(struct replica *replica)
{
    struct calls *calls = replica->calls;
    if (replica->shards->catalog == NULL) {
        return false;
    }
    if (replica->shards->shards_count > 1) {
        keyspace_record_removals(replica->keyspace); /* for CALL_CHECKS_INDEX */
    }
    calls->due_ms = UINT64_MAX;
    calls->has_news = false;
    call_answers_expire(replica);
    call_serve_release_held(replica);
    call_recovery_turn(replica);
    sequencer_turn(replica);
    call_links_turn(replica);
    /* A client that has a write's reply then finds its invalidations sent, as on one server. */
    (void)shard_event_source_turn(replica);
    call_serve_flush(replica, true);
    return calls->has_news;
}

uint64_t calls_deadline_ms(const struct replica *replica)
{
    return replica->calls->due_ms;
}

void calls_get_figures(const struct replica *replica, struct call_figures *out)
{
    const struct calls *calls = replica->calls;
    const struct call_record *oldest = call_table_next(&calls->locks.table, NULL);
    *out = (struct call_figures){
        .locks = calls->locks.granted_count,
        .queued_locks = calls->locks.table.count - calls->locks.granted_count,
        .oldest_lock_ms = oldest == NULL ? 0 : replica->now_ms - oldest->seen_ms,
        .decisions = calls->decisions.count,
        .served = calls->served,
        .recovered = calls->recovered};
}

struct buf *calls_trace(struct replica *replica, bool *wants_arguments)
{
    const struct running_call *running = &replica->calls->running;
    *wants_arguments = (running->flags & CALL_TRACES_ARGUMENTS) != 0;
    return running->name.number != 0 && (running->flags & CALL_WANTS_TRACE) != 0
               ? &replica->calls->trace
               : NULL;
}

struct buf *calls_trace_of_misses(struct replica *replica)
{
    return (replica->calls->running.flags & CALL_TRACES_MISSES) != 0
               ? calls_trace(replica, &(bool){false})
               : NULL;
}

uint64_t calls_applied_client(const struct replica *replica)
{
    return replica->calls->applied_client;
}

void calls_end_entry(struct replica *replica)
{
    call_origins_store(replica);
    replica->calls->entry_reply_bytes = 0;
    if (replica->calls->has_new_token) {
        replica->calls->has_new_token = false;
        shard_store_token(replica);
    }
}
