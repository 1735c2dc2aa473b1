/* import_cut_over.c -- see import_cut_over.h. */
#include "cli/import_cut_over.h"

#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "cli/import_sample.h"

enum {
    ANSWER_SECONDS = 10,
    CATCH_UP_MS = 30000,
    SILENCE_MS = 10000,
};

/* Milliseconds: a program that ends meanwhile leaves the source paused for no longer than the
 * first.
 */
static const char pause_short[] = "60000";
static const char pause_long[] = "3600000";

/* The source, asked as one of its clients. */
struct control {
    struct import_live *live;
    redisContext *context;
};

static enum ctl_exit complain(const struct control *control, const char *error)
{
    return import_source_complain(&control->live->source, error);
}

/* Reads the number of the last change that the source made. */
static bool read_number(const struct control *control, uint64_t *number)
{
    static const char *words[] = {"INFO", "replication"};
    static const char field[] = "master_repl_offset:";
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(control->context, ANSWER_SECONDS, 2, words, error);
    if (reply == NULL) {
        (void)complain(control, error);
        return false;
    }
    const char *at = reply->type == REDIS_REPLY_STRING ? strstr(reply->str, field) : NULL;
    const char *text = at == NULL ? "" : at + sizeof(field) - 1;
    bool is_replica = at != NULL && strstr(reply->str, "role:slave") != NULL;
    bool is_read = number_parse_uint64(slice_of(text, strcspn(text, "\r")), number);
    freeReplyObject(reply);
    if (is_replica) {
        (void)complain(control, "it is a replica, whose writes come from its master; import from "
                                "the master to cut over");
        return false;
    }
    return is_read || complain(control, "INFO does not tell how far it is") == CTL_OK;
}

/* False: it cannot, or may not be told to. */
static bool pause_writes(const struct control *control, const char *time)
{
    const char *words[] = {"CLIENT", "PAUSE", time, "WRITE"};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(control->context, ANSWER_SECONDS, 4, words, error);
    freeReplyObject(reply);
    return reply != NULL;
}

static void go_on(const struct control *control)
{
    static const char *words[] = {"CLIENT", "UNPAUSE"};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(control->context, ANSWER_SECONDS, 2, words, error);
    import_report_say(control->live->source.report, reply == NULL
                                                        ? "The source may be paused for a minute."
                                                        : "The source is no longer paused.");
    freeReplyObject(reply);
}

/* Whether the cluster gets all that the source has done up to now. */
static bool catch_up(const struct control *control)
{
    uint64_t number = 0;
    if (!read_number(control, &number)) {
        return false;
    }
    if (!import_live_follow(control->live, number, import_now_ms() + CATCH_UP_MS)) {
        if (!import_live_is_over(control->live)) {
            import_report_say(
                control->live->source.report,
                "The cluster is behind the source, and does not catch up in %d s; try "
                "again when there are fewer writes.",
                CATCH_UP_MS / 1000);
        }
        return false;
    }
    return true;
}

/* Waits until nothing has been written for a while. */
static bool wait_for_silence(const struct control *control)
{
    struct import_live *live = control->live;
    const struct import_report *report = live->source.report;
    import_report_say(live->source.report, "The source cannot pause writes. Stop its clients now: "
                                           "this waits for ten seconds without a write.");
    uint64_t commands = UINT64_MAX;
    while (commands != report->commands + report->lost && !import_live_is_over(live)) {
        commands = report->commands + report->lost;
        (void)import_live_follow(live, UINT64_MAX, import_now_ms() + SILENCE_MS);
    }
    return !import_live_is_over(live) && catch_up(control);
}

static enum ctl_exit compare(const struct control *control)
{
    struct import_live *live = control->live;
    struct import_sample sample;
    char error[CTL_ERROR_BYTES];
    if (!import_sample_compare(control->context, &live->target, &sample, error)) {
        return complain(control, error);
    }
    import_report_say(live->source.report, "Compared %u random keys: %u differ.", sample.compared,
                      sample.different);
    return sample.different == 0 ? CTL_OK : CTL_NO;
}

static enum ctl_exit run(const struct control *control)
{
    struct import_report *report = control->live->source.report;
    if (!catch_up(control)) {
        return CTL_NO;
    }
    bool is_paused = pause_writes(control, pause_short);
    bool is_whole = is_paused ? catch_up(control) : wait_for_silence(control);
    enum ctl_exit answer = is_whole ? import_live_remove_lost(control->live) : CTL_NO;
    if (answer == CTL_OK) {
        answer = compare(control);
    }
    /* The first pause may be over, and somebody have written. */
    if (answer == CTL_OK && is_paused &&
        (!pause_writes(control, pause_long) || !catch_up(control))) {
        answer = CTL_NO;
    }
    if (answer == CTL_OK) {
        answer = import_target_resume_expiry(&control->live->target);
    }
    if (answer != CTL_OK) {
        if (is_paused) {
            go_on(control);
        }
        return answer;
    }
    import_report_say(report,
                      report->lost == 0
                          ? "Nothing is missing: move the clients now."
                          : "Nothing is missing but what is named above: move the clients now.");
    if (is_paused) {
        import_report_say(report,
                          "Writes at the source wait for an hour, so that none goes astray; "
                          "CLIENT UNPAUSE there ends that.");
    }
    return CTL_OK;
}

enum ctl_exit import_cut_over(struct import_live *live)
{
    char error[CTL_ERROR_BYTES];
    struct control control = {live, ctl_connect(&live->source.node, error, sizeof(error))};
    if (control.context == NULL) {
        return complain(&control, error);
    }
    enum ctl_exit answer = run(&control);
    redisFree(control.context);
    return answer;
}
