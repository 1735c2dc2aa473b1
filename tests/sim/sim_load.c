/* sim_load.c -- see sim_load.h. */
#include "sim/sim_load.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/min_max.h"
#include "replica/members/health.h"
#include "sim/sim_line.h"

enum {
    LOAD_KEYS = 16,
    LOAD_WORDS_MAX = 10,
    LOAD_WORD_BYTES = 24,
    LOAD_VALUE_BYTES_MIN = 3000,
    LOAD_VALUE_BYTES_MAX = 6000,
    LOAD_PRODUCERS_MIN = 200,
    LOAD_WORKERS_MIN = 50,
    LOAD_RETRY_MS = 200,
};

/* A semicolon ends each command. The word @ stands for the value, and ! for the queue script. At
 * the end of a word, # stands for a random number, ? for a digit below 3, and $ for nothing. All
 * three add the run's salt. */
struct load_kind {
    const char *name;
    const char *job;
    const char *pop;    /* what workers repeat, or NULL */
    const char *finish; /* what a worker sends after it has got an element, or NULL */
};

static const struct load_kind load_kinds[] = {
    {"writes", .job = "SET key# @;GET key#;"},
    {"bulk pipelines", .job = "SET key# @;SET key# @;SET key# @;SET key# @;SET key# @;SET key# @;"},
    {"multi-key commands", .job = "MSET key# @ tag# 1;MGET tag# tag#;"},
    {"transactions", .job = "MULTI;INCR total$;SET key# @;EXEC;"},
    {"computed commands", .job = "SET key# @;SMOVE set# set# member;SADD set# member;"},
    {"queue scripts", .job = "EVAL ! 3 id$ wait$ marker$ @;"},
    {"pops", .job = "LPUSH queue? @;", .pop = "BRPOP queue0$ queue1$ queue2$ 1;"},
    {"moves", .job = "LPUSH inbox$ @;", .pop = "BLMOVE inbox$ active$ RIGHT LEFT 1;",
     .finish = "DEL active$;"},
    {"searches", .job = "HSET doc:# rank 1 body @;FT.SEARCH docs * NOCONTENT LIMIT 0 1;"},
};

static const char load_script[] = "local id = redis.call('INCR', KEYS[1]) % 16 "
                                  "redis.call('HSET', 'job' .. id, 'data', ARGV[1]) "
                                  "redis.call('LPUSH', KEYS[2], id) "
                                  "redis.call('LTRIM', KEYS[2], 0, 15) "
                                  "return redis.call('ZADD', KEYS[3], 0, 'wake')";

static uint64_t load_now_ms(const struct sim_load *load)
{
    return load->shards->labs[0]->now_ms;
}

static uint32_t load_below(struct sim_load *load, uint32_t bound)
{
    return (uint32_t)prng_below(&load->prng, bound);
}

/* ---- Replies ---- */

static void end_attempt(struct load_client *client)
{
    struct sim_load *load = client->load;
    client->awaited_count = 0;
    if (client->role == LOAD_BYSTANDER) {
        load->bystander_ms_max =
            max_u64(load->bystander_ms_max, load_now_ms(load) - client->sent_ms);
    }
    if (client->has_error || client->role == LOAD_BYSTANDER) {
        client->resume_ms = load_now_ms(load) + LOAD_RETRY_MS + load_below(load, LOAD_RETRY_MS);
    } else if (client->role == LOAD_PRODUCER) {
        client->stream->completed += client->stream->kind->pop == NULL;
        client->stream = NULL;
        client->jobs_count--;
        load->backlog--;
    }
}

static void note_load_error(struct load_client *client, struct slice text)
{
    client->has_error = true;
    client->load->errors++;
    (void)snprintf(client->load->last_error, LOAD_ERROR_BYTES, "%.*s", (int)text.size, text.bytes);
}

static void on_load_reply(struct lab_client *connection, struct slice reply)
{
    struct load_client *client = connection->context;
    client->load->replies++;
    if (reply.bytes[0] == '-') {
        client->load->unknowns += sim_line_begins(reply, "-UNKNOWN");
        note_load_error(client, slice_of(reply.bytes + 1, reply.size - 3));
    } else if (client->role == LOAD_WORKER) {
        client->has_element = reply.size > client->load->value_bytes;
        client->stream->completed += client->has_element;
    }
    if (--client->awaited_count == 0) {
        end_attempt(client);
    }
}

static void on_load_closed(struct lab_client *connection)
{
    struct load_client *client = connection->context;
    if (client->awaited_count > 0) {
        note_load_error(client, SLICE_LITERAL("the connection was closed"));
        end_attempt(client);
    }
}

/* ---- Requests ---- */

static struct slice expand_word(struct sim_load *load, struct slice word, char out[LOAD_WORD_BYTES])
{
    static const uint8_t value[LOAD_VALUE_BYTES_MAX];
    const char last = (char)word.bytes[word.size - 1];
    if (last == '@' || last == '!') {
        return last == '@' ? slice_of(value, load->value_bytes) : slice_of_string(load_script);
    }
    if (strchr("#?$", last) == NULL) {
        return word;
    }
    size_t size = word.size - 1;
    memcpy(out, word.bytes, size);
    if (last != '$') {
        out[size++] = "0123456789abcdef"[load_below(load, last == '#' ? LOAD_KEYS : 3)];
    }
    out[size++] = (char)('a' + load->salt);
    return slice_of(out, size);
}

static uint32_t count_character(const char *text, char character)
{
    uint32_t count = 0;
    for (; *text != '\0'; text++) {
        count += *text == character;
    }
    return count;
}

static void send_commands(struct load_client *client, const char *text)
{
    struct slice words[LOAD_WORDS_MAX];
    char expanded[LOAD_WORDS_MAX][LOAD_WORD_BYTES];
    client->has_error = false;
    client->sent_ms = load_now_ms(client->load);
    client->awaited_count = count_character(text, ';');
    for (uint32_t count = 0; *text != '\0';) {
        const size_t size = strcspn(text, " ;");
        words[count] = expand_word(client->load, slice_of(text, size), expanded[count]);
        count++;
        if (text[size] == ';') {
            lab_client_send(&client->connection, words, count);
            count = 0;
        }
        text += size + 1;
    }
}

static const char *next_commands(struct load_client *client)
{
    struct sim_load *load = client->load;
    if (client->role == LOAD_BYSTANDER) {
        return load_below(load, 2) == 0 ? "INCR visits#;" : "GET visits#;";
    }
    if (client->stream == NULL) {
        client->stream = &load->streams[load->started++ % load->streams_count];
    }
    const struct load_kind *kind = client->stream->kind;
    if (client->role == LOAD_PRODUCER) {
        return kind->job;
    }
    return client->has_element && kind->finish != NULL ? kind->finish : kind->pop;
}

static struct lab_node *draw_load_node(struct sim_load *load)
{
    struct lab *lab = load->shards->labs[load_below(load, load->shards->count)];
    return &lab->nodes[load_below(load, lab->nodes_count)];
}

static bool accepts_clients(const struct lab_node *node)
{
    return lab_is_live(node) && replica_is_ready_itself(node->replica);
}

/* As behind a load balancer, new connections go only to ready nodes. Clients return to their first
 * nodes, because the capacity was measured there. */
static bool connect_client(struct load_client *client)
{
    static const struct lab_client_hooks hooks = {.on_reply = on_load_reply,
                                                  .on_closed = on_load_closed};
    struct lab_client *connection = &client->connection;
    if (connection->session != NULL &&
        (connection->node == client->home || !accepts_clients(client->home))) {
        return true;
    }
    struct lab_node *node =
        accepts_clients(client->home) ? client->home : draw_load_node(client->load);
    if (accepts_clients(node)) {
        lab_client_reopen(connection, node, &hooks);
    }
    return connection->session != NULL;
}

void sim_load_act(struct sim_load *load)
{
    const uint64_t now_ms = load_now_ms(load);
    for (uint32_t i = 0; i < load->clients_count; i++) {
        struct load_client *client = &load->clients[i];
        if (client->jobs_count > 0 && client->awaited_count == 0 && client->resume_ms <= now_ms &&
            connect_client(client)) {
            send_commands(client, next_commands(client));
        }
    }
}

void sim_load_add_job(struct sim_load *load)
{
    load->clients[load_below(load, load->producers_count)].jobs_count++;
    load->backlog++;
}

/* ---- Setup and statistics ---- */

static void add_clients(struct sim_load *load, uint32_t count, struct load_client model)
{
    ASSERT(load->clients_count + count <= LOAD_CLIENTS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct load_client *client = &load->clients[load->clients_count++];
        *client = model;
        client->load = load;
        client->home = model.home != NULL ? model.home : draw_load_node(load);
        client->jobs_count = model.role != LOAD_PRODUCER;
        client->connection.context = client;
        client->connection.is_plain = true;
    }
}

void sim_load_init(struct sim_load *load, struct lab_shards *shards, uint64_t seed)
{
    const uint32_t kinds_count = sizeof(load_kinds) / sizeof(load_kinds[0]);
    memset(load, 0, sizeof(*load));
    load->shards = shards;
    prng_init(&load->prng, seed);
    load->salt = load_below(load, 26);
    load->value_bytes =
        LOAD_VALUE_BYTES_MIN + load_below(load, LOAD_VALUE_BYTES_MAX - LOAD_VALUE_BYTES_MIN);
    load->producers_count = LOAD_PRODUCERS_MIN + load_below(load, LOAD_PRODUCERS_MIN);
    struct lab_node *home = load_below(load, 2) == 0 ? draw_load_node(load) : NULL;
    add_clients(load, load->producers_count,
                (struct load_client){.home = home, .role = LOAD_PRODUCER});
    add_clients(load, 1, (struct load_client){.home = home, .role = LOAD_BYSTANDER});
    load->streams_count = 1 + load_below(load, 2) * (1 + load_below(load, LOAD_STREAMS_MAX - 1));
    uint32_t kind = load_below(load, kinds_count);
    for (uint32_t i = 0; i < load->streams_count; i++) {
        struct load_stream *stream = &load->streams[i];
        stream->kind = &load_kinds[kind % kinds_count];
        kind += 1 + load_below(load, (kinds_count - 1) / (LOAD_STREAMS_MAX - 1));
        if (stream->kind->pop != NULL) {
            add_clients(load, LOAD_WORKERS_MIN + load_below(load, 2 * LOAD_WORKERS_MIN),
                        (struct load_client){.home = home, .role = LOAD_WORKER, .stream = stream});
        }
    }
}

void sim_load_deinit(struct sim_load *load)
{
    for (uint32_t i = 0; i < load->clients_count; i++) {
        lab_client_deinit(&load->clients[i].connection);
    }
}

uint64_t sim_load_job_bytes(const struct sim_load *load)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < load->streams_count; i++) {
        bytes += count_character(load->streams[i].kind->job, '@') * load->value_bytes /
                 load->streams_count;
    }
    return bytes;
}

uint64_t sim_load_take_completed(struct sim_load *load)
{
    uint64_t lowest = UINT64_MAX;
    for (uint32_t i = 0; i < load->streams_count; i++) {
        lowest = min_u64(lowest, load->streams[i].completed);
        load->streams[i].completed = 0;
    }
    return lowest * load->streams_count;
}

uint64_t sim_load_longest_wait_ms(const struct sim_load *load)
{
    uint64_t oldest_ms = load_now_ms(load);
    for (uint32_t i = 0; i < load->clients_count; i++) {
        if (load->clients[i].awaited_count > 0) {
            oldest_ms = min_u64(oldest_ms, load->clients[i].sent_ms);
        }
    }
    return load_now_ms(load) - oldest_ms;
}

void sim_load_describe(const struct sim_load *load, struct buf *out)
{
    buf_append_format(out, "%u clients with ", load->clients_count);
    for (uint32_t i = 0; i < load->streams_count; i++) {
        buf_append_format(out, "%s%s", i == 0 ? "" : " and ", load->streams[i].kind->name);
    }
}
