/* patience.c -- from the size of a command to the time that it may take: see patience.h. */
#include "replica/time/patience.h"

#include "replica/apply/effort.h"
#include "replica/replica_internal.h"

enum {
    /* What is smaller is done with between two heartbeats. */
    LARGE_BYTES = 2 * 1024 * 1024,
    /* So slow was the work on one piece at worst, on two cores with a load of 13; and for waiting
     * until the node gets a core at all. */
    BYTES_A_MS = 16 * 1024,
    START_MS = 200,
    /* Another node may need this multiple of the CPU time that this node needed for an entry. */
    CPU_TIME_FACTOR = 4,
    CPU_READ_INTERVAL_MS = 100,
};

/* Returns whether the others are still to hear of it, by a heartbeat that this turn sends. */
static bool ask(struct replica *replica, uint64_t bytes)
{
    uint64_t wait_ms = START_MS + bytes / BYTES_A_MS;
    wait_ms = wait_ms < RAFT_PATIENCE_MS_MAX ? wait_ms : RAFT_PATIENCE_MS_MAX;
    bool is_news = raft_ask_patience(replica->raft, (uint32_t)wait_ms);
    if (is_news) {
        replica->raft_deadline_ms = replica->now_ms;
    }
    return is_news;
}

void patience_note_input(struct replica *replica, uint64_t bytes)
{
    if (bytes >= LARGE_BYTES) {
        (void)ask(replica, bytes);
    }
}

bool patience_note_read(struct replica *replica, const struct command *command, uint32_t database,
                        const struct slice *arguments, uint32_t arguments_count)
{
    if (replica->status.role != RAFT_LEADER) {
        return false;
    }
    struct command_context context = {.keyspace = replica->keyspace,
                                      .command = command,
                                      .database = database,
                                      .arguments = arguments,
                                      .arguments_count = arguments_count};
    uint64_t bytes = effort_of_command(&context);
    return bytes >= LARGE_BYTES && ask(replica, bytes);
}

/* A follower keeps it in mind, too: it may lead before it has applied the entry. */
static uint64_t effort_of(const struct replica *replica, const struct raft_entry *entry)
{
    struct slice payload = blob_slice(entry->payload);
    bool is_command = entry->type == RAFT_ENTRY_COMMAND;
    const struct effort_state state = {replica->keyspace, replica->scripts, false};
    return payload.size + (is_command ? effort_of_entry(&state, payload) : 0);
}

void patience_note_entries(struct replica *replica, const struct raft_persist *persist)
{
    for (uint32_t i = 0; i < persist->entries_count; i++) {
        uint64_t bytes = effort_of(replica, &persist->entries[i]);
        struct patience *patience = replica->patience;
        if (bytes >= LARGE_BYTES) {
            bool has_other = replica->applied_index < patience->index;
            patience->index = persist->entries[i].index;
            patience->bytes = has_other && patience->bytes > bytes ? patience->bytes : bytes;
        }
    }
}

/* While something large is under way, a leader applies only what the others were told in an earlier
 * turn to be committed: so they begin with it when it does, and not only when it is through, and
 * know why they hear nothing (raft_note_standstill). */
static void tell_commit(struct replica *replica)
{
    struct patience *patience = replica->patience;
    const struct raft_configuration *members = raft_configuration_latest(replica->raft);
    patience->held_from = patience->told + 1;
    if (replica->commit_index <= patience->told) {
        return;
    }
    patience->told = replica->commit_index;
    for (uint32_t i = 0; i < members->members_count; i++) {
        raft_announce_commit(replica->raft, members->members[i].id, patience->told);
    }
    replica->raft_deadline_ms = replica->now_ms;
}

/* Reading the CPU clock is a system call, too slow for every turn. */
static void read_cpu_clock(struct replica *replica)
{
    struct patience *patience = replica->patience;
    if (replica->host.cpu_us != NULL && replica->now_ms >= patience->cpu_read_at_ms) {
        patience->cpu_us = replica->host.cpu_us(replica->host.context);
        patience->cpu_read_at_ms = replica->now_ms + CPU_READ_INTERVAL_MS;
    }
}

void patience_note_applied(struct replica *replica, uint64_t begin_us)
{
    /* A script that paused was no standstill until this turn resumed it: the node heard its peers.
     */
    uint64_t end_ms = replica_monotonic_us(replica) / 1000;
    uint64_t begin_ms = begin_us / 1000 > replica->now_ms ? begin_us / 1000 : replica->now_ms;
    if (end_ms <= begin_ms + 1) {
        return;
    }
    uint64_t busy_ms = end_ms - begin_ms;
    /* Time in which the process was stopped says nothing about the work that the others have. */
    if (replica->host.cpu_us != NULL) {
        uint64_t cpu_us = replica->host.cpu_us(replica->host.context) - replica->patience->cpu_us;
        uint64_t work_ms = cpu_us / 1000 * CPU_TIME_FACTOR;
        busy_ms = work_ms < busy_ms ? work_ms : busy_ms;
    }
    raft_note_standstill(replica->raft, end_ms - busy_ms, busy_ms);
}

/* The kernel keeps a busy leader's connections open. One of the two may break because the leader
 * does not read it, but a leader that is silent and has lost both is gone. */
static void check_leader(struct replica *replica)
{
    if (replica->status.role == RAFT_LEADER ||
        !raft_is_leader_overdue(replica->raft, replica->now_ms)) {
        return;
    }
    struct host_peer link;
    replica->host.get_peer(replica->host.context, replica->status.leader, &link);
    if (!link.to.is_up && !link.from.is_up) {
        raft_end_extension(replica->raft);
        replica->raft_deadline_ms = replica->now_ms;
    }
}

void patience_turn(struct replica *replica)
{
    struct patience *patience = replica->patience;
    read_cpu_clock(replica);
    check_leader(replica);
    if (patience->index > replica->status.last_index) {
        patience->index = 0; /* another leader has overwritten the entry */
    }
    bool is_under_way = replica->applied_index < patience->index;
    bool is_news = patience->index != 0 && ask(replica, patience->bytes);
    patience->held_from = 0;
    if (is_under_way && replica->status.role == RAFT_LEADER) {
        tell_commit(replica);
    }
    patience->holds_apply = is_under_way && is_news;
    if (!is_under_way) {
        patience->index = 0; /* asked once more: some others begin with it only now */
    }
}
