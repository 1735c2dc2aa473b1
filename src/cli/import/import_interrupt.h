/* import_interrupt.h -- an interrupt (cli/ctl_interrupt.h) ends an import in order, so that it can
 * remove its temporary keys and end its pauses.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_INTERRUPT_H
#define QUORUM_CLI_IMPORT_IMPORT_INTERRUPT_H

#include "cli/ctl.h"
#include "cli/import/import_report.h"

/* For loops that load data: after a signal, prints that the data is incomplete and returns CTL_NO.
 */
enum ctl_exit import_interrupt_check(struct import_report *report);

#endif
