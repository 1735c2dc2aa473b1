/* sim_recorder.c -- a client of the simulation that writes down what it asks and hears. */
#include "sim/sim_recorder.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/min_max.h"
#include "sim/sim_route.h"
#include "wire/reply_reader.h"

enum {
    ANSWER_SLACK_MS = 50,
    EPOCH_MS_MAX = 2500,
    EPOCH_UNKNOWN_MAX = 3,
    /* Each may be of unknown outcome, too. */
    RETRIES_MAX = 2,
    REPLY_ELEMENTS_MAX = 4096,
    END_WAIT_MS = 3000,
};

static uint64_t below(const struct sim_recorder *recorder, uint64_t bound)
{
    return prng_below(&recorder->record->sim->prng, bound);
}

static struct lab *lab_of(const struct sim_recorder *recorder)
{
    return &recorder->record->sim->lab;
}

/* ---- Outcomes ---- */

/* reply_count 0: the outcome is unknown. */
static void write_down(struct sim_recorder *recorder, const struct sim_recorded *request,
                       struct history_reply *reply, uint32_t reply_count)
{
    struct sim_record *record = recorder->record;
    struct slice arguments[SIM_WORDS_MAX];
    for (uint32_t i = 0; i < request->words_count; i++) {
        arguments[i] = slice_of_string(request->words[i]);
    }
    struct history_operation operation = {.client = recorder->number,
                                          .begin = request->begin,
                                          .end = reply_count == 0 ? HISTORY_NEVER : ++record->time,
                                          .arguments = arguments,
                                          .arguments_count = request->words_count,
                                          .reply = reply,
                                          .reply_count = reply_count};
    history_add(&record->history, &operation);
}

static void write_down_unknown(struct sim_recorder *recorder, uint64_t begin, struct buf *text)
{
    struct sim_recorded request = {.begin = begin};
    struct slice rest = buf_slice(text);
    for (struct slice word; (word = slice_take_word(&rest)).size > 0;) {
        memcpy(request.words[request.words_count++], word.bytes, word.size);
    }
    write_down(recorder, &request, NULL, 0);
    buf_deinit(text);
}

/* As in Redis, a blocked client pops from the key that woke it, even if an earlier key now has
 * elements too. */
static bool has_blocked(const struct sim_recorder *recorder, const struct sim_recorded *request)
{
    return strcmp(request->words[0], "BLPOP") == 0 &&
           recorder->client.blocked_ms >= request->taken_ms;
}

/* Records a woken pop from the second key as two steps: the first key was empty, and the pop. */
static void write_down_woken_pop(struct sim_recorder *recorder, const struct sim_recorded *pop,
                                 struct history_reply *reply, uint32_t reply_count)
{
    struct sim_recorded step = {.begin = pop->begin, .words = {"LLEN"}, .words_count = 2};
    memcpy(step.words[1], pop->words[1], SIM_WORD_BYTES);
    write_down(recorder, &step, &(struct history_reply){.kind = HISTORY_INTEGER}, 1);
    step = *pop;
    memcpy(step.words[1], pop->words[2], SIM_WORD_BYTES);
    write_down(recorder, &step, reply, reply_count);
}

/* A node puts back what BLPOP has popped for a client without a reply. In the history, the pop
 * moves the element to a hidden list, from which it may return. It takes from one key at most, and
 * from the second only if the first is empty or the client has blocked. */
static void write_down_lost_pop(struct sim_recorder *recorder, const struct sim_recorded *pop)
{
    const uint64_t id = ++recorder->record->values;
    struct buf text = {0};
    for (uint32_t i = 1; i <= 2; i++) {
        buf_append_format(&text, "EXEC 2 WATCH popped%" PRIu64, id);
        if (i == 2 && !has_blocked(recorder, pop)) {
            buf_append_format(&text, " 2 WATCH %s", pop->words[1]);
        }
        buf_append_format(&text,
                          " 3 SET popped%" PRIu64 " 1 5 LMOVE %s hidden%" PRIu64 ":%u LEFT RIGHT",
                          id, pop->words[i], id, i);
        write_down_unknown(recorder, pop->begin, &text);
        buf_append_format(&text, "LMOVE hidden%" PRIu64 ":%u %s LEFT LEFT", id, i, pop->words[i]);
        write_down_unknown(recorder, pop->begin, &text);
    }
}

static void settle_unknown(struct sim_recorder *recorder, const struct sim_recorded *request)
{
    struct sim_record *record = recorder->record;
    record->sim->unknowns++;
    if (request->is_read) {
        return;
    }
    if (strcmp(request->words[0], "BLPOP") == 0) {
        write_down_lost_pop(recorder, request);
    } else {
        write_down(recorder, request, NULL, 0);
    }
    record->unknown++;
    if (below(recorder, 1000) < record->retry_per_mille && request->retries < RETRIES_MAX &&
        !request->is_watched) {
        recorder->again = *request;
        recorder->again.retries++;
    }
}

static bool begins_with(struct slice text, const char *begin)
{
    return text.size >= strlen(begin) && memcmp(text.bytes, begin, strlen(begin)) == 0;
}

/* What a command may say of the values that it finds. */
static bool is_refusal_of_values(struct slice text)
{
    static const char *const begins[] = {
        "ERR value is not an integer",
        "ERR increment or decrement would overflow",
        "ERR no such key",
        "ERR source and destination objects are the same",
    };
    bool is_one = false;
    for (size_t i = 0; i < sizeof(begins) / sizeof(begins[0]); i++) {
        is_one = is_one || begins_with(text, begins[i]);
    }
    return is_one;
}

static bool take_element(const struct reply_element *element, struct history_reply *out)
{
    *out = (struct history_reply){.text = element->text};
    switch (element->kind) {
    case REPLY_KIND_STATUS:
        out->kind = HISTORY_STATUS;
        return true;
    case REPLY_KIND_INTEGER:
        out->kind = HISTORY_INTEGER;
        out->integer = element->integer;
        return true;
    case REPLY_KIND_BULK:
        out->kind = HISTORY_TEXT;
        return true;
    case REPLY_KIND_NULL:
        out->kind = HISTORY_NIL;
        return true;
    case REPLY_KIND_ARRAY:
        out->kind = HISTORY_ARRAY;
        out->integer = (int64_t)element->count;
        return true;
    case REPLY_KIND_ERROR:
        out->kind = HISTORY_ERROR;
        out->text = SLICE_LITERAL("ERR");
        return is_refusal_of_values(element->text);
    case REPLY_KIND_DOUBLE:
    case REPLY_KIND_BOOLEAN:
    case REPLY_KIND_VERBATIM:
    case REPLY_KIND_BIG_NUMBER:
    case REPLY_KIND_MAP:
    case REPLY_KIND_SET:
    case REPLY_KIND_PUSH:
        return false;
    }
    return false;
}

/* The value of a key that is watched is known now, and a transaction can follow. */
static void note_watched(struct sim_recorder *recorder, const struct history_reply *reply)
{
    struct sim_watch *watch = &recorder->watch;
    watch->is_there = reply->kind == HISTORY_TEXT;
    watch->is_known = reply->text.size < sizeof(watch->value);
    if (watch->is_known) {
        (void)snprintf(watch->value, sizeof(watch->value), "%.*s", (int)reply->text.size,
                       (const char *)reply->text.bytes);
    }
}

static void settle_done(struct sim_recorder *recorder, const struct sim_recorded *request,
                        struct slice reply)
{
    static struct history_reply elements[1 + REPLY_ELEMENTS_MAX];
    uint32_t count = 0;
    while (reply.size > 0) {
        struct reply_element element = {0};
        size_t size = 0;
        if (count > REPLY_ELEMENTS_MAX || reply_read(reply, &element, &size) != PARSE_DONE ||
            !take_element(&element, &elements[count])) {
            lab_fail(lab_of(recorder), "recorder %u: %s has a strange reply", recorder->number,
                     request->words[0]);
            return;
        }
        count++;
        reply = slice_of(reply.bytes + size, reply.size - size);
    }
    if (count == 3 && has_blocked(recorder, request) &&
        !slice_equals(elements[1].text, slice_of_string(request->words[1]))) {
        write_down_woken_pop(recorder, request, elements, count);
        return;
    }
    write_down(recorder, request, elements, count);
    if (request->watches && !request->is_hampered) {
        note_watched(recorder, &elements[0]);
    }
}

static void settle(struct sim_recorder *recorder, const struct sim_recorded *request,
                   struct slice reply)
{
    struct sim *sim = recorder->record->sim;
    sim->replies++;
    bool is_transaction = sim_recorded_is_transaction(request);
    if (sim_route_is_refused(sim, &recorder->client, reply, &recorder->moved_to)) {
        return;
    }
    if (is_transaction && begins_with(reply, "-EXECABORT ")) {
        sim->refusals++;
    } else if (is_transaction && request->is_hampered) {
        lab_fail(lab_of(recorder), "recorder %u: EXEC behind a refused command is answered %.*s",
                 recorder->number, (int)reply.size, (const char *)reply.bytes);
    } else if (reply.bytes[0] != '-' || begins_with(reply, "-ERR ")) {
        settle_done(recorder, request, reply);
    } else if (begins_with(reply, "-UNKNOWN ")) {
        settle_unknown(recorder, request);
    } else if (begins_with(reply, "-CLUSTERDOWN ") || begins_with(reply, "-DISKFULL ")) {
        sim->refusals++; /* provably not done */
    } else {
        lab_fail(lab_of(recorder), "recorder %u: %s %s is answered %.*s", recorder->number,
                 request->words[0], request->words[1], (int)reply.size, (const char *)reply.bytes);
    }
}

/* The reply to a command before the last: MULTI, WATCH, or one that waits for EXEC. */
static void hear_before(struct sim_recorder *recorder, struct sim_recorded *request,
                        struct slice reply)
{
    if (sim_route_is_refused(recorder->record->sim, &recorder->client, reply,
                             &recorder->moved_to) ||
        begins_with(reply, "-CLUSTERDOWN ") || begins_with(reply, "-DISKFULL ")) {
        request->is_hampered = true;
    } else if (!begins_with(reply, "+OK\r") && !begins_with(reply, "+QUEUED\r")) {
        lab_fail(lab_of(recorder), "recorder %u: a command before %s is answered %.*s",
                 recorder->number, request->words[0], (int)reply.size, (const char *)reply.bytes);
    }
}

/* ---- The connection ---- */

static bool is_taken(const struct sim_recorded *request)
{
    return request->taken == request->sent;
}

static void check_wait(struct sim_recorder *recorder, const struct sim_recorded *request)
{
    const struct lab_node *node = recorder->client.node;
    uint64_t waited_ms = lab_of(recorder)->now_ms - request->taken_ms;
    waited_ms = lab_by_clock_of(node, waited_ms - (node->paused_ms - request->paused_ms));
    if (sim_route_late_ms(recorder->record->sim, &recorder->client,
                          minus_u64(waited_ms, ANSWER_SLACK_MS), request->taken_ms,
                          request->running_ms) > 0) {
        lab_fail(lab_of(recorder), "recorder %u on node %u: %s has waited for %" PRIu64 " ms",
                 recorder->number, node->number + 1, request->words[0], waited_ms);
    }
}

static void on_taken(struct lab_client *client)
{
    struct sim_recorder *recorder = client->context;
    for (uint32_t i = 0; i < recorder->requests_count; i++) {
        struct sim_recorded *request = &recorder->requests[i];
        if (!is_taken(request)) {
            request->taken++;
            request->taken_ms = lab_of(recorder)->now_ms;
            request->paused_ms = client->node->paused_ms;
            request->running_ms = 0;
            return;
        }
    }
    lab_fail(lab_of(recorder), "recorder %u: more taken than sent", recorder->number);
}

static void on_reply(struct lab_client *client, struct slice reply)
{
    struct sim_recorder *recorder = client->context;
    if (recorder->requests_count == 0) {
        lab_fail(lab_of(recorder), "recorder %u: a reply that nothing asked for", recorder->number);
        return;
    }
    if (++recorder->requests[0].answered < recorder->requests[0].sent) {
        hear_before(recorder, &recorder->requests[0], reply);
        return;
    }
    struct sim_recorded request = recorder->requests[0];
    recorder->requests_count--;
    memmove(&recorder->requests[0], &recorder->requests[1],
            recorder->requests_count * sizeof(request));
    if (is_taken(&request)) {
        check_wait(recorder, &request);
    }
    settle(recorder, &request, reply);
}

static void on_closed(struct lab_client *client)
{
    struct sim_recorder *recorder = client->context;
    for (uint32_t i = 0; i < recorder->requests_count; i++) {
        if (is_taken(&recorder->requests[i])) {
            settle_unknown(recorder, &recorder->requests[i]);
        }
    }
    recorder->requests_count = 0;
    recorder->next_ms = lab_of(recorder)->now_ms + below(recorder, 100);
    lab_of(recorder)->faults.counts[LAB_CLIENT_LOST]++;
}

static void connect_to(struct sim_recorder *recorder, struct lab_node *node)
{
    static const struct lab_client_hooks hooks = {on_taken, on_reply, on_closed};
    if (lab_is_live(node)) {
        recorder->client.context = recorder;
        recorder->watch.is_set = false;
        recorder->watch.is_known = false;
        lab_client_reopen(&recorder->client, node, &hooks);
    }
}

/* ---- Asking ---- */

static void send_request(struct sim_recorder *recorder, const struct sim_recorded *request)
{
    struct sim_watch *watch = &recorder->watch;
    struct sim_recorded *sent = &recorder->requests[recorder->requests_count++];
    *sent = *request;
    sent->begin = ++recorder->record->time;
    bool is_transaction = sim_recorded_is_transaction(sent);
    sim_recorded_send(sent, is_transaction && watch->is_set && !sent->is_watched,
                      &recorder->client);
    if (sent->watches) {
        *watch = (struct sim_watch){.is_set = true, .epoch = recorder->record->epoch};
        memcpy(watch->key, sent->words[1], sizeof(watch->key));
    } else if (is_transaction) {
        *watch = (struct sim_watch){.is_set = false};
    }
}

static void turn_epoch(struct sim_recorder *recorder)
{
    struct sim_record *record = recorder->record;
    if (lab_of(recorder)->now_ms >= record->ends_ms || record->unknown >= EPOCH_UNKNOWN_MAX) {
        record->epoch++;
        record->unknown = 0;
        record->ends_ms = lab_of(recorder)->now_ms + 200 + below(recorder, EPOCH_MS_MAX);
    }
}

void sim_recorder_act(struct sim_recorder *recorder)
{
    struct sim_record *record = recorder->record;
    struct lab *lab = lab_of(recorder);
    recorder->next_ms = lab->now_ms + 1 + below(recorder, record->pace_ms);
    turn_epoch(recorder);
    record->tag = recorder->tag;
    record->is_scattered = recorder->client.is_plain;
    if (!sim_route_follow(&recorder->client, recorder->moved_to, recorder->requests_count)) {
        return;
    }
    if (recorder->client.session == NULL) {
        connect_to(recorder, sim_route_draw(record->sim, &recorder->moved_to));
        return;
    }
    if (below(recorder, 1000) < record->hangup_per_mille) {
        lab_client_close(&recorder->client);
        on_closed(&recorder->client);
        return;
    }
    if (recorder->requests_count == SIM_RECORDED_MAX) {
        return;
    }
    struct sim_recorded request = {.words_count = 0};
    if (recorder->again.words_count > 0) {
        request = recorder->again;
        recorder->again.words_count = 0;
        lab->faults.counts[LAB_CLIENT_RETRIED]++;
    } else if (recorder->watch.is_known && recorder->watch.epoch == record->epoch) {
        sim_recorded_draw_watched(record, &recorder->watch, &request);
    } else {
        sim_recorded_draw(record, recorder->only_reads, &request);
    }
    send_request(recorder, &request);
}

void sim_recorder_check_waits(struct sim_recorder *recorder)
{
    const uint64_t elapsed_ms = lab_of(recorder)->now_ms - recorder->checked_ms;
    recorder->checked_ms = lab_of(recorder)->now_ms;
    if (recorder->client.session == NULL || recorder->client.node->is_paused) {
        return;
    }
    for (uint32_t i = 0; i < recorder->requests_count; i++) {
        if (is_taken(&recorder->requests[i])) {
            recorder->requests[i].running_ms +=
                sim_route_is_running(&recorder->client) ? elapsed_ms : 0;
            check_wait(recorder, &recorder->requests[i]);
        }
    }
}

/* ---- The end ---- */

/* Runs until there is room for a request, or all are answered. */
static void await_answers(struct sim_recorder *recorder, uint32_t left_max)
{
    struct lab *lab = lab_of(recorder);
    uint64_t until_ms = lab->now_ms + END_WAIT_MS;
    while (recorder->requests_count > left_max && lab->now_ms < until_ms) {
        lab_run_for(lab, 1);
    }
    if (recorder->requests_count > left_max) {
        lab_fail(lab, "recorder %u: a read is not answered in the end", recorder->number);
        recorder->requests_count = 0;
    }
}

static void read_at_end(struct sim_recorder *recorder, char letter, uint32_t key)
{
    struct sim_recorded request = {.words_count = 0};
    sim_recorded_read_all(recorder->record, letter, key, &request);
    await_answers(recorder, SIM_RECORDED_MAX - 1);
    send_request(recorder, &request);
}

void sim_recorder_check_end(struct sim_recorder *recorder, struct lab_node *node)
{
    struct sim_record *record = recorder->record;
    struct lab *lab = lab_of(recorder);
    if (recorder->requests_count > 0) {
        lab_fail(lab, "recorder %u: %s was never answered", recorder->number,
                 recorder->requests[0].words[0]);
        return;
    }
    uint64_t epochs = record->epoch;
    record->is_scattered = false;
    lab_client_close(&recorder->client);
    connect_to(recorder, node);
    for (record->epoch = 1; record->epoch <= epochs && lab->failures == 0; record->epoch++) {
        for (uint32_t key = 0; key < record->keys_count && lab->failures == 0; key++) {
            read_at_end(recorder, 'k', key);
            if (record->container_per_mille > 0) {
                read_at_end(recorder, 'l', key);
                read_at_end(recorder, 's', key);
                read_at_end(recorder, 'h', key);
                read_at_end(recorder, 'z', key);
            }
        }
    }
    record->epoch = epochs;
    await_answers(recorder, 0);
}

void sim_recorder_close(struct sim_recorder *recorder)
{
    for (uint32_t i = 0; i < recorder->requests_count; i++) {
        if (is_taken(&recorder->requests[i]) && !recorder->requests[i].is_read) {
            write_down(recorder, &recorder->requests[i], NULL, 0);
        }
    }
    recorder->requests_count = 0;
    lab_client_deinit(&recorder->client);
}
