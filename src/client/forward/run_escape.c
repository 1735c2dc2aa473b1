/* run_escape.c -- scripts that have to leave their shard, and which ones usually do.
 *
 * A script whose declared keys are in one shard begins there. If it needs another key, that shard
 * undoes it, and this node runs it on lent values. Knowing that beforehand saves the first call.
 */
#include "client/forward/forward_internal.h"

#include "base/hash.h"
#include "replica/shard/shard_identity.h"

enum { USUAL_ESCAPES = 2 };

/* Returns the place of an item's script in the table, and the hash by which it is known there. */
static struct escaper *find_escaper(const struct run *run, size_t at, uint64_t *hash)
{
    struct executor *executor = run->session->executor;
    const struct forwarding *forwarding = run->session->forwarding;
    if (!command_runs_script(forward_item_at(forwarding, at)->command)) {
        return NULL;
    }
    *hash =
        hash_bytes(0, forward_decode(executor, forward_item_command(forwarding, at))->slices[1]);
    return &executor->forwarder->escapers[*hash % FORWARD_ESCAPERS];
}

/* Until all shards are upgraded, it can only wait for a lock or a move to end. */
void run_note_escape(struct run *run, size_t at)
{
    uint64_t hash = 0;
    struct escaper *escaper = find_escaper(run, at, &hash);
    if (!shard_identity_heard_at_level_5(run->replica)) {
        run_refuse(run, CALL_LATER, run->shares[0]->shard);
        return;
    }
    run->session->executor->forwarder->figures.escapes++;
    forward_item_at(run->session->forwarding, at)->has_escaped = true;
    if (escaper != NULL) {
        *escaper = (struct escaper){hash, escaper->hash == hash ? USUAL_ESCAPES : 1};
    }
}

bool run_waits_for_rounds(struct run *run)
{
    if (run->has_rounds || !run->expects_rounds) {
        return false;
    }
    run->has_escaped = true;
    run->phase = PHASE_OVER;
    run_refuse(run, CALL_LATER, run->shares[0]->shard);
    return true;
}

bool run_expects_escape(const struct run *run, size_t at)
{
    if (forward_item_at(run->session->forwarding, at)->has_escaped) {
        return true;
    }
    uint64_t hash = 0;
    const struct escaper *escaper = run->session->executor->forwarder->figures.escapes == 0
                                        ? NULL
                                        : find_escaper(run, at, &hash);
    return escaper != NULL && escaper->hash == hash && escaper->escapes >= USUAL_ESCAPES;
}

void run_note_stay(const struct run *run)
{
    uint64_t hash = 0;
    struct escaper *escaper = find_escaper(run, 0, &hash);
    if (escaper != NULL && escaper->hash == hash) {
        *escaper = (struct escaper){.hash = 0};
    }
}
