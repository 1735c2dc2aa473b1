/* import_target_expiry.c -- no key expires in the cluster meanwhile: see import_target.h. */
#include <stdio.h>

#include "cli/import/import_target_internal.h"

enum { RENEW_MS = 60000, PAUSE_MS = 600000 };

/* PAUSE_MS as text. If an import is killed, keys outlive their expiry by at most this time. */
static const char expiry_pause[] = "600000";

/* Sets how long the cluster's pause lasts; was_paused: whether there was one. */
static enum outcome set_pause(struct import_target *target, const char *time, bool *was_paused,
                              char *error)
{
    const char *words[] = {"QUORUM", "PAUSE-EXPIRY", time};
    char text[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(target->context, ANSWER_MS / 1000, 3, words, text);
    if (reply == NULL) {
        bool passes = import_target_judge(slice_of_string(text), error) == OUTCOME_AGAIN;
        return passes || target->context->err != 0 ? OUTCOME_AGAIN : OUTCOME_END;
    }
    *was_paused = reply->integer == 1;
    freeReplyObject(reply);
    return OUTCOME_DONE;
}

static enum outcome try_pause(struct import_target *target, bool is_first, char *error)
{
    (void)is_first;
    bool was_paused = false;
    int64_t asked_ms = import_now_ms();
    enum outcome outcome = set_pause(target, expiry_pause, &was_paused, error);
    if (outcome != OUTCOME_DONE) {
        return outcome;
    }
    /* An attempt whose reply was lost may have begun a new pause, so the time counts, too. */
    bool has_lapsed =
        target->is_paused && (!was_paused || import_now_ms() - target->paused_ms >= PAUSE_MS);
    target->is_paused = true;
    target->paused_ms = asked_ms;
    (void)snprintf(
        error, CTL_ERROR_BYTES,
        "keys that the source still has may have expired in the cluster, because the import "
        "stalled for ten minutes or its expiry pause was ended; start again with --force");
    return has_lapsed ? OUTCOME_END : OUTCOME_DONE;
}

static enum outcome try_resume(struct import_target *target, bool is_first, char *error)
{
    (void)is_first;
    bool was_paused = false;
    return set_pause(target, "0", &was_paused, error);
}

enum ctl_exit import_one_pause_expiry(struct import_target *target)
{
    target->is_paused = false; /* what happened before does not count */
    return import_target_persist(target, try_pause);
}

enum ctl_exit import_one_keep_paused(struct import_target *target)
{
    bool is_stale = target->is_paused && import_now_ms() - target->paused_ms > RENEW_MS;
    return is_stale ? import_target_persist(target, try_pause) : CTL_OK;
}

enum ctl_exit import_one_resume_expiry(struct import_target *target)
{
    if (!target->is_paused) {
        return CTL_OK;
    }
    /* Asked apart: the answer to an end that had to be repeated tells nothing. */
    enum ctl_exit answer = import_target_persist(target, try_pause);
    if (answer == CTL_OK) {
        target->is_paused = false;
        answer = import_target_persist(target, try_resume);
    }
    return answer;
}
