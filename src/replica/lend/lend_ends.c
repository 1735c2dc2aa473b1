/* lend_ends.c -- commands that need only the ends of a list that stays on its shard.
 *
 * The scratch has the known elements of both ends, and between them one placeholder for all others.
 * A job queue is used at its ends, so its commands need no trial however long it is. A group of
 * workers that uses up an end reads further elements. Unlike a trial, that writes nothing to the
 * shard's log, and its answers stay valid whatever the pass has guessed.
 */
#include "base/hash.h"
#include "base/number.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/types/list.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

static bool uses_head(const struct command_context *run)
{
    return run->command->id == COMMAND_LINDEX ? slice_equals(run->arguments[2], SLICE_LITERAL("0"))
                                              : command_has(run->command, TRAIT_AT_HEAD);
}

static bool needs_one_element(const struct command_context *run)
{
    if (run->command->id == COMMAND_LINDEX) {
        return uses_head(run) || slice_equals(run->arguments[2], SLICE_LITERAL("-1"));
    }
    return command_has(run->command, TRAIT_POPS) &&
           ((run->command->flags & COMMAND_FLAG_BLOCKING) != 0 || run->arguments_count == 2);
}

static bool returns_length(const struct command *command)
{
    return command_has(command, TRAIT_PUSHES) || command->id == COMMAND_LLEN;
}

static bool has_ends(const struct routed *routed)
{
    return routed->needed.count > 0 && routed->keys.count == 1 &&
           routed->keys.keys[0]->ends.is_known;
}

static uint64_t *end_of(const struct routed *routed)
{
    struct list_ends *ends = &routed->keys.keys[0]->ends;
    return uses_head(routed->run) ? &ends->head : &ends->tail;
}

/* ---- Further elements ---- */

/* Finds the reply to LINDEX for the next unknown element. False: a round has to bring it. */
static bool read_next_element(struct lend_scratch *scratch, const struct routed *routed,
                              struct lend_answer *out)
{
    const struct lent_key *key = routed->keys.keys[0];
    const uint64_t index = key->ends.gap_at + (uses_head(routed->run) ? 0 : key->ends.missing);
    char digits[NUMBER_INT64_BYTES];
    const struct slice words[] = {SLICE_LITERAL("lindex"), key->name,
                                  slice_of(digits, number_format_uint64(index, digits))};
    struct command_context run = *routed->run;
    struct routed read = {.run = &run};
    run.command = command_by_id(COMMAND_LINDEX);
    run.arguments = words;
    run.arguments_count = 3;
    run.reply = &(struct reply){.protocol = REPLY_RESP2};
    lend_identify(scratch, &read);
    read.id = hash_mix(read.likeness, COMMAND_LINDEX); /* independent of time and writes */
    return lend_read_as_locked(scratch, key->lender, &read, out);
}

/* The last unknown element replaces the placeholder, and the scratch then has the whole list. */
static void add_element(struct lend_scratch *scratch, struct routed *routed, struct slice element)
{
    struct lent_key *key = routed->keys.keys[0];
    struct keyspace_change change;
    struct list_value *list = list_value_of(keyspace_change_begin(
        &change, scratch->keyspace, key->database, key->name, VALUE_TYPE_LIST));
    if (key->ends.missing == 0) {
        list_value_set(list, key->ends.head, element);
        key->is_stub = key->ends.is_known = false;
        routed->needed.count = 0;
    } else {
        list_value_push(list, uses_head(routed->run), element);
        key->ends.gap_at += uses_head(routed->run);
        key->ends.missing--;
        ++*end_of(routed);
    }
    (void)keyspace_change_end(&change);
}

void lend_refill_end(struct lend_scratch *scratch, struct routed *routed)
{
    static const uint8_t blank[LEND_ROUND_BYTES];
    /* A script may build key names from elements, so it needs the better guesses of a trial. */
    if (routed->run->is_in_script || !routed->run->is_applied || routed->is_guessed ||
        !has_ends(routed) || !needs_one_element(routed->run) || *end_of(routed) > 0) {
        return;
    }
    struct lent_key *key = routed->keys.keys[0];
    const struct list_ends *lent = &key->lent_ends;
    const uint64_t mean_bytes = key->data_bytes / (lent->head + lent->missing + 1 + lent->tail);
    struct lend_answer answer;
    if (mean_bytes > sizeof(blank)) {
        return;
    }
    if (!read_next_element(scratch, routed, &answer)) {
        /* A pass stops at a limit on reply bytes. Guessing a smaller element than the mean makes it
         * request slightly more elements than it needs. */
        add_element(scratch, routed, slice_of(blank, mean_bytes * 3 / 4));
        routed->id = key->history = hash_mix(routed->id, scratch->passes);
    } else if (answer.bytes.size <= CALL_STOP_BYTES) {
        const struct reply_element element = reply_take(&answer.bytes);
        if (element.kind == REPLY_KIND_BULK) {
            add_element(scratch, routed, element.text);
        }
    }
}

/* ---- Commands ---- */

bool lend_fits_ends(const struct routed *routed)
{
    return has_ends(routed) &&
           (needs_one_element(routed->run) ? *end_of(routed) > 0
                                           : returns_length(routed->run->command));
}

bool lend_run_on_ends(const struct routed *routed)
{
    const struct command_context *run = routed->run;
    struct buf *out = run->reply->out;
    const size_t start = buf_size(out);
    const uint64_t data_bytes = keyspace_data_bytes(run->keyspace);
    /* A pop with an invalid timeout removes nothing. */
    if (!lend_run_seeded(routed, NULL) ||
        (routed->writes && keyspace_data_bytes(run->keyspace) == data_bytes)) {
        return false;
    }
    if (returns_length(run->command) && !run->reply->is_cut) {
        struct slice reply = slice_of(buf_slice(out).bytes + start, buf_size(out) - start);
        const int64_t length = reply_take(&reply).integer;
        buf_truncate(out, start);
        reply_integer(run->reply, length + (int64_t)routed->keys.keys[0]->ends.missing);
    }
    if (command_has(run->command, TRAIT_PUSHES)) {
        *end_of(routed) += run->arguments_count - 2;
    } else if (routed->writes) {
        --*end_of(routed);
    }
    return routed->writes;
}
