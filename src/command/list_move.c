/* list_move.c -- the arguments of moves between lists: see list_move.h. */
#include "command/list_move.h"

#include "base/number.h"

#define MOVE_SYNTAX_ERROR "ERR syntax error"

/* Whether the word is one of two. */
static bool parse_choice(struct slice word, const char *first, const char *second, bool *is_first)
{
    *is_first = slice_is_word(word, first);
    return *is_first || slice_is_word(word, second);
}

/* Reads COUNT|EXACTLY count OBO|BULK. */
static const char *parse_amount(const struct slice *words, struct list_move *out)
{
    bool is_limit = false;
    bool is_one_by_one = false;
    int64_t count = 0;
    if (!parse_choice(words[0], "count", "exactly", &is_limit) ||
        !parse_choice(words[2], "obo", "bulk", &is_one_by_one)) {
        return MOVE_SYNTAX_ERROR;
    }
    if (!number_parse_int64(words[1], &count) || count < 1) {
        return "ERR count should be greater than 0";
    }
    out->count = (uint64_t)count;
    out->count_min = is_limit ? 1 : out->count;
    out->is_reversed = is_one_by_one && out->from_head == out->to_head;
    return NULL;
}

const char *list_move_parse(const struct command *command, const struct slice *arguments,
                            uint32_t arguments_count, struct list_move *out)
{
    const bool has_ends = command->id != COMMAND_RPOPLPUSH && command->id != COMMAND_BRPOPLPUSH;
    *out = (struct list_move){.count = 1,
                              .count_min = 1,
                              .timeout = has_ends ? 5 : 3,
                              .to_head = true,
                              .has_array =
                                  command->id == COMMAND_LMOVEM || command->id == COMMAND_BLMOVEM};
    if (has_ends && (!parse_choice(arguments[3], "left", "right", &out->from_head) ||
                     !parse_choice(arguments[4], "left", "right", &out->to_head))) {
        return MOVE_SYNTAX_ERROR;
    }
    const uint32_t amount = out->timeout + ((command->flags & COMMAND_FLAG_BLOCKING) != 0);
    return arguments_count == amount       ? NULL
           : arguments_count == amount + 3 ? parse_amount(arguments + amount, out)
                                           : MOVE_SYNTAX_ERROR;
}

struct list_move list_move_of(const struct command_context *given)
{
    struct list_move move;
    (void)list_move_parse(given->command, given->arguments, given->arguments_count, &move);
    return move;
}

void list_move_reply_nothing(const struct list_move *move, struct reply *reply)
{
    (move->has_array ? reply_null_array : reply_null)(reply);
}
