/* lend_remote.c -- commands that run on their shard: their trials, answers and guesses. */
#include "base/hash.h"
#include "replica/lend/lend_internal.h"
#include "wire/entry_payload.h"

enum {
    /* A pass guesses this many replies of trials, and as many again as it has had commands. */
    GUESSED_REPLIES = 64,
    /* A round costs about as much as copying this many bytes. */
    ROUND_BYTES = 64 * 1024,
    TRIALS_MIN = 8,
    /* Of a value that travels whole, on the shard and here. */
    ONE_PIECE_COPIES = 3,
};

/* The last action of a lender's trial awaits an answer. */
static void ask(struct lend_scratch *scratch, struct lender *lender, struct asked_action asked)
{
    lend_miss(scratch);
    buf_append(&lender->asked, &asked, sizeof(asked));
    lender->ending = (struct trial_end){buf_size(&lender->events), lender->has_actions};
}

/* False: the pass is refused instead. */
static bool put_read(struct lend_scratch *scratch, struct lender *lender,
                     const struct action *action)
{
    if (!lend_afford_sending(scratch, action->head.size + action->body.size)) {
        return false;
    }
    bytes_put_varint(&lender->reads, buf_size(&lender->events));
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
                        &(struct action){ACTION_LEND, slice_of(&database, 1), key->name})) {
        scratch->memory.fetched += key->data_bytes;
        ask(scratch, key->lender, (struct asked_action){.id = lend_id_of_value(scratch, key)});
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

/* False: the pass is refused instead. */
static bool put_command(struct lend_scratch *scratch, struct lender *lender,
                        const struct routed *routed, bool is_asked)
{
    const struct command_context *run = routed->run;
    struct buf bytes = {0};
    bytes_put_varint(&bytes, (is_asked ? ACTION_IS_ASKED : 0) |
                                 (run->reply->protocol == REPLY_RESP3 ? ACTION_IS_RESP3 : 0) |
                                 (run->is_in_script ? ACTION_IS_IN_SCRIPT : 0) |
                                 (run->meter == NULL ? ACTION_IS_UNMETERED : 0));
    bytes_put_u64(&bytes, routed->id);
    bytes_put_u64(&bytes, (uint64_t)(scratch->now_ms - lender->shift_ms));
    const size_t head_size = buf_size(&bytes);
    batch_put_command(&bytes, run->database | (run->is_redis_7_0 ? BATCH_IS_REDIS_7_0 : 0),
                      run->arguments, run->arguments_count);
    const struct slice all = buf_slice(&bytes);
    const struct action action = {ACTION_COMMAND, slice_of(all.bytes, head_size),
                                  slice_of(all.bytes + head_size, all.size - head_size)};
    const bool is_put = (routed->writes ? lend_log : put_read)(scratch, lender, &action);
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

/* Once its trials have cost as much as a copy would, a value is fetched for the next passes. */
static void count_trial(struct lend_scratch *scratch, struct lent_key *key)
{
    if (!key->was_stub || key->trial_pass == scratch->passes) {
        return;
    }
    key->trial_pass = scratch->passes;
    if (++key->trials >= TRIALS_MIN && key->data_bytes <= (uint64_t)key->trials * ROUND_BYTES) {
        fetch(scratch, key);
    }
}

bool lend_run_remotely(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed)
{
    const struct command_context *run = routed->run;
    const uint64_t id = hash_mix(hash_mix(routed->id, run->reply->protocol), lender->shard);
    struct lend_answer answer;
    if (routed->is_certain) {
        lend_log_command(scratch, lender, routed);
        return true;
    }
    if (!lend_recall(scratch, id, &answer)) {
        if (!put_command(scratch, lender, routed, true)) {
            reply_null(run->reply);
            return false;
        }
        ask(scratch, lender, (struct asked_action){.id = id, .likeness = find_likeness(routed)});
        for (uint32_t i = 0; i < routed->keys.count; i++) {
            count_trial(scratch, routed->keys.keys[i]);
        }
        lend_guess(scratch, routed);
        return true;
    }
    const bool is_refused = (answer.bits & ANSWER_IS_REFUSAL) != 0;
    put_reply(run, answer.bytes);
    command_charge(run, answer.steps);
    if (is_refused && run->meter != NULL) {
        run->meter->has_refused = true;
    }
    if (!is_refused && routed->writes) {
        lend_log_command(scratch, lender, routed);
    }
    return !is_refused;
}
