/* sort_options.c -- see sort_options.h. */
#include "command/keys/sort_options.h"

#include <string.h>

#include "command/command_support.h"

struct slice sort_visible_pattern(struct slice text)
{
    return slice_of(text.bytes, text.size == 0 ? 0 : strnlen((const char *)text.bytes, text.size));
}

/* Takes the option at an argument and returns how many arguments it is, 0: no option. */
static uint32_t read_option(const struct command_context *context, uint32_t argument,
                            struct sort_options *out)
{
    const struct slice *words = &context->arguments[argument];
    uint32_t left = context->arguments_count - argument - 1;
    if (slice_is_word(words[0], "asc") || slice_is_word(words[0], "desc")) {
        out->is_descending = slice_is_word(words[0], "desc");
    } else if (slice_is_word(words[0], "alpha")) {
        out->is_alphabetical = true;
    } else if (slice_is_word(words[0], "limit") && left >= 2) {
        return 3;
    } else if (slice_is_word(words[0], "store") && left >= 1 &&
               context->command->id == COMMAND_SORT) {
        out->store = argument + 1;
        return 2;
    } else if (slice_is_word(words[0], "by") && left >= 1) {
        struct slice pattern = sort_visible_pattern(words[1]);
        out->by = words[1];
        out->has_by = true;
        out->is_unsorted |= pattern.size == 0 || memchr(pattern.bytes, '*', pattern.size) == NULL;
        return 2;
    } else if (slice_is_word(words[0], "get") && left >= 1) {
        out->gets[out->gets_count++] = words[1];
        return 2;
    } else {
        return 0;
    }
    return 1;
}

bool sort_read_options(struct command_context *context, struct sort_options *out)
{
    uint32_t argument = 2;
    while (argument < context->arguments_count) {
        uint32_t taken = read_option(context, argument, out);
        if (taken == 0) {
            command_refuse_syntax(context);
            return false;
        }
        if (taken == 3 && (!command_read_int64(context, argument + 1, &out->offset) ||
                           !command_read_int64(context, argument + 2, &out->count))) {
            return false;
        }
        argument += taken;
    }
    return true;
}
