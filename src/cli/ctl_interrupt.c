/* ctl_interrupt.c -- see ctl_interrupt.h. */
#include "cli/ctl_interrupt.h"

#include <signal.h>
#include <stddef.h>

static volatile sig_atomic_t was_interrupted;

static void on_interrupt(int number)
{
    was_interrupted = number;
}

void ctl_interrupt_catch(void)
{
    struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    was_interrupted = 0;
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
}

bool ctl_is_interrupted(void)
{
    return was_interrupted != 0;
}
