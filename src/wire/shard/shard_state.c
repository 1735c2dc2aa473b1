/* shard_state.c -- see shard_state.h. */
#include "wire/shard/shard_state.h"

#include "base/level.h"

enum { FORMAT = 1 };

bool shard_id_equals(const struct shard_id *id, const struct shard_id *other)
{
    return memcmp(id->bytes, other->bytes, sizeof(id->bytes)) == 0;
}

bool shard_id_is_zero(const struct shard_id *id)
{
    return shard_id_equals(id, &(struct shard_id){{0}});
}

void shard_id_encode(const struct shard_id *id, struct buf *out)
{
    buf_append(out, id->bytes, sizeof(id->bytes));
}

void shard_id_decode(struct bytes_reader *reader, struct shard_id *out)
{
    for (size_t i = 0; i < sizeof(out->bytes); i++) {
        out->bytes[i] = bytes_get_u8(reader);
    }
}

uint32_t shard_number_decode(struct bytes_reader *reader, uint32_t end)
{
    uint64_t number = bytes_get_varint(reader);
    reader->bad |= number >= end;
    return reader->bad ? 0 : (uint32_t)number;
}

void shard_handover_encode(const struct shard_handover *handover, struct buf *out)
{
    bytes_put_varint(out, handover->shard);
    bytes_put_u32(out, handover->tag);
    bytes_put_varint(out, handover->index);
}

bool shard_handover_decode(struct slice bytes, struct shard_handover *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->shard = shard_number_decode(&reader, LIMIT_SHARDS);
    out->tag = bytes_get_u32(&reader);
    out->index = bytes_get_varint(&reader);
    return !reader.bad;
}

void move_report_encode(const struct move_report *report, struct buf *out)
{
    bytes_put_varint(out, report->number);
    bytes_put_varint(out, report->phase);
    bytes_put_varint(out, report->outcome);
    bytes_put_varint(out, report->chunks);
}

void move_report_decode(struct bytes_reader *reader, struct move_report *out)
{
    out->number = bytes_get_varint(reader);
    out->phase = (enum move_phase)shard_number_decode(reader, MOVE_PHASES);
    out->outcome = (enum move_outcome)shard_number_decode(reader, MOVE_OUTCOMES);
    out->chunks = bytes_get_varint(reader);
}

const char *move_phase_name(enum move_phase phase)
{
    static const char *const names[MOVE_PHASES] = {
        [MOVE_NONE] = "planned",      [MOVE_EXPORTING] = "copying", [MOVE_FROZEN] = "frozen",
        [MOVE_RELEASED] = "released", [MOVE_THAWED] = "thawed",     [MOVE_IMPORTING] = "importing",
        [MOVE_ACCEPTED] = "accepted", [MOVE_REJECTED] = "rejected"};
    return names[phase];
}

static const struct {
    const char *name;
    const char *text;
} outcomes[MOVE_OUTCOMES] = {
    [MOVE_DONE] = {"done", "the target owns the slots"},
    [MOVE_CANCELLED] = {"cancelled", "an operator cancelled it"},
    [MOVE_LEADER_CHANGED] = {"leader-changed", "the source changed its leader; try again"},
    [MOVE_TIMED_OUT] = {"timed-out", "the target did not respond in time; check that it has a "
                                     "leader, disk space and enough replicas, and that the shards "
                                     "reach each other's Raft ports"},
    [MOVE_NO_MEMORY] = {"no-memory", "the target has too little memory for these keys; move fewer "
                                     "slots, add a shard, or give its nodes more memory"},
    [MOVE_FLUSHED] = {"flushed",
                      "a flush, SWAPDB or FT.DROPINDEX DD ran during the move; try again"},
    [MOVE_EXPIRY_PAUSED] = {"expiry-paused", "expiry is paused on one of the shards, as during a "
                                             "live import; try again afterwards"},
    [MOVE_OUTPACED] = {"outpaced", "clients wrote to the slots faster than the target could "
                                   "follow; move fewer slots at a time, or try again later"},
    [MOVE_MISMATCH] =
        {"mismatch",
         "the slots hold JSON documents or sketches and the target needs an upgrade, or its copy "
         "did not pass the checks; upgrade or try again, and report a bug if this happens again"},
    [MOVE_NO_DISK_SPACE] = {"no-disk-space", "the target has too little disk space to accept "
                                             "writes; free up space there, and try again"},
    [MOVE_NO_REPLICAS] = {"no-replicas", "the target has fewer nodes up than min-replicas-to-write "
                                         "requires; start them, and try again"},
};

static const struct {
    enum move_outcome outcome;
    const char *text;
} obstacles[OBSTACLES] = {
    [OBSTACLE_NONE] = {MOVE_DONE, "accepts writes"},
    [OBSTACLE_DISK_LOW] = {MOVE_NO_DISK_SPACE,
                           "has too little disk space to accept writes: free up space there"},
    /* A move outlasts a short stall, and times out after a long one. */
    [OBSTACLE_DISK_HANGS] =
        {MOVE_DONE, "cannot commit, because a disk of its leader or of its followers does not "
                    "complete writes: check the disks of its nodes"},
    [OBSTACLE_FEW_REPLICAS] =
        {MOVE_NO_REPLICAS, "has fewer nodes up than min-replicas-to-write requires: start them"},
};

const char *shard_obstacle_text(enum shard_obstacle obstacle)
{
    return obstacles[obstacle].text;
}

enum move_outcome shard_obstacle_outcome(enum shard_obstacle obstacle)
{
    return obstacles[obstacle].outcome;
}

/* quorumctl repeats a move that has timed out, and QUORUM MOVE-SLOTS then names the cause. */
enum move_outcome move_outcome_for_level(enum move_outcome outcome, uint32_t level)
{
    return outcome > MOVE_MISMATCH && level < LEVEL_DRAINED_SHARDS ? MOVE_TIMED_OUT : outcome;
}

const char *move_outcome_name(enum move_outcome outcome)
{
    return outcomes[outcome].name;
}

const char *move_outcome_text(enum move_outcome outcome)
{
    return outcomes[outcome].text;
}

void shard_state_init(struct shard_state *state)
{
    memset(state, 0, sizeof(*state));
    slot_set_add_range(&state->owned, (struct slot_range){0, HASH_SLOTS - 1});
}

void shard_state_encode(const struct shard_state *state, struct buf *out)
{
    bytes_put_u8(out, FORMAT);
    shard_id_encode(&state->cluster, out);
    bytes_put_varint(out, state->standing);
    bytes_put_varint(out, state->number);
    slot_set_encode(&state->owned, out);
    slot_set_encode(&state->purging, out);
    bytes_put_varint(out, state->token_offset);
    bytes_put_varint(out, state->first_accept);
    bytes_put_varint(out, state->definitions);
    bytes_put_varint(out, state->definitions_staged);
    bytes_put_varint(out, state->definitions_staged_at);
    bytes_put_varint(out, state->definitions_history);
    move_report_encode(&state->move, out);
    bytes_put_varint(out, state->move_partner);
    slot_set_encode(&state->move_slots, out);
    bytes_put_varint(out, state->move_term);
    bytes_put_varint(out, (uint64_t)state->move_shift_ms);
    bytes_put_varint(out, state->defers_commits);
}

enum result shard_state_decode(struct slice bytes, struct shard_state *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    if (bytes_get_u8(&reader) > FORMAT) {
        return RESULT_VERSION;
    }
    shard_id_decode(&reader, &out->cluster);
    out->standing = (enum shard_standing)shard_number_decode(&reader, SHARD_STANDINGS);
    out->number = shard_number_decode(&reader, LIMIT_SHARDS);
    slot_set_decode(&reader, &out->owned);
    slot_set_decode(&reader, &out->purging);
    out->token_offset = bytes_get_varint(&reader);
    out->first_accept = bytes_get_varint(&reader);
    out->definitions = bytes_get_varint(&reader);
    out->definitions_staged = bytes_get_varint(&reader);
    out->definitions_staged_at = bytes_get_varint(&reader);
    out->definitions_history = bytes_get_varint(&reader);
    move_report_decode(&reader, &out->move);
    out->move_partner = shard_number_decode(&reader, LIMIT_SHARDS);
    slot_set_decode(&reader, &out->move_slots);
    out->move_term = bytes_get_varint(&reader);
    out->move_shift_ms = (int64_t)bytes_get_varint(&reader);
    out->defers_commits = shard_number_decode(&reader, 2) == 1;
    return reader.bad || bytes_left(&reader) > 0 ? RESULT_CORRUPT : RESULT_OK;
}
