/* ctl_interrupt.h -- SIGINT and SIGTERM let a long command end in order. The same signal a second
 * time kills the program.
 */
#ifndef QUORUM_CLI_CTL_INTERRUPT_H
#define QUORUM_CLI_CTL_INTERRUPT_H

#include <stdbool.h>

/* Installs the handlers. Call it before the first change to the cluster. */
void ctl_interrupt_catch(void);

bool ctl_is_interrupted(void);

#endif
