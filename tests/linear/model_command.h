/* model_command.h -- single commands of the model (model.h): compiled once, then run on states. */
#ifndef QUORUM_TESTS_LINEAR_MODEL_COMMAND_H
#define QUORUM_TESTS_LINEAR_MODEL_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "linear/history.h"
#include "linear/model_container.h"
#include "linear/values.h"

enum model_kind {
    /* Those up to MODEL_WATCH only read. */
    MODEL_GET,
    MODEL_MGET,
    MODEL_EXISTS,
    MODEL_STRLEN,
    MODEL_WATCH,  /* in front of a transaction's commands: WATCH key [value] */
    MODEL_SET,    /* SET key value [NX | XX] [GET] */
    MODEL_SETNX,  /* replies 0 or 1 */
    MODEL_GETSET, /* replies the old value */
    MODEL_GETDEL,
    MODEL_MSET,
    MODEL_MSETNX,
    MODEL_DEL,
    MODEL_APPEND,
    MODEL_INCRBY,
    MODEL_RENAME,
    MODEL_RENAMENX,
    MODEL_COPY,      /* COPY source destination [REPLACE] */
    MODEL_LMOVE,     /* LMOVE source destination LEFT LEFT|RIGHT */
    MODEL_BLPOP,     /* BLPOP key... timeout */
    MODEL_LMPOP,     /* LMPOP count key... LEFT */
    MODEL_FLUSH,     /* FLUSH key...: stands for a flush of these keys' databases */
    MODEL_SWAP,      /* SWAP key key...: stands for a SWAPDB that exchanges each pair */
    MODEL_CONTAINER, /* model_container.h */
};

/* Arrays are the command's own. */
struct model_command {
    enum model_kind kind;
    bool if_absent, if_present, wants_old; /* of SET */
    bool replaces;                         /* of COPY */
    int64_t increment;
    const struct model_container_command *container; /* of MODEL_CONTAINER */
    uint32_t *keys; /* numbers of keys; each once unless the command names it twice */
    uint32_t *values;
    uint32_t keys_count;
    const struct history_operation *source; /* borrowed */
};

/* Compiles a command; keys are numbered by keys, values by values. RESULT_INVALID: one that the
 * model does not know, or not with these arguments. */
MUST_CHECK enum result model_command_compile(const struct history_operation *source,
                                             struct values *keys, struct values *values,
                                             struct model_command *out);
void model_command_deinit(struct model_command *command);

/* Whether the command never changes a state. */
bool model_command_is_read(const struct model_command *command);

/* Whether two commands are the same with the same arguments, whatever was heard. */
bool model_command_is_same(const struct model_command *a, const struct model_command *b);

/* As model_run. */
bool model_command_run(const struct model_command *command, struct values *values,
                       const uint32_t *places, uint32_t *state);

#endif
