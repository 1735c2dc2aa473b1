/* remote_scripts.c -- see remote_scripts.h. */
#include "client/scripting/remote_scripts.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/shard/questions.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

enum {
    FIRST_REPORT_MS = 50,
    REPORT_EVERY_MS = 100,
    SILENT_MS = 1000,
    HOLD_MS = 3 * REPORT_EVERY_MS, /* how long a report keeps commands from its shard */
    ASK_EVERY_MS = 20,
    CALL_WORDS_MAX = 64,
    CALL_WORD_BYTES_MAX = 256,
};

void remote_scripts_deinit(struct remote_scripts *scripts)
{
    for (uint32_t i = 0; i < scripts->count; i++) {
        buf_deinit(&scripts->reports[i].call);
    }
    mem_free(scripts->reports);
}

/* ---- The node that runs the script ---- */

static bool has_long_command(const struct executor *executor)
{
    const struct resting *resting = executor->resting;
    return replica_is_paused(executor->replica) &&
           executor_now_ms(executor) - resting->begun_ms >= FIRST_REPORT_MS &&
           (replica_raft_status(executor->replica)->role == RAFT_LEADER ||
            !resting->run->is_applied);
}

/* The command that is paused, or else a script that is between two rounds. */
static struct remote_script describe_own(const struct executor *executor)
{
    const struct resting *resting = executor->resting;
    if (has_long_command(executor)) {
        const enum resting_kind kind = resting_kind(resting);
        return (struct remote_script){
            .run = resting->runs,
            .kind = kind,
            .running_ms = executor_now_ms(executor) - resting->begun_ms,
            /* Commands do not wait for a script that itself waits for a hung disk. */
            .is_leader = replica_raft_status(executor->replica)->role == RAFT_LEADER &&
                         !replica_is_cut_off(executor->replica),
            .is_unkillable = kind >= RESTING_SCRIPT && !replica_may_kill_script(executor->replica)};
    }
    const struct lent_script lent = resting->lent;
    return (struct remote_script){.run = lent.id,
                                  .kind = lent.id == 0       ? RESTING_NONE
                                          : lent.is_function ? RESTING_FUNCTION
                                                             : RESTING_SCRIPT,
                                  .running_ms = executor_now_ms(executor) - lent.begun_ms};
}

static void put_report(struct executor *executor, struct buf *out)
{
    const struct resting *resting = executor->resting;
    const struct remote_script own = describe_own(executor);
    bytes_put_u8(out, QUESTION_SCRIPT_REPORT);
    bytes_put_u64(out, own.run);
    bytes_put_varint(out, own.kind);
    bytes_put_varint(out, resting->killed_run);
    bytes_put_varint(out, own.running_ms);
    bytes_put_varint(out, own.is_leader);
    bytes_put_varint(out, own.is_unkillable);
    if (has_long_command(executor) && resting_runs_function(resting)) {
        struct slice words[CALL_WORDS_MAX];
        uint32_t count = (uint32_t)min_u64(resting->run->arguments_count, CALL_WORDS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            words[i] = resting->run->arguments[i];
            words[i].size = (size_t)min_u64(words[i].size, CALL_WORD_BYTES_MAX);
        }
        batch_put_command(out, 0, words, count);
    }
}

void remote_scripts_turn(struct executor *executor)
{
    struct remote_scripts *scripts = executor->remote_scripts;
    struct replica *replica = executor->replica;
    if (!calls_are_needed(replica)) {
        return;
    }
    uint64_t run =
        has_long_command(executor) ? executor->resting->runs : executor->resting->lent.id;
    if (run == scripts->reported_run &&
        (run == 0 || executor_now_ms(executor) < scripts->reported_ms + REPORT_EVERY_MS)) {
        return;
    }
    struct buf report = {0};
    put_report(executor, &report);
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        bool is_told = shards_catalog(replica)->shards[shard].exists &&
                       shard_identity_is_at_level_5(replica, shard);
        for (uint32_t i = 0; is_told && i < shards_roster(replica, shard)->count; i++) {
            shard_mail_send_to_node(replica, shard, i, buf_slice(&report));
        }
    }
    buf_deinit(&report);
    scripts->reported_run = run;
    scripts->reported_ms = executor_now_ms(executor);
}

/* The answer replaces a last report that may have been lost. */
void remote_scripts_take_kill(struct executor *executor, const struct shard_mail *mail,
                              uint64_t run)
{
    struct buf report = {0};
    if (run == executor->resting->runs) {
        (void)replica_kill_script(executor->replica);
    } else {
        (void)resting_kill_lent(executor->resting, run);
    }
    put_report(executor, &report);
    shard_mail_send(executor->replica,
                    &(struct shard_mail){mail->shard, mail->address, buf_slice(&report)});
    buf_deinit(&report);
}

/* ---- The other nodes ---- */

static bool is_recent(const struct executor *executor, const struct remote_script *script)
{
    return executor_now_ms(executor) - script->heard_ms < SILENT_MS;
}

/* Takes the place of the node's last report, or of an outdated one. */
static struct remote_script *find_place(const struct executor *executor, uint64_t node)
{
    struct remote_scripts *scripts = executor->remote_scripts;
    struct remote_script *script = remote_scripts_of_node(executor, node);
    for (uint32_t i = 0; i < scripts->count && script == NULL; i++) {
        script = is_recent(executor, &scripts->reports[i]) ? NULL : &scripts->reports[i];
    }
    if (script == NULL) {
        scripts->reports =
            mem_grow(scripts->reports, scripts->count, &scripts->capacity, sizeof(*script));
        script = &scripts->reports[scripts->count++];
        *script = (struct remote_script){.node = node};
    }
    return script;
}

void remote_scripts_take_report(struct executor *executor, const struct shard_mail *mail,
                                uint64_t run)
{
    if (mail->address[0] == '\0') {
        return;
    }
    uint64_t node = hash_bytes(0, slice_of_string(mail->address)) | 1;
    struct remote_script *script = find_place(executor, node);
    struct bytes_reader reader = bytes_reader_of(mail->body);
    script->node = node;
    script->shard = mail->shard;
    (void)snprintf(script->address, sizeof(script->address), "%s", mail->address);
    script->heard_ms = executor_now_ms(executor);
    script->run = run;
    uint64_t kind = bytes_get_varint(&reader);
    script->killed_run = bytes_get_varint(&reader);
    script->running_ms = bytes_get_varint(&reader);
    script->is_leader = bytes_get_varint(&reader) != 0;
    script->is_unkillable = bytes_get_varint(&reader) != 0;
    script->kind = reader.bad || kind > RESTING_FUNCTION ? RESTING_NONE : (enum resting_kind)kind;
    buf_clear(&script->call);
    buf_append_slice(&script->call, bytes_get_bytes(&reader, bytes_left(&reader)));
}

bool remote_script_is_busy(const struct executor *executor, const struct remote_script *script)
{
    uint64_t threshold_ms = replica_options(executor->replica)->busy_reply_ms;
    return threshold_ms > 0 && script->running_ms >= threshold_ms;
}

struct remote_script *remote_scripts_choose(const struct executor *executor, enum resting_kind kind)
{
    struct remote_script *best = NULL;
    uint64_t best_rank = 0;
    for (uint32_t i = 0; i < executor->remote_scripts->count; i++) {
        struct remote_script *script = &executor->remote_scripts->reports[i];
        bool is_first = script->kind == kind && !script->is_unkillable &&
                        remote_script_is_busy(executor, script);
        uint64_t rank = (uint64_t)is_first << 63 | script->running_ms;
        if (script->kind >= RESTING_SCRIPT && is_recent(executor, script) && rank >= best_rank) {
            best = script;
            best_rank = rank;
        }
    }
    return best;
}

struct remote_script *remote_scripts_of_node(const struct executor *executor, uint64_t node)
{
    for (uint32_t i = 0; i < executor->remote_scripts->count; i++) {
        struct remote_script *script = &executor->remote_scripts->reports[i];
        if (script->node == node && is_recent(executor, script)) {
            return script;
        }
    }
    return NULL;
}

const struct remote_script *remote_scripts_of_shard(const struct executor *executor, uint32_t shard)
{
    for (uint32_t i = 0; i < executor->remote_scripts->count; i++) {
        const struct remote_script *script = &executor->remote_scripts->reports[i];
        if (script->shard == shard && script->is_leader && script->kind != RESTING_NONE &&
            executor_now_ms(executor) - script->heard_ms < HOLD_MS) {
            return script;
        }
    }
    return NULL;
}

void remote_script_kill(struct executor *executor, struct remote_script *script)
{
    uint8_t body[1 + sizeof(uint64_t)] = {QUESTION_SCRIPT_KILL};
    if (executor_now_ms(executor) >= script->asked_ms + ASK_EVERY_MS) {
        script->asked_ms = executor_now_ms(executor);
        bytes_set_u64(body + 1, script->run);
        shard_mail_send(executor->replica, &(struct shard_mail){script->shard, script->address,
                                                                slice_of(body, sizeof(body))});
    }
}

bool remote_scripts_answer_stats(struct session *session, const struct command *command,
                                 const struct slice *arguments, uint32_t arguments_count)
{
    struct executor *executor = session->executor;
    const struct resting *resting = executor->resting;
    struct command_context context = {.command = command,
                                      .database = session->database,
                                      .arguments = arguments,
                                      .arguments_count = arguments_count,
                                      .reply = &session->reply};
    struct command_context running = {.arguments_count = 0};
    struct command_arguments call = {.count = 0};
    const struct remote_script *other = remote_scripts_choose(executor, RESTING_FUNCTION);
    if (replica_is_paused(executor->replica) && resting_runs_function(resting)) {
        context.running = resting->run;
        context.running_ms = executor_now_ms(executor) - resting->begun_ms;
    } else if (other != NULL && forward_is_on(session) && !session->transaction->is_open) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&other->call));
        if (batch_get_command(&reader, &call) == RESULT_OK && call.count > 1) {
            running.arguments = call.slices;
            running.arguments_count = call.count;
            context.running = &running;
            context.running_ms = other->running_ms + executor_now_ms(executor) - other->heard_ms;
        }
    }
    if (context.running != NULL) {
        size_t before = buf_size(&session->output);
        executor_run(executor, &context);
        executor_count_run(executor, &context, before, 0);
        session_touch(session);
    }
    command_arguments_deinit(&call);
    return context.running != NULL;
}
