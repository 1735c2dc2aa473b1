/* engine_lab.h -- runs one script in an engine, and records what it took. */
#ifndef QUORUM_TESTS_UNIT_SCRIPT_ENGINE_LAB_H
#define QUORUM_TESTS_UNIT_SCRIPT_ENGINE_LAB_H

#include "script/script.h"

enum { ENGINE_LAB_TEXT_BYTES = 256 };

struct engine_lab_outcome {
    char text[ENGINE_LAB_TEXT_BYTES]; /* the start of the reply; "ended": the budget was used up */
    size_t reply_bytes;
    uint64_t reply_hash;
    bool is_cut;
    uint64_t steps;
    uint64_t rests;
    uint64_t longest_steps; /* between two rests */
};

struct engine_lab_options {
    struct script_engine *engine; /* NULL: a new one */
    uint32_t level;               /* 0: the latest */
    uint64_t steps_max;           /* 0: 500 million */
    uint64_t killed_at_steps;     /* 0: never */
    struct reply reply;           /* without a buffer; protocol 0: RESP2 */
};

/* redis.call answers with its last argument. */
struct engine_lab_outcome engine_lab_run(const char *text, struct engine_lab_options options);

#endif
