/* judge.c -- see judge.h. */
#include "chaos/judge.h"

#include <stdio.h>

#include "lib/check.h"
#include "lib/cluster.h"
#include "linear/checker.h"
#include "linear/serial.h"

enum { CONFIGURATIONS_MAX = 30 * 1000 * 1000 };

static void write_text(struct slice text, const char *path)
{
    FILE *file = fopen(path, "we");
    CHECK(file != NULL);
    CHECK(fwrite(text.bytes, 1, text.size, file) == text.size);
    CHECK(fclose(file) == 0);
}

static void write_history(const struct history *history, const char *path)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < history->count; i++) {
        history_print(&history->operations[i], &text);
    }
    write_text(buf_slice(&text), path);
    buf_deinit(&text);
}

void judge_history(const struct history *history, const char *directory)
{
    char path[CLUSTER_PATH_BYTES + 16];
    struct checker_report report;
    (void)snprintf(path, sizeof(path), "%s/history.txt", directory);
    write_history(history, path);
    checker_check(history, CONFIGURATIONS_MAX, &report);
    if (report.verdict != CHECKER_LINEARIZABLE) {
        FAIL("%s: %s\n%.*s", path,
             report.verdict == CHECKER_UNDECIDED ? "undecided" : "not linearizable",
             (int)buf_size(&report.explanation),
             (const char *)buf_slice(&report.explanation).bytes);
    }
    check_note("linearizable: %u operations in %u parts, %llu configurations", report.operations,
               report.parts, (unsigned long long)report.configurations);
    buf_deinit(&report.explanation);
}

void judge_transactions(struct slice history, const char *directory)
{
    char path[CLUSTER_PATH_BYTES + 24];
    struct buf explanation = {0};
    (void)snprintf(path, sizeof(path), "%s/transactions.txt", directory);
    write_text(history, path);
    if (!serial_check(history, &explanation)) {
        FAIL("%s: not strictly serializable\n%.*s", path, (int)buf_size(&explanation),
             (const char *)buf_slice(&explanation).bytes);
    }
    check_note("the transactions are strictly serializable");
    buf_deinit(&explanation);
}
