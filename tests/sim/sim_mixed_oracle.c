/* sim_mixed_oracle.c -- checks the replies to mixed pipelines; sim_mixed.h lists the checks. */
#include <inttypes.h>
#include <stdio.h>

#include "base/number.h"
#include "sim/sim_mixed.h"
#include "sim/sim_recorder.h"
#include "wire/reply_reader.h"

enum { NAME_BYTES = 48, END_WAIT_MS = 200 };

static struct lab *lab_of(const struct sim_mixed *mixed)
{
    return &mixed->line.sim->lab;
}

static bool is_one_of(const struct sim_mixed_command *command, const char *letters)
{
    return strchr(letters, (int)command->kind) != NULL;
}

static void fail(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                 struct slice reply, struct slice expected)
{
    char before[SIM_MIXED_GROUP_MAX + 1] = "";
    uint32_t count = mixed->answered < SIM_MIXED_GROUP_MAX ? mixed->answered : SIM_MIXED_GROUP_MAX;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t tag = mixed->answered - count + i;
        bool is_overwritten = mixed->sent - tag > SIM_LINE_COMMANDS_MAX;
        before[i] = is_overwritten ? '.' : (char)mixed->commands[tag % SIM_LINE_COMMANDS_MAX].kind;
    }
    lab_fail(lab_of(mixed),
             "mixed client %u on node %u: command '%c', the last of \"%s\" (sim_mixed.h), is "
             "answered\n%.*sinstead of\n%.*s",
             mixed->line.number, mixed->line.client.node->number + 1, (char)command->kind, before,
             (int)reply.size, (const char *)reply.bytes, (int)expected.size,
             (const char *)expected.bytes);
}

/* Returns the next element of a reply, and removes it from the reply. */
static struct reply_element next_element(struct slice *reply)
{
    struct reply_element element = {0};
    size_t size = 0;
    if (reply->size == 0 || reply_read(*reply, &element, &size) != PARSE_DONE) {
        return (struct reply_element){.kind = REPLY_KIND_ERROR};
    }
    *reply = slice_of(reply->bytes + size, reply->size - size);
    return element;
}

/* ---- The connection and its private keys: a model of Redis ---- */

static void unwatch(struct sim_mixed_session *session)
{
    memset(session->watches, 0, sizeof(session->watches));
    session->watches_shared = false;
    session->has_read_shared = false;
    session->is_dirty = false;
}

static void end_transaction(struct sim_mixed_session *session)
{
    session->is_in_multi = false;
    session->is_aborted = false;
    session->queued_count = 0;
    unwatch(session);
}

static void append_bulk(struct buf *out, const char *text)
{
    buf_append_format(out, "$%zu\r\n%s\r\n", strlen(text), text);
}

static void run_on_keys(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                        struct buf *out)
{
    struct sim_mixed_session *session = &mixed->session;
    uint32_t *counter = &mixed->counters[session->database];
    uint32_t *length = &mixed->lengths[session->database];
    char text[NAME_BYTES];
    if (command->kind == MIXED_PUSH) {
        buf_append_format(out, ":%u\r\n", ++*length);
    } else if (command->kind == MIXED_POP && *length == 0) {
        buf_append_format(out, "*-1\r\n");
    } else if (command->kind == MIXED_POP) {
        --*length;
        (void)snprintf(text, sizeof(text), "l%u:%u", mixed->line.number, command->generation);
        buf_append_format(out, "*2\r\n");
        append_bulk(out, text);
        append_bulk(out, "x");
    } else if (command->kind != MIXED_GET) {
        session->is_dirty = session->is_dirty || session->watches[session->database];
        buf_append_format(out, ":%u\r\n", ++*counter);
    } else if (*counter == 0) {
        buf_append_format(out, "$-1\r\n");
    } else {
        (void)snprintf(text, sizeof(text), "%u", *counter);
        append_bulk(out, text);
    }
}

/* Runs a command that neither begins nor ends a transaction, and appends its reply. */
static void run(struct sim_mixed *mixed, const struct sim_mixed_command *command, struct buf *out)
{
    struct sim_mixed_session *session = &mixed->session;
    enum sim_mixed_kind kind = command->kind;
    if (is_one_of(command, "ilgpb")) {
        run_on_keys(mixed, command, out);
    } else if (kind == MIXED_BAD_SELECT) {
        buf_append_format(out, "-ERR DB index is out of range\r\n");
    } else if (kind == MIXED_PUBLISH) {
        buf_append_format(out, ":0\r\n");
    } else if (kind == MIXED_GETNAME && session->name == 0) {
        buf_append_format(out, "$-1\r\n");
    } else if (kind == MIXED_PING || kind == MIXED_GETNAME) {
        buf_append_format(out, "$8\r\n%08x\r\n",
                          kind == MIXED_PING ? command->number : session->name);
    } else {
        session->database = kind == MIXED_SELECT ? command->database : session->database;
        session->lacks_database &= kind != MIXED_SELECT;
        session->name = kind == MIXED_SETNAME ? command->number : session->name;
        session->watches[session->database] |= kind == MIXED_WATCH;
        session->watches_shared |= kind == MIXED_SHARED_WATCH;
        if (kind == MIXED_UNWATCH) {
            unwatch(session);
        }
        buf_append_format(out, "+OK\r\n");
    }
}

static void run_exec(struct sim_mixed *mixed, struct buf *out)
{
    struct sim_mixed_session *session = &mixed->session;
    if (session->is_aborted) {
        buf_append_format(out, "-EXECABORT Transaction discarded because of previous errors.\r\n");
    } else if (session->is_dirty) {
        buf_append_format(out, "*-1\r\n");
    } else {
        buf_append_format(out, "*%u\r\n", session->queued_count);
        for (uint32_t i = 0; i < session->queued_count; i++) {
            run(mixed, &session->queued[i], out);
        }
    }
    end_transaction(session);
}

/* Takes a command as Redis would, and appends its reply. */
static void dispatch(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                     struct buf *out)
{
    struct sim_mixed_session *session = &mixed->session;
    if (is_one_of(command, "xy")) {
        session->is_aborted = session->is_in_multi;
        buf_append_format(out, "-ERR %s\r\n",
                          command->kind == MIXED_UNKNOWN
                              ? "unknown command 'NOSUCH', with args beginning with: "
                              : "wrong number of arguments for 'incr' command");
    } else if (command->kind == MIXED_MULTI) {
        buf_append_format(out, "%s\r\n",
                          session->is_in_multi ? "-ERR MULTI calls can not be nested" : "+OK");
        session->is_in_multi = true;
    } else if (is_one_of(command, ")]d") && !session->is_in_multi) {
        buf_append_format(out, "-ERR %s without MULTI\r\n",
                          command->kind == MIXED_DISCARD ? "DISCARD" : "EXEC");
    } else if (command->kind == MIXED_DISCARD) {
        end_transaction(session);
        buf_append_format(out, "+OK\r\n");
    } else if (is_one_of(command, ")]")) {
        run_exec(mixed, out);
    } else if (session->is_in_multi) {
        session->queued[session->queued_count++] = *command;
        buf_append_format(out, "+QUEUED\r\n");
    } else {
        run(mixed, command, out);
    }
}

static void change_private_keys(struct sim_mixed *mixed)
{
    mixed->generation++;
    memset(mixed->counters, 0, sizeof(mixed->counters));
    memset(mixed->lengths, 0, sizeof(mixed->lengths));
}

/* Follows a command on abandoned private keys, whose values the model does not know. */
static void follow_abandoned(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                             struct slice reply)
{
    struct sim_mixed_session *session = &mixed->session;
    if (reply.bytes[0] == '-') {
        fail(mixed, command, reply, SLICE_LITERAL("a value"));
    }
    if (command->kind != MIXED_EXEC) {
        return;
    }
    for (uint32_t i = 0; i < session->queued_count && !sim_line_begins(reply, "*-1"); i++) {
        session->name =
            session->queued[i].kind == MIXED_SETNAME ? session->queued[i].number : session->name;
    }
    end_transaction(session);
}

static void check_exactly(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                          struct slice reply)
{
    struct sim_mixed_session *session = &mixed->session;
    bool uses_keys = session->is_in_multi ? command->kind == MIXED_EXEC && !session->is_aborted
                                          : is_one_of(command, "ilgpb");
    if (uses_keys && command->generation != mixed->generation) {
        follow_abandoned(mixed, command, reply);
        return;
    }
    struct buf expected = {0};
    dispatch(mixed, command, &expected);
    if (!slice_equals(reply, buf_slice(&expected))) {
        fail(mixed, command, reply, buf_slice(&expected));
    }
    buf_deinit(&expected);
}

/* ---- The shared counters ---- */

/* Adds an operation to the history. In words, 'K' stands for the counter and 'V' for the value that
 * was read after WATCH. Without replies, the outcome is unknown. */
static void record(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                   const char *words, struct history_reply *replies, uint32_t replies_count)
{
    struct sim_record *record = mixed->shared->record;
    char key[NAME_BYTES];
    char value[NAME_BYTES];
    (void)snprintf(key, sizeof(key), "db%u:shared:%u", command->database, command->epoch);
    (void)snprintf(value, sizeof(value), "%" PRIu64, mixed->session.shared_value);
    struct slice arguments[SIM_WORDS_MAX];
    struct history_operation operation = {.client = SIM_RECORDERS_MAX + mixed->line.number,
                                          .begin = command->begin,
                                          .end = replies == NULL ? HISTORY_NEVER : ++record->time,
                                          .arguments = arguments,
                                          .reply = replies,
                                          .reply_count = replies_count};
    while (*words != '\0') {
        size_t size = strcspn(words, " ");
        arguments[operation.arguments_count++] = *words == 'K'   ? slice_of_string(key)
                                                 : *words == 'V' ? slice_of_string(value)
                                                                 : slice_of(words, size);
        words += size + (words[size] == ' ');
    }
    history_add(&record->history, &operation);
}

static void check_shared_counter(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                                 struct slice reply)
{
    struct sim_mixed_session *session = &mixed->session;
    struct slice rest = reply;
    struct reply_element element = next_element(&rest);
    struct history_reply heard = {.kind = HISTORY_NIL};
    if (command->kind == MIXED_SHARED_INCR && element.kind == REPLY_KIND_INTEGER) {
        heard = (struct history_reply){.kind = HISTORY_INTEGER, .integer = element.integer};
        session->is_dirty = session->is_dirty || session->watches_shared;
        record(mixed, command, "INCR K", &heard, 1);
        return;
    }
    session->shared_value = 0;
    if (element.kind == REPLY_KIND_BULK &&
        number_parse_uint64(element.text, &session->shared_value)) {
        heard = (struct history_reply){.kind = HISTORY_TEXT, .text = element.text};
    }
    if (command->kind != MIXED_SHARED_GET ||
        (heard.kind == HISTORY_NIL && element.kind != REPLY_KIND_NULL)) {
        fail(mixed, command, reply, SLICE_LITERAL("a counter"));
        return;
    }
    session->has_read_shared = session->watches_shared;
    record(mixed, command, "GET K", &heard, 1);
}

static void check_shared_exec(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                              struct slice reply)
{
    struct sim_mixed_session *session = &mixed->session;
    struct slice rest = reply;
    struct reply_element head = next_element(&rest);
    struct reply_element first = next_element(&rest);
    struct reply_element second = next_element(&rest);
    if (head.kind == REPLY_KIND_NULL && session->watches_shared) {
        lab_of(mixed)->faults.counts[LAB_MIXED_CONFLICT]++;
    } else if (head.kind != REPLY_KIND_ARRAY || head.count != 2 ||
               first.kind != REPLY_KIND_INTEGER || second.kind != REPLY_KIND_INTEGER) {
        fail(mixed, command, reply, SLICE_LITERAL("two integers"));
    } else {
        struct history_reply heard[] = {{.kind = HISTORY_ARRAY, .integer = 2},
                                        {.kind = HISTORY_INTEGER, .integer = first.integer},
                                        {.kind = HISTORY_INTEGER, .integer = second.integer}};
        const char *words = !session->has_read_shared    ? "EXEC 2 INCR K 2 INCR K"
                            : session->shared_value == 0 ? "EXEC 2 WATCH K 2 INCR K 2 INCR K"
                                                         : "EXEC 3 WATCH K V 2 INCR K 2 INCR K";
        record(mixed, command, words, heard, 3);
    }
    end_transaction(session);
}

/* ---- Blocking pops and the shared queues ---- */

/* No unanswered command of the connection may have taken effect before this time. */
static void delay_followers(struct sim_mixed *mixed, uint64_t time)
{
    for (uint32_t tag = mixed->answered; tag < mixed->sent; tag++) {
        struct sim_mixed_command *command = &mixed->commands[tag % SIM_LINE_COMMANDS_MAX];
        command->begin = command->begin < time ? time : command->begin;
    }
}

static void note_timeout(struct sim_mixed *mixed)
{
    lab_of(mixed)->faults.counts[LAB_MIXED_TIMEOUT] += mixed->answered < mixed->sent;
    if (!mixed->line.client.is_slow) { /* a slow client may read the reply much later */
        delay_followers(mixed, mixed->step_time);
    }
}

/* Accounts for an element that was popped, or is still in its queue. NULL: the run has failed. */
static const struct sim_mixed_element *find_element(struct sim_mixed_shared *shared,
                                                    struct slice text, uint32_t database)
{
    uint64_t number = 0;
    bool is_sent = number_parse_uint64(text, &number) && number < shared->elements_count;
    struct sim_mixed_element *element = &shared->elements[is_sent ? number : 0];
    const char *mistake = !is_sent || element->push == SIM_TOKEN_NEVER ? "was never pushed"
                          : element->is_found                          ? "appears twice"
                          : element->database != database              ? "is in the wrong database"
                                                                       : NULL;
    if (mistake != NULL) {
        lab_fail(&shared->record->sim->lab, "element %.*s of a shared queue %s", (int)text.size,
                 (const char *)text.bytes, mistake);
        return NULL;
    }
    element->is_found = true;
    return element;
}

static void check_shared_queue(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                               struct slice reply)
{
    struct slice rest = reply;
    struct reply_element head = next_element(&rest);
    if (command->kind == MIXED_SHARED_PUSH && head.kind == REPLY_KIND_INTEGER) {
        mixed->shared->elements[command->number].push = SIM_TOKEN_DONE;
    } else if (command->kind == MIXED_SHARED_POP && head.kind == REPLY_KIND_ARRAY) {
        (void)next_element(&rest);
        const struct sim_mixed_element *element =
            find_element(mixed->shared, next_element(&rest).text, command->database);
        if (element != NULL) {
            lab_of(mixed)->faults.counts[LAB_MIXED_SERVED] += element->begin > command->begin;
            delay_followers(mixed, element->begin);
        }
    } else if (command->kind != MIXED_SHARED_POP || head.kind != REPLY_KIND_NULL) {
        fail(mixed, command, reply, SLICE_LITERAL("a reply of a list"));
    }
}

void sim_mixed_check_end(struct sim_mixed_shared *shared, struct lab_node *node)
{
    struct lab_client asker = {0};
    lab_client_open(&asker, node, NULL);
    for (uint32_t database = 0; database < SIM_MIXED_DATABASES; database++) {
        char select[NAME_BYTES];
        (void)snprintf(select, sizeof(select), "SELECT %u", SIM_MIXED_FIRST_DATABASE + database);
        lab_client_say(&asker, select);
        struct slice reply =
            slice_of_string(lab_client_ask(&asker, "LRANGE queue 0 -1", END_WAIT_MS));
        (void)next_element(&reply);
        if (next_element(&reply).kind != REPLY_KIND_ARRAY) {
            lab_fail(node->lab, "node %u does not return a shared queue", node->number + 1);
        }
        while (reply.size > 0 && node->lab->failures == 0) {
            (void)find_element(shared, next_element(&reply).text, database);
        }
    }
    lab_client_deinit(&asker);
    uint32_t missing = 0;
    for (uint32_t i = 0; i < shared->elements_count; i++) {
        missing += shared->elements[i].push == SIM_TOKEN_DONE && !shared->elements[i].is_found;
    }
    if (missing > shared->unknown_pops) {
        lab_fail(node->lab, "%u elements of the shared queues are missing after %u unanswered pops",
                 missing, shared->unknown_pops);
    }
}

/* ---- Outcomes ---- */

static void settle_unknown(struct sim_mixed *mixed, const struct sim_mixed_command *command)
{
    struct sim_mixed_shared *shared = mixed->shared;
    if (command->is_queued) {
        return;
    }
    if (is_one_of(command, "ilpb)") && command->generation == mixed->generation) {
        change_private_keys(mixed);
    }
    shared->unknown_pops += command->kind == MIXED_SHARED_POP;
    if (is_one_of(command, "I]")) {
        /* Equal operations of unknown outcome cost the checker little, so EXEC counts as two. */
        for (int i = command->kind == MIXED_SHARED_EXEC ? 2 : 1; i > 0; i--) {
            record(mixed, command, "INCR K", NULL, 0);
        }
        shared->epoch += command->epoch == shared->epoch;
    }
}

static void settle_refused(struct sim_mixed *mixed, const struct sim_mixed_command *command)
{
    if (command->kind == MIXED_SHARED_PUSH) {
        struct sim_mixed_element *element = &mixed->shared->elements[command->number];
        element->push = SIM_TOKEN_NEVER;
        if (element->is_found) {
            lab_fail(lab_of(mixed), "element %u was popped, but its push failed", command->number);
        }
    }
}

/* Handles an error that a fault can cause. Returns false if the reply is none of these. */
static bool take_failure(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                         struct slice reply)
{
    struct sim_mixed_session *session = &mixed->session;
    bool is_exec = is_one_of(command, ")]");
    bool is_failure = sim_line_begins(reply, "-UNKNOWN ") ||
                      sim_line_begins(reply, "-CLUSTERDOWN ") ||
                      sim_line_begins(reply, "-DISKFULL ") ||
                      sim_line_begins(reply, "-EXECABORT Transaction discarded because of: ") ||
                      (session->lacks_database &&
                       sim_line_begins(reply, "-ERR the database of this connection "));
    if (!is_failure || !(is_exec || is_one_of(command, "ilgpbwcIGWPB"))) {
        return false;
    }
    session->is_dirty |= is_one_of(command, "wW");
    if (!sim_line_begins(reply, "-ERR ") && sim_line_take_error(&mixed->line, reply)) {
        settle_unknown(mixed, command);
        for (uint32_t i = 0; is_exec && i < session->queued_count; i++) {
            session->lacks_database |= session->queued[i].kind == MIXED_SELECT;
        }
    } else {
        settle_refused(mixed, command);
    }
    if (is_exec) {
        end_transaction(session);
    }
    session->is_aborted = session->is_in_multi;
    return true;
}

static void count_path(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                       struct slice reply)
{
    uint64_t *counts = lab_of(mixed)->faults.counts;
    bool is_array = reply.bytes[0] == '*' && reply.bytes[1] != '-';
    if (command->follows_write && !command->is_queued) {
        counts[LAB_MIXED_EXEC] += is_one_of(command, ")]") && is_array;
        counts[LAB_MIXED_POP] += is_one_of(command, "bB") && is_array;
        counts[LAB_MIXED_WATCH] += is_one_of(command, "wW");
        counts[LAB_MIXED_SELECT] += command->kind == MIXED_SELECT;
    }
}

void sim_mixed_on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    struct sim_mixed *mixed = line->context;
    const struct sim_mixed_command *command = &mixed->commands[tag % SIM_LINE_COMMANDS_MAX];
    const struct sim_mixed_session *session = &mixed->session;
    mixed->answered++;
    if (take_failure(mixed, command, reply)) {
        return;
    }
    count_path(mixed, command, reply);
    if (!command->is_queued && is_one_of(command, "bB") && sim_line_begins(reply, "*-1")) {
        note_timeout(mixed);
    }
    if (!command->is_queued && is_one_of(command, "IG")) {
        check_shared_counter(mixed, command, reply);
    } else if (is_one_of(command, "PB")) {
        check_shared_queue(mixed, command, reply);
    } else if (command->kind == MIXED_SHARED_EXEC && !session->is_aborted && !session->is_dirty) {
        check_shared_exec(mixed, command, reply);
    } else {
        check_exactly(mixed, command, reply);
    }
}

void sim_mixed_on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    struct sim_mixed *mixed = line->context;
    const struct sim_mixed_command *command = &mixed->commands[tag % SIM_LINE_COMMANDS_MAX];
    mixed->answered++;
    if (was_taken) {
        settle_unknown(mixed, command);
    } else {
        settle_refused(mixed, command);
    }
}
