/* skips.c -- see skips.h. */
#include "replica/quarantine/skips.h"

#include <inttypes.h>

#include "base/logger.h"
#include "base/mem.h"
#include "replica/apply/work.h"
#include "replica/quarantine/quarantine.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/fair_share.h"
#include "replica/write/give_up.h"

enum {
    /* The entry may hold a second fatal command. After a quarantine the node waits this long, so
     * that the operator gets the reply and the other members learn that the SKIP is committed. */
    RESUME_DELAY_MS = 250,
};

void skips_deinit(struct skips *skips)
{
    mem_free(skips->rows);
}

/* ---- Following the log ---- */

void skips_note_entries(struct skips *skips, const struct raft_entry *entries, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        struct skip skip = {.skip_index = entries[i].index};
        if (entries[i].type == RAFT_ENTRY_COMMAND &&
            entry_skip_find(blob_slice(entries[i].payload), &skip.position)) {
            skips->rows = mem_realloc(skips->rows, (skips->count + 1) * sizeof(skip));
            skips->rows[skips->count++] = skip;
        }
    }
}

/* Keeps the rows whose entries are in the log from first to last. */
static void keep_rows(struct skips *skips, uint64_t first, uint64_t last)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < skips->count; i++) {
        if (skips->rows[i].skip_index >= first && skips->rows[i].skip_index <= last) {
            skips->rows[kept++] = skips->rows[i];
        }
    }
    skips->count = kept;
}

static bool is_committed(const struct replica *replica, const struct skip *skip)
{
    return skip->skip_index <= replica->commit_index;
}

/* The last entry that a message can make its receiver apply. */
static uint64_t last_released_by(const struct raft_message *message)
{
    if (message->type == RAFT_MESSAGE_APPEND) {
        uint64_t last = message->append.previous_index + message->append.entries_count;
        return last < message->append.commit_index ? last : message->append.commit_index;
    }
    return message->type == RAFT_MESSAGE_HEARTBEAT ? message->heartbeat.commit_index : 0;
}

static void send_notices(struct replica *replica, const struct raft_message *before)
{
    uint64_t last = last_released_by(before);
    for (uint32_t i = 0; i < replica->skips->count; i++) {
        const struct skip *skip = &replica->skips->rows[i];
        if (is_committed(replica, skip) && last >= skip->position.index &&
            last < skip->skip_index) {
            struct peer_message message = {
                .type = PEER_MESSAGE_SKIP_NOTICE, .from = replica->self, .to = before->to};
            message.skip_notice = (struct peer_skip_notice){skip->position.index, skip->skip_index};
            outbox_add_message(&replica->outbox, &message);
        }
    }
}

void skips_note_step(struct replica *replica, const struct raft_ready *ready)
{
    struct skips *skips = replica->skips;
    const struct raft_persist *persist = &ready->persist;
    if (skips->count > 0) {
        keep_rows(skips, replica->status.first_index,
                  persist->entries_count > 0 ? persist->entries[0].index - 1
                                             : replica->status.last_index);
    }
    skips_note_entries(skips, persist->entries, persist->entries_count);
    for (uint32_t i = 0; skips->count > 0 && i < ready->messages_count; i++) {
        send_notices(replica, &ready->messages[i]);
    }
}

void skips_on_notice(struct replica *replica, const struct peer_skip_notice *notice)
{
    struct peer_skip_notice *all = &replica->skips->notice;
    if (all->skip_index <= replica->commit_index) {
        *all = *notice;
        return;
    }
    all->index = notice->index < all->index ? notice->index : all->index;
    all->skip_index = notice->skip_index > all->skip_index ? notice->skip_index : all->skip_index;
}

void skips_note_snapshot(struct skips *skips)
{
    for (uint32_t i = 0; i < skips->count; i++) {
        skips->rows[i].is_taken = false;
    }
}

/* ---- Looking up ---- */

const struct skip *skips_find(const struct replica *replica, uint64_t index)
{
    for (uint32_t i = replica->skips->count; i > 0; i--) {
        if (replica->skips->rows[i - 1].position.index == index) {
            return &replica->skips->rows[i - 1];
        }
    }
    return NULL;
}

static struct skip *find_committed(const struct replica *replica, struct command_position position)
{
    for (uint32_t i = 0; i < replica->skips->count; i++) {
        struct skip *skip = &replica->skips->rows[i];
        if (skip->position.index == position.index && skip->position.offset == position.offset &&
            is_committed(replica, skip)) {
            return skip;
        }
    }
    return NULL;
}

bool skips_is_committed(const struct replica *replica, struct command_position position)
{
    return find_committed(replica, position) != NULL;
}

bool skips_take(struct replica *replica, struct command_position position)
{
    struct skip *skip = find_committed(replica, position);
    if (skip == NULL) {
        return false;
    }
    skip->is_taken = true;
    replica->skips->taken_index = skip->skip_index;
    logger_log(LOGGER_WARNING,
               "a command of entry %" PRIu64 " is not run, because entry %" PRIu64 " skips it",
               position.index, skip->skip_index);
    return true;
}

bool skips_are_ahead(const struct replica *replica)
{
    for (uint32_t i = 0; i < replica->skips->count; i++) {
        const struct skip *skip = &replica->skips->rows[i];
        if (skip->is_taken && skip->skip_index > replica->applied_index) {
            return true;
        }
    }
    return replica->applied_index < replica->skips->foreign_index;
}

/* ---- Holding entries back ---- */

void skips_hold(struct replica *replica, uint64_t index, uint32_t ms)
{
    replica->skips->held_index = index;
    replica->skips->held_until_ms = replica->now_ms + ms;
}

void skips_note_quarantine_end(struct replica *replica, struct command_position position)
{
    skips_hold(replica, position.index, RESUME_DELAY_MS);
}

uint64_t skips_deadline_ms(const struct replica *replica)
{
    uint64_t until_ms = replica->skips->held_until_ms;
    return until_ms > replica->now_ms ? until_ms : UINT64_MAX;
}

/* Lowers last to the entry before index, unless that entry is applied already. */
static uint64_t stop_before(const struct replica *replica, uint64_t last, uint64_t index)
{
    return index > replica->applied_index && index <= last ? index - 1 : last;
}

uint64_t skips_last_to_apply(const struct replica *replica)
{
    const struct skips *skips = replica->skips;
    uint64_t last = replica->commit_index;
    last = stop_before(replica, last, replica->quarantine->command.position.index);
    if (replica->now_ms < skips->held_until_ms) {
        last = stop_before(replica, last, skips->held_index);
    }
    if (replica->commit_index < skips->notice.skip_index) {
        last = stop_before(replica, last, skips->notice.index);
    }
    for (uint32_t i = 0; i < skips->count; i++) {
        if (!is_committed(replica, &skips->rows[i])) {
            last = stop_before(replica, last, skips->rows[i].position.index);
        }
    }
    return last;
}

bool skips_hold_script(const struct replica *replica)
{
    const struct command_position *running = &replica->quarantine->running;
    return running->offset != 0 && skips_last_to_apply(replica) < running->index;
}

/* ---- A state that contains a skipped command ---- */

bool skips_spoil_snapshot(const struct replica *replica, uint64_t index)
{
    const struct skips *skips = replica->skips;
    bool is_spoiled = replica->now_ms < skips->held_until_ms && index >= skips->held_index &&
                      skips->held_index > replica->applied_index;
    for (uint32_t i = 0; i < skips->count; i++) {
        const struct skip *skip = &skips->rows[i];
        is_spoiled = is_spoiled || (index >= skip->position.index && index < skip->skip_index);
    }
    return is_spoiled && !replica->is_state_missing;
}

static bool has_run(const struct replica *replica, const struct skip *skip)
{
    const struct command_position *running = &replica->quarantine->running;
    bool has_begun =
        replica->applied_index >= skip->position.index ||
        (running->index == skip->position.index && running->offset >= skip->position.offset);
    return has_begun && !skip->is_taken && replica->applied_index < skip->skip_index;
}

static void discard_state(struct replica *replica, const struct skip *skip)
{
    logger_log(LOGGER_WARNING,
               "this node has run a command of entry %" PRIu64 " that entry %" PRIu64
               " skips: it discards its state and fetches a snapshot",
               skip->position.index, skip->skip_index);
    replica->is_state_missing = true;
    give_up_paused_work(replica);
    fair_share_discard_from(replica, skip->position.index);
    snapshot_receive_want(replica, skip->skip_index);
}

/* A single member, such as one that quorumctl recover has left, has the only state there is. */
static void keep_state(struct replica *replica, const struct skip *skip)
{
    logger_log(LOGGER_WARNING,
               "this node has run a command of entry %" PRIu64 " that entry %" PRIu64
               " skips: it keeps the command's effects, because no other member has a state",
               skip->position.index, skip->skip_index);
    replica->skips->ignored_index = skip->skip_index;
    replica->skips->foreign_index = replica->status.last_index;
}

void skips_review(struct replica *replica)
{
    for (uint32_t i = 0; i < replica->skips->count; i++) {
        const struct skip *skip = &replica->skips->rows[i];
        if (snapshot_receive_holds_apply(replica) || !is_committed(replica, skip) ||
            !has_run(replica, skip)) {
            continue;
        }
        if (replica_configuration(replica)->members_count > 1) {
            discard_state(replica, skip);
        } else if (skip->skip_index > replica->skips->ignored_index) {
            keep_state(replica, skip);
        }
    }
}
