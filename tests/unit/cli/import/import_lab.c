/* import_lab.c -- see import_lab.h. */
#include "unit/cli/import/import_lab.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/ctl_commands.h"

enum { RULES_MAX = 32, CLIENTS_MAX = 16, WORD_BYTES_MAX = 100, COMMANDS_MAX = 30000 };
/* Places among the descriptors that the thread polls. */
enum { STOP, CLUSTER_LISTENER, SOURCE_LISTENER, FIRST_CLIENT };

struct client {
    enum import_side side;
    redisReader *reader;
    long database;
    bool is_in_transaction;
    bool is_aborted;
    struct buf queued; /* the replies for EXEC */
    int queued_count;
};

struct import_lab import_lab;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static struct nodes {
    pthread_t thread;
    struct pollfd polled[CLIENTS_MAX];
    struct client clients[CLIENTS_MAX];
    struct import_rule rules[RULES_MAX];
    int matches[RULES_MAX];
    size_t rules_count;
    struct buf logs[BOTH];
    int commands;
    int link; /* the place of the replica; 0: none */
    size_t offset;
    const char *dump;
    const char *info;
} nodes;

static const int signals[] = {SIGINT, SIGTERM, SIGPIPE};

static struct {
    int stop;
    int down;
    int input;
    int directory;
    char path[64];
    struct sigaction actions[COUNT_OF(signals)];
} saved;

static const struct import_rule usual[] = {
    ON(CLUSTER, "CONFIG GET...", "[]"),
    ON(CLUSTER, "INFO...", "$raft_nodes:1|"),
    ON(CLUSTER, "QUORUM SHARDS", "-ERR unknown subcommand"),
    ON(CLUSTER, "QUORUM...", ":1"),
    ON(CLUSTER, "DBSIZE", ":0"),
    ON(CLUSTER, "GET MARKER", "nil"),
    ON(SOURCE, "PSYNC ? -1", "FULL"),
    ON(SOURCE, "PSYNC...", "+CONTINUE"),
    ON(SOURCE, "PUBSUB...", "[channel :0]"),
    ON(SOURCE, "PEXPIRETIME", "-ERR wrong number of arguments"),
    ON(SOURCE, "HPEXPIRETIME", "-ERR unknown command"),
    ON(BOTH, "SCAN...", "[0 []]"),
    ON(BOTH, "FUNCTION LIST...", "[]"),
    ON(BOTH, "TYPE...", "+string"),
    ON(BOTH, "PEXPIRETIME...", ":-1"),
    ON(BOTH, "EXISTS...", ":1"),
    ON(BOTH, "STRLEN...", ":1"),
    ON(BOTH, "GETRANGE...", "v"),
};

static void require(bool is_true)
{
    if (!is_true) {
        abort();
    }
}

/* ---- Notation ---- */

static void put_plain(struct buf *out, const char *at, const char *end)
{
    for (; at < end; at++) {
        if (*at == '{') {
            size_t size = strtoul(at + 1, NULL, 10);
            memset(buf_reserve(out, size), 'x', size);
            buf_commit(out, size);
            at += strcspn(at, "}");
        } else if (*at == '|') {
            buf_append(out, "\r\n", 2);
        } else {
            buf_append_byte(out, *at == '~' ? 0 : (uint8_t)*at);
        }
    }
}

static void put_bulk(struct buf *out, const char *at, size_t size)
{
    struct buf word = {0};
    put_plain(&word, at, at + size);
    buf_append_format(out, "$%zu\r\n", buf_size(&word));
    buf_append_slice(out, buf_slice(&word));
    buf_append(out, "\r\n", 2);
    buf_deinit(&word);
}

/* Returns the text after the value. */
static const char *put_value(struct buf *out, const char *at)
{
    size_t size = strcspn(at, " ]>");
    if (*at == '[' || *at == '<') {
        struct buf items = {0};
        int count = 0;
        for (at++; *at != ']' && *at != '>'; count++) {
            at = put_value(&items, at + (*at == ' '));
        }
        buf_append_format(out, "*%d\r\n", count);
        buf_append_slice(out, buf_slice(&items));
        buf_deinit(&items);
        return at + 1;
    }
    if (*at == ':') {
        buf_append_format(out, "%.*s\r\n", (int)size, at);
    } else if (unit_begins(at, "nil")) {
        buf_append_format(out, "$-1\r\n");
    } else {
        put_bulk(out, at, size);
    }
    return at + size;
}

void import_lab_put(struct buf *out, const char *bytes)
{
    while (*bytes != '\0') {
        const char *end = bytes + strcspn(bytes, "<");
        put_plain(out, bytes, end);
        bytes = *end == '<' ? put_value(out, end) : end;
    }
}

struct slice import_lab_bytes(const char *bytes)
{
    static struct buf all;
    buf_clear(&all);
    import_lab_put(&all, bytes);
    return buf_slice(&all);
}

static void put_reply(struct buf *out, const char *reply)
{
    if (*reply == '+' || *reply == '-') {
        buf_append_format(out, "%s\r\n", reply);
    } else if (*reply == '$') {
        put_bulk(out, reply + 1, strlen(reply + 1));
    } else if (*reply == '=') {
        import_lab_put(out, reply + 1);
    } else if (strcmp(reply, "FULL") == 0) {
        buf_append_format(out, "+FULLRESYNC one %zu\r\n", nodes.offset);
        put_bulk(out, nodes.dump, strlen(nodes.dump));
        buf_truncate(out, buf_size(out) - 2);
    } else {
        (void)put_value(out, reply);
    }
}

/* Writes "database> words" with a NUL. */
static void describe(struct buf *out, long database, const redisReply *command)
{
    bool is_count = false;
    buf_append_format(out, "%ld>", database);
    for (size_t i = 0; i < command->elements; i++) {
        const char *word = command->element[i]->str;
        size_t size = (size_t)command->element[i]->len;
        bool is_plain = size <= WORD_BYTES_MAX;
        for (size_t k = 0; k < size && is_plain; k++) {
            is_plain = isprint((uint8_t)word[k]) || word[k] == '\n';
        }
        if (is_count) {
            buf_append_format(out, " n");
            is_count = false;
        } else if (unit_begins(word, "quorumctl:import:")) {
            buf_append_format(out, strstr(word, ":parts") != NULL ? " TEMPORARY" : " MARKER");
            is_count = strcmp(command->element[0]->str, "SET") == 0;
        } else if (is_plain) {
            buf_append_format(out, " %s", word);
        } else {
            buf_append_format(out, " {%zu}", size);
        }
    }
    buf_append_byte(out, '\0');
}

/* ---- The nodes ---- */

static void send_all(int place, struct buf *bytes)
{
    (void)send(nodes.polled[place].fd, buf_slice(bytes).bytes, buf_size(bytes), MSG_NOSIGNAL);
    buf_deinit(bytes);
}

static void close_client(int place)
{
    (void)close(nodes.polled[place].fd);
    nodes.polled[place].fd = -1;
    redisReaderFree(nodes.clients[place].reader);
    buf_deinit(&nodes.clients[place].queued);
    nodes.link = nodes.link == place ? 0 : nodes.link;
}

static void apply_effects(const struct import_rule *rule)
{
    struct buf changes = {0};
    fake_clock_advance(rule->takes_ms);
    if (rule->breaks_link && nodes.link != 0) {
        close_client(nodes.link);
    }
    import_lab_put(&changes, rule->changes == NULL ? "" : rule->changes);
    nodes.offset += buf_size(&changes);
    if (nodes.link != 0) {
        send_all(nodes.link, &changes);
    }
    buf_deinit(&changes);
    if (rule->interrupts) {
        (void)raise(SIGINT);
    }
}

static bool matches(const struct import_rule *rule, enum import_side side, const char *text)
{
    const char *words = strchr(text, ' ') + 1;
    return (rule->side & side) != 0 &&
           unit_text_matches(isdigit((uint8_t)rule->command[0]) ? text : words, rule->command);
}

static const char *find_reply(enum import_side side, const char *text)
{
    static char info[512];
    for (size_t i = 0; i < nodes.rules_count; i++) {
        const struct import_rule *rule = &nodes.rules[i];
        int number = matches(rule, side, text) ? ++nodes.matches[i] - rule->skip : 0;
        if (number > 0 && (rule->times == 0 || number <= rule->times)) {
            apply_effects(rule);
            if (rule->reply != NULL) {
                return rule->reply;
            }
        }
    }
    for (size_t i = 0; i < COUNT_OF(usual); i++) {
        if (matches(&usual[i], side, text)) {
            return usual[i].reply;
        }
    }
    (void)snprintf(info, sizeof(info), "$master_replid:one|master_repl_offset:%zu|%s", nodes.offset,
                   nodes.info);
    return strstr(text, "> INFO") != NULL ? info : "+OK";
}

static void answer(struct client *client, const char *words, const char *reply, struct buf *out)
{
    bool is_exec = strcmp(words, "EXEC") == 0;
    bool is_ok = strcmp(reply, "+OK") == 0;
    if (is_exec && is_ok && client->is_aborted) {
        put_reply(out, "-EXECABORT Transaction discarded");
    } else if (is_exec && is_ok) {
        buf_append_format(out, "*%d\r\n", client->queued_count);
        buf_append_slice(out, buf_slice(&client->queued));
    } else if (!client->is_in_transaction || is_exec || strcmp(words, "DISCARD") == 0) {
        put_reply(out, reply);
    } else {
        bool is_refused = *reply == '-' && !unit_begins(reply, "-WRONGTYPE");
        client->is_aborted |= is_refused;
        client->queued_count++;
        put_reply(&client->queued, reply);
        put_reply(out, is_refused ? reply : "+QUEUED");
        return;
    }
    client->is_in_transaction = strcmp(words, "MULTI") == 0 && is_ok;
    client->is_aborted = false;
    client->queued_count = 0;
    buf_clear(&client->queued);
}

/* Returns false if the connection is to be closed. */
static bool take_command(int place, const redisReply *command, struct buf *out)
{
    struct client *client = &nodes.clients[place];
    struct buf described = {0};
    describe(&described, client->database, command);
    const char *text = (const char *)buf_slice(&described).bytes;
    const char *words = strchr(text, ' ') + 1;
    const char *reply = "=";
    require(++nodes.commands < COMMANDS_MAX);
    if (!unit_begins(words, "REPLCONF ACK")) {
        buf_append_format(&nodes.logs[client->side], "%s;", words);
        reply = find_reply(client->side, text);
    }
    if (unit_begins(words, "SELECT ")) {
        client->database = strtol(command->element[1]->str, NULL, 10);
    }
    nodes.link = unit_begins(words, "PSYNC") ? place : nodes.link;
    bool stays = strcmp(reply, "CLOSE") != 0;
    if (stays) {
        answer(client, words, reply, out);
    }
    buf_deinit(&described);
    return stays && !unit_text_matches(reply, "=...CLOSE");
}

static void serve_client(int place)
{
    char bytes[16384];
    struct buf out = {0};
    void *command = NULL;
    redisReader *reader = nodes.clients[place].reader;
    ssize_t size = read(nodes.polled[place].fd, bytes, sizeof(bytes));
    bool stays = size > 0 && redisReaderFeed(reader, bytes, (size_t)size) == REDIS_OK;
    while (stays && redisReaderGetReply(reader, &command) == REDIS_OK && command != NULL) {
        stays = take_command(place, command, &out);
        freeReplyObject(command);
    }
    send_all(place, &out);
    if (!stays) {
        close_client(place);
    }
}

static void accept_client(int listener)
{
    int place = FIRST_CLIENT;
    while (nodes.polled[place].fd >= 0) {
        require(++place < CLIENTS_MAX);
    }
    nodes.polled[place].fd = accept(nodes.polled[listener].fd, NULL, NULL);
    (void)setsockopt(nodes.polled[place].fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    nodes.clients[place] = (struct client){.side = listener == SOURCE_LISTENER ? SOURCE : CLUSTER,
                                           .reader = redisReaderCreate()};
}

static void *serve(void *context)
{
    while (poll(nodes.polled, CLIENTS_MAX, -1) < 0 || nodes.polled[STOP].revents == 0) {
        (void)pthread_mutex_lock(&lock);
        for (int place = CLIENTS_MAX - 1; place > STOP; place--) {
            if (nodes.polled[place].fd >= 0 && nodes.polled[place].revents != 0) {
                (place >= FIRST_CLIENT ? serve_client : accept_client)(place);
            }
        }
        (void)pthread_mutex_unlock(&lock);
    }
    return context;
}

/* ---- The lab ---- */

static int open_port(struct ctl_target *node, bool listens)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    require(bind(descriptor, (struct sockaddr *)&address, size) == 0 &&
            getsockname(descriptor, (struct sockaddr *)&address, &size) == 0 &&
            (!listens || listen(descriptor, CLIENTS_MAX) == 0));
    *node = (struct ctl_target){.host = "127.0.0.1", .port = ntohs(address.sin_port)};
    return descriptor;
}

void import_lab_pipe(const char *bytes)
{
    int ends[2];
    struct slice all = import_lab_bytes(bytes);
    require(pipe(ends) == 0 && dup2(ends[0], STDIN_FILENO) == STDIN_FILENO &&
            (all.size == 0 || write(ends[1], all.bytes, all.size) == (ssize_t)all.size));
    (void)close(ends[0]);
    (void)close(ends[1]);
}

void import_lab_begin(void)
{
    int ends[2];
    struct import_live *live = &import_lab.live;
    struct import_feed *feed = &import_lab.feed;
    saved.input = dup(STDIN_FILENO);
    import_lab_pipe("");
    saved.directory = open(".", O_RDONLY | O_CLOEXEC);
    (void)snprintf(saved.path, sizeof(saved.path), "/tmp/quorum-import-XXXXXX");
    require(mkdtemp(saved.path) != NULL && chdir(saved.path) == 0 && pipe(ends) == 0);
    for (size_t i = 0; i < COUNT_OF(signals); i++) {
        (void)sigaction(signals[i], NULL, &saved.actions[i]);
    }
    (void)signal(SIGPIPE, SIG_IGN);
    *feed =
        (struct import_feed){.source.report = &import_lab.report, .control.source = &feed->source};
    *live =
        (struct import_live){.feeds = feed,
                             .feeds_count = 1,
                             .target = {.node = &import_lab.cluster, .report = &import_lab.report}};
    nodes = (struct nodes){.offset = 100, .dump = DUMP(""), .info = ""};
    for (int place = 0; place < CLIENTS_MAX; place++) {
        nodes.polled[place] = (struct pollfd){.fd = -1, .events = POLLIN};
    }
    saved.stop = ends[1];
    saved.down = open_port(&import_lab.down, false);
    nodes.polled[STOP].fd = ends[0];
    nodes.polled[CLUSTER_LISTENER].fd = open_port(&import_lab.cluster, true);
    nodes.polled[SOURCE_LISTENER].fd = open_port(&feed->source.node, true);
    require(import_spool_open(&feed->dump) && import_spool_open(&feed->source.changes) &&
            pthread_create(&nodes.thread, NULL, serve, NULL) == 0);
    fake_clock_start();
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

void import_lab_end(void)
{
    struct import_live *live = &import_lab.live;
    struct import_feed *feed = &import_lab.feed;
    import_control_close(&feed->control);
    import_source_close(&feed->source);
    live->target.is_paused = false;
    live->target.has_marker = false;
    import_target_close(&live->target);
    import_stream_end(&feed->stream);
    import_spool_close(&feed->dump);
    import_spool_close(&feed->source.changes);
    buf_deinit(&feed->pending);
    import_report_clear(&import_lab.report);
    fake_clock_stop();
    (void)close(saved.stop);
    require(pthread_join(nodes.thread, NULL) == 0);
    for (int place = 0; place < CLIENTS_MAX; place++) {
        if (place < FIRST_CLIENT) {
            (void)close(nodes.polled[place].fd);
        } else if (nodes.polled[place].fd >= 0) {
            close_client(place);
        }
    }
    buf_deinit(&nodes.logs[CLUSTER]);
    buf_deinit(&nodes.logs[SOURCE]);
    for (size_t i = 0; i < COUNT_OF(signals); i++) {
        (void)sigaction(signals[i], &saved.actions[i], NULL);
    }
    require(fchdir(saved.directory) == 0 &&
            nftw(saved.path, remove_entry, 4, FTW_DEPTH | FTW_PHYS) == 0);
    (void)dup2(saved.input, STDIN_FILENO);
    (void)close(saved.input);
    (void)close(saved.directory);
    (void)close(saved.down);
}

void import_lab_add(const struct import_rule *rules, size_t count)
{
    (void)pthread_mutex_lock(&lock);
    for (size_t i = 0; i < count; i++) {
        require(nodes.rules_count < RULES_MAX);
        nodes.rules[nodes.rules_count] = rules[i];
        nodes.rules_count += rules[i].command != NULL;
    }
    (void)pthread_mutex_unlock(&lock);
}

void import_lab_set_source(const char *dump, const char *info)
{
    (void)pthread_mutex_lock(&lock);
    nodes.dump = dump;
    nodes.info = info;
    (void)pthread_mutex_unlock(&lock);
}

const char *import_lab_log(enum import_side side)
{
    (void)pthread_mutex_lock(&lock);
    const char *text = unit_text_take(&nodes.logs[side]);
    (void)pthread_mutex_unlock(&lock);
    return text;
}

void import_lab_write(const char *path, const char *bytes)
{
    struct slice all = import_lab_bytes(bytes);
    FILE *file = fopen(path, "we");
    require(file != NULL && (all.size == 0 || fwrite(all.bytes, all.size, 1, file) == 1) &&
            fclose(file) == 0);
}

/* Returns the other lines, which are valid until the next call. */
static const char *take_memory_lines(const char *errors)
{
    static struct buf others;
    char *lines = import_lab.memory_lines;
    size_t used = 0;
    lines[0] = '\0';
    buf_clear(&others);
    for (size_t size; *errors != '\0'; errors += size) {
        size = strcspn(errors, "\n");
        size += errors[size] == '\n';
        if (strncmp(errors, "memory: ", 8) == 0) {
            require(used + size < sizeof(import_lab.memory_lines));
            memcpy(lines + used, errors, size);
            used += size;
            lines[used] = '\0';
        } else {
            buf_append(&others, errors, size);
        }
    }
    buf_append_byte(&others, '\0');
    return (const char *)buf_slice(&others).bytes;
}

enum ctl_exit import_lab_run(const char *arguments, struct unit_printed *printed)
{
    static struct ctl_options options;
    char line[512];
    char error[CTL_ERROR_BYTES];
    const char *words[16];
    int count = 0;
    (void)snprintf(line, sizeof(line), "%s -h 127.0.0.1 -p %d", arguments, import_lab.cluster.port);
    for (char *rest = line; rest != NULL;) {
        words[count++] = strsep(&rest, " ");
    }
    require(ctl_options_parse(&ctl_command_import, count, words, &options, error));
    options.target.password = NULL; /* it may have come from the environment */
    unit_capture_begin();
    enum ctl_exit status = ctl_command_import.run(&options);
    *printed = unit_capture_end();
    printed->errors = take_memory_lines(printed->errors);
    return status;
}

void import_lab_in_child(void (*check)(const void *row), const void *row)
{
    int status = -1;
    (void)fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        unsigned failures = CU_get_number_of_failures();
        check(row);
        _exit(CU_get_number_of_failures() != failures);
    }
    CU_ASSERT(waitpid(child, &status, 0) == child && status == 0);
}
