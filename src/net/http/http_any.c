/* http_any.c -- /cmd: any command, as an array of strings, and its reply as JSON.
 *
 * What a connection would keep between two commands, one request has for itself alone: its user,
 * its database (?db=), whether it reads this node's own state (?local=true). Commands that change
 * nothing else are refused, with what to use in their place. Those that would wait for an element
 * do not (client/request/admit.c).
 */
#include <stdio.h>

#include "base/number.h"
#include "net/http/http_internal.h"

/* ---- The reply ---- */

/* Writes the text before the command's reply to server->scratch, and returns that buffer. */
static struct buf *begin_reply(struct http_request *request)
{
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", true);
    jsonw_name(&json, SLICE_LITERAL("reply"));
    return json.out;
}

static void end_reply(const struct http_request *request, struct buf *out)
{
    struct jsonw json = jsonw_after_value(out);
    if (request->tree.is_base64) {
        jsonw_text(&json, "encoding", "base64");
    }
    http_reply_close_object(request, &json);
}

static void write_on(struct http_request *request)
{
    struct buf *part = &request->server->scratch;
    bool is_all = false;
    while (!is_all && http_stream_has_room(request)) {
        buf_clear(part);
        is_all = http_tree_write(&request->tree, HTTP_PIECE_BYTES, part);
        if (is_all) {
            end_reply(request, part);
            buf_append_byte(part, '\n');
        }
        http_stream_write(request, buf_slice(part));
    }
    if (is_all) {
        http_stream_end(request);
    }
}

static void on_gone(struct http_request *request)
{
    (void)request; /* it frees the reply itself */
}

static size_t look_on(struct http_request *request)
{
    static const struct http_stream STREAM = {.on_room = write_on, .on_gone = on_gone};
    if (!http_tree_look(&request->tree, HTTP_PIECE_BYTES)) {
        return HTTP_PIECE_BYTES;
    }
    http_request_end_session(request);
    if (http_stream_begin(request, 200, &STREAM, NULL)) {
        http_stream_write(request, buf_slice(begin_reply(request)));
    }
    return 0;
}

static void answer_small(struct http_request *request)
{
    struct buf *body = begin_reply(request);
    (void)http_tree_write(&request->tree, SIZE_MAX, body);
    end_reply(request, body);
    http_reply_scratch(request, 200);
}

/* The command was carried out, whatever becomes of its reply. */
static void answer_cut(struct http_request *request)
{
    char text[200];
    (void)snprintf(text, sizeof(text),
                   "the command was executed, but its reply exceeds http-max-body (%llu bytes): "
                   "read the data in parts (SCAN, LRANGE), or use the Redis port",
                   (unsigned long long)request->server->options.body_bytes_max);
    http_reply_error(request, 500, text);
}

/* Codes that stand for no status of their own, as NOSCRIPT, are about what was asked for. */
static void answer_error(struct http_request *request, struct slice error)
{
    if (http_command_status(error) == 500) {
        struct buf text = {0};
        buf_append_slice(&text, error);
        buf_append_byte(&text, '\0');
        http_reply_error(request, 400, (const char *)buf_slice(&text).bytes);
        buf_deinit(&text);
    } else {
        http_command_answer_error(request, error);
    }
}

static void on_output(struct http_request *request)
{
    struct buf *output = session_output(request->session);
    struct slice reply = buf_slice(output);
    struct reply_element first;
    size_t size;
    request->answered_index = session_answered_index(request->session);
    if (session_is_cut(request->session)) {
        answer_cut(request);
        return;
    }
    if (reply_read(reply, &first, &size) == PARSE_DONE && first.kind == REPLY_KIND_ERROR) {
        answer_error(request, first.text);
        return;
    }
    http_tree_init(&request->tree, output, request->wants_base64);
    request->on_output = NULL; /* the session may be touched again */
    if (reply.size > HTTP_PIECE_BYTES) {
        http_request_work(request, look_on);
    } else {
        (void)http_tree_look(&request->tree, SIZE_MAX);
        answer_small(request);
    }
}

/* ---- The command ---- */

/* Why a request cannot have it; NULL: it can. */
static const char *find_refusal(enum command_id id)
{
#define NO_CONNECTION "ERR this command is about a connection, and a request has none of its own: "
    static const struct {
        enum command_id id;
        const char *text;
    } REFUSED[] = {
        {COMMAND_SELECT, NO_CONNECTION "use /cmd?db=N"},
        {COMMAND_READONLY, NO_CONNECTION "use /cmd?local=true"},
        {COMMAND_READWRITE, NO_CONNECTION "omit local=true"},
        {COMMAND_AUTH, NO_CONNECTION "send an Authorization header"},
        {COMMAND_HELLO, NO_CONNECTION "send an Authorization header"},
        {COMMAND_RESET, NO_CONNECTION "there is nothing to reset"},
        {COMMAND_QUIT, NO_CONNECTION "close the HTTP connection"},
        {COMMAND_MULTI, NO_CONNECTION "use EVAL, which does all or nothing, too"},
        {COMMAND_EXEC, NO_CONNECTION "use EVAL, which does all or nothing, too"},
        {COMMAND_DISCARD, NO_CONNECTION "use EVAL, which does all or nothing, too"},
        {COMMAND_WATCH, NO_CONNECTION "use EVAL, which can check and write atomically"},
        {COMMAND_UNWATCH, NO_CONNECTION "use EVAL, which can check and write atomically"},
        {COMMAND_SUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_PSUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_SSUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_UNSUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_PUNSUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_SUNSUBSCRIBE, NO_CONNECTION "use a Redis client"},
        {COMMAND_QUORUM_CHANGES, NO_CONNECTION "use /changes"},
        {COMMAND_QUORUM_BACKUP, NO_CONNECTION "use /backup or quorumctl backup"},
        {COMMAND_MONITOR, NO_CONNECTION "use a Redis client"},
        {COMMAND_REPLCONF, NO_CONNECTION "use a Redis client"},
        {COMMAND_SCRIPT_DEBUG, NO_CONNECTION "use redis-cli --ldb"},
        {COMMAND_CLIENT_CACHING, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_NO_EVICT, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_ROUTING, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_NO_TOUCH, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_REPLY, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_SETINFO, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_SETNAME, NO_CONNECTION "use a Redis client"},
        {COMMAND_CLIENT_TRACKING, NO_CONNECTION "use a Redis client"},
    };
    for (size_t i = 0; i < sizeof(REFUSED) / sizeof(REFUSED[0]); i++) {
        if (id == REFUSED[i].id) {
            return REFUSED[i].text;
        }
    }
    return NULL;
}

/* Reads ?skipShards=1,2. Returns the error, or NULL. */
static const char *read_skipped_shards(struct http_request *request, const struct command *command)
{
    struct slice list = {0};
    (void)http_query_find(&request->query, "skipShards", &list);
    if (list.size == 0) {
        return NULL;
    }
    if (command == NULL || command->id != COMMAND_SCAN) {
        return "skipShards applies only to SCAN";
    }
    for (size_t from = 0, to = 0; to <= list.size; to++) {
        if (to < list.size && list.bytes[to] != ',') {
            continue;
        }
        uint64_t shard = 0;
        if (!number_parse_uint64(slice_of(list.bytes + from, to - from), &shard) ||
            shard >= LIMIT_SHARDS) {
            return "skipShards must list shard numbers, as in skipShards=1,2";
        }
        request->skipped_shards |= UINT64_C(1) << shard;
        from = to + 1;
    }
    return NULL;
}

static uint32_t count_words(const struct http_request *request)
{
    return (uint32_t)(buf_size(&request->words) / sizeof(struct slice));
}

/* Whether the node may copy the arguments, to let the command wait or as a part of its reply. */
static bool may_copy(const struct command *command)
{
    return command != NULL && command->id != COMMAND_COMMAND_GETKEYS &&
           command->id != COMMAND_COMMAND_GETKEYSANDFLAGS;
}

static void execute(struct http_request *request)
{
    uint32_t bytes_max = executor_bulk_bytes_max(executor_of(request->server->loop->replica));
    uint32_t count = count_words(request);
    const struct slice *words = (const void *)buf_slice(&request->words).bytes;
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) {
        size += words[i].size;
        if (words[i].size > bytes_max) {
            http_reply_too_large(request, "value too large", "proto-max-bulk-len", bytes_max);
            return;
        }
    }
    const struct command *command = command_lookup_words(words, count);
    const char *refusal = command == NULL ? NULL : find_refusal(command->id);
    refusal = refusal != NULL ? refusal : read_skipped_shards(request, command);
    if (refusal != NULL) {
        http_reply_error(request, 400, refusal);
        return;
    }
    if (may_copy(command) && !http_body_may_allocate(request, size)) {
        return;
    }
    request->on_output = on_output;
    request->acts_when_offered = command != NULL && command->class == COMMAND_CLASS_NODE;
    http_command_execute(request);
}

static void add_word(struct http_request *request, struct slice word)
{
    buf_append(&request->words, &word, sizeof(word));
}

/* Takes a further piece of words in base64. */
static size_t decode(struct http_request *request)
{
    size_t used = 0;
    while (used < HTTP_PIECE_BYTES) {
        uint32_t begun = count_words(request);
        if (request->encoded.size == 0 && begun == http_json_words_count(request->body)) {
            execute(request);
            return 0;
        }
        if (request->encoded.size == 0) {
            request->encoded = http_json_word(request->body, begun++);
            add_word(request, slice_of(buf_reserve(&request->decoded, 0), 0));
        }
        used += sizeof(struct slice) + request->encoded.size;
        if (!http_request_decode(request)) {
            http_reply_error(request, 400, "encoding=base64: an argument is not valid base64");
            return 0;
        }
        struct slice *word = (struct slice *)(void *)request->words.bytes + begun - 1;
        word->size = (size_t)(buf_reserve(&request->decoded, 0) - word->bytes);
    }
    return used;
}

static void begin_base64(struct http_request *request)
{
    const size_t size = buf_size(&request->body->text) / 4 * 3 + 1;
    if (!http_body_may_allocate(request, size)) {
        return;
    }
    /* Once and for all: the words point into it. */
    (void)buf_reserve(&request->decoded, size);
    if (decode(request) > 0) {
        http_request_work(request, decode);
    }
}

void http_any_command(struct http_request *request)
{
    uint32_t count = http_json_words_count(request->body);
    if (count == 0) {
        http_reply_error(request, 400, "no command: send an array of strings, [\"GET\",\"key\"]");
        return;
    }
    if (!http_request_read_encoding(request) || !http_request_read_least_index(request) ||
        !http_request_read_retry_key(request)) {
        return;
    }
    request->is_local = http_query_is_true(&request->query, "local");
    (void)http_query_find(&request->query, "db", &request->database);
    if (request->wants_base64) {
        begin_base64(request);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        add_word(request, http_json_word(request->body, i));
    }
    execute(request);
}
