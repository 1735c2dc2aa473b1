/* bare_majority.c -- the least that three members do for their clients, without any server:
 *
 *     bare-majority PORT                      reads: a word to another member and back
 *     bare-majority PORT DIRECTORY            writes: their bytes to the others, and into files
 *     bare-majority PORT DIRECTORY follower   the same, with clients at one that does not lead
 *     bare-majority PORT DIRECTORY saves      each byte also goes to a second file, as it has to
 *                                             where the log is not to grow for ever
 *
 * What Quorum is measured against where it is slower than a lone Redis: the same hops between
 * processes, the same bytes and the same flushes, once for all clients that wait at that time. The
 * third member gets what has gathered every 10 ms, and nobody waits for it. There is no checksum
 * and no keyspace: commands are only counted, and each is answered with +OK, which
 * is enough for redis-benchmark.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    /* Written round and round, as a WAL that is used again. */
    FILE_BYTES = 16 * 1024 * 1024,
    PAGE_BYTES = 4096,
    BATCH_BYTES_MAX = 4 * 1024 * 1024,
    READ_BYTES = 128 * 1024,
    CLIENTS_MAX = 1000,
    THIRD_DELAY_MS = 10,
    ANSWERS_MAX = READ_BYTES / 8,
};

static const char answer[] = "+OK\r\n";

static void fail(const char *what)
{
    perror(what);
    exit(1);
}

/* ---- A member's file ---- */

struct log {
    int file;  /* -1: nothing is written */
    int saved; /* -1: nothing is written a second time */
    off_t offset;
};

static bool saves;

/* The file has its full size before it is measured. */
static struct log open_log(const char *directory, const char *name)
{
    static const char zeros[PAGE_BYTES];
    struct log log = {.file = -1, .saved = -1, .offset = 0};
    if (directory == NULL) {
        return log;
    }
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    log.file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    for (int i = 0; i < FILE_BYTES / PAGE_BYTES; i++) {
        if (write(log.file, zeros, sizeof(zeros)) != sizeof(zeros)) {
            fail(path);
        }
    }
    if (fsync(log.file) != 0) {
        fail(path);
    }
    (void)snprintf(path, sizeof(path), "%s/%s.saved", directory, name);
    if (saves && (log.saved = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) < 0) {
        fail(path);
    }
    return log;
}

/* What goes from one member to another: its size, then so many bytes. */
struct batch {
    uint32_t size;
    char bytes[2 * BATCH_BYTES_MAX];
};

static void flush_batch(struct log *log, const struct batch *batch)
{
    if (log->file < 0) {
        return;
    }
    bool is_full = log->offset + batch->size > FILE_BYTES;
    if (log->saved >= 0 && ((is_full && fdatasync(log->saved) != 0) ||
                            write(log->saved, batch->bytes, batch->size) != (ssize_t)batch->size)) {
        fail("bare-majority: cannot save");
    }
    log->offset = is_full ? 0 : log->offset;
    if (pwrite(log->file, batch->bytes, batch->size, log->offset) != (ssize_t)batch->size ||
        fdatasync(log->file) != 0) {
        fail("bare-majority: cannot write");
    }
    log->offset += batch->size;
}

/* ---- Between members ---- */

static void send_all(int link, const void *bytes, size_t size)
{
    if (send(link, bytes, size, MSG_NOSIGNAL) != (ssize_t)size) {
        fail("bare-majority: another member is gone");
    }
}

static void send_batch(int link, const struct batch *batch)
{
    send_all(link, batch, sizeof(batch->size) + batch->size);
}

static void receive_all(int link, void *bytes, size_t size)
{
    if (size > 0 && recv(link, bytes, size, MSG_WAITALL) != (ssize_t)size) {
        exit(0); /* whoever serves the clients has ended */
    }
}

static void receive_batch(int link, struct batch *batch)
{
    receive_all(link, &batch->size, sizeof(batch->size));
    receive_all(link, batch->bytes, batch->size);
}

static void send_word(int link)
{
    send_all(link, "", 1);
}

static void await_word(int link)
{
    char word;
    receive_all(link, &word, 1);
}

static int listen_at(uint16_t port, struct sockaddr_in *address)
{
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int one = 1;
    socklen_t size = sizeof(*address);
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
    address->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
        bind(listener, (struct sockaddr *)address, size) != 0 ||
        listen(listener, CLIENTS_MAX) != 0 ||
        getsockname(listener, (struct sockaddr *)address, &size) != 0) {
        fail("bare-majority: cannot listen");
    }
    return listener;
}

static int without_delay(int descriptor)
{
    int one = 1;
    if (descriptor < 0 ||
        setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)) != 0) {
        fail("bare-majority: no connection");
    }
    return descriptor;
}

/* Starts a process that does nothing else; returns the link to it. */
static int start_member(void (*work)(int link, const char *directory), const char *directory)
{
    struct sockaddr_in between;
    int meeting = listen_at(0, &between);
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        work(without_delay(accept(meeting, NULL, NULL)), directory);
    }
    int link = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (pid < 0 || connect(link, (struct sockaddr *)&between, sizeof(between)) != 0) {
        fail("bare-majority: no further process");
    }
    (void)close(meeting);
    return without_delay(link);
}

/* ---- The members ---- */

static struct batch batch;   /* of this turn */
static struct batch delayed; /* for the third */

static void be_third(int link, const char *directory)
{
    struct log log = open_log(directory, "third");
    for (;;) {
        receive_batch(link, &batch);
        flush_batch(&log, &batch);
    }
}

static void pass_to_third(int link)
{
    static int64_t due_ms;
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t now_ms = now.tv_sec * 1000 + now.tv_nsec / 1000000;
    memcpy(delayed.bytes + delayed.size, batch.bytes, batch.size);
    delayed.size += batch.size;
    if (delayed.size > 0 && (now_ms >= due_ms || delayed.size >= BATCH_BYTES_MAX)) {
        send_batch(link, &delayed);
        delayed.size = 0;
        due_ms = now_ms + THIRD_DELAY_MS;
    }
}

static void be_follower(int link, const char *directory)
{
    struct log log = open_log(directory, "follower");
    for (;;) {
        receive_batch(link, &batch);
        flush_batch(&log, &batch);
        send_word(link);
    }
}

/* A leader without clients: gives a follower's batch its place, and says when it is committed. */
static void be_leader(int link, const char *directory)
{
    int third = start_member(be_third, directory);
    struct log log = open_log(directory, "leader");
    for (;;) {
        receive_batch(link, &batch);
        send_word(link);
        flush_batch(&log, &batch);
        await_word(link);
        send_word(link);
        pass_to_third(third);
    }
}

/* ---- Whoever serves the clients ---- */

/* Where a client is in what it sends. */
struct client {
    long skipped; /* bytes of an argument that are still to come, with its line end */
    long number;  /* of the line that is being read */
    char kind;    /* its first byte; 0: none has come */
    long arguments;
    int commands; /* whole ones that are not answered */
};

static void count_commands(struct client *client, const char *at, const char *end)
{
    while (at < end) {
        if (client->skipped > 0) {
            long some = end - at < client->skipped ? end - at : client->skipped;
            at += some;
            client->skipped -= some;
            client->commands += client->skipped == 0 && --client->arguments == 0;
            continue;
        }
        char byte = *at++;
        if (client->kind == 0) {
            client->kind = byte;
            client->number = 0;
        } else if (byte == '\n') {
            client->arguments = client->kind == '*' ? client->number : client->arguments;
            client->skipped = client->kind == '$' ? client->number + 2 : 0;
            client->kind = 0;
        } else if (byte != '\r') {
            client->number = client->number * 10 + (byte - '0');
        }
    }
}

struct front {
    int poller;
    int listener;
    bool leads;
    int other; /* the member that makes a majority with this one */
    int third; /* -1: it is the other's */
    struct log log;
    struct client clients[CLIENTS_MAX]; /* by descriptor */
};

static void watch(const struct front *front, int descriptor)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
    if (descriptor >= CLIENTS_MAX ||
        epoll_ctl(front->poller, EPOLL_CTL_ADD, descriptor, &event) != 0) {
        fail("bare-majority: too many clients");
    }
}

/* Takes what has come from clients; returns how many wait for an answer, the first of events. */
static int take_requests(struct front *front, struct epoll_event *events)
{
    int count = epoll_wait(front->poller, events, CLIENTS_MAX, -1);
    int waiting = 0;
    for (int i = 0; i < count && batch.size + READ_BYTES <= BATCH_BYTES_MAX; i++) {
        int descriptor = events[i].data.fd;
        if (descriptor == front->listener) {
            watch(front, without_delay(accept(descriptor, NULL, NULL)));
            continue;
        }
        struct client *client = &front->clients[descriptor];
        char *at = batch.bytes + batch.size;
        ssize_t got = recv(descriptor, at, READ_BYTES, 0);
        if (got <= 0) {
            *client = (struct client){0};
            (void)close(descriptor);
            continue;
        }
        count_commands(client, at, at + got);
        batch.size += front->log.file < 0 ? 0 : (uint32_t)got;
        if (client->commands > 0) {
            events[waiting++].data.fd = descriptor;
        }
    }
    return waiting;
}

static void agree(struct front *front)
{
    send_batch(front->other, &batch);
    if (!front->leads) {
        await_word(front->other);
    }
    flush_batch(&front->log, &batch);
    if (!front->leads) {
        send_word(front->other);
    }
    await_word(front->other);
}

static void serve(struct front *front)
{
    static struct epoll_event events[CLIENTS_MAX];
    static char answers[ANSWERS_MAX][sizeof(answer) - 1];
    for (int i = 0; i < ANSWERS_MAX; i++) {
        memcpy(answers[i], answer, sizeof(answers[i]));
    }
    watch(front, front->listener);
    for (;;) {
        int waiting = take_requests(front, events);
        if (waiting == 0 && batch.size + READ_BYTES <= BATCH_BYTES_MAX) {
            continue;
        }
        agree(front);
        for (int i = 0; i < waiting; i++) {
            struct client *client = &front->clients[events[i].data.fd];
            (void)send(events[i].data.fd, answers, (size_t)client->commands * sizeof(answers[0]),
                       MSG_NOSIGNAL);
            client->commands = 0;
        }
        if (front->leads) {
            pass_to_third(front->third);
        }
        batch.size = 0;
    }
}

int main(int argc, char **argv)
{
    static struct front front;
    if (argc < 2 || argc > 4) {
        (void)fprintf(stderr, "usage: bare-majority PORT [DIRECTORY [follower|saves]]\n");
        return 2;
    }
    const char *directory = argc > 2 ? argv[2] : NULL;
    struct sockaddr_in clients;
    saves = argc == 4 && strcmp(argv[3], "saves") == 0;
    front.leads = argc < 4 || saves;
    front.other = start_member(front.leads ? be_follower : be_leader, directory);
    front.third = front.leads ? start_member(be_third, directory) : -1;
    front.log = open_log(directory, "front");
    front.poller = epoll_create1(EPOLL_CLOEXEC);
    front.listener = listen_at((uint16_t)strtoul(argv[1], NULL, 10), &clients);
    serve(&front);
    return 0;
}
