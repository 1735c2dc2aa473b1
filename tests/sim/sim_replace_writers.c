/* sim_replace_writers.c -- the clients of sim_replace.h, and the check of their writes. */
#include "sim/sim_replace.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/forward/forward_internal.h"
#include "replica/call/calls_internal.h"
#include "replica/replica_internal.h"
#include "sim/lab_excuse.h"

#define TTL "999999999"
#define SCRIPT                                                                                     \
    "local\tt={}for\ti,k\tin\tipairs(KEYS)do\tredis.call('RPUSH',k,ARGV[1])"                       \
    "redis.call('PEXPIRE',k," TTL ")t[i]=redis.call('PEXPIRETIME',k)end\treturn(t)"

enum {
    WORDS_BYTES = 256,
    READ_MS = 2000,
    ROUNDING_MS = 2,
};

static uint32_t claim_of_tag(uint32_t tag)
{
    const char name[] = {'t', (char)('0' + tag)};
    return claim_of_key(slice_of(name, sizeof(name)));
}

uint32_t replace_tag_slot(uint32_t tag)
{
    return claim_slot(claim_of_tag(tag));
}

static bool begins(struct slice reply, const char *text)
{
    return reply.size >= strlen(text) && memcmp(reply.bytes, text, strlen(text)) == 0;
}

/* The wall clocks agree, but a new leader continues from a late message, and catches up slowly. */
void replace_writers_note_clock(struct replace_writers *writers, const struct replica *replica)
{
    if (replica->status.role == RAFT_LEADER) {
        const int64_t skew_ms = llabs(log_clock_estimate(&replica->clock, replica->now_ms) -
                                      keyspace_epoch(replica->keyspace) - replica->wall_ms);
        writers->skew_ms = skew_ms > writers->skew_ms ? skew_ms : writers->skew_ms;
    }
}

/* Both lists have got the same TTL, and the reply ends with their expiry times. */
static void check_times(struct lab *lab, struct slice reply, int64_t skew_ms)
{
    long long times_ms[2] = {0, 0};
    for (size_t at = 0; at < reply.size; at++) {
        if (reply.bytes[at] == ':') {
            times_ms[0] = times_ms[1];
            times_ms[1] = strtoll((const char *)reply.bytes + at + 1, NULL, 10);
        }
    }
    const long long apart_ms = llabs(times_ms[0] - times_ms[1]);
    if (apart_ms > ROUNDING_MS &&
        !lab_excuse(EXCUSE_CLOCK_SKEW, apart_ms <= skew_ms + ROUNDING_MS)) {
        lab_fail(lab, "the shares of a transaction have run %lld ms apart", apart_ms);
    }
}

static void on_reply(struct lab_client *client, struct slice reply)
{
    struct replace_writer *writer = (struct replace_writer *)client;
    const struct replace_writers *writers = client->context;
    struct replace_write *write = &writers->writes[writer->write];
    if (--writer->replies > 0) {
        return;
    }
    write->answered_ms = client->node->lab->now_ms;
    if (begins(reply, "-CLUSTERDOWN") || begins(reply, "-TRYAGAIN") ||
        begins(reply, "-EXECABORT") || begins(reply, "*-1")) {
        write->outcome = WRITE_REFUSED;
    } else if (!begins(reply, "-")) {
        write->outcome = WRITE_DONE;
        if (begins(reply, "*")) {
            check_times(client->node->lab, reply, writers->skew_ms);
        }
    } else if (!begins(reply, "-UNKNOWN")) {
        lab_fail(client->node->lab, "a write is answered %.*s", (int)reply.size,
                 (const char *)reply.bytes);
    }
}

static void say(struct replace_writer *writer, const char *words)
{
    writer->replies++;
    lab_client_say(&writer->client, words);
}

/* A transaction takes shared locks. After WATCH it takes exclusive ones, and so does a script. */
static void send_write(struct replace_writer *writer, const uint8_t tags[2], uint64_t form)
{
    char words[WORDS_BYTES];
    if (tags[0] == tags[1]) {
        (void)snprintf(words, sizeof(words), "RPUSH t%u %u", tags[0], writer->write);
        say(writer, words);
    } else if (form == 0) {
        (void)snprintf(words, sizeof(words), "EVAL " SCRIPT " 2 t%u t%u %u", tags[0], tags[1],
                       writer->write);
        say(writer, words);
    } else {
        if (form == 1) {
            (void)snprintf(words, sizeof(words), "WATCH {t%u}absent", tags[0]);
            say(writer, words);
        }
        say(writer, "MULTI");
        for (uint32_t i = 0; i < 2; i++) {
            (void)snprintf(words, sizeof(words), "RPUSH t%u %u", tags[i], writer->write);
            say(writer, words);
            (void)snprintf(words, sizeof(words), "PEXPIRE t%u " TTL, tags[i]);
            say(writer, words);
        }
        for (uint32_t i = 0; i < 2; i++) {
            (void)snprintf(words, sizeof(words), "PEXPIRETIME t%u", tags[i]);
            say(writer, words);
        }
        say(writer, "EXEC");
    }
}

void replace_writers_act(struct replace_writers *writers, struct lab_node *node)
{
    struct replace_writer *writer = &writers->writers[prng_below(writers->prng, REPLACE_WRITERS)];
    if (writer->client.session == NULL) {
        writer->client.is_plain = true;
        lab_client_reopen(&writer->client, node, &(struct lab_client_hooks){.on_reply = on_reply});
        writer->client.context = writers;
        writer->replies = 0;
    }
    if (writer->replies > 0) {
        return;
    }
    writers->writes =
        mem_grow(writers->writes, writers->count, &writers->capacity, sizeof(*writers->writes));
    struct replace_write *write = &writers->writes[writers->count];
    *write = (struct replace_write){.sent_ms = node->lab->now_ms};
    write->tags[0] = (uint8_t)prng_below(writers->prng, REPLACE_TAGS);
    write->tags[1] = (uint8_t)prng_below(writers->prng, REPLACE_TAGS);
    writer->write = writers->count++;
    const uint64_t form = prng_below(writers->prng, 4);
    write->is_shared = form >= 2;
    send_write(writer, write->tags, form);
}

void replace_writers_leave(struct replace_writers *writers, const struct lab *lab)
{
    for (uint32_t i = 0; i < REPLACE_WRITERS; i++) {
        struct lab_client *client = &writers->writers[i].client;
        if (client->session != NULL && client->node->lab == lab) {
            lab_client_close(client);
        }
    }
}

bool replace_writers_are_idle(const struct replace_writers *writers)
{
    bool is_idle = true;
    for (uint32_t i = 0; i < REPLACE_WRITERS; i++) {
        is_idle &= writers->writers[i].client.session == NULL || writers->writers[i].replies == 0;
    }
    return is_idle;
}

void replace_writers_deinit(struct replace_writers *writers)
{
    for (uint32_t i = 0; i < REPLACE_WRITERS; i++) {
        lab_client_deinit(&writers->writers[i].client);
    }
    mem_free(writers->writes);
}

/* ---- Lost decisions ---- */

void replace_writers_note_decisions(struct replace_writers *writers)
{
    for (uint32_t i = 0; i < REPLACE_WRITERS; i++) {
        const struct session *session = writers->writers[i].client.session;
        const struct run *run =
            session == NULL || session->forwarding == NULL ? NULL : session->forwarding->run;
        if (run != NULL && run->phase == PHASE_GUEST && run->lent.passed_count > 0) {
            run = run->lent.group.host;
        }
        if (run != NULL && run->form == RUN_LOCKED && run->phase == PHASE_FINISH) {
            struct replace_write *write = &writers->writes[writers->writers[i].write];
            write->decision = (struct call_name){run->origin, calls_number(run->decision)};
            write->home = run->shares[0]->shard;
        }
    }
}

static bool awaits_lost_decision(const struct lock *lock, const struct replace_write *write,
                                 const struct lab_replace *replace)
{
    if (write->home != replace->shard || lock->call.shard != replace->shard ||
        lock->call.decision != write->decision.number ||
        !call_origin_equals(&lock->record.name.origin, &write->decision.origin)) {
        return false;
    }
    uint8_t key[CALL_ROW_KEY_BYTES];
    struct state_row row = {.slot = STATE_ROW_LIBRARY_SLOT,
                            .key = call_row_key(CALL_ROW_DECISION, &write->decision, key)};
    return replace->saved == NULL || !lab_image_find(&replace->saved->image, &row);
}

void replace_writers_note_undecided(struct replace_writers *writers, const struct replica *survivor,
                                    const struct lab_replace *replace)
{
    for (const struct call_record *record = NULL;
         (record = call_table_next(&survivor->calls->locks.table, record)) != NULL;) {
        const struct lock *lock = (const struct lock *)record;
        for (uint32_t i = 0; i < writers->count; i++) {
            struct replace_write *write = &writers->writes[i];
            for (uint32_t n = 0; n < 2 && awaits_lost_decision(lock, write, replace); n++) {
                const bool is_locked = locks_include(survivor, lock, claim_of_tag(write->tags[n]));
                write->undecided_tags |= (uint32_t)is_locked << write->tags[n];
            }
        }
    }
}

/* ---- In the end ---- */

/* Sets the tag's bit for each write in its list. */
static void read_list(const struct replace_writers *writers, struct lab_client *reader,
                      uint32_t tag, uint8_t *found)
{
    char words[WORDS_BYTES];
    struct lab *lab = reader->node->lab;
    (void)snprintf(words, sizeof(words), "LRANGE t%u 0 -1", tag);
    const uint32_t before = reader->replies_count;
    lab_client_say(reader, words);
    for (uint32_t ms = 0; reader->replies_count == before && ms < READ_MS; ms++) {
        lab_run_for(lab, 1);
    }
    const char *reply = lab_client_hear(reader, 0);
    if (reply[0] != '*') {
        lab_fail(lab, "after the replacement, %s is answered '%s'", words, reply);
    }
    for (const char *at = strchr(reply, '$'); at != NULL; at = strchr(at + 1, '$')) {
        const unsigned long number = strtoul(strchr(at, '\n') + 1, NULL, 10);
        if (number >= writers->count || (found[number] >> tag & 1) != 0) {
            lab_fail(lab, "t%u has write %lu twice, or it was never sent", tag, number);
            return;
        }
        found[number] |= (uint8_t)(1u << tag);
    }
}

void replace_writers_check(const struct replace_writers *writers, struct lab_node *node,
                           const struct replace_promise promises[REPLACE_TAGS], bool is_whole,
                           uint64_t undecided_count)
{
    struct lab_client reader = {.is_plain = true};
    uint8_t *found = mem_alloc_zeroed(writers->count + 1, 1);
    lab_client_reopen(&reader, node, NULL);
    for (uint32_t tag = 0; tag < REPLACE_TAGS; tag++) {
        read_list(writers, &reader, tag, found);
    }
    for (uint32_t i = 0; i < writers->count && node->lab->failures == 0; i++) {
        const struct replace_write *write = &writers->writes[i];
        const uint32_t all = 1u << write->tags[0] | 1u << write->tags[1];
        const bool has_survived = write->sent_ms > promises[write->tags[0]].survivor_since_ms &&
                                  write->sent_ms > promises[write->tags[1]].survivor_since_ms;
        uint32_t needed =
            (is_whole || (write->is_shared && has_survived)) && found[i] != 0 ? all : 0;
        for (uint32_t n = 0; n < 2 && write->outcome == WRITE_DONE; n++) {
            const struct replace_promise *promise = &promises[write->tags[n]];
            if (write->answered_ms < promise->answered_before_ms ||
                write->sent_ms > promise->sent_after_ms) {
                needed |= 1u << write->tags[n];
            }
        }
        if (!is_whole && undecided_count > 0 &&
            lab_excuse(EXCUSE_LOST_DECISION,
                       (needed & write->undecided_tags & ~(uint32_t)found[i]) != 0)) {
            needed &= ~write->undecided_tags;
        }
        const uint32_t allowed = write->outcome == WRITE_REFUSED ? 0 : all;
        if ((needed & ~(uint32_t)found[i]) != 0 || (found[i] & ~allowed) != 0) {
            lab_fail(node->lab, "write %u to t%u and t%u has outcome %d, and is in the lists %#x",
                     i, write->tags[0], write->tags[1], (int)write->outcome, found[i]);
        }
    }
    mem_free(found);
    lab_client_deinit(&reader);
}
