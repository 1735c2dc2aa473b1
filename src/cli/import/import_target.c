/* import_target.c -- see import_target.h. */
#include "cli/import/import_target.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/number.h"
#include "cli/import/import_search.h"
#include "cli/import/import_shards.h"
#include "command/json/json_path.h"
#include "wire/reply_reader.h"
#include "wire/resp_parser.h"

enum {
    BATCH_BYTES = 1 << 20,
    BATCH_COMMANDS = 10000,
    BATCH_COMMANDS_ONCE = 2000, /* the cluster does a transaction in one go */
    COMMAND_WEIGHT = 128,
    PATIENCE_MS = 60000, /* for a cluster that cannot serve now */
    REST_MS = 200,
    PIECE_BYTES = 64 * 1024,
    FRAME_BEFORE = 4, /* replies to what goes before a batch that is done once */
};

/* ---- Waiting ---- */

/* Waits for events of the cluster's connection while the other one is served; 0: none came. */
static short wait_for(const struct import_target *target, short events, int timeout_ms)
{
    if (target->shard != NULL && target->shard->is_sending) {
        return import_shard_await(target->shard, events);
    }
    const struct import_other *other = target->other;
    struct pollfd both[] = {
        {.fd = target->context == NULL ? -1 : target->context->fd, .events = events},
        {.fd = other == NULL ? -1 : other->descriptor(other->context), .events = POLLIN}};
    int ready = poll(both, 2, timeout_ms);
    if (other != NULL) { /* also while it has no connection, so that it can reconnect */
        other->serve(other->context);
    }
    return ready <= 0 ? 0 : both[0].revents;
}

static void rest(const struct import_target *target, int64_t pause_ms)
{
    for (int64_t end_ms = import_now_ms() + pause_ms; pause_ms > 0;
         pause_ms = end_ms - import_now_ms()) {
        struct import_target alone = {.other = target->other};
        (void)wait_for(&alone, 0, (int)pause_ms);
    }
}

/* ---- The connection ---- */

static void disconnect(struct import_target *target)
{
    redisFree(target->context);
    target->context = NULL;
}

static enum outcome connect_if_needed(struct import_target *target, char *error)
{
    if (target->context != NULL) {
        return OUTCOME_DONE;
    }
    if (target->shard != NULL) {
        return import_shard_connect(target->shard, error);
    }
    target->context = ctl_connect(import_target_node(target), error, CTL_ERROR_BYTES);
    if (target->context != NULL && target->link.cluster_id[0] != '\0' &&
        !ctl_shards_confirm(target->context, "raft_cluster_id", target->link.cluster_id,
                            "another cluster has taken this address", error)) {
        disconnect(target);
    }
    if (target->context == NULL && target->link.view.count > 0 &&
        ctl_link_refresh(&target->link) == LINK_OK) {
        target->context = ctl_link_detach(&target->link);
        target->leader = target->link.at;
        target->is_redirected = true;
    }
    return target->context != NULL ? OUTCOME_DONE : OUTCOME_AGAIN;
}

static enum ctl_exit complain(const struct import_target *target, const char *error)
{
    import_report_end_line(target->report);
    return ctl_complain(import_target_node(target), error);
}

redisReply *import_target_ask(struct import_target *target, int argc, const char **argv)
{
    char error[CTL_ERROR_BYTES];
    redisReply *reply = NULL;
    if (connect_if_needed(target, error) == OUTCOME_DONE) {
        reply = ctl_call(target->context, ANSWER_MS / 1000, argc, argv, error);
    }
    if (reply == NULL) {
        (void)complain(target, error);
    }
    return reply;
}

static enum outcome try_limits(struct import_target *target, bool is_first, char *error)
{
    (void)is_first;
    if (!import_limits_read(target->context, target->bulk_max, &target->limits)) {
        (void)snprintf(error, CTL_ERROR_BYTES, "the connection broke");
        return OUTCOME_AGAIN;
    }
    if (target->limits.is_foreign) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "it is not a Quorum node; name a node of the cluster with -h and -p");
        return OUTCOME_END;
    }
    return OUTCOME_DONE;
}

enum ctl_exit import_one_open(struct import_target *target)
{
    static const char *words[] = {"CONFIG", "GET", "proto-max-bulk-len"};
    (void)signal(SIGPIPE, SIG_IGN); /* hiredis raises it on a broken connection */
    redisReply *reply = import_target_ask(target, 3, words);
    if (reply == NULL) {
        return CTL_NO;
    }
    bool is_told = reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
                   number_parse_uint64(slice_of_string(reply->element[1]->str), &target->bulk_max);
    if (!is_told) {
        target->bulk_max = LIMIT_BULK_BYTES;
    }
    freeReplyObject(reply);
    return import_target_persist(target, try_limits);
}

void import_one_close(struct import_target *target)
{
    if (target->is_paused && target->context != NULL) {
        static const char *resume[] = {"QUORUM", "PAUSE-EXPIRY", "0"};
        freeReplyObject(import_target_ask(target, 3, resume));
    }
    if (target->has_marker && target->context != NULL) {
        struct import_pipeline query = {.count = 0};
        import_pipeline_select(&query, 0);
        (void)import_pipeline_ask(&query, "DEL", slice_of_string(target->marker));
        (void)import_target_query(target, &query);
        import_pipeline_clear(&query);
    }
    disconnect(target);
    ctl_link_close(&target->link);
    buf_deinit(&target->batch);
    mem_free(target->commands);
    target->commands = NULL;
}

/* Sends out and gathers so many replies; false: the connection is of no more use. */
static bool exchange(const struct import_target *target, struct slice out, uint64_t replies,
                     struct buf *in)
{
    size_t looked_at = 0;
    int64_t heard_ms = import_now_ms();
    while (replies > 0) {
        short events = wait_for(target, (short)(POLLIN | (out.size > 0 ? POLLOUT : 0)), TICK_MS);
        if ((events & POLLOUT) != 0) {
            ssize_t sent =
                send(target->context->fd, out.bytes, out.size, MSG_DONTWAIT | MSG_NOSIGNAL);
            sent = sent < 0 ? 0 : sent; /* what is broken shows when it is read */
            out = slice_of(out.bytes + sent, out.size - (size_t)sent);
            heard_ms = sent > 0 ? import_now_ms() : heard_ms;
        }
        if ((events & (POLLIN | POLLHUP | POLLERR)) != 0) {
            ssize_t got =
                recv(target->context->fd, buf_reserve(in, PIECE_BYTES), PIECE_BYTES, MSG_DONTWAIT);
            if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
                return false;
            }
            buf_commit(in, got > 0 ? (size_t)got : 0);
            heard_ms = import_now_ms();
        }
        enum parse parse = PARSE_DONE;
        while (replies > 0 && parse == PARSE_DONE) {
            struct slice all = buf_slice(in);
            size_t size = 0;
            parse = reply_skip(slice_of(all.bytes + looked_at, all.size - looked_at), &size);
            looked_at += parse == PARSE_DONE ? size : 0;
            replies -= parse == PARSE_DONE;
        }
        if (parse == PARSE_BAD || import_now_ms() - heard_ms > ANSWER_MS) {
            return false;
        }
    }
    return true;
}

/* ---- The batch ---- */

static void put_command(struct buf *out, uint32_t count, const char *const *words)
{
    struct reply writer = {.out = out, .protocol = REPLY_RESP2};
    reply_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk_string(&writer, words[i]);
    }
}

static void put_select(struct buf *out, uint64_t database)
{
    char number[NUMBER_INT64_BYTES + 1];
    number[number_format_uint64(database, number)] = '\0';
    const char *const words[] = {"SELECT", number};
    put_command(out, 2, words);
}

static void note_command(struct import_target *target, uint64_t database, uint64_t *taken)
{
    target->commands = mem_grow(target->commands, target->commands_count,
                                &target->commands_capacity, sizeof(*target->commands));
    target->commands[target->commands_count++] =
        (struct import_command){buf_size(&target->batch), database, taken};
}

struct buf *import_target_add(struct import_target *target, uint64_t database, uint64_t *taken)
{
    if (target->commands_count == 0 || target->database != database) {
        note_command(target, database, NULL);
        put_select(&target->batch, database);
        target->database = database;
    }
    note_command(target, database, taken);
    return &target->batch;
}

void import_target_add_removal(struct import_target *target, uint64_t database, struct slice key)
{
    struct reply writer = {.out = import_target_add(target, database, NULL),
                           .protocol = REPLY_RESP2};
    reply_array(&writer, 2);
    reply_bulk_string(&writer, "DEL");
    reply_bulk(&writer, key);
}

bool import_one_is_full(const struct import_target *target, bool is_once)
{
    uint32_t commands_max = is_once ? BATCH_COMMANDS_ONCE : BATCH_COMMANDS;
    /* The commands of a transaction share the budgets of one command. */
    uint64_t weight = buf_size(&target->batch) + (uint64_t)target->commands_count * COMMAND_WEIGHT;
    bool is_heavy = is_once && target->limits.part_max > 0 && weight >= target->limits.part_max;
    return buf_size(&target->batch) >= BATCH_BYTES || target->commands_count >= commands_max ||
           is_heavy;
}

struct slice import_one_command(const struct import_target *target, uint32_t number)
{
    struct slice all = buf_slice(&target->batch);
    size_t at = target->commands[number].at;
    size_t end = number + 1 < target->commands_count ? target->commands[number + 1].at : all.size;
    return slice_of(all.bytes + at, end - at);
}

/* Takes a command out that the cluster will not queue. */
static void drop_command(struct import_target *target, uint32_t number)
{
    struct slice bytes = import_one_command(target, number);
    struct buf rest_of_batch = {0};
    struct slice all = buf_slice(&target->batch);
    size_t at = target->commands[number].at;
    buf_append(&rest_of_batch, all.bytes, at);
    buf_append(&rest_of_batch, all.bytes + at + bytes.size, all.size - at - bytes.size);
    buf_deinit(&target->batch);
    target->batch = rest_of_batch;
    target->commands_count--;
    for (uint32_t i = number; i < target->commands_count; i++) {
        target->commands[i] = target->commands[i + 1];
        target->commands[i].at -= bytes.size;
    }
}

/* ---- What is answered ---- */

void import_one_note_refusal(struct import_target *target, uint32_t number, const char *error)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_parser *parser = resp_parser_create();
    struct resp_command command = {.arguments_count = 0};
    const char *unused = NULL;
    char reason[CTL_ERROR_BYTES * 2];
    struct slice name = SLICE_LITERAL("a command");
    bool is_code = false; /* its name is then a subcommand, and not a key */
    (void)snprintf(reason, sizeof(reason), "%s", error);
    if (resp_parse(parser, import_one_command(target, number), &limits, &command, &unused) ==
            PARSE_DONE &&
        command.arguments_count > 0) {
        struct slice verb = command.arguments[0];
        bool is_group = slice_is_word(verb, "xgroup") && command.arguments_count > 2;
        is_code = slice_is_word(verb, "function") || slice_is_word(verb, "script");
        const bool has_key = slice_is_word(verb, "eval") && command.arguments_count > 3 &&
                             !slice_is_word(command.arguments[2], "0");
        name = command.arguments[has_key ? 3 : is_group ? 2 : command.arguments_count > 1];
        /* The source has recorded the command, so it did not give these errors itself. */
        const bool may_be_created = strstr(error, "must be created at the root") != NULL ||
                                    strstr(error, "wrong static path") != NULL;
        if (!slice_is_word(verb, "restore")) {
            (void)snprintf(reason, sizeof(reason), "%.*s: %s%s",
                           (int)(verb.size > 32 ? 32 : verb.size), (const char *)verb.bytes, error,
                           may_be_created ? "; " JSON_REPLAY_CREATION : "");
        }
    }
    uint64_t database = target->commands[number].database;
    if (command.arguments_count > 0 && import_search_is_command(command.arguments[0])) {
        import_search_note_error(target->report, name, error, reason);
    } else if (is_code) {
        import_report_lose_other(target->report, database, name, reason);
    } else {
        import_report_lose(target->report, database, name, reason);
    }
    resp_parser_destroy(parser);
}

/* Reads one reply, which is cut off the front of replies; error is "" when it is none. */
static enum outcome take_reply(struct slice *replies, char *error)
{
    struct slice whole = reply_take_whole(replies);
    error[0] = '\0';
    if (whole.size == 0) {
        return OUTCOME_AGAIN;
    }
    struct reply_element element = reply_take(&whole);
    return element.kind == REPLY_KIND_ERROR ? import_target_judge(element.text, error)
                                            : OUTCOME_DONE;
}

static void count_taken(const struct import_command *command)
{
    if (command->taken != NULL) {
        ++*command->taken;
    }
}

/* Counts what was taken and tells what was not; all of it is answered. */
static void settle(struct import_target *target, struct slice replies)
{
    char error[CTL_ERROR_BYTES];
    for (uint32_t i = 0; i < target->commands_count; i++) {
        (void)take_reply(&replies, error);
        if (error[0] != '\0') {
            import_one_note_refusal(target, i, error);
        } else {
            count_taken(&target->commands[i]);
        }
    }
}

/* ---- What may be done twice ---- */

bool import_one_is_select(const struct import_target *target, uint32_t number)
{
    return number == 0 ||
           target->commands[number].database != target->commands[number - 1].database;
}

/* Sends the commands from first up to end, and appends their replies to in. */
static enum outcome send_part(struct import_target *target, uint32_t first, uint32_t end,
                              struct buf *in, char *error)
{
    struct buf part = {0};
    struct slice from = import_one_command(target, first);
    struct slice last = import_one_command(target, end - 1);
    from.size = (size_t)(last.bytes + last.size - from.bytes);
    enum outcome outcome =
        exchange(target, from, end - first, &part) ? OUTCOME_DONE : OUTCOME_AGAIN;
    struct slice replies = buf_slice(&part);
    (void)snprintf(error, CTL_ERROR_BYTES, "the connection broke");
    for (uint32_t i = first; i < end && outcome == OUTCOME_DONE; i++) {
        outcome = take_reply(&replies, error);
    }
    buf_append_slice(in, buf_slice(&part));
    buf_deinit(&part);
    bool has_no_database =
        outcome == OUTCOME_DONE && import_one_is_select(target, first) && error[0] != '\0';
    return has_no_database ? OUTCOME_END : outcome;
}

/* Each SELECT is sent alone. If a busy node refused it, the commands after it in a pipeline would
 * write to the wrong database. */
static enum outcome send_plainly(struct import_target *target, char *error)
{
    struct buf in = {0};
    enum outcome outcome = OUTCOME_DONE;
    for (uint32_t first = 0; first < target->commands_count && outcome == OUTCOME_DONE;) {
        uint32_t end = first + 1;
        while (!import_one_is_select(target, first) && end < target->commands_count &&
               !import_one_is_select(target, end)) {
            end++;
        }
        outcome = send_part(target, first, end, &in, error);
        first = end;
    }
    if (outcome == OUTCOME_DONE) {
        settle(target, buf_slice(&in));
    }
    buf_deinit(&in);
    return outcome;
}

/* ---- What may not ---- */

static void count_text(const struct import_target *target, char out[NUMBER_INT64_BYTES + 1])
{
    out[number_format_uint64(target->done + 1, out)] = '\0';
}

bool import_one_find_marker(struct import_target *target, bool *is_done, char *error)
{
    const char *watch[] = {"WATCH", target->marker};
    const char *get[] = {"GET", target->marker};
    char wanted[NUMBER_INT64_BYTES + 1];
    count_text(target, wanted);
    redisReply *watched = ctl_call(target->context, ANSWER_MS / 1000, 2, watch, error);
    redisReply *count =
        watched == NULL ? NULL : ctl_call(target->context, ANSWER_MS / 1000, 2, get, error);
    *is_done =
        count != NULL && count->type == REDIS_REPLY_STRING && strcmp(count->str, wanted) == 0;
    bool is_answered = count != NULL;
    freeReplyObject(watched);
    freeReplyObject(count);
    return is_answered;
}

static void put_transaction(struct import_target *target, bool is_first, struct buf *out)
{
    char count[NUMBER_INT64_BYTES + 1];
    count_text(target, count);
    const char *const watch[] = {"WATCH", target->marker};
    const char *const ping[] = {"PING"};
    const char *const multi[] = {"MULTI"};
    const char *const set[] = {"SET", target->marker, count, "EX", IMPORT_MARKER_SECONDS};
    const char *const remove[] = {"DEL", target->marker};
    const char *const exec[] = {"EXEC"};
    put_select(out, 0);
    if (is_first) {
        put_command(out, 2, watch);
    } else {
        put_command(out, 1, ping); /* it is watched already */
    }
    put_command(out, 1, multi);
    put_command(out, 2, remove); /* SWAPDB would take it elsewhere */
    buf_append_slice(out, buf_slice(&target->batch));
    put_select(out, 0);
    put_command(out, 5, set);
    put_command(out, 1, exec);
}

/* Reads the replies to what stands before the reply of EXEC. Commands that were not queued are told
 * and dropped, and the rest is to be sent again. */
static enum outcome read_queued(struct import_target *target, struct slice *replies, char *error)
{
    enum outcome outcome = OUTCOME_DONE;
    uint32_t dropped = 0;
    uint32_t count = target->commands_count;
    for (uint32_t i = 0; i < FRAME_BEFORE + count + 2 && outcome == OUTCOME_DONE; i++) {
        outcome = take_reply(replies, error);
        bool is_command = i >= FRAME_BEFORE && i < FRAME_BEFORE + count;
        if (outcome == OUTCOME_DONE && error[0] != '\0' && !is_command) {
            outcome = OUTCOME_END; /* without its frame, no batch can be sent safely */
        } else if (outcome == OUTCOME_DONE && error[0] != '\0') {
            uint32_t number = i - FRAME_BEFORE - dropped++;
            import_one_note_refusal(target, number, error);
            drop_command(target, number);
        }
    }
    return outcome == OUTCOME_DONE && dropped > 0 ? OUTCOME_AGAIN : outcome;
}

static enum outcome send_once(struct import_target *target, bool is_first, char *error)
{
    struct buf in = {0};
    struct buf out = {0};
    put_transaction(target, is_first, &out);
    (void)snprintf(error, CTL_ERROR_BYTES, "the connection broke");
    enum outcome outcome = OUTCOME_AGAIN;
    if (exchange(target, buf_slice(&out), FRAME_BEFORE + target->commands_count + 3, &in)) {
        struct slice replies = buf_slice(&in);
        outcome = read_queued(target, &replies, error);
        struct reply_element header = {.kind = REPLY_KIND_NULL};
        size_t size = 0;
        if (outcome == OUTCOME_DONE && reply_read(replies, &header, &size) == PARSE_DONE) {
            outcome = header.kind == REPLY_KIND_ERROR ? import_target_judge(header.text, error)
                                                      : OUTCOME_DONE;
        }
        if (outcome == OUTCOME_DONE && header.kind != REPLY_KIND_ARRAY) {
            outcome = OUTCOME_AGAIN; /* the marker has changed: an earlier try was done */
        } else if (outcome == OUTCOME_DONE) {
            replies = slice_of(replies.bytes + size, replies.size - size);
            (void)take_reply(&replies, error); /* of DEL */
            settle(target, replies);
        }
    }
    buf_deinit(&in);
    buf_deinit(&out);
    return outcome;
}

/* ---- Until it is done ---- */

enum outcome import_one_try_batch(struct import_target *target, bool is_first, char *error)
{
    if (!target->is_once) {
        return send_plainly(target, error);
    }
    if (!target->has_marker) {
        (void)snprintf(target->marker, sizeof(target->marker), "quorumctl:import:%lld:%ld",
                       (long long)time(NULL), (long)getpid());
        struct slot_range own;
        if (target->shard != NULL && slot_set_next_range(&target->shard->view->slots, 0, &own)) {
            import_name_in_slot(target->marker, sizeof(target->marker), own.first);
        }
        target->has_marker = true;
    }
    bool is_done = false;
    if (!is_first && !import_one_find_marker(target, &is_done, error)) {
        return OUTCOME_AGAIN;
    }
    if (is_done) { /* what it refused, nobody knows any more */
        for (uint32_t i = 0; i < target->commands_count; i++) {
            count_taken(&target->commands[i]);
            target->report->unchecked += target->commands[i].taken != NULL;
        }
        return OUTCOME_DONE;
    }
    return send_once(target, is_first, error);
}

enum ctl_exit import_target_persist(struct import_target *target, import_attempt *try)
{
    char error[CTL_ERROR_BYTES] = "";
    int64_t end_ms = import_now_ms() + PATIENCE_MS;
    enum outcome outcome = OUTCOME_AGAIN;
    for (bool is_first = true; outcome == OUTCOME_AGAIN; is_first = false) {
        outcome = connect_if_needed(target, error);
        outcome = outcome == OUTCOME_DONE ? try(target, is_first, error) : outcome;
        if (outcome == OUTCOME_AGAIN) {
            disconnect(target);
            if (import_now_ms() > end_ms) {
                import_report_say(target->report,
                                  "quorumctl: the cluster has accepted no writes for %d s; check "
                                  "quorumctl status, and start the import again",
                                  PATIENCE_MS / 1000);
                outcome = OUTCOME_END;
            } else {
                import_target_choose_node(target, error);
                rest(target, is_first ? 0 : REST_MS);
            }
        }
    }
    return outcome == OUTCOME_END ? complain(target, error) : CTL_OK;
}

enum ctl_exit import_one_send(struct import_target *target)
{
    enum ctl_exit answer =
        target->commands_count > 0 ? import_target_persist(target, import_one_try_batch) : CTL_OK;
    if (answer == CTL_OK) {
        target->done += target->is_once && target->commands_count > 0;
        import_one_drop(target);
    }
    return answer;
}

enum ctl_exit import_one_add_flush(struct import_target *target)
{
    static const char *const words[] = {"FLUSHALL"};
    static const char *const functions[] = {"FUNCTION", "FLUSH"};
    enum ctl_exit answer = import_target_persist(target, try_limits);
    if (answer != CTL_OK) {
        return answer;
    }
    put_command(import_target_add(target, 0, NULL), 1, words);
    /* Only if there are any: a cluster of version 0.1.0 does not know the command. */
    if (target->limits.has_libraries &&
        (target->shard == NULL || target->shard->view->number == 0)) {
        put_command(import_target_add(target, 0, NULL), 2, functions);
    }
    return CTL_OK;
}

void import_one_drop(struct import_target *target)
{
    target->commands_count = 0;
    buf_clear_and_shrink(&target->batch, BATCH_BYTES * 2);
}
