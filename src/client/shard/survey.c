/* survey.c -- see survey.h.
 *
 * The question has no body. The answer has the members of struct survey_answer as varints.
 */
#include "client/shard/survey.h"

#include "base/mem.h"
#include "client/executor_internal.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_lag.h"
#include "replica/shard/shard_mail.h"
#include "replica/shard/shards.h"

enum {
    /* Then the next node of the shard is asked too. */
    RESEND_MS = 70,
    /* A transaction whose driver has failed keeps its locks for seconds. */
    LOCK_WAIT_MS = 100,
};

struct part {
    struct shard_question question;
    bool is_listed;  /* in the catalog, when this round of questions began */
    bool is_awaited; /* in this round */
    bool has_answer; /* of any round */
    struct survey_answer answer;
};

struct survey {
    struct executor *executor;
    struct session *session;
    uint64_t catalog_version;
    uint64_t begun_ms; /* this round */
    bool has_changed;  /* some shard is new in this round, or has accepted slots since the last */
    struct part parts[LIMIT_SHARDS];
};

/* ---- Answering ---- */

static bool has_older_lock(const struct executor *executor, uint64_t time_ms)
{
    struct call_figures figures;
    uint64_t waited_ms = executor_now_ms(executor) - time_ms;
    calls_get_figures(executor->replica, &figures);
    return figures.locks > 0 && figures.oldest_lock_ms >= waited_ms && waited_ms < LOCK_WAIT_MS;
}

enum asked_outcome survey_answer(struct executor *executor, struct asked *asked, struct buf *out)
{
    const struct replica *replica = executor->replica;
    if (!asked_has_caught_up(executor, asked) || has_older_lock(executor, asked->round_ms)) {
        return ASKED_WAITS;
    }
    const struct shard_state *state = shards_state(replica);
    struct shard_keys keys;
    shards_count_own_keys(replica, &keys);
    bytes_put_varint(out, replica_applied_index(replica));
    bytes_put_varint(out, shards_catalog(replica)->version);
    bytes_put_varint(out, 2 * state->move.number + (state->move.phase == MOVE_ACCEPTED));
    bytes_put_varint(out, slot_set_count(&state->owned));
    shard_keys_encode(&keys, out);
    return ASKED_ANSWERED;
}

/* ---- Asking ---- */

static void begin_round(struct survey *survey)
{
    struct executor *executor = survey->executor;
    const struct shard_catalog *catalog = shards_catalog(executor->replica);
    survey->has_changed = survey->catalog_version != catalog->version;
    survey->catalog_version = catalog->version;
    survey->begun_ms = executor_now_ms(executor);
    session_wake_by(survey->session, survey->begun_ms + RESEND_MS);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct part *part = &survey->parts[i];
        question_end(executor, &part->question);
        part->is_listed = catalog->shards[i].exists;
        part->is_awaited = part->is_listed;
        if (part->is_listed) {
            part->question.shard = i;
            part->question.wake = session_wake;
            part->question.context = survey->session;
            part->question.node = shard_mail_first_node(executor->replica, i);
            question_send(executor, &part->question, QUESTION_SURVEY, slice_of(NULL, 0));
        }
    }
}

static void release_survey(struct session_wait *wait)
{
    struct survey *survey = wait->survey;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        question_end(survey->executor, &survey->parts[i].question);
    }
    mem_free(survey);
}

static void take_answer(struct survey *survey, struct part *part)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&part->question.answer));
    struct survey_answer answer = {.index = bytes_get_varint(&reader)};
    answer.catalog_version = bytes_get_varint(&reader);
    answer.move_mark = bytes_get_varint(&reader);
    answer.slots_count = shard_number_decode(&reader, HASH_SLOTS + 1);
    shard_keys_decode(&reader, &answer.keys);
    question_end(survey->executor, &part->question);
    if (!reader.bad) {
        survey->has_changed |= !part->has_answer || part->answer.move_mark != answer.move_mark;
        part->answer = answer;
        part->has_answer = true;
        part->is_awaited = false;
    }
}

/* Returns whether all shards have answered in this round. */
static bool collect(struct survey *survey)
{
    struct executor *executor = survey->executor;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct part *part = &survey->parts[i];
        if (buf_size(&part->question.answer) > 0) {
            take_answer(survey, part);
        }
        part->is_awaited &= shards_catalog(executor->replica)->shards[i].exists;
        if (part->is_awaited && question_is_overdue(executor, &part->question, RESEND_MS)) {
            part->question.node++;
            question_send(executor, &part->question, QUESTION_SURVEY, slice_of(NULL, 0));
        }
        if (part->is_awaited) {
            session_wake_by(survey->session, part->question.sent_ms + RESEND_MS +
                                                 shard_lag_ms(executor->replica, i, NULL));
        }
    }
    return survey_find_awaited(survey) == SHARD_NONE;
}

static bool counts_each_slot_once(const struct survey *survey)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct survey_answer *answer = survey_find(survey, i);
        count += answer == NULL ? 0 : answer->slots_count;
    }
    return count == HASH_SLOTS;
}

bool survey_has_counts(struct survey *survey)
{
    if (!collect(survey)) {
        return false;
    }
    if (counts_each_slot_once(survey)) {
        return true;
    }
    if (executor_now_ms(survey->executor) > survey->begun_ms) {
        begin_round(survey);
    } else {
        session_wake_by(survey->session, survey->begun_ms + 1);
    }
    return false;
}

/* If no shard has accepted slots between two rounds, then each handover that the second round
 * includes was committed before that round began. So its source's answer includes it too. */
bool survey_has_cut(struct survey *survey)
{
    if (!collect(survey)) {
        return false;
    }
    uint64_t version = shards_catalog(survey->executor->replica)->version;
    bool is_behind = false; /* this node may not know all shards */
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct survey_answer *answer = survey_find(survey, i);
        is_behind |= answer != NULL && answer->catalog_version > version;
    }
    if (!is_behind && !survey->has_changed && survey->catalog_version == version) {
        return true;
    }
    if (!is_behind) {
        begin_round(survey);
    }
    return false;
}

const struct survey_answer *survey_find(const struct survey *survey, uint32_t shard)
{
    const struct part *part = &survey->parts[shard];
    return part->is_listed && part->has_answer ? &part->answer : NULL;
}

uint32_t survey_find_awaited(const struct survey *survey)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (survey->parts[i].is_awaited) {
            return i;
        }
    }
    return SHARD_NONE;
}

void survey_await(struct session *session, uint64_t until_ms)
{
    if (session_wait_begin(session, WAIT_SURVEY, until_ms)) {
        struct survey *survey = mem_alloc_zeroed(1, sizeof(*survey));
        survey->executor = session->executor;
        survey->session = session;
        begin_round(survey);
        session->wait.survey = survey;
        session->wait.release = release_survey;
    }
}
