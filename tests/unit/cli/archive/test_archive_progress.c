/* test_archive_progress.c -- what long work shows on a terminal. */
#include "cli/archive/archive_progress.h"

#include <fcntl.h>
#include <unistd.h>

#include "lib/unit.h"
#include "unit/cli/fake_clock.h"

UNIT_TEST(archive_progress, long_work_replaces_its_line_with_the_name_of_a_silent_step)
{
    const int screen = posix_openpt(O_RDWR | O_NOCTTY);
    CU_ASSERT_FATAL(screen >= 0 && unlockpt(screen) == 0);
    const int terminal = open(ptsname(screen), O_WRONLY | O_NOCTTY);
    const int errors = dup(STDERR_FILENO);
    CU_ASSERT_FATAL(terminal >= 0 && errors >= 0 && dup2(terminal, STDERR_FILENO) >= 0);
    fake_clock_start();
    archive_progress_begin(0, "loading");
    fake_clock_advance(1000);
    archive_progress_add(0);
    fake_clock_stop();
    archive_progress_announce("joining");
    (void)dup2(errors, STDERR_FILENO);
    (void)close(errors);
    (void)close(terminal);

    char text[4096] = "";
    size_t size = 0;
    for (ssize_t got; (got = read(screen, text + size, sizeof(text) - 1 - size)) > 0;) {
        size += (size_t)got;
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "loading\r\033[Kjoining\r\n"));
    (void)close(screen);
}
