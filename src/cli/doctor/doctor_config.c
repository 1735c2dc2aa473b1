/* doctor_config.c -- see doctor_config.h. */
#include "cli/doctor/doctor_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/ctl_server_program.h"

bool doctor_check_config(const char *path, struct ctl_findings *out)
{
    struct buf output = {0};
    const int status = ctl_server_program_run("--check-config", path, environ, &output);
    if (status < 0) {
        (void)fprintf(stderr, "quorumctl: cannot run quorum to check %s: %s\n", path,
                      strerror(errno));
    } else {
        doctor_judge_config(path, buf_slice(&output), status == 0, out);
    }
    buf_deinit(&output);
    return status >= 0;
}

void doctor_judge_config(const char *path, struct slice said, bool is_good,
                         struct ctl_findings *out)
{
    static const char warning[] = "warning: ";
    int before = out->count;
    while (said.size > 0) {
        const uint8_t *end = memchr(said.bytes, '\n', said.size);
        size_t size = end == NULL ? said.size : (size_t)(end - said.bytes);
        bool is_warning =
            size > strlen(warning) && memcmp(said.bytes, warning, strlen(warning)) == 0;
        size_t skipped = is_warning ? strlen(warning) : 0;
        if (is_warning || (!is_good && size > 0 && said.bytes[0] != '*')) {
            ctl_findings_add(out, is_warning ? CTL_WARNING : CTL_PROBLEM, "%s: %.*s", path,
                             (int)(size - skipped), (const char *)said.bytes + skipped);
        }
        size += end == NULL ? 0 : 1;
        said = slice_of(said.bytes + size, said.size - size);
    }
    if (out->count == before) {
        ctl_findings_add(
            out, is_good ? CTL_WELL : CTL_PROBLEM,
            is_good ? "%s is a valid configuration" : "%s is not a valid configuration", path);
    }
}
