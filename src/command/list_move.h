/* list_move.h -- the arguments of LMOVE, LMOVEM, RPOPLPUSH and their blocking forms. */
#ifndef QUORUM_COMMAND_LIST_MOVE_H
#define QUORUM_COMMAND_LIST_MOVE_H

#include "command/command.h"

struct list_move {
    uint64_t count;     /* it moves at most this many elements */
    uint64_t count_min; /* it moves nothing if the source has fewer elements */
    uint32_t timeout;   /* the position of the timeout argument of a blocking form */
    bool from_head;
    bool to_head;
    bool is_reversed; /* the destination gets the elements in the opposite order of the source */
    bool has_array;   /* the reply is an array, and not one element */
};

/* Reads all arguments but the timeout. Returns NULL, or the error for the client. After an error,
 * out describes a move of one element. */
const char *list_move_parse(const struct command *command, const struct slice *arguments,
                            uint32_t arguments_count, struct list_move *out);

/* The move of a command, or one of a single element if its arguments are invalid. */
struct list_move list_move_of(const struct command_context *given);

/* The reply if the source has too few elements. */
void list_move_reply_nothing(const struct list_move *move, struct reply *reply);

#endif
