/* archiver_forget.c -- quorumctl backup --forget: see archiver.h. */
#include "cli/archive/archiver.h"

#include <stdio.h>

#include "cli/archive/archiver_link.h"

static bool forget_in(const struct ctl_shards *shards, const struct ctl_shard *shard)
{
    struct archiver_link link = {.context = NULL};
    link.context = ctl_shards_connect_leader(shards, shard, &link.target, link.error);
    redisReply *reply = link_call(&link, "FORGET", NULL, 0);
    const bool is_done = reply != NULL;
    if (!is_done) {
        (void)fprintf(stderr,
                      "quorumctl: shard %u still keeps its log for archives: %s; try again\n",
                      shard->number, link.error);
    }
    freeReplyObject(reply);
    link_close(&link);
    return is_done;
}

enum ctl_exit archiver_forget(const struct ctl_options *options)
{
    struct ctl_shards shards;
    char error[CTL_SHARD_COMPLAINT_BYTES];
    bool is_done =
        ctl_shards_read(&options->target, &shards, error) && ctl_shards_are_current(&shards, error);
    if (!is_done) {
        ctl_shards_release(&shards);
        return ctl_complain(&options->target, error);
    }
    for (uint32_t i = 0; i < shards.count; i++) {
        is_done = forget_in(&shards, &shards.shards[i]) && is_done;
    }
    if (is_done) {
        (void)printf("The cluster keeps no log for archives any more. An archiver that still runs "
                     "registers again.\n");
    }
    ctl_shards_release(&shards);
    return is_done ? CTL_OK : CTL_NO;
}
