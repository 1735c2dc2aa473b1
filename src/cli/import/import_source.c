/* import_source.c -- see import_source.h. */
#include "cli/import/import_source.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/number.h"
#include "cli/import/import_pipeline.h"

enum {
    ANSWER_SECONDS = 5,
    SILENCE_MS = 60000, /* a server that forks for long still sends line breaks */
    TELL_MS = 1000,
    RETRY_MS = 250,
    PIECE_BYTES = 256 * 1024,
    PIECES_MAX = 64, /* at once: the cluster is waiting */
    MARK_BYTES = 40, /* behind data whose size was not known in advance */
    LINE_BYTES = 512,
    OFFER_MS = 2000, /* the server's child process waits while its data is not read */
    FULL_SYNCS_MAX = 10,
    FULL_SYNCS_BREAK_MS = 600000, /* after this long without a full sync, counting starts again */
};

typedef unsigned long long u64;

/* What the server made of our question. */
enum answer {
    ANSWER_ALL,
    ANSWER_GOES_ON,
    ANSWER_LATER, /* it is there, and cannot yet */
    ANSWER_NONE,
    ANSWER_REFUSED,
};

const char import_resharded[] = "slots of its cluster have moved or are moving";

enum ctl_exit import_source_complain(const struct import_source *source, const char *error)
{
    static const char tls_remedy[] = "if it uses TLS, use a rediss:// address; it may also need a "
                                     "client certificate (--cert and --key)";
    static const struct {
        const char *error;
        const char *remedy;
    } remedies[] = {
        {"WRONGPASS", "put the password in the address: redis://user:password@host:port"},
        {"NOAUTH", "put the password in the address: redis://user:password@host:port"},
        {"NOPERM", "the user needs the ACL permissions ~* +psync +replconf +ping +info +client "
                   "+select +@read"},
        {"ERR unknown command", "hosted servers and Sentinels do not accept replicas; import from "
                                "the master, or ask its operator for a dump.rdb and import that"},
        {"it is a Sentinel",
         "import from the master; SENTINEL GET-MASTER-ADDR-BY-NAME returns its address"},
        {"it is a node", "use -h and -p for the target cluster, and the redis:// address for the "
                         "server to migrate from"},
        {"it is a replica", "a pause does not stop its master's writes, so import from the master "
                            "to cut over"},
        {"Sentinel monitors", "a pause would trigger a failover, and clients would write to the "
                              "promoted replica. Before the cut-over, run SENTINEL REMOVE NAME on "
                              "every Sentinel, or stop them all"},
        {"too many full syncs", "raise its repl-backlog-size and its client-output-buffer-limit "
                                "for replicas, and check the link. If keys move between its "
                                "databases, import all databases"},
        {"MOVED",
         "it redirects its clients. Import from the leader of a Quorum cluster, and do not "
         "reshard a Redis Cluster during the import"},
        {import_resharded, "let the resharding end (redis-cli --cluster check shows open slots), "
                           "and import again with --force"},
        {"it has keys in slots", "let a resharding end, or run redis-cli --cluster fix, and import "
                                 "again with --force"},
        {"another node has replaced", "the import cannot follow a failover. When the cluster is "
                                      "stable, import again with --force"},
        {"its slot map", "the user needs the ACL permission +cluster|nodes. To import only this "
                         "node, add --single-node"},
        {"some of its cluster's", "run redis-cli --cluster fix. To import only this node, add "
                                  "--single-node"},
        {"TLS connection failed",
         "pass the server's CA certificate with --cacert, or use redis:// to connect without TLS"},
        {"Connection reset", tls_remedy},
        {"Server closed", tls_remedy},
        {"Broken pipe", tls_remedy},
        {"", "check that it is running and that the address is correct"},
    };
    size_t i = 0;
    while (strncmp(error, remedies[i].error, strlen(remedies[i].error)) != 0) {
        i++;
    }
    import_report_end_line(source->report);
    (void)fprintf(stderr, "quorumctl: the source, %s:%d: %s; %s\n", source->node.host,
                  source->node.port, error, remedies[i].remedy);
    return CTL_NO;
}

/* ---- Bytes ---- */

static void disconnect(struct import_source *source)
{
    redisFree(source->context);
    source->context = NULL;
    source->is_offered = false;
    buf_clear(&source->line);
}

int import_source_descriptor(void *context)
{
    struct import_source *source = context;
    return source->context == NULL || source->needs_full_sync ? -1 : source->context->fd;
}

/* Appends what comes next, waiting for it; false: nothing does any more. */
static bool receive(struct import_source *source, struct buf *out)
{
    struct pollfd one = {.fd = source->context->fd, .events = POLLIN};
    int step_ms = source->meanwhile == NULL ? SILENCE_MS : TELL_MS;
    int ready = 0;
    for (int waited_ms = 0; ready == 0 && waited_ms < SILENCE_MS; waited_ms += step_ms) {
        if (source->meanwhile != NULL) {
            source->meanwhile(source->meanwhile_context);
        }
        ready = poll(&one, 1, step_ms);
    }
    ssize_t got =
        ready <= 0 && !(ready < 0 && errno == EINTR)
            ? 0
            : recv(source->context->fd, buf_reserve(out, PIECE_BYTES), PIECE_BYTES, MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
        return false;
    }
    buf_commit(out, got > 0 ? (size_t)got : 0);
    return true;
}

/* Reads a line that is not empty; false: none comes. */
static bool read_line(struct import_source *source, char out[LINE_BYTES])
{
    for (;;) {
        struct slice all = buf_slice(&source->line);
        const uint8_t *end = all.size == 0 ? NULL : memchr(all.bytes, '\n', all.size);
        if (end == NULL && (all.size >= LINE_BYTES || !receive(source, &source->line))) {
            return false;
        }
        if (end != NULL) {
            size_t size = (size_t)(end - all.bytes);
            (void)snprintf(out, LINE_BYTES, "%.*s", (int)size, (const char *)all.bytes);
            out[strcspn(out, "\r")] = '\0';
            buf_consume(&source->line, size + 1);
            if (out[0] != '\0') {
                return true;
            }
        }
    }
}

/* A few words, which fit into the socket's buffer. */
static void say(struct import_source *source, const char *name, const char *first,
                const char *second)
{
    char text[LINE_BYTES];
    int size = snprintf(text, sizeof(text), "*3\r\n$%zu\r\n%s\r\n$%zu\r\n%s\r\n$%zu\r\n%s\r\n",
                        strlen(name), name, strlen(first), first, strlen(second), second);
    if (size > 0 && (size_t)size < sizeof(text)) {
        (void)send(source->context->fd, text, (size_t)size, MSG_NOSIGNAL);
    }
}

void import_source_tell(struct import_source *source)
{
    char number[NUMBER_INT64_BYTES + 1];
    number[number_format_uint64(source->applied, number)] = '\0';
    if (source->context != NULL && !source->needs_full_sync) {
        say(source, "REPLCONF", "ACK", number);
    }
    source->told_ms = import_now_ms();
}

/* ---- The question ---- */

bool import_source_has_history(const struct import_source *source,
                               const struct import_position *position)
{
    return strcmp(source->history, position->history) == 0;
}

bool import_source_is_refusal(const char *error)
{
    static const char *const refusals[] = {"WRONGPASS", "NOAUTH", "DENIED", "ERR", NULL};
    return import_error_is_one_of(error, refusals) && !import_error_is_temporary(error);
}

/* Reads "FULLRESYNC history number" or "CONTINUE [history]". The position of a full sync is only an
 * offer: the cluster has nothing of it yet. */
static enum answer read_answer(struct import_source *source, const char *line)
{
    char history[IMPORT_HISTORY_BYTES] = "";
    u64 number = 0;
    if (sscanf(line, "+FULLRESYNC %63s %llu", source->offer.history, &number) == 2) {
        source->offer.offset = number;
        source->is_offered = true;
        source->needs_full_sync = true;
        return ANSWER_ALL;
    }
    if (strncmp(line, "+CONTINUE", 9) == 0) {
        if (sscanf(line, "+CONTINUE %63s", history) == 1) {
            (void)snprintf(source->history, sizeof(source->history), "%s", history);
        }
        return ANSWER_GOES_ON;
    }
    return import_error_is_temporary(line + 1) ? ANSWER_LATER : ANSWER_REFUSED;
}

/* Sends one REPLCONF, which an older server may not know. False: see error. */
static bool configure(struct import_source *source, int count, const char **words, char *error)
{
    redisReply *reply = ctl_call(source->context, ANSWER_SECONDS, count, words, error);
    freeReplyObject(reply);
    return reply != NULL || strncmp(error, "ERR Unrecognized", 16) == 0;
}

/* Connects and asks to continue after what was received, or for all data. error is that of a
 * refusal, or why there is no answer yet. */
static enum answer ask(struct import_source *source, bool wants_all, char error[CTL_ERROR_BYTES])
{
    static const char *can[] = {"REPLCONF", "capa", "eof", "capa", "psync2"};
    /* Valkey 9 sends hashes whose fields expire only to replicas of its own version. */
    static const char *version[] = {"REPLCONF", "version", "9.0.0"};
    char next[NUMBER_INT64_BYTES + 1];
    char line[LINE_BYTES];
    disconnect(source);
    source->context = ctl_connect(&source->node, error, CTL_ERROR_BYTES);
    if (source->context == NULL || !configure(source, 5, can, error) ||
        !configure(source, 3, version, error)) {
        bool is_refused =
            source->context == NULL ? import_source_is_refusal(error) : source->context->err == 0;
        disconnect(source);
        return import_error_is_temporary(error) ? ANSWER_LATER
               : is_refused                     ? ANSWER_REFUSED
                                                : ANSWER_NONE;
    }
    next[number_format_uint64(source->received + 1, next)] = '\0';
    say(source, "PSYNC", wants_all ? "?" : source->history, wants_all ? "-1" : next);
    if (!read_line(source, line)) {
        (void)snprintf(error, CTL_ERROR_BYTES, "it closed the connection");
        disconnect(source);
        return ANSWER_NONE;
    }
    enum answer answer = read_answer(source, line);
    source->heard_ms = import_now_ms();
    if (answer == ANSWER_LATER || answer == ANSWER_REFUSED) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%.200s", line + 1);
        disconnect(source);
    }
    return answer;
}

/* ---- All data ---- */

/* Keeps the last bytes of what has come. */
static void note_end(char end[MARK_BYTES], struct slice bytes)
{
    size_t size = bytes.size < MARK_BYTES ? bytes.size : MARK_BYTES;
    memmove(end, end + size, MARK_BYTES - size);
    memcpy(end + MARK_BYTES - size, bytes.bytes + bytes.size - size, size);
}

/* Receives the data behind "$SIZE" or "$EOF:MARK", which ends in the same mark. */
static bool receive_data(struct import_source *source, struct import_spool *dump,
                         const char *header)
{
    uint64_t size = 0;
    char end[MARK_BYTES] = "";
    const char *mark = strncmp(header, "$EOF:", 5) == 0 ? header + 5 : NULL;
    if (mark == NULL ? header[0] != '$' || !number_parse_uint64(slice_of_string(header + 1), &size)
                     : strlen(mark) != MARK_BYTES) {
        return false;
    }
    import_report_begin(source->report, source->fetched_before);
    for (bool is_over = false; !is_over;) {
        if (buf_size(&source->line) == 0 && !receive(source, &source->line)) {
            return false;
        }
        struct slice all = buf_slice(&source->line);
        uint64_t left = size - dump->to;
        all.size = mark != NULL || all.size < left ? all.size : (size_t)left;
        if (all.size > 0) {
            note_end(end, all);
        }
        if (!import_spool_put(dump, all)) {
            source->has_failed = true;
            return false;
        }
        buf_consume(&source->line, all.size);
        import_report_progress(source->report, "received", source->fetched_before + dump->to,
                               source->is_one_of_several ? 0 : size);
        is_over = mark == NULL ? dump->to == size : memcmp(end, mark, MARK_BYTES) == 0;
    }
    dump->to -= mark == NULL ? 0 : MARK_BYTES;
    return true;
}

/* Asks until it is answered: a server may be loading, or wait for its own. One that was there
 * before may be on its way back. */
static enum ctl_exit ask_for_all(struct import_source *source)
{
    char error[CTL_ERROR_BYTES] = "";
    int64_t end_ms = import_now_ms() + SILENCE_MS;
    bool was_there = source->offer.history[0] != '\0';
    enum answer answer = ask(source, true, error);
    while ((answer == ANSWER_LATER || (answer == ANSWER_NONE && was_there)) &&
           import_now_ms() < end_ms) {
        (void)poll(NULL, 0, RETRY_MS);
        answer = ask(source, true, error);
    }
    return answer == ANSWER_ALL ? CTL_OK : import_source_complain(source, error);
}

enum ctl_exit import_source_fetch(struct import_source *source, struct import_spool *dump,
                                  uint64_t *offset)
{
    char header[LINE_BYTES];
    if (import_now_ms() - source->synced_ms > FULL_SYNCS_BREAK_MS) {
        source->full_syncs = 0;
    }
    import_spool_clear(&source->changes);
    source->needs_full_sync = true;
    source->applied = 0;
    while (source->needs_full_sync) {
        if (++source->full_syncs > FULL_SYNCS_MAX) {
            return import_source_complain(source, "too many full syncs in a row were needed");
        }
        if (!source->is_offered && ask_for_all(source) != CTL_OK) {
            return CTL_NO;
        }
        source->is_offered = false;
        import_spool_clear(dump);
        source->needs_full_sync = !read_line(source, header) || !receive_data(source, dump, header);
        if (source->has_failed) {
            return CTL_FAILED;
        }
        if (source->needs_full_sync) {
            import_report_say(source->report, "The full sync was interrupted; trying again.");
        }
    }
    (void)snprintf(source->history, sizeof(source->history), "%s", source->offer.history);
    source->received = source->offer.offset;
    source->synced_ms = import_now_ms();
    source->heard_ms = source->synced_ms;
    *offset = source->received;
    import_source_tell(source); /* some send the changes only then */
    import_source_serve(source);
    return CTL_OK;
}

/* ---- The changes ---- */

static void connect_again(struct import_source *source)
{
    char error[CTL_ERROR_BYTES] = "";
    source->tried_ms = import_now_ms();
    switch (ask(source, false, error)) {
    case ANSWER_GOES_ON:
        import_report_say(source->report,
                          "Reconnected to the source; replication resumes where it stopped.");
        import_source_tell(source);
        return;
    case ANSWER_REFUSED:
        source->has_failed = true;
        (void)import_source_complain(source, error);
        return;
    case ANSWER_ALL: /* see needs_full_sync */
    case ANSWER_LATER:
    case ANSWER_NONE:
        return;
    }
}

/* Takes what there is without waiting for more. */
static void take_changes(struct import_source *source)
{
    struct buf *bytes = &source->line; /* what came behind the answer is a part of them */
    for (int i = 0; i < PIECES_MAX; i++) {
        source->received += buf_size(bytes);
        bool is_kept = import_spool_put(&source->changes, buf_slice(bytes));
        buf_clear(bytes);
        if (!is_kept) {
            source->has_failed = true;
            disconnect(source);
            return;
        }
        ssize_t got =
            recv(source->context->fd, buf_reserve(bytes, PIECE_BYTES), PIECE_BYTES, MSG_DONTWAIT);
        /* The server sends PING regularly, so a silent link is broken. */
        if (got < 0 && (errno == EAGAIN || errno == EINTR) &&
            import_now_ms() - source->heard_ms < SILENCE_MS) {
            return;
        }
        if (got <= 0) {
            import_report_say(source->report,
                              "The connection to the source was lost; trying again.");
            disconnect(source);
            return;
        }
        buf_commit(bytes, (size_t)got);
        source->heard_ms = import_now_ms();
    }
}

void import_source_serve(void *context)
{
    struct import_source *source = context;
    int64_t now_ms = import_now_ms();
    if (source->is_offered && now_ms - source->heard_ms >= OFFER_MS) {
        disconnect(source);
    }
    if (source->needs_full_sync || source->has_failed) {
        return;
    }
    if (source->context == NULL && now_ms - source->tried_ms >= RETRY_MS) {
        connect_again(source);
    }
    if (source->context != NULL && !source->needs_full_sync) {
        take_changes(source);
    }
    if (source->context != NULL && now_ms - source->told_ms >= TELL_MS) {
        import_source_tell(source);
    }
}

void import_source_abandon(struct import_source *source)
{
    if (!source->is_offered) {
        disconnect(source);
    }
    source->needs_full_sync = true;
}

void import_source_close(struct import_source *source)
{
    disconnect(source);
    buf_deinit(&source->line);
}
