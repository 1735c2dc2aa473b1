/* lend_remote.c -- commands that run on their shard: their trials, answers and guesses. */
#include "base/hash.h"
#include "base/level.h"
#include "base/min_max.h"
#include "command/acl/acl_user.h"
#include "command/command_search.h"
#include "command/command_values.h"
#include "replica/lend/lend_internal.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"

enum {
    /* A pass guesses this many replies of trials, and as many again as it has had commands. */
    GUESSED_REPLIES = 64,
    /* Repeating a use of a key, here and in a trial, costs as much as copying this many bytes. */
    KEY_USE_BYTES = 512,
    TRIALS_MIN = 8,
    SAMPLE_BYTES_MAX = 64 * 1024,
    /* Of a value that travels whole, on the shard and here. */
    ONE_PIECE_COPIES = 3,
};

/* The last action of a lender's trial awaits an answer. The trial has the events up to ending. */
static void ask(struct lend_scratch *scratch, struct lender *lender, struct asked_action asked,
                struct trial_end ending)
{
    scratch->memory.tried += minus_u64(ending.size, lender->ending.size);
    if (lend_afford(scratch, 0)) {
        lend_miss(scratch);
        buf_append(&lender->asked, &asked, sizeof(asked));
        lender->ending = ending;
    }
}

static struct trial_end end_of_events(const struct lender *lender)
{
    return (struct trial_end){buf_size(&lender->events), lender->has_actions};
}

/* Adds a read to the trial, at a place in the events. False: the pass is refused instead. */
static bool put_read(struct lend_scratch *scratch, struct lender *lender,
                     const struct action *action, size_t place)
{
    scratch->memory.tried += action->head.size + action->body.size;
    if (!lend_afford_sending(scratch, action->head.size + action->body.size)) {
        return false;
    }
    bytes_put_varint(&lender->reads, place);
    lend_put_action(&lender->reads, action);
    return true;
}

/* ---- Whole values ---- */

static void fetch(struct lend_scratch *scratch, struct lent_key *key)
{
    const struct meter *node = &scratch->node_meter;
    if (key->data_bytes > node->host->find_room(node->host_context)) {
        lend_refuse(scratch, LEND_NO_MEMORY);
        return;
    }
    if (!key->is_fetching && !lend_afford(scratch, key->data_bytes)) {
        return;
    }
    lend_miss(scratch);
    if (!key->is_fetching) {
        key->is_fetching = true;
        scratch->memory.fetched += key->data_bytes;
        key_list_add(&key->lender->fetches, key);
    }
}

uint64_t lend_id_of_value(const struct lend_scratch *scratch, const struct lent_key *key)
{
    return hash_bytes(hash_mix(hash_mix(scratch->base, key->history), key->database), key->name);
}

/* A value that the pass has written exists only in a trial, so it comes in one piece. */
void lend_want_value(struct lend_scratch *scratch, struct lent_key *key)
{
    key->is_guessed = scratch->has_guessed_keys = true;
    if (!key->is_written) {
        fetch(scratch, key);
        return;
    }
    const uint8_t database = (uint8_t)key->database;
    const uint64_t bytes = key->data_bytes * ONE_PIECE_COPIES;
    if (bytes > scratch->memory.shards_budget) {
        lend_refuse(scratch, LEND_SHARD_LACKS_MEMORY);
    } else if (lend_afford(scratch, bytes) &&
               put_read(scratch, key->lender,
                        &(struct action){ACTION_LEND, slice_of(&database, 1), key->name},
                        buf_size(&key->lender->events))) {
        scratch->memory.fetched += key->data_bytes;
        ask(scratch, key->lender, (struct asked_action){.id = lend_id_of_value(scratch, key)},
            end_of_events(key->lender));
    }
}

static bool bring_if_known(struct lend_scratch *scratch, struct lent_key *key)
{
    struct lend_answer answer;
    if (!key->is_written || !lend_recall(scratch, lend_id_of_value(scratch, key), &answer) ||
        !lend_apply_records(scratch, key->lender, answer.bytes)) {
        return false;
    }
    key->is_stub = key->is_uncertain = key->ends.is_known = false;
    return true;
}

bool lend_bring(struct lend_scratch *scratch, struct lent_key *key)
{
    if (key->is_stub && !key->is_guessed && !bring_if_known(scratch, key)) {
        lend_want_value(scratch, key);
    }
    return !key->is_stub;
}

void lend_bring_known(struct lend_scratch *scratch)
{
    for (uint32_t i = 0; i < scratch->lent.count; i++) {
        struct lent_key *key = scratch->lent.keys[i];
        if (key->is_stub && !key->is_guessed) {
            (void)bring_if_known(scratch, key);
        }
    }
}

/* ---- Commands ---- */

void lend_put_command_head(const struct lend_scratch *scratch, const struct lender *lender,
                           const struct routed *routed, uint64_t bits, struct buf *out)
{
    const struct command_context *run = routed->run;
    bytes_put_varint(out, bits | (run->reply->protocol == REPLY_RESP3 ? ACTION_IS_RESP3 : 0) |
                              (run->is_in_script ? ACTION_IS_IN_SCRIPT : 0) |
                              (run->meter == NULL ? ACTION_IS_UNMETERED : 0) |
                              (routed->query.size > 0 ? ACTION_IS_QUERY : 0) |
                              (routed->link_step.size > 0 ? ACTION_HAS_LINK_STEP : 0));
    bytes_put_u64(out, routed->id);
    bytes_put_u64(out, (uint64_t)(scratch->now_ms - lender->shift_ms));
    buf_append_slice(out, routed->query);
    if (routed->link_step.size > 0) {
        bytes_put_slice(out, routed->link_step);
    }
}

/* The action borrows bytes, which must be empty. */
static struct action make_action(const struct lend_scratch *scratch, const struct lender *lender,
                                 const struct routed *routed, bool is_asked, struct buf *bytes)
{
    const struct command_context *run = routed->run;
    lend_put_command_head(scratch, lender, routed, is_asked ? ACTION_IS_ASKED : 0, bytes);
    const size_t head_size = buf_size(bytes);
    const bool names_user = command_is_label_query(run->command) && run->user != NULL;
    batch_put_command_of(bytes, run->database | (run->is_redis_7_0 ? BATCH_IS_REDIS_7_0 : 0),
                         run->arguments, run->arguments_count,
                         names_user ? run->user->name : slice_of(NULL, 0));
    const struct slice all = buf_slice(bytes);
    return (struct action){ACTION_COMMAND, slice_of(all.bytes, head_size),
                           slice_of(all.bytes + head_size, all.size - head_size)};
}

/* Refuses the pass if some nodes of the shard may not know the command. */
static bool check_level(struct lend_scratch *scratch, const struct lender *lender,
                        const struct routed *routed)
{
    const bool is_known = (lender->conditions & LENT_AT_LEVEL_7) != 0 ||
                          command_level(routed->run->command) < LEVEL_SMALL_COMMANDS;
    if (!is_known) {
        lend_refuse(scratch, LEND_SHARD_IS_OLDER);
    }
    return is_known;
}

/* False: the pass is refused instead. */
static bool put_command(struct lend_scratch *scratch, struct lender *lender,
                        const struct routed *routed, bool is_asked)
{
    if (!check_level(scratch, lender, routed)) {
        return false;
    }
    struct buf bytes = {0};
    const struct action action = make_action(scratch, lender, routed, is_asked, &bytes);
    const size_t place = routed->is_window ? lender->scan_begin.size : buf_size(&lender->events);
    const bool is_put = routed->writes ? lend_log(scratch, lender, &action)
                                       : put_read(scratch, lender, &action, place);
    buf_deinit(&bytes);
    return is_put;
}

void lend_log_command(struct lend_scratch *scratch, struct lender *lender,
                      const struct routed *routed)
{
    (void)put_command(scratch, lender, routed, false);
}

static uint64_t find_likeness(const struct routed *routed)
{
    return hash_mix(routed->likeness, routed->run->reply->protocol);
}

static void put_reply(const struct command_context *run, struct slice bytes)
{
    struct reply *reply = run->reply;
    reply->is_cut |= reply->bytes_max != 0 && buf_size(reply->out) + bytes.size > reply->bytes_max;
    if (reply->is_cut) {
        reply_null(reply);
    } else {
        buf_append_slice(reply->out, bytes);
    }
}

/* A loop that pops until it finds nothing goes on with the last reply, so that one round brings
 * many of its elements. */
void lend_guess(struct lend_scratch *scratch, const struct routed *routed)
{
    struct lend_answer last;
    if (lend_recall(scratch, find_likeness(routed), &last)) {
        put_reply(routed->run, last.bytes);
    } else {
        lend_run_without_stubs(scratch, routed);
    }
    scratch->guessed_replies++;
    scratch->is_stopped |= 2 * scratch->guessed_replies > scratch->commands + GUESSED_REPLIES;
}

/* Whether the repeated work of the passes has cost more than a copy of a large value. The copy may
 * have to be written back, so its shard must have room for it. */
static bool is_copy_cheaper(const struct lend_scratch *scratch, const struct lent_key *key)
{
    return key->data_bytes <= key->repeated_uses * KEY_USE_BYTES &&
           key->data_bytes <= scratch->room_bytes && !lend_is_restricted(scratch) &&
           lend_can_spare(scratch, 2 * key->data_bytes);
}

/* Once its trials have cost as much as a copy would, a value is fetched for the next passes. */
static void count_trial(struct lend_scratch *scratch, struct lent_key *key)
{
    if (!key->was_stub || key->trial_pass == scratch->passes) {
        return;
    }
    key->trial_pass = scratch->passes;
    if (++key->trials == 1) {
        lend_extend_guess(scratch);
    } else if (key->trials > 2 && key->data_bytes > LEND_ROUND_BYTES) {
        key->repeated_uses += scratch->last_key_uses;
    }
    if ((key->trials >= TRIALS_MIN &&
         key->data_bytes <= (uint64_t)key->trials * LEND_ROUND_BYTES) ||
        (key->repeated_uses > 0 && is_copy_cheaper(scratch, key))) {
        fetch(scratch, key);
    }
}

/* Returns false if a budget has refused the command. */
static bool take_answer(const struct command_context *run, const struct lend_answer *answer)
{
    const bool is_refused = (answer->bits & ANSWER_IS_REFUSAL) != 0;
    put_reply(run, answer->bytes);
    command_charge(run, answer->steps);
    if (is_refused && run->meter != NULL) {
        run->meter->has_refused = true;
        if (reply_is_error(answer->bytes, "OOM the added data")) {
            command_note_refusal(run, METER_NO_GROWTH);
        } else if (reply_is_error(answer->bytes, "OOM command")) {
            command_note_refusal(run, METER_NO_MEMORY);
        }
    }
    return !is_refused;
}

static uint64_t find_answer_id(const struct lender *lender, const struct routed *routed)
{
    return hash_mix(hash_mix(routed->id, routed->run->reply->protocol), lender->shard);
}

static void queue_read(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed)
{
    struct buf bytes = {0};
    const struct action action = make_action(scratch, lender, routed, true, &bytes);
    if (check_level(scratch, lender, routed) &&
        lend_afford(scratch, buf_size(&bytes) * LEND_EFFECT_COPIES)) {
        const size_t before = buf_size(&lender->queued);
        bytes_put_u64(&lender->queued, find_answer_id(lender, routed));
        lend_put_action(&lender->queued, &action);
        scratch->memory.fetched += buf_size(&lender->queued) - before;
        lend_miss(scratch);
    }
    buf_deinit(&bytes);
}

bool lend_read_as_locked(struct lend_scratch *scratch, struct lender *lender,
                         const struct routed *routed, struct lend_answer *out)
{
    const bool is_known = lend_recall(scratch, find_answer_id(lender, routed), out);
    if (!is_known) {
        queue_read(scratch, lender, routed);
    }
    return is_known;
}

/* Returns the only key of a script's command if it is a small stub, or else NULL. A shard lends a
 * limited amount in a round, so most jobs of a long queue are such stubs. */
static const struct lent_key *find_small_stub(const struct routed *routed)
{
    const struct command_context *run = routed->run;
    if (!run->is_in_script || routed->keys.count != 1 ||
        run->command->across != ACROSS_UNDECLARED) {
        return NULL;
    }
    const struct lent_key *key = routed->keys.keys[0];
    return key->was_stub && key->data_bytes <= LEND_ROUND_BYTES ? key : NULL;
}

/* Asks the shard for a command's reply, and appends a guess. False: the pass is refused instead. */
static bool ask_and_guess(struct lend_scratch *scratch, struct lender *lender,
                          const struct routed *routed)
{
    const struct lent_key *small = find_small_stub(routed);
    if (small != NULL && scratch->is_long_loop && !routed->writes && !small->is_written &&
        lend_can_spare(scratch, small->data_bytes)) {
        scratch->memory.fetched += small->data_bytes;
        queue_read(scratch, lender, routed);
    } else if (put_command(scratch, lender, routed, true)) {
        ask(scratch, lender,
            (struct asked_action){.id = find_answer_id(lender, routed),
                                  .likeness = find_likeness(routed)},
            routed->is_window ? lender->scan_begin : end_of_events(lender));
    } else {
        reply_null(routed->run->reply);
        return false;
    }
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        count_trial(scratch, routed->keys.keys[i]);
    }
    if (small == NULL || small->trials > 1 || !lend_guess_like_last(scratch, routed->run)) {
        lend_guess(scratch, routed);
    }
    return true;
}

bool lend_run_remotely(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed)
{
    const struct command_context *run = routed->run;
    const uint64_t id = find_answer_id(lender, routed);
    struct lend_answer answer;
    if (routed->is_certain) {
        lend_log_command(scratch, lender, routed);
        return true;
    }
    if (!lend_recall(scratch, id, &answer)) {
        return ask_and_guess(scratch, lender, routed);
    }
    const bool is_refused = !take_answer(run, &answer);
    if (is_refused && reply_is_error(answer.bytes, "OOM with maxdata")) {
        lend_refuse(scratch, command_values_error(METER_MANY_VALUES));
    } else if (is_refused && reply_is_error(answer.bytes, "DISKFULL with maxdata")) {
        lend_refuse(scratch, command_values_error(METER_NO_DISK));
    } else if (!is_refused && routed->writes) {
        lend_log_command(scratch, lender, routed);
    }
    return !is_refused;
}

static bool has_failed(const struct lend_scratch *scratch, const struct lender *lender,
                       const struct routed *routed, struct lend_answer *out)
{
    return lend_recall(scratch, find_answer_id(lender, routed), out) &&
           !slice_equals(out->bytes, SLICE_LITERAL("+OK\r\n"));
}

uint32_t lend_count_failures(const struct lend_scratch *scratch, const struct routed *routed)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        count += has_failed(scratch, scratch->lenders[i], routed, &(struct lend_answer){0});
    }
    return count;
}

bool lend_reply_failure(struct lend_scratch *scratch, const struct lender *lender,
                        const struct routed *routed)
{
    struct lend_answer answer;
    if (!has_failed(scratch, lender, routed, &answer)) {
        return false;
    }
    (void)take_answer(routed->run, &answer);
    return true;
}

/* The key exists, so the best guess is what that command has replied for another listed key. */
void lend_read_listed(struct lend_scratch *scratch, struct lender *lender,
                      const struct routed *routed)
{
    const struct command_context *run = routed->run;
    struct listed_keys *listed = &scratch->listed;
    /* Only the commands that find no free sample share the last one. */
    size_t at = 0;
    while (at + 1 < sizeof(listed->samples) / sizeof(listed->samples[0]) &&
           listed->samples[at].command != NULL && listed->samples[at].command != run->command) {
        at++;
    }
    const uint64_t id = find_answer_id(lender, routed);
    struct lend_answer answer;
    if (lend_read_as_locked(scratch, lender, routed, &answer)) {
        if (take_answer(run, &answer) && !reply_is_error(answer.bytes, "") &&
            answer.bytes.size <= SAMPLE_BYTES_MAX) {
            listed->samples[at].command = run->command;
            listed->samples[at].id = id;
        }
        return;
    }
    if (listed->samples[at].command == run->command &&
        lend_recall(scratch, listed->samples[at].id, &answer)) {
        put_reply(run, answer.bytes);
    } else {
        lend_run_without_stubs(scratch, routed);
    }
}
