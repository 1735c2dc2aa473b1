/* ctl_ping.c -- quorumctl ping: does the node answer, and with --ready, is it ready for clients? */
#include <stdio.h>
#include <string.h>

#include "cli/ctl_commands.h"
#include "cli/ctl_info.h"

enum { ANSWER_SECONDS = 2, REASON_BYTES = 1024 };

/* By what the node says of itself. One of an earlier version says only whom it follows. */
static enum ctl_exit judge(const struct ctl_target *target, const char *info)
{
    char leader[LIMIT_NODE_NAME_BYTES];
    char is_ready[8];
    char reason[REASON_BYTES];
    char complaint[REASON_BYTES + 64];
    (void)ctl_info_value(info, "raft_leader_id", leader, sizeof(leader));
    if (leader[0] == '\0') {
        return ctl_complain(target, "the node responds, but knows no leader");
    }
    if (ctl_info_value(info, "raft_is_ready", is_ready, sizeof(is_ready)) &&
        strcmp(is_ready, "yes") != 0) {
        (void)ctl_info_value(info, "raft_not_ready_reason", reason, sizeof(reason));
        (void)snprintf(complaint, sizeof(complaint), "the node responds, but is not ready: %s",
                       reason);
        return ctl_complain(target, complaint);
    }
    printf("PONG, the leader is %s\n", leader);
    return CTL_OK;
}

static enum ctl_exit check_ready(const struct ctl_target *target, redisContext *context)
{
    static const char *arguments[] = {"INFO", "raft"};
    char error[CTL_ERROR_BYTES];
    redisReply *info = ctl_call(context, ANSWER_SECONDS, 2, arguments, error);
    if (info == NULL) {
        return ctl_complain(target, error);
    }
    enum ctl_exit answer = judge(target, info->type == REDIS_REPLY_STRING ? info->str : "");
    freeReplyObject(info);
    return answer;
}

static enum ctl_exit ping(const struct ctl_target *target, redisContext *context,
                          bool must_be_ready)
{
    static const char *arguments[] = {"PING"};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(context, ANSWER_SECONDS, 1, arguments, error);
    if (reply == NULL) {
        ctl_explain_first_failure(target, error);
        return ctl_complain(target, error);
    }
    bool is_pong = reply->type == REDIS_REPLY_STATUS && strcmp(reply->str, "PONG") == 0;
    freeReplyObject(reply);
    if (!is_pong) {
        return ctl_complain(target, "unexpected reply to PING; this is not a Quorum node");
    }
    if (must_be_ready) {
        return check_ready(target, context);
    }
    puts("PONG");
    return CTL_OK;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    char error[CTL_ERROR_BYTES];
    redisContext *context = ctl_connect(&options->target, error, sizeof(error));
    if (context == NULL) {
        ctl_explain_first_failure(&options->target, error);
        return ctl_complain(&options->target, error);
    }
    enum ctl_exit answer =
        ping(&options->target, context, ctl_options_has(options, CTL_OPTION_READY));
    redisFree(context);
    return answer;
}

const struct ctl_command ctl_command_ping = {
    .name = "ping",
    .summary = "check that a node responds or, with --ready, serves requests",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD] [--ready]",
    .help = "Exits with status 0 if the node replies PONG. Otherwise it prints the reason.\n"
            "See docs/monitoring.md.\n\n"
            "  --ready  also require that the node can serve reads and writes: it knows a\n"
            "           leader, has applied the committed entries, and can write to its disk.\n"
            "           The HTTP route /readyz makes the same check\n",
    .exits = "0 the check passed; 1 the check failed, or the node is unreachable;\n"
             "2 invalid command line.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_READY),
    .run = run,
};
