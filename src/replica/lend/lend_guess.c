/* lend_guess.c -- how far a pass continues after a miss, and the replies that serve as guesses.
 *
 * A wrong guess can make a loop endless, so a pass normally guesses for as long as it ran before
 * the miss. A loop over the elements of a large value ends with those elements. Such a pass
 * continues while it finds new keys, so the number of passes does not grow with the value.
 */
#include "base/hash.h"
#include "base/min_max.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

enum {
    /* Every miss allows at least this much guessing. */
    GUESS_COMMANDS = 1024,
    GUESS_STEPS = 200 * 1000,
    /* A loop that has used keys this often without a guess is unlikely to stop early. */
    LONG_LOOP_KEY_USES = 1024,
    KEYS_PER_ELEMENT_MAX = 16,
    LIKE_LAST_PASS = 4,
};

/* ---- The length of a guess ---- */

void lend_begin_guess(struct lend_scratch *scratch)
{
    scratch->is_guessing = true;
    scratch->is_long_loop = scratch->key_uses >= LONG_LOOP_KEY_USES;
    scratch->guess_commands_end = 2 * scratch->commands + GUESS_COMMANDS;
    scratch->guess_steps_end = 2 * scratch->script_steps + GUESS_STEPS;
}

void lend_extend_guess(struct lend_scratch *scratch)
{
    if (!scratch->is_long_loop || scratch->extensions_left == 0 || !lend_can_spare(scratch, 0)) {
        return;
    }
    scratch->extensions_left--;
    scratch->guess_commands_end =
        max_u64(scratch->guess_commands_end, scratch->commands + GUESS_COMMANDS);
    scratch->guess_steps_end =
        max_u64(scratch->guess_steps_end, scratch->script_steps / 8 * 9 + GUESS_STEPS);
    scratch->renewals = UINT32_MAX; /* another time would make the round's answers useless */
}

void lend_count_elements(struct lend_scratch *scratch, struct slice reply)
{
    struct reply_element element;
    for (size_t size = 0; reply_read(reply, &element, &size) == PARSE_DONE;) {
        scratch->extensions_left += element.kind == REPLY_KIND_BULK ? KEYS_PER_ELEMENT_MAX : 0;
        reply = slice_of(reply.bytes + size, reply.size - size);
    }
}

/* ---- The last replies ---- */

/* Reads such as HGET have another kind of reply for each field. */
static bool has_field(const struct command_context *run)
{
    return run->command->class == COMMAND_CLASS_READ && run->arguments_count > 2;
}

/* The hash includes the pass, so older replies do not match, and a collision does not recur. */
static uint64_t hash_kind(const struct lend_scratch *scratch, const struct command_context *run,
                          bool with_field)
{
    const uint64_t hash = hash_mix(scratch->passes, run->command->id);
    return with_field ? hash_bytes(hash, run->arguments[2]) : hash;
}

static void store_reply(struct lend_scratch *scratch, uint64_t kind, struct slice reply)
{
    struct last_reply *last = &scratch->last_replies[kind % LAST_REPLIES];
    last->kind = kind;
    buf_clear(&last->bytes);
    buf_append_slice(&last->bytes, reply);
}

void lend_note_reply(struct lend_scratch *scratch, const struct command_context *run,
                     struct slice reply)
{
    if (!run->is_in_script || scratch->is_guessing || scratch->passes < LIKE_LAST_PASS ||
        reply.size > LEND_ROUND_BYTES) {
        return;
    }
    if (has_field(run)) {
        store_reply(scratch, hash_kind(scratch, run, true), reply);
    }
    store_reply(scratch, hash_kind(scratch, run, false), reply);
}

static bool repeat_reply(const struct lend_scratch *scratch, uint64_t kind, struct buf *out)
{
    const struct last_reply *last = &scratch->last_replies[kind % LAST_REPLIES];
    if (last->kind == kind) {
        buf_append_slice(out, buf_slice(&last->bytes));
    }
    return last->kind == kind;
}

bool lend_guess_like_last(const struct lend_scratch *scratch, const struct command_context *run)
{
    struct buf *out = run->reply->out;
    return (has_field(run) && repeat_reply(scratch, hash_kind(scratch, run, true), out)) ||
           repeat_reply(scratch, hash_kind(scratch, run, false), out);
}
