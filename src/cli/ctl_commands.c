/* ctl_commands.c -- which commands there are. */
#include "cli/ctl_commands.h"

const struct ctl_command *const ctl_commands[] = {
    &ctl_command_init,
    &ctl_command_status,
    &ctl_command_top,
    &ctl_command_doctor,
    &ctl_command_ping,
    &ctl_command_members,
    &ctl_command_add,
    &ctl_command_promote,
    &ctl_command_demote,
    &ctl_command_transfer,
    &ctl_command_remove,
    &ctl_command_skip,
    &ctl_command_rotate,
    &ctl_command_shards,
    &ctl_command_rebalance,
    &ctl_command_shard,
    &ctl_command_backup,
    &ctl_command_import,
    &ctl_command_export,
    &ctl_command_restore,
    &ctl_command_recover,
    &ctl_command_verify,
    &ctl_command_times,
    &ctl_command_log,
    NULL,
};

const struct ctl_command_group ctl_command_groups[] = {
    {&ctl_command_init, "Set up"},
    {&ctl_command_status, "Inspect"},
    {&ctl_command_members, "Manage nodes"},
    {&ctl_command_shards, "Manage shards"},
    {&ctl_command_backup, "Back up and migrate"},
    {&ctl_command_restore, "Restore and examine saved data"},
    {NULL, NULL},
};

const char ctl_exits[] =
    "0 success; 1 failure: a node is unreachable, a request was refused,\n"
    "or data is damaged; 2 invalid command line; 3 a node is running on the data\n"
    "directory; 4 a file cannot be read or written.";
