/* run_compute.c -- commands that need only a few facts about their keys in other shards.
 *
 * Each shard answers some reads once its lock is granted, and the shares follow from the replies.
 * So these commands work on values of any size, such as the lists of a job queue.
 */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "command/collection/list_support.h"
#include "command/command_keys.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

#define WORDS(...)                                                                                 \
    (const struct slice[]){__VA_ARGS__},                                                           \
        sizeof((const struct slice[]){__VA_ARGS__}) / sizeof(struct slice)

typedef void planner(struct run *run, const struct command *command,
                     const struct command_arguments *arguments);

/* The key is the second word. The tape notes the share, because the map may change meanwhile. */
static void look(struct run *run, const struct command_arguments *arguments,
                 const struct slice *words, uint32_t count)
{
    struct share *share = run_claim(run, words[1]);
    run_put_piece(run, &share->looks, &(struct piece){arguments, words, count});
    buf_append_byte(&run->tape, (uint8_t)(run->positions[share->shard] - 1));
}

/* The share that has answered the look at that position. */
static struct share *share_of(const struct run *run, size_t position)
{
    return run->shares[run->tape.bytes[position]];
}

static struct slice seen(const struct run *run, size_t position)
{
    return reply_take_whole(&share_of(run, position)->replies);
}

static bool is_zero(struct slice reply)
{
    return slice_equals(reply, SLICE_LITERAL(":0\r\n"));
}

static void reply_with(struct run *run, struct slice reply)
{
    buf_append_slice(run_begin_reply(run).out, reply);
}

/* For a piece whose reply is not needed. */
static void write_to(struct run *run, struct share *share,
                     const struct command_arguments *arguments, const struct slice *words,
                     uint32_t count)
{
    run->is_unmetered = true;
    run_put_piece(run, &share->commands, &(struct piece){arguments, words, count});
}

struct key_range {
    uint32_t first;
    uint32_t count;
};

static struct key_range find_keys(const struct command *command,
                                  const struct command_arguments *arguments)
{
    struct key_range range = {0, 0};
    struct command_keys keys;
    command_keys_begin_exact(&keys, command, arguments->slices, arguments->count);
    for (struct command_key key; command_keys_next(&keys, &key); range.count++) {
        range.first = range.count == 0 ? key.argument : range.first;
    }
    return range;
}

/* ---- Pops from the first key that has elements ---- */

static void pop_from(struct run *run, struct share *share,
                     const struct command_arguments *arguments, struct key_range keys,
                     uint32_t position)
{
    uint32_t rest = arguments->count - keys.first - keys.count;
    struct slice *words = run_words(run, arguments->count);
    memcpy(words, arguments->slices, keys.first * sizeof(*words));
    if (keys.first > 1) {
        words[keys.first - 1] = SLICE_LITERAL("1");
    }
    words[keys.first] = arguments->slices[keys.first + position];
    memcpy(words + keys.first + 1, arguments->slices + keys.first + keys.count,
           rest * sizeof(*words));
    (void)run_add_step(run, 0, MERGE_FIRST);
    run_add_piece(run, share, &(struct piece){arguments, words, keys.first + 1 + rest});
}

/* A blocking pop has to run in the decision, whose answer alone then tells what was popped, even
 * after UNKNOWN (blocking/blocked_return.c). Returns the position of the key that is expected to
 * have elements, whose shard is the home. */
static uint32_t expected_position(const struct run *run, const struct command *command)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    return (command->flags & COMMAND_FLAG_BLOCKING) == 0 ? 0 : tries->pop_position;
}

/* A busy queue usually has elements at the first key, and that needs no locks. */
static void plan_pop(struct run *run, const struct command *command,
                     const struct command_arguments *arguments)
{
    const struct key_range keys = find_keys(command, arguments);
    if (keys.first + keys.count == arguments->count) { /* a piece would get another error */
        struct reply reply = run_begin_reply(run);
        reply_error(&reply, "ERR syntax error");
        (void)run_claim(run, arguments->slices[keys.first]);
        return;
    }
    if (!run->session->forwarding->tries.has_tried_first && !run->has_number && !run->queues) {
        run->form = RUN_DIRECT;
        run->is_computed = false;
        run->is_first_pop = true;
        pop_from(run, run_claim(run, arguments->slices[keys.first]), arguments, keys, 0);
        return;
    }
    struct slice expected = arguments->slices[keys.first + expected_position(run, command)];
    (void)run_share(run, calls_find_owner(run->replica, hash_slot(expected)));
    for (uint32_t i = 0; i < keys.count; i++) {
        look(run, arguments, WORDS(SLICE_LITERAL("type"), arguments->slices[keys.first + i]));
    }
}

static void compute_pop(struct run *run, const struct command *command,
                        const struct command_arguments *arguments)
{
    const struct key_range keys = find_keys(command, arguments);
    uint32_t position = 0;
    while (position < keys.count && slice_equals(seen(run, position), SLICE_LITERAL("+none\r\n"))) {
        position++;
    }
    position = position == keys.count ? expected_position(run, command) : position;
    if ((command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
        share_of(run, position) != run->shares[0]) {
        run->session->forwarding->tries.pop_position = position;
        run_refuse(run, CALL_CHANGED, share_of(run, position)->shard);
        return;
    }
    pop_from(run, share_of(run, position), arguments, keys, position);
}

/* ---- LMOVE and its relatives ---- */

struct ends {
    bool from_head;
    bool to_head;
};

static struct ends find_ends(const struct command *command,
                             const struct command_arguments *arguments)
{
    struct command_context context = run_context(command, arguments, NULL, NULL);
    struct ends ends;
    bool is_valid = command_read_move(&context, &ends.from_head, &ends.to_head);
    ASSERT(is_valid); /* run_compute_plan has checked */
    return ends;
}

static void plan_lmove(struct run *run, const struct command *command,
                       const struct command_arguments *arguments)
{
    struct slice index =
        find_ends(command, arguments).from_head ? SLICE_LITERAL("0") : SLICE_LITERAL("-1");
    look(run, arguments, WORDS(SLICE_LITERAL("lindex"), arguments->slices[1], index));
    look(run, arguments, WORDS(SLICE_LITERAL("llen"), arguments->slices[2]));
}

static void compute_lmove(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    const struct ends ends = find_ends(command, arguments);
    struct slice element = seen(run, 0);
    struct slice length = seen(run, 1);
    bool has_element = !reply_is_error(element, "") && !reply_is_null(element);
    reply_with(run, has_element && reply_is_error(length, "") ? length : element);
    if (has_element && !reply_is_error(length, "")) {
        write_to(run, share_of(run, 0), arguments,
                 WORDS(slice_of_string(ends.from_head ? "lpop" : "rpop"), arguments->slices[1]));
        struct slice text = reply_take(&element).text;
        write_to(
            run, share_of(run, 1), arguments,
            WORDS(slice_of_string(ends.to_head ? "lpush" : "rpush"), arguments->slices[2], text));
    }
}

/* ---- SMOVE ---- */

static void plan_smove(struct run *run, const struct command *command,
                       const struct command_arguments *arguments)
{
    (void)command;
    const struct slice *words = arguments->slices;
    look(run, arguments, WORDS(SLICE_LITERAL("exists"), words[1]));
    look(run, arguments, WORDS(SLICE_LITERAL("sismember"), words[1], words[3]));
    look(run, arguments, WORDS(SLICE_LITERAL("scard"), words[2]));
}

static void compute_smove(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    (void)command;
    const struct slice *words = arguments->slices;
    struct slice exists = seen(run, 0);
    struct slice is_member = seen(run, 1);
    struct slice count = seen(run, 2);
    bool has_wrong_target =
        !is_zero(exists) && !reply_is_error(is_member, "") && reply_is_error(count, "");
    reply_with(run, has_wrong_target ? count : is_member);
    if (slice_equals(buf_slice(&run->reply), SLICE_LITERAL(":1\r\n"))) {
        write_to(run, share_of(run, 0), arguments,
                 WORDS(SLICE_LITERAL("srem"), words[1], words[3]));
        write_to(run, share_of(run, 2), arguments,
                 WORDS(SLICE_LITERAL("sadd"), words[2], words[3]));
    }
}

/* ---- MSETNX ---- */

static void plan_msetnx(struct run *run, const struct command *command,
                        const struct command_arguments *arguments)
{
    (void)command;
    for (uint32_t i = 1; i < arguments->count; i += 2) {
        look(run, arguments, WORDS(SLICE_LITERAL("exists"), arguments->slices[i]));
    }
}

static void compute_msetnx(struct run *run, const struct command *command,
                           const struct command_arguments *arguments)
{
    (void)command;
    bool are_absent = true;
    for (uint32_t i = 0; i < arguments->count / 2; i++) {
        are_absent &= is_zero(seen(run, i));
    }
    reply_with(run, are_absent ? SLICE_LITERAL(":1\r\n") : SLICE_LITERAL(":0\r\n"));
    for (uint32_t i = 0; i < arguments->count / 2 && are_absent; i++) {
        const struct slice *pair = arguments->slices + 1 + (size_t)i * 2;
        write_to(run, share_of(run, i), arguments, WORDS(SLICE_LITERAL("mset"), pair[0], pair[1]));
    }
}

/* ---- XREADGROUP ---- */

static uint32_t find_group(const struct command *command, const struct command_arguments *arguments)
{
    struct stream_read read;
    bool is_valid = run_split_check(command, arguments, NULL, &read);
    ASSERT(is_valid); /* run_compute_plan has checked */
    return read.group;
}

static void plan_xreadgroup(struct run *run, const struct command *command,
                            const struct command_arguments *arguments)
{
    const struct key_range keys = find_keys(command, arguments);
    struct slice group = arguments->slices[find_group(command, arguments)];
    for (uint32_t i = 0; i < keys.count; i++) {
        look(run, arguments,
             WORDS(SLICE_LITERAL("xpending"), arguments->slices[keys.first + i], group,
                   SLICE_LITERAL("-"), SLICE_LITERAL("+"), SLICE_LITERAL("0")));
    }
}

/* If one stream would be refused, only that one is read, so nothing is delivered. */
static void compute_xreadgroup(struct run *run, const struct command *command,
                               const struct command_arguments *arguments)
{
    const struct key_range keys = find_keys(command, arguments);
    const struct slice *ids = arguments->slices + keys.first + keys.count;
    struct buf error = {0};
    struct reply nowhere = {.out = &error};
    struct command_context context = run_context(command, arguments, NULL, &nowhere);
    struct stream_id id;
    uint32_t bad = 0;
    context.keyspace = replica_keyspace(run->replica);
    while (bad < keys.count && !reply_is_error(seen(run, bad), "") &&
           command_read_group_place(&context, keys.first + keys.count + bad, &id)) {
        bad++;
    }
    buf_deinit(&error);
    (void)run_add_step(run, 0, MERGE_STREAMS);
    for (uint32_t i = 0; i < keys.count; i++) {
        struct slice *words = run_words(run, keys.first + 2);
        memcpy(words, arguments->slices, keys.first * sizeof(*words));
        words[keys.first] = arguments->slices[keys.first + i];
        words[keys.first + 1] = ids[i];
        if (bad == keys.count || i == bad) {
            run_add_piece(run, share_of(run, i), &(struct piece){arguments, words, keys.first + 2});
        }
    }
}

/* ---- The commands ---- */

static const struct {
    planner *plan;
    planner *compute;
} planners[ACROSS_COUNT] = {
    [ACROSS_LIST_MOVE] = {plan_lmove, compute_lmove},
    [ACROSS_POP] = {plan_pop, compute_pop},
    [ACROSS_IF_ABSENT] = {plan_msetnx, compute_msetnx},
    [ACROSS_SET_MOVE] = {plan_smove, compute_smove},
    [ACROSS_GROUP_READ] = {plan_xreadgroup, compute_xreadgroup},
};

void run_compute_plan(struct run *run, const struct command *command,
                      const struct command_arguments *arguments)
{
    ASSERT(planners[command->across].plan != NULL);
    struct reply error = {.out = &run->reply};
    struct stream_read read;
    if (!run_split_check(command, arguments, &error, &read)) {
        run->has_reply = true;
        (void)run_claim(run, arguments->slices[find_keys(command, arguments).first]);
        return;
    }
    run->is_computed = true;
    planners[command->across].plan(run, command, arguments);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->command_flags |= command->flags;
    }
}

void run_compute(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, 0)->command;
    planners[command->across].compute(
        run, command, forward_decode(run->session->executor, forward_item_command(forwarding, 0)));
}
