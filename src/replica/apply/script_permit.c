/* script_permit.c -- see script_permit.h. */
#include "replica/apply/script_permit.h"

#include "base/level.h"
#include "replica/replica_internal.h"
#include "script/script.h"

void script_permit_begin_entry(struct replica *replica, uint64_t index)
{
    struct script_permit *permit = replica->permit;
    permit->index = index;
    permit->steps_before = 0;
    permit->part = 0;
    permit->read_to = index;
    permit->is_decided = false;
    permit->is_orphaned = false;
}

void script_permit_count(struct replica *replica, bool is_begin)
{
    struct script_permit *permit = replica->permit;
    if (is_begin) {
        script_engine_forget_last(replica->scripts); /* it may have been a read of this node's */
    } else if (script_was_killed(replica->scripts) &&
               keyspace_level(replica->keyspace) >= LEVEL_KILL_AFTER_WRITES) {
        /* The engine reports its whole budget. The next scripts would then all need permits. */
        permit->steps_before = permit->part * replica->options.script_part_steps;
    } else {
        permit->steps_before += script_engine_steps(replica->scripts);
    }
    permit->is_counting = is_begin;
    permit->is_kill_wanted = false;
}

/* What an entry says of the present part; false: nothing. */
static bool speaks(const struct script_permit *permit, const struct raft_entry *entry,
                   struct entry_script *out)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.kind == ENTRY_SCRIPT &&
           entry_payload_get_script(&reader, out) == RESULT_OK && out->index == permit->index &&
           out->part == permit->part;
}

/* A leader begins its term with a no-op. Only quorumctl restore and recover begin one with a
 * configuration, apart from the first entry of a log. */
static bool begins_new_cluster(const struct raft *raft, uint64_t index)
{
    const struct raft_entry *entry = raft_entry_at(raft, index);
    return entry->type == RAFT_ENTRY_CONFIGURATION &&
           entry->term > raft_entry_at(raft, index - 1)->term;
}

/* Looks further into what is committed. */
static void look_ahead(struct replica *replica)
{
    struct script_permit *permit = replica->permit;
    while (!permit->is_decided && permit->read_to < replica->commit_index) {
        struct entry_script script;
        if (speaks(permit, raft_entry_at(replica->raft, ++permit->read_to), &script)) {
            permit->is_decided = true;
            permit->ends = script.ends;
        }
        permit->is_orphaned |= begins_new_cluster(replica->raft, permit->read_to);
    }
}

static uint64_t steps_of_entry(const struct replica *replica)
{
    return replica->permit->steps_before + script_engine_steps(replica->scripts);
}

enum script_verdict script_permit_judge(struct replica *replica)
{
    struct script_permit *permit = replica->permit;
    if (!permit->is_counting || !script_engine_is_running(replica->scripts)) {
        return SCRIPT_GOES_ON; /* compiling it takes as many steps as this node needs */
    }
    while (steps_of_entry(replica) >= (permit->part + 1) * replica->options.script_part_steps) {
        look_ahead(replica);
        if (!permit->is_decided) {
            return SCRIPT_WAITS;
        }
        permit->part++;
        permit->is_decided = false;
        if (permit->ends && replica_may_kill_script(replica)) {
            return SCRIPT_ENDS;
        }
    }
    return SCRIPT_GOES_ON;
}

void script_permit_decide(struct replica *replica, bool ends)
{
    replica->permit->is_decided = true;
    replica->permit->ends = ends;
}

bool script_permit_is_due(struct replica *replica, struct entry_script *out)
{
    struct script_permit *permit = replica->permit;
    if (!permit->is_counting) {
        return false;
    }
    look_ahead(replica);
    *out = (struct entry_script){permit->index, permit->part, permit->is_kill_wanted};
    bool is_proposed = permit->proposed_term == replica->status.term &&
                       permit->proposed.index == out->index && permit->proposed.part == out->part;
    uint64_t part_steps = replica->options.script_part_steps;
    /* A permit ends whichever script reaches the end of the part, so a kill waits until then. */
    uint64_t due_steps = permit->part * part_steps + (out->ends ? part_steps : part_steps / 2);
    bool is_due = !permit->is_decided && !is_proposed && steps_of_entry(replica) >= due_steps;
    out->ends |= permit->is_orphaned;
    return is_due;
}

void script_permit_proposed(struct replica *replica, const struct entry_script *script)
{
    replica->permit->proposed = *script;
    replica->permit->proposed_term = replica->status.term;
    replica->permit->is_kill_wanted &= !script->ends;
}

void script_permit_kill(struct replica *replica, uint64_t index, uint64_t script)
{
    struct script_permit *permit = replica->permit;
    permit->is_kill_wanted |=
        index == permit->index && (script == 0 || script == permit->steps_before + 1);
}

void script_permit_turn(struct replica *replica)
{
    struct script_permit *permit = replica->permit;
    if (!permit->is_kill_wanted || replica->status.role == RAFT_LEADER) {
        return;
    }
    permit->is_kill_wanted = false;
    if (permit->is_counting && replica->status.leader != RAFT_ID_NONE) {
        struct peer_message message = {
            .type = PEER_MESSAGE_SCRIPT_KILL, .from = replica->self, .to = replica->status.leader};
        const bool is_named = keyspace_level(replica->keyspace) >= LEVEL_KILL_AFTER_WRITES;
        message.script_kill =
            (struct peer_script_kill){permit->index, is_named ? permit->steps_before + 1 : 0};
        outbox_add_message(&replica->outbox, &message);
    }
}
