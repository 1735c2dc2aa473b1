/* run_compute.c -- commands whose shares follow from a look at their locked keys.
 *
 * Each shard answers some reads once its lock is granted (command/across/across.h).
 */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "base/number.h"
#include "client/forward/run_pop.h"
#include "client/forward/run_sweep.h"
#include "command/across/across.h"
#include "command/command_slots.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

struct computing {
    struct run *run;
    const struct command_arguments *arguments;
};

/* The tape notes the share, because the map may change meanwhile. */
static void look(void *context, const struct slice *words, uint32_t count)
{
    const struct computing *computing = context;
    struct run *run = computing->run;
    struct share *share = run_claim(run, words[1]);
    run_put_piece(run, &share->looks, &(struct piece){computing->arguments, words, count});
    buf_append_byte(&run->tape, (uint8_t)(run->positions[share->shard] - 1));
}

/* The share that has answered the look at that position. */
static struct share *share_of(const struct run *run, size_t position)
{
    return run->shares[run->tape.bytes[position]];
}

static struct slice seen(void *context, uint32_t position)
{
    const struct computing *computing = context;
    return reply_take_whole(&share_of(computing->run, position)->replies);
}

static void write_to(void *context, uint32_t position, const struct slice *words, uint32_t count)
{
    const struct computing *computing = context;
    struct run *run = computing->run;
    run->is_unmetered = true;
    run_put_piece(run, &share_of(run, position)->commands,
                  &(struct piece){computing->arguments, words, count});
}

static void reply_with(void *context, struct slice reply)
{
    const struct computing *computing = context;
    buf_append_slice(run_begin_reply(computing->run).out, reply);
}

static struct slice add_piece(void *context, uint32_t position, const struct slice *words,
                              uint32_t count)
{
    const struct computing *computing = context;
    struct run *run = computing->run;
    if (run_steps_count(run) == 0) {
        (void)run_add_step(run, MERGE_STREAMS);
    }
    run_add_piece(run, share_of(run, position),
                  &(struct piece){computing->arguments, words, count});
    return slice_of(NULL, 0);
}

static struct across_host host_of(struct computing *computing)
{
    enum { FRAME_BYTES = 1024 * 1024 };
    return (struct across_host){
        computing, look, seen, write_to, reply_with, add_piece, CALL_BYTES_MAX - FRAME_BYTES};
}

/* ---- Pops from the first key that has elements ---- */

static void pop_from(const struct computing *computing, struct share *share,
                     const struct command_context *given, uint32_t position, uint32_t end)
{
    const struct across_layout keys = across_layout_of(given);
    struct slice *words = run_words(computing->run, given->arguments_count);
    const uint32_t count = across_cut(given, &keys, position, end, words);
    char digits[NUMBER_INT64_BYTES];
    if (keys.first > 1) { /* The number of keys precedes them. */
        words[keys.first - 1] = slice_of(digits, number_format_uint64(end - position, digits));
    }
    (void)run_add_step(computing->run, MERGE_FIRST);
    run_add_piece(computing->run, share, &(struct piece){computing->arguments, words, count});
}

/* A blocking pop has to run in the decision, whose answer alone then tells what was popped, even
 * after UNKNOWN (blocking/blocked_return.c). Returns the position of the key that is expected to
 * have elements, whose shard is the home. */
static uint32_t expected_position(const struct run *run, const struct command *command)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    return (command->flags & COMMAND_FLAG_BLOCKING) == 0 ? 0 : tries->pop_position;
}

/* A busy queue usually has elements at the first keys, and one shard needs no locks. */
static void plan_pop(struct computing *computing, const struct command_context *given)
{
    struct run *run = computing->run;
    const struct across_layout keys = across_layout_of(given);
    const struct slice *names = given->arguments + keys.first;
    const enum pop_plan plan = run_pop_choose(run->session);
    if (plan == POP_FIRST) {
        run->form = RUN_DIRECT;
        run->strategy = STRATEGY_FIRST_POP;
        struct share *share = run_claim(run, names[0]);
        uint32_t end = 1;
        while (end < keys.count &&
               calls_find_owner(run->replica, hash_slot(names[end])) == share->shard) {
            (void)run_claim(run, names[end++]);
        }
        pop_from(computing, share, given, 0, end);
        return;
    }
    if (plan == POP_SWEEP) {
        run->strategy = STRATEGY_SWEEP;
        run_tries(run)->pop_position = 0;
    }
    struct slice expected = names[expected_position(run, given->command)];
    (void)run_share(run, calls_find_owner(run->replica, hash_slot(expected)));
    for (uint32_t i = 0; i < keys.count; i++) {
        look(computing, (const struct slice[]){SLICE_LITERAL("type"), names[i]}, 2);
    }
}

bool run_is_first_key_empty(struct run *run)
{
    if (!reply_is_null(buf_slice(&run->reply))) {
        return false;
    }
    run_tries(run)->has_tried_first = true;
    run_tries(run)->pop_position = 1;
    run_tries(run)->needs_locks = false; /* An element that a poll has seen may be gone by now. */
    return true;
}

static void compute_pop(struct computing *computing, const struct command_context *given)
{
    struct run *run = computing->run;
    const uint32_t count = across_layout_of(given).count;
    uint32_t position = 0;
    while (position < count &&
           slice_equals(seen(computing, position), SLICE_LITERAL("+none\r\n"))) {
        position++;
    }
    position = position == count ? expected_position(run, given->command) : position;
    if ((given->command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
        share_of(run, position) != run->shares[0]) {
        run->session->forwarding->tries.pop_position = position;
        run_refuse(run, CALL_CHANGED, share_of(run, position)->shard);
        return;
    }
    pop_from(computing, share_of(run, position), given, position, position + 1);
}

void run_compute_pop_at(struct run *run, uint32_t position)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct computing computing = {
        run, forward_decode(run->session->executor, forward_item_command(forwarding, 0))};
    const struct command_context given =
        run_context(forward_item_at(forwarding, 0)->command, computing.arguments, NULL, NULL);
    pop_from(&computing, run->shares[0], &given, position, position + 1);
}

/* ---- The commands ---- */

void run_compute_plan(struct run *run, const struct command *command,
                      const struct command_arguments *arguments)
{
    struct reply error = {.out = &run->reply};
    const struct command_context given = run_context(command, arguments, NULL, &error);
    struct computing computing = {run, arguments};
    const struct across_host host = host_of(&computing);
    struct across_layout layout;
    if (!across_find_layout(&given, &layout)) {
        struct command_slots walk;
        struct slice first;
        command_slots_begin(&walk, command, arguments->slices, arguments->count);
        const bool has_key = command_slots_next(&walk, &first);
        ASSERT(has_key); /* else it would not span shards */
        run->has_reply = true;
        (void)run_claim(run, first);
        return;
    }
    run->strategy = STRATEGY_COMPUTED;
    if (command->across == ACROSS_POP) {
        plan_pop(&computing, &given);
    } else {
        across_look(&host, &given);
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->command_flags |= command->flags;
    }
}

enum run_progress run_compute(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    struct computing computing = {
        run, forward_decode(run->session->executor, forward_item_command(forwarding, 0))};
    const struct across_host host = host_of(&computing);
    struct reply form = {.protocol = run->session->reply.protocol};
    struct command_context given =
        run_context(forward_item_at(forwarding, 0)->command, computing.arguments, NULL, &form);
    given.keyspace = replica_keyspace(run->replica);
    if (given.command->across == ACROSS_POP) {
        compute_pop(&computing, &given);
    } else {
        across_compute(&host, &given);
    }
    return run->refusal == CALL_DONE ? RUN_IS_READY : RUN_BEGINS_AGAIN;
}
