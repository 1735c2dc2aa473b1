/* questions.c -- see questions.h. */
#include "client/shard/questions.h"

#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "client/executor_internal.h"
#include "client/scripting/remote_scripts.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shard_lag.h"
#include "replica/shard/shard_mail.h"
#include "replica/shard/shards.h"

enum {
    ASKED_MAX = 64 * 1024,
    /* By then its asker has sent a question again. */
    ASKED_MS_MAX = 3000,
    /* An answer can cost some 50 microseconds. */
    ANSWERS_A_TURN = 32,
    LOOK_MS = 20,
    SET_RESEND_MS = 1000,
    /* After this many unanswered sendings, the node has dropped the first one. */
    SET_NODE_TURNS = ASKED_MS_MAX / SET_RESEND_MS,
};

struct pending {
    struct list link;
    struct asked asked;
    enum question_kind kind;
    uint64_t id;
    uint32_t shard;
    char address[LIMIT_ADDRESS_BYTES];
    uint8_t body[];
};

void questions_init(struct questions *questions, uint64_t seed, asked_function *const *functions)
{
    questions->functions = functions;
    list_init(&questions->asked);
    list_init(&questions->parked);
    questions->serial = (uint32_t)seed; /* answers to an earlier run of this node may still come */
    questions->due_ms = UINT64_MAX;
}

void questions_deinit(struct questions *questions)
{
    for (struct list *link; (link = list_pop_front(&questions->asked)) != NULL ||
                            (link = list_pop_front(&questions->parked)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct pending, link));
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS * LIMIT_MEMBERS; i++) {
        heap_deinit(&questions->copies[i / LIMIT_MEMBERS][i % LIMIT_MEMBERS]);
    }
    mem_free(questions->open);
    buf_deinit(&questions->free_places);
}

/* ---- Asking ---- */

static void open_question(struct questions *questions, struct shard_question *question)
{
    uint32_t place = questions->open_count;
    if (buf_size(&questions->free_places) > 0) {
        place = bytes_read_u32(buf_slice(&questions->free_places).bytes);
        buf_consume(&questions->free_places, sizeof(place));
    } else {
        questions->open = mem_grow(questions->open, questions->open_count++,
                                   &questions->open_capacity, sizeof(*questions->open));
    }
    questions->open[place] = question;
    questions->serial += questions->serial == UINT32_MAX ? 2 : 1;
    question->id = (uint64_t)questions->serial << 32 | place;
}

static void close_question(struct questions *questions, struct shard_question *question)
{
    if (question->id != 0) {
        questions->open[(uint32_t)question->id] = NULL;
        bytes_put_u32(&questions->free_places, (uint32_t)question->id);
        question->id = 0;
    }
}

void question_send(struct executor *executor, struct shard_question *question,
                   enum question_kind kind, struct slice body)
{
    struct buf mail = {0};
    if (question->id == 0) {
        open_question(executor->questions, question);
    }
    question->sent_ms = executor_now_ms(executor);
    bytes_put_u8(&mail, (uint8_t)kind);
    bytes_put_u64(&mail, question->id);
    buf_append_slice(&mail, body);
    shard_mail_send_to_node(executor->replica, question->shard, question->node, buf_slice(&mail));
    buf_deinit(&mail);
}

bool question_is_overdue(const struct executor *executor, const struct shard_question *question,
                         uint64_t wait_ms)
{
    return executor_now_ms(executor) >=
           question->sent_ms + wait_ms + shard_lag_ms(executor->replica, question->shard, NULL);
}

void question_end(struct executor *executor, struct shard_question *question)
{
    close_question(executor->questions, question);
    buf_deinit(&question->answer);
}

static void release_set(struct session_wait *wait)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct shard_question *question = &wait->questions->questions[i];
        const struct heap *line = question->place.heap;
        question_end(wait->questions->executor, question);
        heap_remove(&question->place);
        if (line != NULL && line->count > 0) { /* The next client may have to ask for the others. */
            session_wake(LIST_MEMBER(heap_first(line), struct shard_question, place)->context);
        }
    }
    mem_free(wait->questions);
}

struct question_set *questions_await(struct session *session, enum wait_kind kind,
                                     uint64_t until_ms)
{
    if (session_wait_begin(session, kind, until_ms)) {
        session->wait.questions = mem_alloc_zeroed(1, sizeof(struct question_set));
        session->wait.questions->executor = session->executor;
        session->wait.questions->session = session;
        session->wait.release = release_set;
    }
    return session->wait.questions;
}

struct slice questions_ask(struct question_set *set, uint32_t shard, enum question_kind kind,
                           struct slice body)
{
    struct replica *replica = set->executor->replica;
    struct shard_question *question = &set->questions[shard];
    bool is_due = question->id == 0 ? buf_size(&question->answer) == 0
                                    : replica_now_ms(replica) >= question->sent_ms + SET_RESEND_MS;
    bool understands = shard == shards_state(replica)->number
                           ? keyspace_level(replica_keyspace(replica)) >= LEVEL_GENERATIONS
                           : shard_identity_generation(replica, shard) != 0;
    if (is_due && understands) {
        set->turns[shard] += question->id != 0;
        question->shard = shard;
        question->wake = session_wake;
        question->context = set->session;
        question->node = shard_mail_first_node(replica, shard) + set->turns[shard] / SET_NODE_TURNS;
        question_send(set->executor, question, kind, body);
        replica_want_turn(replica);
    }
    if (buf_size(&question->answer) == 0) {
        session_wake_by(set->session, understands ? question->sent_ms + SET_RESEND_MS
                                                  : replica_now_ms(replica) + LOOK_MS);
    }
    return buf_slice(&question->answer);
}

void questions_pass_on(struct question_set *set, uint32_t shard)
{
    question_end(set->executor, &set->questions[shard]);
    set->turns[shard] += SET_NODE_TURNS;
}

static void take_answer(struct questions *questions, uint32_t shard, uint64_t id, struct slice body)
{
    struct shard_question *question =
        (uint32_t)id < questions->open_count ? questions->open[(uint32_t)id] : NULL;
    if (question == NULL || question->id != id || question->shard != shard || body.size == 0) {
        return;
    }
    close_question(questions, question);
    buf_append_slice(&question->answer, body);
    if (question->wake != NULL) {
        question->wake(question->context);
    }
}

/* ---- Answering ---- */

bool asked_has_caught_up(struct executor *executor, struct asked *asked)
{
    if (asked->round == 0) {
        asked->round = replica_join_round(executor->replica);
    }
    const enum replica_round_state state = replica_round_state(executor->replica, asked->round);
    if (state !=
        REPLICA_ROUND_DONE) { /* the success of a later round also counts for a failed one */
        if (state == REPLICA_ROUND_FAILED) {
            wait_entry_wake_by(executor, &asked->parked, executor_now_ms(executor) + LOOK_MS);
        }
        wait_entry_park(executor, &asked->parked,
                        state == REPLICA_ROUND_WAITS ? QUEUE_ROUND : QUEUE_TIME, asked->round);
    } else if (asked->round_ms == 0) {
        asked->round_ms = executor_now_ms(executor);
    }
    return state == REPLICA_ROUND_DONE;
}

static void resume_question(struct executor *executor, struct wait_entry *entry)
{
    struct questions *questions = executor->questions;
    struct pending *pending = LIST_MEMBER(entry, struct pending, asked.parked);
    list_remove(&pending->link);
    list_push_back(&questions->asked, &pending->link);
    questions->parked_count--;
    questions->asked_count++;
    questions->due_ms = 0;
}

static void read_mail(void *context, const struct shard_mail *mail)
{
    struct executor *executor = context;
    struct questions *questions = executor->questions;
    struct bytes_reader reader = bytes_reader_of(mail->body);
    uint8_t kind = bytes_get_u8(&reader);
    uint64_t id = bytes_get_u64(&reader);
    struct slice body = bytes_get_bytes(&reader, bytes_left(&reader));
    if (reader.bad || kind >= QUESTION_KINDS) {
        return;
    }
    const struct shard_mail rest = {mail->shard, mail->address, body};
    if (kind == QUESTION_SCRIPT_REPORT) {
        remote_scripts_take_report(executor, &rest, id);
    } else if (kind == QUESTION_SCRIPT_KILL) {
        remote_scripts_take_kill(executor, &rest, id);
    } else if (kind == QUESTION_ANSWER) {
        take_answer(questions, mail->shard, id, body);
    } else if (questions->asked_count + questions->parked_count < ASKED_MAX) {
        struct pending *pending = mem_alloc(sizeof(*pending) + body.size);
        *pending = (struct pending){.asked = {.body = slice_of(pending->body, body.size),
                                              .came_ms = executor_now_ms(executor),
                                              .parked.wake = resume_question},
                                    .kind = (enum question_kind)kind,
                                    .id = id,
                                    .shard = mail->shard};
        (void)snprintf(pending->address, sizeof(pending->address), "%s", mail->address);
        memcpy(pending->body, body.bytes, body.size);
        list_push_back(&questions->asked, &pending->link);
        questions->asked_count++;
    }
}

static enum asked_outcome serve(struct executor *executor, struct pending *pending,
                                struct buf *answer)
{
    if (executor_now_ms(executor) - pending->asked.came_ms > ASKED_MS_MAX ||
        replica_is_state_missing(executor->replica)) {
        return ASKED_DROPPED;
    }
    enum asked_outcome outcome =
        executor->questions->functions[pending->kind](executor, &pending->asked, answer);
    if (outcome == ASKED_ANSWERED) {
        struct buf mail = {0};
        bytes_put_u8(&mail, QUESTION_ANSWER);
        bytes_put_u64(&mail, pending->id);
        buf_append_slice(&mail, buf_slice(answer));
        shard_mail_send(executor->replica,
                        &(struct shard_mail){pending->shard, pending->address, buf_slice(&mail)});
        buf_deinit(&mail);
    }
    buf_clear(answer);
    return outcome;
}

/* Returns how soon to look again. */
static uint64_t serve_some(struct executor *executor)
{
    struct questions *questions = executor->questions;
    struct buf answer = {0};
    uint64_t wait_ms = LOOK_MS;
    uint32_t answers = 0;
    for (uint32_t left = questions->asked_count; left > 0 && answers < ANSWERS_A_TURN; left--) {
        struct pending *pending =
            LIST_MEMBER(list_pop_front(&questions->asked), struct pending, link);
        struct asked *asked = &pending->asked;
        const bool waits = serve(executor, pending, &answer) == ASKED_WAITS;
        if (waits && wait_entry_is_parked(&asked->parked)) {
            wait_entry_wake_by(executor, &asked->parked, asked->came_ms + ASKED_MS_MAX + 1);
            list_push_back(&questions->parked, &pending->link);
            questions->parked_count++;
            questions->asked_count--;
        } else if (waits) {
            list_push_back(&questions->asked, &pending->link);
            wait_ms =
                pending->asked.round_ms != 0 && pending->kind == QUESTION_SURVEY ? 1 : wait_ms;
        } else {
            wait_entry_cancel(executor, &asked->parked);
            mem_free(pending);
            questions->asked_count--;
            answers++;
        }
    }
    buf_deinit(&answer);
    return answers == ANSWERS_A_TURN ? 0 : wait_ms;
}

void questions_turn(struct executor *executor)
{
    enum { FEW = 64 };
    struct questions *questions = executor->questions;
    uint64_t now_ms = executor_now_ms(executor);
    if (shard_mail_is_waiting(executor->replica)) {
        shard_mail_take(executor->replica, read_mail, executor);
        wait_queue_wake(executor, QUEUE_ADMIN);
    }
    remote_scripts_turn(executor);
    if (replica_is_paused(executor->replica)) {
        return;
    }
    if (questions->asked_count == 0) {
        questions->due_ms = UINT64_MAX;
    } else if (questions->asked_count > FEW && questions->served_ms == now_ms &&
               questions->due_ms > now_ms) {
        questions->due_ms = now_ms + 1; /* a millisecond may have many turns */
    } else {
        questions->served_ms = now_ms;
        questions->due_ms = now_ms + serve_some(executor);
    }
}

uint64_t questions_due_ms(const struct executor *executor)
{
    if (replica_is_paused(executor->replica)) {
        return UINT64_MAX;
    }
    return shard_mail_is_waiting(executor->replica) ? executor_now_ms(executor)
                                                    : executor->questions->due_ms;
}
