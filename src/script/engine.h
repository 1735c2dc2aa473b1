/* engine.h -- private to script.c and compile.c: the inside of a script_engine. */
#ifndef QUORUM_SCRIPT_ENGINE_H
#define QUORUM_SCRIPT_ENGINE_H

#include "script/budget.h"
#include "script/lua_redis.h"
#include "script/prepared.h"

enum { ENGINE_PLACE_BYTES = 64 };

#define ENGINE_GIVEN_UP                                                                            \
    "UNKNOWN The outcome of the script is not known: this node could not go on with it. Read "     \
    "before you run it again"

struct script_engine {
    struct budget budget;       /* first: rest() finds the engine by it */
    bool (*ask)(void *context); /* script_engine_set_rest; NULL: nobody */
    void *ask_context;
    uint32_t level;
    bool is_level_new; /* the budget and the prepared scripts are still those of another level */
    bool is_given_up;
    bool is_running; /* a script that is compiled */
    uint64_t steps_max;
    uint64_t compiling_rests_below; /* steps left, from which on a compilation may pause */
    uint64_t steps;                 /* of the last one */
    bool has_written;
    /* Where somebody ended it: "source:line"; "": nobody did. And what is said of that. */
    char killed_at[ENGINE_PLACE_BYTES];
    const char *killed_by;
    struct lua_redis redis;
    lua_State *lua;
    struct arena_image *world; /* without any script; NULL: there was none yet */
    struct prepared_scripts prepared;
    uint64_t expected_steps; /* falls with each script that takes less */
    bool lacked_memory;      /* the last script has failed for that reason */
    bool repeats_error;      /* the last script did: script_repeats_error */
};

struct engine_source {
    struct slice text;
    bool is_library;
};

/* Before anything is done in the engine's world; budget_use(NULL) ends it. */
void engine_begin(struct script_engine *engine);

/* What a source is known by here: the same text may be a script and a library. */
void engine_digest(const struct engine_source *source, char digest[SCRIPT_DIGEST_BYTES]);

/* Makes what runs the source that was just compiled: REGISTRY_RUNNER. reach: NULL for a library,
 * whose functions get keys and arguments as parameters. */
void engine_make_runner(lua_State *lua, const struct reach *reach);

/* Leaves the arena as the script or library needs it to begin; false after having replied with the
 * error. */
MUST_CHECK bool engine_prepare(struct script_engine *engine, const struct engine_source *source,
                               const char digest[SCRIPT_DIGEST_BYTES], struct reply *reply);

#endif
