/* shard_marks_survey.c -- after an unmarked call, a leader learns the other shards' marks. */
#include "replica/shard/shard_marks.h"

#include "replica/call/calls.h"
#include "replica/shard/shards_internal.h"

void mark_survey_require(struct replica *replica)
{
    replica->shards->survey.is_needed = replica->shards->survey.is_outdated = true;
}

void mark_survey_note_point(struct replica *replica)
{
    replica->shards->survey.is_needed = false;
}

bool mark_survey_allows_points(const struct replica *replica, uint64_t previous)
{
    const struct mark_survey *survey = &replica->shards->survey;
    return !survey->is_needed && previous >= survey->last_mark;
}

static void close_read(struct mark_survey *survey)
{
    calls_close(survey->read);
    survey->read = NULL;
}

/* Shard 0 can be the home of a transaction even without slots. */
static uint32_t find_unread(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    for (uint32_t i = 0; shards->state.standing == SHARD_MEMBER && i < LIMIT_SHARDS; i++) {
        if (i != shards->state.number && shards->catalog->shards[i].exists &&
            (shards->survey.answered >> i & 1) == 0 &&
            (i == SHARD_FIRST || !shard_catalog_is_empty(shards->catalog, i))) {
            return i;
        }
    }
    return SHARD_NONE;
}

/* An older catalog may lack a shard that took part in the transaction. */
static bool has_newest_catalog(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    if (shards->state.standing != SHARD_MEMBER || shards->state.number == SHARD_FIRST) {
        return true;
    }
    const struct shard_status *first = shards_status(replica, SHARD_FIRST);
    return first != NULL && first->catalog_version <= shards->catalog->version;
}

void mark_survey_turn(struct replica *replica, bool is_wanted)
{
    struct mark_survey *survey = &replica->shards->survey;
    if (!survey->is_needed || !is_wanted || calls_is_renewing(replica)) {
        close_read(survey);
        return;
    }
    if (survey->is_outdated) {
        close_read(survey);
        survey->is_outdated = false;
        survey->answered = 0;
    }
    const struct call_answer *answer = calls_answer(survey->read);
    if (survey->read != NULL && answer == NULL) {
        return;
    }
    if (answer != NULL && answer->outcome == CALL_DONE) {
        survey->answered |= UINT64_C(1) << calls_shard(survey->read);
        survey->due_ms = 0;
    }
    close_read(survey);
    const uint32_t shard = find_unread(replica);
    if (shard == SHARD_NONE && has_newest_catalog(replica)) {
        survey->is_needed = false;
        survey->last_mark = replica->highest_mark;
    } else if (shard != SHARD_NONE && replica->now_ms >= survey->due_ms) {
        survey->read = calls_open(replica, shard, true, NULL);
        survey->due_ms = replica->now_ms + SHARD_RESEND_MS;
        calls_send(replica, survey->read, &(struct call){.kind = CALL_READ},
                   replica->now_ms + SHARD_RETRY_MS);
    }
}
