/* init_steps.h -- one run of quorumctl init, and the steps that it leaves to the operator. */
#ifndef QUORUM_CLI_INIT_INIT_STEPS_H
#define QUORUM_CLI_INIT_INIT_STEPS_H

#include "cli/init/init_change.h"

enum init_action {
    INIT_CREATE,
    INIT_ADD_MACHINE,
    INIT_REMOVE_MACHINE,
    INIT_ADD_SHARD,
    INIT_REMOVE_SHARD,
    INIT_ADD_STANDBY,
    INIT_FAIL_OVER,
    INIT_SWITCH_OVER,
    INIT_RENEW,
    INIT_REWRITE
};

struct init_job {
    const struct ctl_options *options;
    const char *directory;
    enum init_action action;
    bool is_new;
    bool has_moved_archive;
    struct slice hosts[INIT_MACHINES_MAX];
    uint32_t hosts_count;
    struct init_plan plan;
    struct init_plan former; /* before this command */
    uint32_t removed_shard;
    struct init_secrets secrets;
    struct init_change change;
    char error[CTL_ERROR_BYTES];
};

/* Prints the notes and the steps. Only commands are indented by four spaces. */
void init_steps_print(struct init_job *job);

#endif
