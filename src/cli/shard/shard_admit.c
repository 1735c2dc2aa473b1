/* shard_admit.c -- see shard_admit.h. */
#include "cli/shard/shard_admit.h"

#include <stdio.h>

#include "cli/ctl_shards.h"
#include "cli/shard/shard_complain.h"

enum { ANSWER_SECONDS = 60 };

static bool confirm(const struct ctl_options *options, const struct ctl_shards *view)
{
    printf("The node reports: %s.\n\n", view->problem);
    if (view->count > 1) {
        printf(
            "Once admitted, these nodes are shard %u, with the data that they have now. Any other\n"
            "nodes of that shard stop serving, and writes that only they have are lost.\n"
            "Never admit a staging copy: it would replace the shard in the original cluster.\n",
            view->own);
    }
    (void)fflush(stdout);
    return ctl_options_has(options, CTL_OPTION_YES) ||
           ctl_confirm("Type 'admit' to continue: ", "admit");
}

static enum ctl_exit admit(const struct ctl_options *options, redisContext *context,
                           const struct ctl_shards *view)
{
    const char *words[] = {"QUORUM", "ADMIT-SHARD", "FORCE"};
    char error[CTL_ERROR_BYTES];
    if (view->standing == CTL_STANDING_UNKNOWN) {
        return ctl_complain(&options->target, view->problem);
    }
    if (view->standing != CTL_STANDING_JOINING || view->problem[0] == '\0') {
        printf("The node is not rejected, so there is nothing to admit.\n");
        return CTL_OK;
    }
    if (!confirm(options, view)) {
        return shard_complain("not confirmed; nothing was changed");
    }
    int count = ctl_options_has(options, CTL_OPTION_FORCE) ? 3 : 2;
    redisReply *reply = ctl_call(context, ANSWER_SECONDS, count, words, error);
    if (reply == NULL) {
        return ctl_complain(&options->target, error);
    }
    long long generation = reply->integer;
    freeReplyObject(reply);
    if (generation == 0) {
        return shard_complain("admitting does not solve this problem; nothing was changed");
    }
    printf("The nodes were admitted as generation %lld, and serve again.\n", generation);
    return CTL_OK;
}

enum ctl_exit shard_admit(const struct ctl_options *options)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards view;
    redisContext *context = ctl_connect(&options->target, error, sizeof(error));
    if (context == NULL) {
        return ctl_complain(&options->target, error);
    }
    enum ctl_exit status = ctl_shards_ask(context, &options->target, &view, error)
                               ? admit(options, context, &view)
                               : ctl_complain(&options->target, error);
    ctl_shards_release(&view);
    redisFree(context);
    return status;
}
