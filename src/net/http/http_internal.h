/* http_internal.h -- what the files of the HTTP API share; nobody else includes it.
 *
 * A connection has one request at a time: from its head on until its answer is in the connection's
 * output, or its client is gone. What comes behind it waits. Most requests are answered as soon as
 * they are whole; a route that is a command defers: the request then waits in server->deferred with
 * an open session.
 *
 * Whoever answers destroys the request and leaves the connection alone: http_connection_go_on is
 * for the one who called for the answer.
 */
#ifndef QUORUM_NET_HTTP_HTTP_INTERNAL_H
#define QUORUM_NET_HTTP_HTTP_INTERNAL_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/jsonw.h"
#include "base/list.h"
#include "base/slice.h"
#include "net/client_warning.h"
#include "net/connection.h"
#include "net/http/http_front.h"
#include "net/http/http_json.h"
#include "net/http/http_pace.h"
#include "net/http/http_query.h"
#include "net/http/http_server.h"
#include "net/http/http_tree.h"
#include "net/http/http_value.h"
#include "net/listener.h"
#include "replica/replica.h"
#include "wire/reply_reader.h"

/* The last resort for a request that the executor never answers; its own limit is far below. */
#define HTTP_ANSWER_MS_MAX 60000
/* Header lines of one request: more are answered 431. */
#define HTTP_HEADERS_MAX 64
/* Words of the longest command that a route turns into: QUORUM ADD with all there is to say. */
#define HTTP_ARGUMENTS_MAX 10
/* What a client may have sent behind a request that waits; more is left in the socket. */
#define HTTP_HELD_BYTES_MAX (64u * 1024)
/* Of a value, looked at or written in one go. */
#define HTTP_PIECE_BYTES (16u * 1024)

struct http_request;
struct memory_sample;

/* What a request's body is, if it is looked at. */
enum http_body {
    HTTP_BODY_NONE,
    HTTP_BODY_OBJECT,
    HTTP_BODY_WORDS, /* a command */
};

/* What a request has to pass first. */
enum http_access {
    HTTP_GUARDED, /* protected mode, and the password */
    HTTP_PUBLIC,  /* protected mode: it says nothing but that the node lives, and its version */
    HTTP_PROBE, /* nothing, and it answers while the node still reads its data: orchestrators ask */
};

struct http_route {
    const char *path;
    unsigned methods; /* enum http_method */
    const char *allow;
    const char *wrong_method; /* the error text of a 405 */
    enum http_access access;
    enum command_id right; /* its user must be allowed this command; COMMAND_ID_COUNT: none */
    enum http_body body;
    void (*handle)(struct http_request *request);
};

/* Who writes an answer bit by bit; http_stream.c. */
struct http_stream {
    /* There is room for more: whoever has more writes it now, or later. */
    void (*on_room)(struct http_request *request);
    /* The client is gone, or the server closes, before the end; so is the request, behind this. */
    void (*on_gone)(struct http_request *request);
    /* It has no natural end, so it is complete wherever a stopping server ends it. */
    bool is_endless;
};

/* How a connection counts against http-max-connections. */
enum http_slot {
    HTTP_SLOT_HELD,     /* it counts */
    HTTP_SLOT_LEAVING,  /* one side has sent its last byte */
    HTTP_SLOT_SPARE,    /* it is over the limit, and serves only a health check */
    HTTP_SLOT_BORROWED, /* a spare connection with a descriptor from the range of peers */
};

/* One TCP connection; http_connection.c. */
struct http_connection {
    struct connection socket;
    struct list link; /* of server->connections, ->leaving or ->spares */
    enum http_slot slot;
    struct http_server *server;
    struct http_front front;
    struct buf output;            /* of answers, not sent */
    struct http_value value;      /* a large one that goes out behind output, */
    struct buf tail;              /* and what follows it */
    struct http_request *request; /* that comes in or waits for its answer; NULL: none */
    struct buf credentials;       /* the Authorization header of its last login */
    struct buf certified_user;    /* the user that its certificate logged in; empty: none */
    bool is_certificate_checked;
    bool is_from_loopback;
    bool is_writing_value;
    bool is_skipping; /* the request was answered before its body had come */
    bool is_closing;  /* no further request is read */
    bool is_shut;     /* our side is closed: what comes is dropped until the client's is */
    uint64_t shut_ms;
    uint64_t waited_ms;      /* when it was last seen to wait for us */
    uint64_t asked_bytes;    /* by the client, when last seen */
    uint64_t taken_bytes;    /* of answers, likewise */
    struct http_pace asking; /* the request that comes in */
    struct http_pace taking; /* the answer that goes out */
    char address[LISTENER_ADDRESS_TEXT_BYTES];
};

struct http_server {
    struct loop *loop;
    struct http_front_limits front_limits;
    uint64_t grace_ms;        /* before a client can be too slow */
    struct event *tick;       /* once a second */
    struct event *work_event; /* in the next turn, while anything is in working */
    struct http_server_options options;
    char **bind_names;                       /* options.bind_addresses, for the Host check */
    char *origins;                           /* http-origins, with blanks between; NULL: none */
    struct listener *listeners[DOORS_COUNT]; /* NULL: no further clients that way */
    uint16_t ports[DOORS_COUNT];
    const struct tls_context *tls; /* of those who come by the port for it */
    bool is_draining;
    uint64_t opened_ms;
    struct list connections; /* those that hold a place, */
    uint32_t connections_count;
    struct list leaving; /* and those that sent their last byte; oldest first */
    uint32_t leaving_count;
    struct list spares;   /* spare and borrowed connections, oldest first */
    struct list deferred; /* requests, oldest first */
    uint32_t deferred_count;
    struct list working; /* requests that have something large to look through */
    struct client_warnings warnings;
    struct connection_traffic traffic;
    struct http_history *history; /* NULL: no sample was taken yet */
    struct buf scratch;           /* the body being written */
    char date[96];                /* for the head of answers, of the second date_s */
    int64_t date_s;
};

enum http_method {
    HTTP_GET = 1,
    HTTP_HEAD = 2,
    HTTP_POST = 4,
    HTTP_OPTIONS = 8,
    HTTP_OTHER = 16,
};

struct http_request {
    struct http_server *server;
    struct http_connection *connection;
    const struct http_route *route; /* NULL: it was refused before it got there */
    enum http_method method;
    /* Borrowed from head. */
    struct slice path;
    struct slice query_text;
    struct slice authority; /* of the target, else the Host */
    struct slice headers;   /* all lines, with the empty one */
    struct http_query query;
    struct http_json *body; /* NULL: the route reads none */
    struct buf extra;       /* headers of the answer */
    struct buf user;        /* as whom the client was let in */
    const char *type;       /* of the answer's body; NULL: JSON */
    bool is_kept;           /* the client may keep it, if it asks whether it still holds */
    bool is_whole;          /* its last byte has come */
    bool is_logging_in;     /* it waits for the check of its password, and its body is not read */
    bool has_ignored_body;  /* it has a body, and the route reads none */
    struct buf ignored;     /* JSON members that end the reply (jsonw_members) */
    uint64_t stream_bytes;  /* the length of a streamed reply, if known at its start; else 0 */

    /* The command of a route that is one, until the executor has taken it. */
    struct slice arguments[HTTP_ARGUMENTS_MAX];
    uint32_t arguments_count;
    struct buf words;      /* in place of arguments, where there may be more: a slice each */
    struct slice database; /* that it is for; empty: the first one */
    char ttl_text[24];     /* an argument */
    struct buf decoded;    /* a value that came as base64 */
    struct slice encoded;  /* what is left of it, or of one word */
    bool wants_base64;     /* of the value in the answer */
    bool wants_ttl;        /* as well as the value */
    bool has_asked_ttl;
    int64_t ttl_ms;
    bool is_local;           /* the client asked for this node's own state */
    bool stays_on_shard;     /* its commands are not forwarded */
    uint64_t skipped_shards; /* a bit for each shard that its SCAN omits */
    struct slice retry_key;  /* of its write: Idempotency-Key; empty: it has none */
    uint64_t least_index;    /* and it is to show this entry of the log at least; 0: any */
    uint64_t answered_index; /* that the answer shows; 0: none */
    bool is_taken;           /* by the executor: it may be carried out from here on */
    /* The command may be carried out from its first offer on, taken or not: it stalls until it is
     * done. */
    bool acts_when_offered;
    /* Answers and destroys the request; reply is the command's, or the head of it. */
    void (*on_reply)(struct http_request *request, const struct reply_element *reply);
    /* In place of on_reply, for one of any size: it is in the session's output, or was cut. */
    void (*on_output)(struct http_request *request);
    struct session *session; /* NULL when not deferred */
    struct list link;        /* of server->deferred until the answer begins */
    uint64_t deadline_ms;

    /* Looks at a further piece of what is too large for one turn, and returns its size; 0: it has
     * answered, deferred or begun something else. */
    size_t (*work)(struct http_request *request);
    struct http_value value; /* of the answer, while it is measured */
    struct http_tree tree;   /* likewise, and while it is written */
    struct list work_link;   /* of server->working */

    struct memory_sample *memory_sample; /* of /memory; NULL for other routes */

    const struct http_stream *stream; /* NULL: the answer has not begun, or is no stream */
    void *stream_context;             /* its writer's */

    uint8_t head[]; /* as it came in */
};

/* ---- http_connection.c ---- */

/* Takes over an accepted socket. tls: NULL for a plain one. */
void http_connection_open(struct http_server *server, int descriptor, const struct tls_context *tls,
                          const struct sockaddr *address, enum http_slot slot);
void http_connection_set_slot(struct http_connection *connection, enum http_slot slot);
/* Behind an answer: reads what waited, sends, closes. The connection may be gone afterwards. */
void http_connection_go_on(struct http_connection *connection);
/* Once a second: who is too slow. The connection may be gone afterwards. */
void http_connection_check(struct http_connection *connection);
/* Whether an answer, or a part of one, has not been sent yet. */
bool http_connection_owes(const struct http_connection *connection);
/* Writes more of a large value into the output. */
void http_connection_write_value(struct http_connection *connection);
void http_connection_close(struct http_connection *connection);

/* ---- http_spare.c: connections beyond http-max-connections ---- */

static inline bool http_spare_is(const struct http_connection *connection)
{
    return connection->slot == HTTP_SLOT_SPARE || connection->slot == HTTP_SLOT_BORROWED;
}

/* Takes ownership of an accepted socket: opens it as a regular or spare connection, or refuses it.
 */
void http_spare_accept(struct http_server *server, int descriptor, const struct tls_context *tls,
                       const struct sockaddr *address);
/* Whether the request's connection may serve it; false after having answered 503. */
bool http_spare_admits(struct http_request *request);
/* Replaces http_connection_check for a spare connection. */
void http_spare_check(struct http_connection *connection);

/* ---- http_ignored.c: the parts of a request that its route does not read ---- */

/* Lists them in request->ignored and in a header. The request is whole. */
void http_ignored_note(struct http_request *request);
/* Finds the next ignored member of the body. *next is 0 at first. False: there is no other. */
bool http_ignored_find_member(const struct http_request *request, uint32_t *next,
                              struct slice *name);

/* ---- http_router.c ---- */

/* The head is there: refuses what need not wait for the body. */
void http_route_begin(struct http_request *request);
/* The session of a request that is logging in was touched. */
void http_route_resume(struct http_request *request);
/* The request is whole. */
void http_route_run(struct http_request *request);

/* ---- http_request.c ---- */

/* head is that of a request that passed http_front, or empty for one that did not. */
struct http_request *http_request_create(struct http_connection *connection, struct slice head);
/* Frees it, with its session. */
void http_request_destroy(struct http_request *request);
/* The body, which comes next, is JSON of that kind. */
void http_request_read_json(struct http_request *request, enum http_body kind);
/* Frees what the command's arguments point into. */
void http_request_forget_body(struct http_request *request);
/* Keeps the request until its session has the answer. */
void http_request_defer(struct http_request *request);
/* The answer has begun, and its session goes on for as long as that: nobody waits for its end. */
void http_request_end_deferral(struct http_request *request);
/* It has the answer, and needs no session any more. */
void http_request_end_session(struct http_request *request);
/* Has request->work called once a turn. */
void http_request_work(struct http_request *request, size_t (*work)(struct http_request *request));
/* The value of a header, without the blanks around it; false: there is none. */
bool http_request_header(const struct http_request *request, const char *lower_case_name,
                         struct slice *value);
/* The only value of the query's "key" into *key; false after having answered 400. */
bool http_request_query_key(struct http_request *request, struct slice *key);
/* Whether the query asks for base64, into wants_base64; false after having answered 400. */
bool http_request_read_encoding(struct http_request *request);
/* What the query's "index" and the header Idempotency-Key say (struct http_request). The key is
 * taken as it comes, or in quotation marks, as the draft of the header's standard has it. False
 * after having answered 400. */
bool http_request_read_least_index(struct http_request *request);
bool http_request_read_retry_key(struct http_request *request);
/* Parses a further piece of the body, or ends the request with 507 (http_body.c). */
void http_body_read(struct http_request *request, struct slice bytes);
/* Whether size more bytes fit in memory beside the body. If not, it ends the request with 507. */
bool http_body_may_allocate(struct http_request *request, size_t size);
/* Appends what a further piece of request->encoded means to request->decoded; false: it is no
 * base64. */
bool http_request_decode(struct http_request *request);
/* A string member of the body: empty when missing or null, false when it is no string. */
bool http_request_member(const struct http_request *request, const char *name, struct slice *text);
/* A boolean member of the body: false when missing or null; returns false when it is no boolean. */
bool http_request_flag(const struct http_request *request, const char *name, bool *flag);

/* ---- http_check.c: what HTTP lets pass and prudence does not ---- */

/* Each returns true, or false after having answered. */
bool http_check_protected_mode(struct http_request *request);
bool http_check_origin(struct http_request *request);

/* ---- http_origins.c: pages of other sites that may come ---- */

/* Whether a page of an origin that is named in http-origins sent it; sets *origin. */
bool http_origins_admit(const struct http_request *request, struct slice *origin);
/* Puts what the browser of such a page has to be told into the answer's headers. */
void http_origins_tell(struct http_request *request);
/* Whether its browser asks what the page may send (the preflight), */
bool http_origins_are_asked_for(const struct http_request *request);
/* and the answer to that. */
void http_origins_answer(struct http_request *request);

/* ---- http_auth.c ---- */

/* True when no password is set or the request carries it. False after an error was answered, or
 * with is_logging_in set: then the call is repeated when the request's session is touched. */
bool http_auth_check(struct http_request *request);
/* Whether its user has the right to a command; false after having answered. */
bool http_auth_check_right(struct http_request *request, enum command_id right);
/* Has the audit log say that a request was refused to its client. */
void http_note_refusal(const struct http_request *request, const char *reason);

/* ---- http_reply.c: each answers and destroys the request ---- */

/* Opens the reply's JSON object in server->scratch, and returns the writer for its members. */
struct jsonw http_reply_begin(struct http_request *request);
/* http_reply_begin, followed by "ok":false and "error":text. */
struct jsonw http_reply_begin_error(struct http_request *request, struct slice text);
/* Adds request->ignored and closes the object. It does not send or destroy anything. */
void http_reply_close_object(const struct http_request *request, struct jsonw *json);
/* Closes the object and sends it. */
void http_reply_end(struct http_request *request, struct jsonw *json, int status);
/* Sends the contents of server->scratch and a newline as the body. */
void http_reply_scratch(struct http_request *request, int status);
/* Sends content as the body; with status 304 its head alone. */
void http_reply_content(struct http_request *request, int status, struct slice content);
/* The pair for {"ok":true,"value":...}. request->value has been measured, and is sent in pieces.
 * The writer takes the members that follow the value. */
struct jsonw http_reply_begin_value(struct http_request *request);
void http_reply_end_value(struct http_request *request, struct jsonw *json);
/* {"ok":true}. */
void http_reply_ok(struct http_request *request);
/* {"ok":false,"error":text}; detail, if not NULL, says more in a member of its own. */
void http_reply_error(struct http_request *request, int status, const char *text);
void http_reply_detail(struct http_request *request, int status, const char *text,
                       const char *detail);
/* The same, with "leader" when one is known; for refusals that another node may not share. */
void http_reply_error_with_leader(struct http_request *request, int status, struct slice text);
/* An answer after which the connection is closed. */
void http_reply_and_close(struct http_request *request, int status, const char *text);
/* 413 for something over an option's value, which the answer and the log name. */
void http_reply_too_large(struct http_request *request, const char *text, const char *option,
                          uint64_t bytes_max);
/* Writes the head of an answer whose body follows. */
#define HTTP_BYTES_UNKNOWN UINT64_MAX
void http_reply_head(struct http_request *request, int status, uint64_t body_bytes);
/* A header of the answer, before it. Neither part has a line break in it. */
void http_reply_header(struct http_request *request, const char *name, const char *value);

/* ---- http_stream.c: an answer of any length, written for as long as there is something to say.
 * Its request waits, and with it what the client has sent behind it. ---- */

/* Writes the head; on_room follows. HEAD has its answer with that: returns false, and the request
 * is gone. */
bool http_stream_begin(struct http_request *request, int status, const struct http_stream *stream,
                       void *context);
/* Whether the client keeps up. Who has more to say, and waits for on_room if not, takes no more
 * memory than a part has. */
bool http_stream_has_room(const struct http_request *request);
/* May be called at any time of a turn. */
void http_stream_write(struct http_request *request, struct slice part);
/* That was all. Destroys the request. */
void http_stream_end(struct http_request *request);
/* Destroys the request and has the connection end, so that the client sees that something lacks. */
void http_stream_break(struct http_request *request);

/* ---- http_command.c ---- */

/* Opens a session and offers request->arguments; request->on_reply gets the reply. Where the
 * client asked to be redirected, that is the answer instead. */
void http_command_execute(struct http_request *request);
/* The session of a deferred request was touched. */
void http_command_serve(struct http_request *request);
/* The deadline of a deferred request has come. */
void http_command_expire(struct http_request *request);
/* The HTTP status that an error reply stands for: by its code, the first word. */
int http_command_status(struct slice error);
/* Answers with an error reply. */
void http_command_answer_error(struct http_request *request, struct slice error);
/* Whether a client may be sent to that plain HTTP address. A redirect never changes the scheme. */
bool http_command_can_redirect(const struct http_request *request, const char *http_address);
/* Ends a reply that has begun with status 307, and the URL of the same request at that address. */
void http_command_redirect(struct http_request *request, struct jsonw *json, const char *address);

/* ---- http_shards.c ---- */

/* Answers with a WRONGSHARD error, and with where the slot is. */
void http_shards_misdirected(struct http_request *request, struct slice error);
/* The fields of /status. An unsharded cluster has none. */
void http_shards_put_status(const struct http_server *server, struct jsonw *json);

/* ---- The routes ---- */

void http_data_put(struct http_request *request);
void http_data_get(struct http_request *request);
void http_data_delete(struct http_request *request);
void http_any_command(struct http_request *request);

/* Whether the path is one of the console's files, and to be answered with it. */
bool http_console_has(const struct http_request *request);
void http_console(struct http_request *request);
void http_openapi(struct http_request *request);
/* Advice for a browser that asked for an unknown path and may want the console; NULL: none. */
const char *http_console_hint(const struct http_request *request);

void http_history(struct http_request *request);
/* Records the node's load for /history; to be called once a second. */
void http_history_sample(struct http_server *server);

void http_memory(struct http_request *request);
void http_changes(struct http_request *request);
void http_backup(struct http_request *request);

void http_status_status(struct http_request *request);
void http_status_health(struct http_request *request);
void http_status_version(struct http_request *request);
void http_health_live(struct http_request *request);
void http_health_ready(struct http_request *request);
void http_metrics(struct http_request *request);
void http_shards_list(struct http_request *request);
void http_members_list(struct http_request *request);
void http_members_add(struct http_request *request);
void http_members_remove(struct http_request *request);
void http_members_promote(struct http_request *request);
void http_members_demote(struct http_request *request);

/* What a member is called in answers: its name, else what the peer says, else address, else id in
 * digits (into spare, of LIMIT_NODE_NAME_BYTES). */
const char *http_member_name(const struct http_server *server, const struct raft_member *member,
                             char *spare);
/* Writes the version that a member last reported, or null. name is as in base/jsonw.h. */
void http_member_put_version(const struct http_server *server, struct jsonw *json, const char *name,
                             uint64_t member);
/* Writes a member's zone and leader priority, unless they have their defaults. */
void http_member_put_placement(const struct http_server *server, struct jsonw *json,
                               uint64_t member);

#endif
