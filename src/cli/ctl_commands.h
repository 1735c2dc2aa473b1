/* ctl_commands.h -- the commands, each defined in the file of its name. */
#ifndef QUORUM_CLI_CTL_COMMANDS_H
#define QUORUM_CLI_CTL_COMMANDS_H

#include "cli/ctl_options.h"

/* All of them, in the order of --help; NULL ends the list. */
extern const struct ctl_command *const ctl_commands[];

/* The headings of --help, each with the command that follows it. A NULL command ends the list. */
extern const struct ctl_command_group {
    const struct ctl_command *first;
    const char *title;
} ctl_command_groups[];

/* What the exit status says, whatever the command. */
extern const char ctl_exits[];

/* Of a running cluster. */
extern const struct ctl_command ctl_command_ping;
extern const struct ctl_command ctl_command_status;
extern const struct ctl_command ctl_command_top;
extern const struct ctl_command ctl_command_doctor;
extern const struct ctl_command ctl_command_rotate;
extern const struct ctl_command ctl_command_members;  /* ctl_members.c */
extern const struct ctl_command ctl_command_add;      /* ctl_members.c */
extern const struct ctl_command ctl_command_remove;   /* ctl_members.c */
extern const struct ctl_command ctl_command_promote;  /* ctl_members.c */
extern const struct ctl_command ctl_command_demote;   /* ctl_members.c */
extern const struct ctl_command ctl_command_transfer; /* ctl_members.c */
extern const struct ctl_command ctl_command_skip;     /* ctl_members.c */
extern const struct ctl_command ctl_command_shards;   /* ctl_shard_list.c */
extern const struct ctl_command ctl_command_rebalance;
extern const struct ctl_command ctl_command_shard;                  /* ctl_rebalance.c */
enum ctl_exit ctl_shard_replace(const struct ctl_options *options); /* one of its actions */
extern const struct ctl_command ctl_command_backup;
extern const struct ctl_command ctl_command_import;
extern const struct ctl_command ctl_command_export;

/* Of files. */
extern const struct ctl_command ctl_command_init;
extern const struct ctl_command ctl_command_restore;
extern const struct ctl_command ctl_command_recover;
extern const struct ctl_command ctl_command_verify;
extern const struct ctl_command ctl_command_times;
extern const struct ctl_command ctl_command_log;

#endif
