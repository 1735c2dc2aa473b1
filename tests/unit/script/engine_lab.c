/* engine_lab.c -- see engine_lab.h. */
#include "engine_lab.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"

struct watch {
    const struct engine_lab_options *options;
    struct engine_lab_outcome outcome;
};

static bool call(void *context, const struct slice *arguments, uint32_t count, struct reply *reply)
{
    (void)context;
    reply_bulk(reply, arguments[count - 1]);
    return true;
}

static void note_steps(struct watch *watch)
{
    struct engine_lab_outcome *outcome = &watch->outcome;
    const uint64_t steps = script_engine_steps(watch->options->engine);
    if (steps - outcome->steps > outcome->longest_steps) {
        outcome->longest_steps = steps - outcome->steps;
    }
    outcome->steps = steps;
}

static bool rest(void *context)
{
    struct watch *watch = context;
    if (!script_engine_is_running(watch->options->engine)) {
        return true;
    }
    note_steps(watch);
    watch->outcome.rests++;
    const uint64_t killed_at = watch->options->killed_at_steps;
    return killed_at == 0 || watch->outcome.steps < killed_at;
}

struct engine_lab_outcome engine_lab_run(const char *text, struct engine_lab_options options)
{
    struct script_engine *own = options.engine == NULL ? script_engine_create() : NULL;
    options.engine = own == NULL ? options.engine : own;
    struct watch watch = {.options = &options};
    script_engine_set_level(options.engine, options.level == 0 ? LEVEL_LATEST : options.level);
    script_engine_set_rest(options.engine, rest, &watch);
    struct buf out = {0};
    struct reply reply = options.reply;
    reply.out = &out;
    reply.protocol = reply.protocol == 0 ? REPLY_RESP2 : reply.protocol;
    const struct script_call script = {.text = slice_of_string(text),
                                       .steps_max =
                                           options.steps_max == 0 ? 500000000 : options.steps_max};
    if (!script_run(options.engine, &script, &(struct script_host){.call = call}, &reply)) {
        buf_append_slice(&out, SLICE_LITERAL("ended"));
    }
    note_steps(&watch);
    struct engine_lab_outcome *outcome = &watch.outcome;
    outcome->reply_bytes = buf_size(&out);
    outcome->reply_hash = hash_bytes(0, buf_slice(&out));
    outcome->is_cut = reply.is_cut;
    buf_append_byte(&out, '\0');
    (void)snprintf(outcome->text, sizeof(outcome->text), "%.255s",
                   (const char *)buf_slice(&out).bytes);
    buf_deinit(&out);
    script_engine_set_rest(options.engine, NULL, NULL);
    script_engine_destroy(own);
    return watch.outcome;
}
