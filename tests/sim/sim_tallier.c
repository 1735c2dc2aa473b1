/* sim_tallier.c -- see sim_tallier.h. */
#include "sim/sim_tallier.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hash_slot.h"
#include "base/number.h"
#include "replica/call/calls.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

enum { COUNTERS = 3, MARKS = 32, NAME_BYTES = 32, PACE_MS = 24 };

static const char mark_script[] = "return {redis.call('get',KEYS[1]),redis.call('get',ARGV[1])}";

/* It ends at the first key that it lacks, so no pass finds a later one in advance. */
static const char rounds_script[] =
    "local first=redis.call('get',KEYS[1]) "
    "return {first,first and redis.call('get',ARGV[1]) and redis.call('get',ARGV[2])}";

/* ---- Keys ---- */

struct key {
    char name[NAME_BYTES];
    uint32_t slot;
    uint32_t shard; /* as far as the client's node knows */
};

static struct key key_of(const struct sim_asker *asker, const char *stem, uint32_t number)
{
    struct key key;
    (void)snprintf(key.name, sizeof(key.name), "%s%u%s", stem, number,
                   sim_asker_tag(asker, number));
    key.slot = hash_slot(slice_of_string(key.name));
    struct replica *replica = asker->line.client.node->replica;
    key.shard = calls_are_needed(replica) ? calls_find_owner(replica, key.slot) : SHARD_FIRST;
    return key;
}

/* Prefers a counter in the usual home, or one outside it. */
static struct key choose_counter(const struct sim_asker *asker, bool is_at_home)
{
    struct key key = key_of(asker, "tally", 0);
    for (uint32_t i = 1; i < COUNTERS && (key.shard == SHARD_FIRST) != is_at_home; i++) {
        key = key_of(asker, "tally", i);
    }
    return key;
}

/* Prefers a key in the counter's shard, but outside the slot that a script claims with it. */
static struct key choose_mark(const struct sim_asker *asker, const struct key *counter)
{
    struct key key = key_of(asker, "mark", 0);
    for (uint32_t i = 1; i < MARKS && (key.shard != counter->shard || key.slot == counter->slot);
         i++) {
        key = key_of(asker, "mark", i);
    }
    return key;
}

/* Prefers a counter that is alone in its shard, so that the last round takes a new lock. */
static uint32_t choose_last(const struct sim_asker *asker)
{
    const uint32_t shards[COUNTERS] = {key_of(asker, "tally", 0).shard,
                                       key_of(asker, "tally", 1).shard,
                                       key_of(asker, "tally", 2).shard};
    return shards[0] == shards[1] ? 2 : shards[0] == shards[2] ? 1 : 0;
}

/* ---- Asking ---- */

static void ask_witness(struct sim_tallier *tallier)
{
    struct sim_asker *asker = &tallier->asker;
    struct buf words = {0};
    if (tallier->reads_in_rounds) {
        const uint32_t first = choose_last(asker) + 1;
        buf_append_format(&words, "1");
        for (uint32_t i = 0; i < COUNTERS; i++) {
            const struct key counter = key_of(asker, "tally", (first + i) % COUNTERS);
            buf_append_format(&words, " %s", counter.name);
        }
    } else {
        const struct key counter = choose_counter(asker, false);
        const struct key mark = choose_mark(asker, &counter);
        buf_append_format(&words, "1 %s %s", counter.name, mark.name);
    }
    (void)sim_asker_eval(asker, !tallier->reads_in_rounds,
                         tallier->reads_in_rounds ? rounds_script : mark_script, buf_slice(&words));
    buf_deinit(&words);
}

static void ask_marker(struct sim_tallier *tallier)
{
    struct sim_asker *asker = &tallier->asker;
    const struct key counter = choose_counter(asker, tallier->unmarked == 0);
    if (tallier->unmarked == 0) {
        (void)sim_asker_say(asker, "GET %s", counter.name);
    } else {
        const struct key mark = choose_mark(asker, &counter);
        (void)sim_asker_say(asker, "SET %s %" PRIu64, mark.name, tallier->unmarked);
    }
}

static void ask(struct sim_asker *asker)
{
    struct sim_tallier *tallier = asker->context;
    if (tallier->role == SIM_TALLY_WITNESS) {
        ask_witness(tallier);
    } else if (tallier->role == SIM_TALLY_MARKER) {
        ask_marker(tallier);
    } else {
        (void)sim_asker_say(asker, "MULTI");
        for (uint32_t i = 0; i < COUNTERS; i++) {
            (void)sim_asker_say(asker, "INCR tally%u%s", i, sim_asker_tag(asker, i));
        }
        (void)sim_asker_say(asker, "EXEC");
    }
}

/* ---- Judging ---- */

/* A key that does not exist has 0. */
static uint64_t take_count(struct sim_asker *asker, struct slice *reply)
{
    const struct reply_element element = reply_take(reply);
    uint64_t count = 0;
    if (element.kind != REPLY_KIND_NULL && !number_parse_uint64(element.text, &count)) {
        sim_asker_fail(asker, "a counter is no number");
    }
    return count;
}

static void judge_witness(struct sim_tallier *tallier, struct slice reply)
{
    struct sim_asker *asker = &tallier->asker;
    if (reply_take(&reply).count != 2) {
        sim_asker_fail(asker, "a reply does not fit its script");
        return;
    }
    const uint64_t counter = take_count(asker, &reply);
    const uint64_t other = take_count(asker, &reply);
    if (other > counter || (tallier->reads_in_rounds && other != counter)) {
        sim_asker_fail(asker, "a script sees its keys at different times");
    }
}

static void judge(struct sim_asker *asker)
{
    struct sim_tallier *tallier = asker->context;
    const struct sim_answer *answer = &asker->answers[asker->answers_count - 1];
    struct slice reply = buf_slice(&answer->reply);
    if (answer->outcome != SIM_DONE) {
        return;
    }
    asker->writes++;
    if (tallier->role == SIM_TALLY_WITNESS) {
        judge_witness(tallier, reply);
        const struct lab_node *node = asker->line.client.node;
        if (tallier->reads_in_rounds && node == lab_leader(node->lab)) { /* only followers stall */
            sim_line_hang_up(&asker->line);
        }
    } else if (tallier->role == SIM_TALLY_MARKER) {
        tallier->unmarked = tallier->unmarked == 0 ? take_count(asker, &reply) : 0;
    }
}

void sim_tallier_init(struct sim_tallier *tallier, struct sim *sim, uint32_t number,
                      bool reads_in_rounds)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    sim_asker_init(&tallier->asker, sim, "tallier", &hooks, tallier);
    tallier->asker.line.client.is_plain = true;
    tallier->role = number < SIM_TALLY_ADDER ? (enum sim_tally_role)number : SIM_TALLY_ADDER;
    tallier->asker.pace_ms = tallier->role == SIM_TALLY_MARKER ? PACE_MS / 4 : PACE_MS;
    tallier->asker.is_patient = tallier->role == SIM_TALLY_WITNESS;
    tallier->reads_in_rounds = reads_in_rounds;
}
