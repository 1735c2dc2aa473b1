/* search_error.c -- see search_error.h. */
#include "search/search_error.h"

#include <stdarg.h>
#include <stdio.h>

bool search_fail(struct search_error *error, const char *format, ...)
{
    if (error->text[0] == '\0') {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(error->text, sizeof(error->text), format, arguments);
        va_end(arguments);
    }
    return false;
}

bool search_refuse(struct search_error *error, const char *feature)
{
    return search_refuse_with(error, feature, "leave it out");
}

bool search_refuse_with(struct search_error *error, const char *feature, const char *remedy)
{
    return search_fail(error, "ERR %s is not supported by Quorum; %s", feature, remedy);
}

bool search_refuse_part(struct search_error *error)
{
    return search_fail(error, "ERR a shard has sent a malformed search result; check that all "
                              "nodes run the same version");
}
