/* ctl_cut.c -- see ctl_cut.h. */
#include "cli/data/ctl_cut.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_shards.h"
#include "cli/data/shard_owners.h"

enum {
    PREPARE_SECONDS = 600, /* the node finishes a snapshot first */
    HOLD_SECONDS = 30,
    PAUSE_MS = 500,
    ATTEMPTS_MAX = 12, /* enough for an election */
    BUSY_ATTEMPTS_MAX = PREPARE_SECONDS * 1000 / PAUSE_MS,
};

static void disconnect(struct ctl_cut *cut)
{
    while (cut->count > 0) {
        redisFree(cut->shards[--cut->count].context);
    }
}

static bool is_excluded(const struct ctl_cut *cut, uint32_t number)
{
    return (cut->excluded >> number & 1) != 0;
}

static bool connect_all(const struct ctl_shards *shards, struct ctl_cut *cut, char *error)
{
    for (uint32_t i = 0; i < shards->count && i < LIMIT_SHARDS; i++) {
        if (is_excluded(cut, shards->shards[i].number)) {
            continue;
        }
        struct ctl_cut_shard *shard = &cut->shards[cut->count];
        shard->number = shards->shards[i].number;
        shard->context =
            ctl_shards_connect_leader(shards, &shards->shards[i], &shard->leader, error);
        if (shard->context == NULL) {
            return false;
        }
        cut->count++;
    }
    return true;
}

/* All leaders get the step before any answer is read, so that the holds overlap from the start. A
 * failure shows when the answer is read. */
static void send_to_all(const struct ctl_cut *cut, const char *step, const char *word)
{
    const char *words[] = {"QUORUM", "BACKUP", step, word};
    for (uint32_t i = 0; i < cut->count; i++) {
        redisContext *context = cut->shards[i].context;
        int is_sent = 0;
        (void)redisSetTimeout(context, (struct timeval){HOLD_SECONDS, 0});
        (void)redisAppendCommandArgv(context, word == NULL ? 3 : 4, words, NULL);
        (void)redisBufferWrite(context, &is_sent);
    }
}

static redisReply *take_answer(const struct ctl_cut_shard *shard, char *error)
{
    char cause[CTL_ERROR_BYTES];
    redisReply *reply = ctl_receive(shard->context, HOLD_SECONDS * 1000, cause);
    if (reply == NULL) {
        (void)snprintf(error, CTL_ERROR_BYTES, "shard %u: %.200s", shard->number, cause);
    }
    return reply;
}

static bool confirm_all(const struct ctl_cut *cut, const char *step, char *error)
{
    send_to_all(cut, step, NULL);
    for (uint32_t i = 0; i < cut->count; i++) {
        redisReply *reply = take_answer(&cut->shards[i], error);
        if (reply == NULL) {
            return false;
        }
        freeReplyObject(reply);
    }
    return true;
}

static bool take_state(struct ctl_cut_shard *shard, struct shard_state *state, char *error)
{
    redisReply *reply = take_answer(shard, error);
    if (reply == NULL) {
        return false;
    }
    const redisReply *bytes = ctl_reply_field(reply, "state");
    bool is_read = ctl_reply_number(reply, "index", &shard->index) && bytes != NULL &&
                   bytes->type == REDIS_REPLY_STRING &&
                   shard_state_decode(slice_of(bytes->str, bytes->len), state) == RESULT_OK;
    if (!is_read) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "shard %u: unexpected reply to BACKUP HOLD; use a quorumctl of the node's "
                       "version",
                       shard->number);
    }
    freeReplyObject(reply);
    return is_read;
}

static bool hold_all(struct ctl_cut *cut, struct shard_state *states, char *error)
{
    static const char *prepare[] = {"QUORUM", "BACKUP", "PREPARE"};
    cut->is_unsettled = cut->excluded != 0;
    /* One after the other, so that of two backups one gets all leaders. */
    for (uint32_t i = 0; i < cut->count; i++) {
        redisReply *reply = ctl_call(cut->shards[i].context, PREPARE_SECONDS, 3, prepare, error);
        if (reply == NULL) {
            return false;
        }
        cut->is_unsettled |= reply->type == REDIS_REPLY_STATUS && strcmp(reply->str, "FULL") == 0;
        freeReplyObject(reply);
    }
    /* A shard that holds its log cannot finish the transactions that another one waits for. */
    if (!cut->is_unsettled && !confirm_all(cut, "SETTLE", error)) {
        return false;
    }
    bool is_held = true;
    send_to_all(cut, "HOLD", cut->is_unsettled ? "UNSETTLED" : NULL);
    for (uint32_t i = 0; i < cut->count && is_held; i++) {
        is_held = take_state(&cut->shards[i], &states[i], error);
    }
    return is_held && confirm_all(cut, "RESUME", error);
}

/* Slots may be missing only if an excluded shard may own them. */
static bool check_owners(const struct ctl_shards *shards, const struct ctl_cut *cut,
                         struct shard_state *states, char *error)
{
    struct slot_set missing = {{0}};
    if (cut->excluded == 0 || !shard_owners_settle_some(states, cut->count, &missing, error)) {
        return shard_owners_settle(states, cut->count, error);
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        if (is_excluded(cut, shards->shards[i].number)) {
            slot_set_remove(&missing, &shards->shards[i].slots);
        }
    }
    for (uint32_t i = 0; i < shards->moves_count; i++) {
        const struct ctl_move *move = &shards->moves[i];
        if (ctl_move_is_running(move) && is_excluded(cut, move->to)) {
            slot_set_remove(&missing, &move->slots);
        }
    }
    (void)snprintf(error, CTL_ERROR_BYTES, "%u slots of shards that are not excluded are missing",
                   slot_set_count(&missing));
    return slot_set_count(&missing) == 0;
}

static bool attempt(const struct ctl_shards *shards, struct ctl_cut *cut, char *error)
{
    struct shard_state *states = mem_alloc_zeroed(LIMIT_SHARDS, sizeof(*states));
    bool is_cut = connect_all(shards, cut, error) && hold_all(cut, states, error) &&
                  check_owners(shards, cut, states, error);
    mem_free(states);
    if (!is_cut) {
        disconnect(cut); /* which ends the holds */
    }
    return is_cut;
}

static bool list_shards(const struct ctl_target *asked, struct ctl_shards *shards, char *error)
{
    if (!ctl_shards_read(asked, shards, error)) {
        return false;
    }
    if (shards->standing == CTL_STANDING_UNKNOWN) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "a backup of all shards needs the command QUORUM SHARDS: %.190s",
                       shards->problem);
    } else if (shards->standing == CTL_STANDING_ALONE) {
        (void)snprintf(error, CTL_ERROR_BYTES, "the cluster has no shards; leave --exclude out");
    } else {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "the node's shard has not joined its cluster yet, or was removed from it; "
                       "name a node of another shard");
    }
    return shards->standing == CTL_STANDING_MEMBER;
}

static bool check_excluded(const struct ctl_shards *shards, uint64_t excluded, char *error)
{
    uint32_t left = shards->count;
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        if ((excluded >> number & 1) != 0 && ctl_shards_find(shards, number) == NULL) {
            (void)snprintf(error, CTL_ERROR_BYTES,
                           "there is no shard %u to exclude; quorumctl shards lists them", number);
            return false;
        }
        left -= (uint32_t)(excluded >> number & 1);
    }
    (void)snprintf(error, CTL_ERROR_BYTES, "--exclude leaves no shard to back up");
    return left > 0;
}

enum ctl_exit ctl_cut_take(const struct ctl_target *asked, bool is_patient, uint64_t excluded,
                           struct ctl_cut *out)
{
    static const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
    char error[CTL_ERROR_BYTES];
    bool has_conflict = false;
    out->count = 0;
    out->excluded = excluded;
    for (int attempts = 1;; attempts++) {
        struct ctl_shards shards;
        bool is_listed =
            list_shards(asked, &shards, error) && check_excluded(&shards, excluded, error);
        bool is_cut = is_listed && attempt(&shards, out, error);
        for (uint32_t i = 0; i < shards.count; i++) {
            has_conflict = has_conflict || shards.shards[i].has_conflict;
        }
        ctl_shards_release(&shards);
        if (is_cut || !is_listed) {
            return is_cut ? CTL_OK : ctl_complain(asked, error);
        }
        bool waits = is_patient && strstr(error, CTL_BACKUP_BUSY) != NULL;
        if (attempts >= (waits ? BUSY_ATTEMPTS_MAX : ATTEMPTS_MAX)) {
            break;
        }
        (void)nanosleep(&pause, NULL);
    }
    (void)fprintf(
        stderr, "quorumctl: cannot back up all shards at one instant: %s. %s\n", error,
        has_conflict
            ? "A recovery has lost part of a move. Try a node of each other shard, which "
              "may know more shards, or else restore an earlier backup; see "
              "docs/recovery.md"
            : "Every shard needs a leader that this machine can reach; check with "
              "quorumctl shards, and try again. If shard N is lost, 'quorumctl backup FILE "
              "--exclude N' saves the others");
    return CTL_NO;
}
