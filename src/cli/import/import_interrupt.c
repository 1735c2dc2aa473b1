/* import_interrupt.c -- see import_interrupt.h. */
#include "cli/import/import_interrupt.h"

#include "cli/ctl_interrupt.h"

enum ctl_exit import_interrupt_check(struct import_report *report)
{
    if (!ctl_is_interrupted()) {
        return CTL_OK;
    }
    import_report_say(report, "Interrupted: the cluster has only a part of the data.");
    return CTL_NO;
}
