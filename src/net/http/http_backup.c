/* http_backup.c -- /backup: the file of quorumctl backup, for curl and browsers.
 *
 * The request's session asks what quorumctl asks: a read, so that the node has all that was written
 * before; QUORUM BACKUP BEGIN; and READ, a piece whenever the client has taken the one before.
 * A node without space for a merge sends its files as they are (base/unmerged_backup.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/unmerged_backup.h"
#include "net/http/http_internal.h"

#define PIECE_BYTES "131072"

struct download {
    uint64_t bytes;
    uint64_t sent;
    bool is_asked; /* the next piece */
};

static void ask_piece(struct http_request *request, struct download *download)
{
    char offset[NUMBER_INT64_BYTES];
    const struct slice read[] = {
        SLICE_LITERAL("QUORUM"), SLICE_LITERAL("BACKUP"), SLICE_LITERAL("READ"),
        slice_of(offset, number_format_uint64(download->sent, offset)), SLICE_LITERAL(PIECE_BYTES)};
    struct executor *executor = executor_of(request->server->loop->replica);
    download->is_asked = executor_execute(executor, request->session, read, 5) == EXECUTE_TAKEN;
}

/* False: it is an error. */
static bool write_piece(struct http_request *request, struct download *download)
{
    struct buf *output = session_output(request->session);
    struct slice rest = buf_slice(output);
    struct reply_element piece = reply_take(&rest);
    if (piece.kind == REPLY_KIND_ERROR) {
        return false;
    }
    http_stream_write(request, piece.text);
    turn_share_use(&request->server->loop->share, piece.text.size);
    download->sent += piece.text.size;
    download->is_asked = false;
    buf_clear(output);
    session_note_taken(request->session);
    return true;
}

static void go_on(struct http_request *request)
{
    struct download *download = request->stream_context;
    struct session *session = request->session;
    if (session_is_killed(session) || session_is_closing(session) ||
        (buf_size(session_output(session)) > 0 && !write_piece(request, download))) {
        http_stream_break(request);
    } else if (download->sent == download->bytes) {
        mem_free(download);
        http_stream_end(request);
    } else if (!download->is_asked && http_stream_has_room(request)) {
        loop_wake(request->server->loop);
        ask_piece(request, download);
    }
}

static void on_gone(struct http_request *request)
{
    mem_free(request->stream_context);
}

static const struct http_stream STREAM = {.on_room = go_on, .on_gone = on_gone};

/* The number behind the next name of BEGIN's reply. */
static uint64_t next_number(struct slice *rest)
{
    (void)reply_take(rest);
    return (uint64_t)reply_take(rest).integer;
}

static void ask_to_begin(struct http_request *request, const char *step);

static void on_begun(struct http_request *request, const struct reply_element *reply)
{
    const struct slice full = SLICE_LITERAL("ERR no disk space to merge");
    const bool is_unmerged = slice_is_word(request->arguments[2], "unmerged");
    if (reply->kind == REPLY_KIND_ERROR && !is_unmerged && reply->text.size >= full.size &&
        memcmp(reply->text.bytes, full.bytes, full.size) == 0) {
        ask_to_begin(request, "UNMERGED");
        return;
    }
    if (reply->kind == REPLY_KIND_ERROR) {
        http_command_answer_error(request, reply->text);
        return;
    }
    struct buf *output = session_output(request->session);
    struct slice rest = buf_slice(output);
    (void)reply_take(&rest); /* the head of the map */
    request->answered_index = next_number(&rest);
    (void)next_number(&rest); /* the term */
    struct download download = {.bytes = next_number(&rest)};
    buf_clear(output);
    char name[64];
    (void)snprintf(name, sizeof(name), "attachment; filename=\"quorum-%" PRIu64 ".db\"",
                   request->answered_index);
    http_reply_header(request, "Content-Disposition", name);
    char text[UNMERGED_BACKUP_HEADER_BYTES + 1];
    (void)snprintf(text, sizeof(text), UNMERGED_BACKUP_HEADER, (unsigned long long)download.bytes);
    const struct slice header = slice_of_string(is_unmerged ? text : "");
    request->type = is_unmerged ? "application/octet-stream" : "application/vnd.sqlite3";
    request->stream_bytes = header.size + download.bytes;
    http_request_end_deferral(request);
    if (http_stream_begin(request, 200, &STREAM, NULL)) {
        request->stream_context = mem_alloc(sizeof(download));
        *(struct download *)request->stream_context = download;
        http_stream_write(request, header);
        go_on(request);
    }
}

static void ask_to_begin(struct http_request *request, const char *step)
{
    buf_clear(session_output(request->session));
    request->arguments[0] = SLICE_LITERAL("QUORUM");
    request->arguments[1] = SLICE_LITERAL("BACKUP");
    request->arguments[2] = slice_of_string(step);
    request->arguments_count = 3;
    request->is_taken = false;
    request->on_reply = on_begun;
    http_command_serve(request);
}

/* The backup begins even if the read failed, so a partitioned node sends the data that it has. */
static void on_read(struct http_request *request, const struct reply_element *reply)
{
    (void)reply;
    ask_to_begin(request, "BEGIN");
}

void http_backup(struct http_request *request)
{
    request->arguments[0] = SLICE_LITERAL("DBSIZE");
    request->arguments_count = 1;
    request->stays_on_shard = true;
    request->on_reply = on_read;
    http_command_execute(request);
}
