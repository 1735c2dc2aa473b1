/* audience.c -- nobody: see audience.h. */
#include "replica/audience.h"

static void hear_command(void *context, struct applied_command *command)
{
    (void)context;
    (void)command;
}

static struct command_events *begin_changes(void *context)
{
    (void)context;
    return NULL;
}

static void hear_nothing(void *context)
{
    (void)context;
}

static void give_up(void *context, const struct waiter *waiters, uint32_t count,
                    enum audience_outcome outcome)
{
    (void)context;
    (void)waiters;
    (void)count;
    (void)outcome;
}

static void refuse(void *context, const struct waiter *waiter, struct slice error)
{
    (void)context;
    (void)waiter;
    (void)error;
}

static void pass_over(void *context, const struct waiter *waiter, struct slice command,
                      uint32_t arguments_count)
{
    (void)context;
    (void)waiter;
    (void)command;
    (void)arguments_count;
}

static void hear_pause(void *context, bool is_begin)
{
    (void)context;
    (void)is_begin;
}

static bool take_turn(void *context)
{
    (void)context;
    return false;
}

static uint64_t deadline_ms(const void *context)
{
    (void)context;
    return UINT64_MAX;
}

static void redirect(void *context, struct applied_command *command, uint32_t slot)
{
    (void)context;
    (void)command;
    (void)slot;
}

static void run_read(void *context, struct command_context *read)
{
    (void)context;
    reply_null(read->reply);
}

const struct audience audience_of_none = {
    .begin_command = hear_command,
    .end_command = hear_command,
    .run_node_command = hear_command,
    .run_read = run_read,
    .redirect = redirect,
    .begin_changes = begin_changes,
    .end_changes = hear_nothing,
    .skip_entries = hear_nothing,
    .give_up = give_up,
    .pass_over = pass_over,
    .refuse = refuse,
    .pause = hear_pause,
    .answer_reads = take_turn,
    .follow_up = take_turn,
    .end_turn = take_turn,
    .deadline_ms = deadline_ms,
};
