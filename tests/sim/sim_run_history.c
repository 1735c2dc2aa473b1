/* sim_run_history.c -- what every kind of run does with its recorded history: see sim_run.h. */
#include "sim/sim_run.h"

#include "base/hash.h"
#include "linear/checker.h"
#include "sim/sim_recorder.h"

enum { CONFIGURATIONS_MAX = 5 * 1000 * 1000 };

void sim_run_judge(struct sim_record *record, struct sim_totals *totals)
{
    struct checker_report report;
    checker_check(&record->history, CONFIGURATIONS_MAX, &report);
    totals->not_linearizable += report.verdict == CHECKER_NOT_LINEARIZABLE;
    if (report.verdict != CHECKER_LINEARIZABLE) {
        lab_fail(&record->sim->lab, "the history is %s:\n%.*s",
                 report.verdict == CHECKER_UNDECIDED ? "undecided" : "not linearizable",
                 (int)buf_size(&report.explanation),
                 (const char *)buf_slice(&report.explanation).bytes);
    }
    totals->judged += report.operations;
    if (report.configurations > totals->configurations_max) {
        totals->configurations_max = report.configurations;
    }
    buf_deinit(&report.explanation);
}

uint64_t sim_run_end_history(struct history *history, uint64_t trace, struct buf *out)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < history->count; i++) {
        history_print(&history->operations[i], &text);
    }
    trace = hash_bytes(trace, buf_slice(&text));
    if (out != NULL) {
        buf_append_slice(out, buf_slice(&text));
    }
    buf_deinit(&text);
    history_deinit(history);
    return trace;
}
