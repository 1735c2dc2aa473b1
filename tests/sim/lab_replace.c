/* lab_replace.c -- see lab_replace.h. */
#include "sim/lab_replace.h"

#include <stdio.h>

#include "base/mem.h"
#include "replica/replica_internal.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"
#include "wire/shard/call_entry.h"

enum { PATIENCE_MS = 10000, PAUSE_MS = 100 };

static void let_run(struct lab *lab, void (*run)(uint64_t ms), uint64_t ms)
{
    if (run != NULL) {
        run(ms);
    } else {
        lab_run_for(lab, ms);
    }
}

/* ---- Saved shards ---- */

static enum result read_rows(void *context, saved_on_row *on_row, void *row_context)
{
    const struct lab_image *image = context;
    enum result result = RESULT_OK;
    for (uint32_t i = 0; result == RESULT_OK && i < image->rows_count; i++) {
        struct bytes_reader reader = bytes_reader_of(blob_slice(image->rows[i]));
        struct state_row row;
        result = state_row_decode(&reader, &row);
        result = result == RESULT_OK ? on_row(&row, row_context) : result;
    }
    return result;
}

static enum result find_state(const struct state_row *row, void *state)
{
    return row->slot == STATE_ROW_LIBRARY_SLOT && slice_equals(row->key, SHARD_STATE_ROW)
               ? shard_state_decode(row->value, state)
               : RESULT_OK;
}

static bool copy_snapshot(const struct lab_node *node, struct lab_saved *out)
{
    const struct keyspace *keyspace = node->replica->keyspace;
    lab_image_copy(&node->state.saved, &out->image);
    out->shard = (struct saved_shard){.read = read_rows,
                                      .context = &out->image,
                                      .meta.next_slot = out->image.meta.next_slot,
                                      .index = out->image.meta.index,
                                      .hash_seed = node->replica->hash_seed,
                                      .level = keyspace_level(keyspace),
                                      .epoch_ms = keyspace_epoch(keyspace)};
    memcpy(out->shard.meta.slots, out->image.meta.slots, sizeof(out->shard.meta.slots));
    return read_rows(&out->image, find_state, &out->shard.state) == RESULT_OK;
}

bool lab_saved_take(struct lab *lab, void (*run)(uint64_t ms), struct lab_saved *out)
{
    struct lab_client client = {0};
    bool is_saved = false;
    for (uint32_t ms = 0; !is_saved && ms < PATIENCE_MS; ms++) {
        struct lab_node *leader = lab_leader(lab);
        if (client.session == NULL && leader != NULL &&
            leader->replica->applied_term == leader->replica->status.term) {
            lab_client_reopen(&client, leader, NULL);
            lab_client_say(&client, "SAVE");
        }
        let_run(lab, run, 1);
        if (buf_size(&client.replies) > 0) {
            is_saved = buf_slice(&client.replies).bytes[0] == '+' && client.node->replica != NULL;
            buf_clear(&client.replies);
            lab_client_close(&client);
        }
    }
    is_saved = is_saved && copy_snapshot(client.node, out);
    lab_client_deinit(&client);
    return is_saved;
}

void lab_replace_cut(struct lab_shards *labs, struct lab *lab, bool is_cut)
{
    for (uint32_t i = 0; i < labs->count; i++) {
        if (labs->labs[i] != lab) {
            lab_shards_cut(labs->labs[i], lab, is_cut);
            lab_shards_cut(lab, labs->labs[i], is_cut);
        }
    }
}

/* ---- Late calls ---- */

bool lab_finishes_note(struct lab_finishes *finishes, struct slice message)
{
    struct shard_message decoded;
    struct call_entry entry = {.conditions = 0};
    const uint32_t before = finishes->count;
    if (!shard_message_decode(message, &decoded) || decoded.type != SHARD_MESSAGE_CALLS) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(decoded.body);
    call_header_get(&reader, &entry.header);
    while (bytes_left(&reader) > 0 && !reader.bad) {
        entry.bytes = bytes_get_slice(&reader);
        if (call_decode(entry.bytes, &entry.call) && entry.call.kind == CALL_FINISH &&
            (entry.call.flags & (CALL_IS_SHARED | CALL_AWAITS)) == CALL_IS_SHARED) {
            const uint32_t at = finishes->count++ % LAB_FINISHES_MAX;
            buf_clear(&finishes->heads[at]);
            buf_clear(&finishes->calls[at]);
            call_entry_put_head(&finishes->heads[at], &entry);
            buf_append_slice(&finishes->calls[at], entry.bytes);
        }
    }
    return finishes->count > before;
}

void lab_finishes_propose(struct lab_finishes *finishes, struct lab *lab)
{
    struct lab_node *leader = lab == NULL ? NULL : lab_leader(lab);
    for (uint32_t i = 0; i < LAB_FINISHES_MAX; i++) {
        const uint32_t at = (finishes->count + i) % LAB_FINISHES_MAX;
        const struct slice words[] = {CALL_ENTRY_NAME, buf_slice(&finishes->heads[at]),
                                      buf_slice(&finishes->calls[at])};
        if (leader != NULL && words[2].size > 0) {
            lab_begin_turn(leader);
            (void)replica_write(leader->replica, &(struct waiter){.client = NULL},
                                &(struct given_command){.arguments_count = CALL_ENTRY_ARGUMENTS,
                                                        .arguments = words});
        }
        buf_deinit(&finishes->heads[at]);
        buf_deinit(&finishes->calls[at]);
    }
    finishes->count = 0;
}

/* ---- The host ---- */

static struct lab_node *find_leader(const struct lab_replace *replace, uint32_t shard)
{
    if (shard == REPLACE_NEW_GROUP) {
        return lab_leader(replace->group);
    }
    for (uint32_t i = 0; i < replace->labs->count; i++) {
        struct lab *lab = replace->labs->labs[i];
        struct lab_node *leader =
            lab == replace->lost || lab == replace->group ? NULL : lab_leader(lab);
        if (leader != NULL && shards_state(leader->replica)->standing == SHARD_MEMBER &&
            shards_state(leader->replica)->number == shard &&
            shard_identity_rejection(leader->replica) == REJECTION_NONE) {
            return leader;
        }
    }
    return NULL;
}

/* The reply is empty if the connection was lost. */
static struct slice exchange(struct lab_replace *replace, struct lab_node *node,
                             const struct slice *words)
{
    struct lab_client *client = &replace->client;
    lab_client_close(client);
    lab_client_reopen(client, node, NULL);
    buf_clear(&client->replies);
    lab_client_send(client, words, REPLACE_WORDS);
    while (client->session != NULL && buf_size(&client->replies) == 0) {
        let_run(node->lab, replace->run, 1);
    }
    return buf_slice(&client->replies);
}

static bool survives(const struct lab_replace *replace, struct buf *cause)
{
    const bool is_alive = replace->survives == NULL || replace->survives(replace);
    buf_append_format(cause, "%s", is_alive ? "" : "quorumctl has died");
    return is_alive;
}

static enum replace_answer ask(void *context, uint32_t shard, const struct slice *words,
                               struct buf *reply)
{
    struct lab_replace *replace = context;
    const uint64_t until_ms = replace->group->now_ms + PATIENCE_MS;
    replace->requests++;
    while (survives(replace, reply) && replace->group->now_ms < until_ms) {
        struct lab_node *leader = find_leader(replace, shard);
        const struct slice bytes =
            leader == NULL ? slice_of(NULL, 0) : exchange(replace, leader, words);
        if (bytes.size == 0 || (bytes.size > 9 && memcmp(bytes.bytes, "-TRYAGAIN", 9) == 0)) {
            let_run(replace->group, replace->run, PAUSE_MS);
            continue;
        }
        if (!survives(replace, reply)) {
            break;
        }
        const bool is_error = bytes.bytes[0] == '-';
        const uint8_t *begin = is_error ? bytes.bytes : memchr(bytes.bytes, '\n', bytes.size);
        buf_append(reply, begin + 1, bytes.size - (size_t)(begin + 1 - bytes.bytes) - 2);
        return is_error ? REPLACE_REFUSED : REPLACE_ANSWERED;
    }
    buf_append_format(reply, ".");
    return REPLACE_NO_LEADER;
}

static uint64_t pause_briefly(void *context)
{
    const struct lab_replace *replace = context;
    let_run(replace->group, replace->run, PAUSE_MS);
    return replace->group->now_ms;
}

static void note_stage(void *context, enum replace_stage stage, uint64_t keys)
{
    (void)keys;
    ((struct lab_replace *)context)->stage = stage;
}

bool lab_replace_run(struct lab_replace *lab)
{
    struct replace *replace = mem_alloc_zeroed(1, sizeof(*replace));
    replace->host = (struct replace_host){lab, ask, pause_briefly, note_stage};
    replace->shard = lab->shard;
    replace->also_lost = lab->also_lost;
    replace->is_forced = lab->is_forced;
    struct saved_shard saved[2];
    replace->saved = saved;
    if (lab->target != NULL) {
        saved[replace->saved_count++] = lab->target->shard;
    }
    if (lab->saved != NULL) {
        saved[replace->saved_count++] = lab->saved->shard;
    }
    for (uint32_t i = 0; i < lab->labs->count; i++) {
        for (uint32_t n = 0;
             lab->labs->labs[i] != lab->group && n < lab->labs->labs[i]->nodes_count; n++) {
            const struct replica *replica = lab->labs->labs[i]->nodes[n].replica;
            if (replica != NULL && shards_state(replica)->standing == SHARD_MEMBER) {
                replace->known_shards |= UINT64_C(1) << shards_state(replica)->number;
            }
        }
    }
    lab->stage = REPLACE_AWAITS_SILENCE;
    lab->requests = 0;
    const bool is_surveyed =
        replace_survey(replace) && (!lab->checks_contact || replace_check_contact(replace));
    const bool plans = is_surveyed && !replace_is_open(replace);
    const bool is_done = is_surveyed && (!plans || replace_plan(replace)) && replace_run(replace);
    lab->plan = plans ? replace->plan : lab->plan;
    (void)snprintf(lab->error, sizeof(lab->error), "%.*s",
                   is_done ? 0 : (int)buf_size(&replace->error),
                   is_done ? "" : (const char *)buf_slice(&replace->error).bytes);
    lab_client_deinit(&lab->client);
    lab->client = (struct lab_client){0};
    replace_deinit(replace);
    mem_free(replace);
    return is_done;
}
