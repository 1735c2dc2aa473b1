/* shard_complain.c -- see shard_complain.h. */
#include "cli/shard/shard_complain.h"

#include <stdarg.h>
#include <stdio.h>

enum ctl_exit shard_complain(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fflush(stdout);
    (void)fputs("quorumctl: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return CTL_NO;
}
