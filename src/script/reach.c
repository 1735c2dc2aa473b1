/* reach.c -- see reach.h. */
#include "script/reach.h"

#include <ctype.h>
#include <string.h>

/* A longer text is not worth the search. */
enum { SEARCHED_BYTES_MAX = 64 * 1024 };

static bool is_in_name(uint8_t byte)
{
    return isalnum(byte) || byte == '_';
}

/* The text behind the first place where a name stands in it, and not as a part of a longer one. Its
 * bytes are NULL if there is none. */
static struct slice behind(struct slice text, const char *name)
{
    const size_t size = strlen(name);
    for (size_t at = 0; at < text.size; at += size) {
        const uint8_t *place = memmem(text.bytes + at, text.size - at, name, size);
        if (place == NULL) {
            break;
        }
        at = (size_t)(place - text.bytes);
        const struct slice rest = slice_of(place + size, text.size - at - size);
        if ((at == 0 || !is_in_name(place[-1])) && (rest.size == 0 || !is_in_name(rest.bytes[0]))) {
            return rest;
        }
    }
    return slice_of(NULL, 0);
}

static bool names(struct slice text, const char *name)
{
    return behind(text, name).bytes != NULL;
}

/* Whether the table itself may be taken, and not only fields of it, as in "redis.call". */
static bool takes_table(struct slice text, const char *name)
{
    for (text = behind(text, name); text.bytes != NULL; text = behind(text, name)) {
        if (text.size < 2 || text.bytes[0] != '.' || !isalpha(text.bytes[1])) {
            return true;
        }
    }
    return false;
}

struct reach reach_of(struct slice text)
{
    if (text.size > SEARCHED_BYTES_MAX || names(text, "_G") || names(text, "load") ||
        names(text, "loadstring")) {
        return REACH_ALL;
    }
    return (struct reach){.text = text,
                          .has_all_of_redis = takes_table(text, "redis"),
                          .has_all_of_server = takes_table(text, "server")};
}

bool reach_has_variable(const struct reach *reach, const char *name)
{
    return reach->has_all_variables || names(reach->text, name);
}

bool reach_has_of_redis(const struct reach *reach, const char *name)
{
    return reach->has_all_of_redis || names(reach->text, name);
}
