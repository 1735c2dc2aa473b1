/* shard_unmarked.c -- see shard_unmarked.h. */
#include "replica/shard/shard_unmarked.h"

#include "replica/call/calls.h"
#include "replica/shard/shards_internal.h"

void shard_unmarked_require_survey(struct replica *replica)
{
    replica->shards->unmarked.is_needed = replica->shards->unmarked.is_outdated = true;
}

void shard_unmarked_note_point(struct replica *replica)
{
    replica->shards->unmarked.is_needed = false;
}

bool shard_unmarked_allow_points(const struct replica *replica, uint64_t previous)
{
    const struct shard_unmarked *survey = &replica->shards->unmarked;
    return !survey->is_needed && previous >= survey->last_mark;
}

static void close_read(struct shard_unmarked *survey)
{
    calls_close(survey->read);
    survey->read = NULL;
}

static void begin_survey(struct replica *replica, struct shard_unmarked *survey)
{
    const struct shard_state *state = &replica->shards->state;
    close_read(survey);
    survey->is_outdated = false;
    survey->has_read_first = state->number == SHARD_FIRST;
    slot_set_add_range(&survey->unread, (struct slot_range){0, HASH_SLOTS - 1});
    slot_set_remove(&survey->unread, &state->owned);
}

/* The answer lists the shard's slots, because this node's catalog may be out of date. */
static void take_answer(struct shard_unmarked *survey, const struct call_answer *answer)
{
    struct bytes_reader reader = bytes_reader_of(answer->slots);
    struct slot_set slots;
    slot_set_decode(&reader, &slots);
    if (answer->outcome != CALL_DONE || reader.bad) {
        return;
    }
    if (!survey->has_read_first || slot_set_overlaps(&survey->unread, &slots)) {
        survey->due_ms = 0;
    }
    survey->has_read_first = true;
    slot_set_remove(&survey->unread, &slots);
}

static void read_shard(struct replica *replica, struct shard_unmarked *survey, uint32_t shard)
{
    if (replica->now_ms >= survey->due_ms && shard != SHARD_NONE) {
        survey->read = calls_open(replica, shard, true, NULL);
        survey->due_ms = replica->now_ms + SHARD_RESEND_MS;
        calls_send(replica, survey->read,
                   &(struct call){.kind = CALL_READ, .flags = CALL_CLAIMS_ALL},
                   replica->now_ms + SHARD_RETRY_MS);
    }
}

void shard_unmarked_turn(struct replica *replica, bool is_wanted)
{
    struct shard_unmarked *survey = &replica->shards->unmarked;
    if (!survey->is_needed || !is_wanted || calls_is_renewing(replica)) {
        close_read(survey);
        return;
    }
    if (survey->is_outdated) {
        begin_survey(replica, survey);
    }
    if (survey->read != NULL) {
        if (calls_answer(survey->read) == NULL) {
            return;
        }
        take_answer(survey, calls_answer(survey->read));
        close_read(survey);
    }
    struct slot_range range;
    if (!survey->has_read_first) {
        read_shard(replica, survey, SHARD_FIRST);
    } else if (calls_are_needed(replica) && slot_set_next_range(&survey->unread, 0, &range)) {
        read_shard(replica, survey, calls_find_owner(replica, range.first));
    } else {
        survey->is_needed = false;
        survey->last_mark = replica->highest_mark;
    }
}
