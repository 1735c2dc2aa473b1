/* meter.h -- the budgets of one command, transaction or script: its work, and the data it adds.
 *
 * Every node runs every write, and runs it again after a restart. A runaway command therefore has
 * to stop at the same point on all of them. Work is counted in steps, of which an instruction of
 * Lua is one, and data as keyspace_data_bytes counts it. Neither depends on the node.
 *
 * The changes that a handler makes are charged automatically, and so are its arguments and its
 * reply in a script. A handler calls the functions below only for work or growth that can be much
 * larger than those. When one of them returns false, the handler frees what it holds and returns
 * without having changed anything; command_run replaces its reply with the error.
 *
 * All prices are part of the replicated behaviour. A step should take 1 to 10 ns, which
 * `make bench-steps` measures.
 *
 * A transaction has two more budgets: one for its reads, and one for scripts that run only on the
 * client's node. A read whose work is no larger than its reply is limited by the reply's size. Work
 * for a node's own listeners differs between nodes, and is not counted. A node saves a snapshot
 * after every 500 million steps, so that a restart repeats little work.
 */
#ifndef QUORUM_COMMAND_METER_H
#define QUORUM_COMMAND_METER_H

#include "base/pause.h"
#include "command/command.h"

struct container;
struct used_keys;

enum {
    /* Bytes that are compared, hashed or copied for one step. */
    METER_BYTES_A_STEP = 32,
    /* A look-up in a hash table that may be larger than the processor's cache. */
    METER_LOOKUP_STEPS = 10,
    /* A command may always allocate this much, because reads must work when memory is used up. */
    METER_FREE_TEMPORARY_BYTES = 32 * 1024 * 1024,
};

/* What a meter needs from the node. */
struct meter_host {
    /* Called every few milliseconds of work. It may run other things meanwhile, but none that
     * change the keyspace. False: nobody needs the command any more. */
    bool (*rest)(void *context);
    /* Bytes by which the data may still grow. For an applied command it is equal on all nodes. */
    uint64_t (*find_room)(void *context);
    /* As rest, but it cannot end the command, and may come in the middle of a change. May be NULL.
     */
    void (*pause)(void *context);
};

enum meter_refusal {
    METER_ALLOWS,
    METER_NO_STEPS,
    METER_NO_GROWTH, /* command-max-growth */
    METER_NO_MEMORY,
    METER_LONG_STRING,
    METER_MANY_VALUES, /* command_values.h */
    METER_NO_DISK,     /* command_values.h */
    METER_LONG_RANGE,  /* command_values.h */
    METER_ABANDONED,
};

struct meter {
    uint64_t steps;   /* spent; in a script, only those that the engine has not been told yet */
    uint64_t look_at; /* the budget is checked when steps reaches this */
    uint64_t steps_max;
    uint64_t data_bytes_begin;
    uint64_t unpacked_bytes_begin;
    uint64_t free_bytes;       /* growth that is allowed even when memory is used up */
    uint64_t string_bytes_max; /* that the smallest node can save; 0: no limit */
    bool is_overrun;           /* memory is so short that free_bytes does not apply */
    bool may_unpack_all; /* the transaction was checked as a whole, and must not fail in part */
    bool has_refused;    /* a budget has stopped a command */
    /* Other shards run their pieces of the command in any case, so only its handler may refuse. */
    bool is_piece;
    bool escapes_without_room; /* see lock_limits_divert_scripts */
    enum meter_refusal refusal;
    /* For command_values.h. values_bytes_max is 0 if its rules do not apply. */
    bool keeps_values; /* the rule of the disk applies */
    bool has_paid_for_keys;
    enum meter_refusal values_refusal; /* stays set, and ends the script or transaction */
    uint32_t declared_keys;
    uint32_t key_uses;
    uint64_t values_bytes_max;
    uint64_t altered_bytes_begin;
    uint64_t released_bytes_begin;
    uint64_t spare_bytes;    /* further memory for values that replace cold values */
    uint64_t overhead_bytes; /* an estimate of what the new values take beyond their size */
    uint64_t held_bytes;
    struct used_keys *used_keys;
    struct script_engine *script; /* that pays for the steps; NULL outside of scripts */
    const struct meter_host *host;
    void *host_context;
};

/* Begins with the budgets of the keyspace. */
void meter_init(struct meter *meter, const struct keyspace *keyspace, const struct meter_host *host,
                void *host_context);

/* The meter for the commands of a script that context is about to run. */
struct meter meter_for_script(const struct command_context *context);

/* For a transaction: adds to the budgets what plain commands of this many bytes may need, since the
 * size of an entry bounds that already. */
void meter_allow_for_size(struct meter *meter, uint64_t bytes);

uint64_t meter_steps_left(const struct meter *meter);

/* Runs the command's handler, within the budgets of context->meter if there is one. */
void command_run(struct command_context *context);

/* A scope (base/pause.h) in which work pauses as the meter's host allows. The meter may be NULL. */
struct pause_scope meter_pause_scope(struct meter *meter);

/* A change of a key is work for each index that covers it, which has no price. This may pause after
 * much of that work. Call it between the keys of a command that changes many. */
void command_pause_for_indexes(const struct command_context *context);

/* Stops the command, and returns false. */
bool meter_refuse(struct meter *meter, enum meter_refusal refusal);

/* The slow path of command_spend. */
bool meter_look(struct meter *meter);

/* Pays for work that is about to be done, and may pause: never call it during a keyspace_change. */
MUST_CHECK static inline bool command_spend(const struct command_context *context, uint64_t steps)
{
    struct meter *meter = context->meter;
    return meter == NULL || (meter->steps += steps) < meter->look_at || meter_look(meter);
}

/* Pays for work that is done or cannot be refused any more. The next command_spend notices it. */
static inline void command_charge(const struct command_context *context, uint64_t steps)
{
    if (context->meter != NULL) {
        context->meter->steps += steps;
    }
}

/* A price that LEVEL_CALIBRATED_STEPS has divided. */
uint64_t command_calibrate(const struct command_context *context, uint64_t steps, uint64_t divisor);

/* The price of finding a text in a hash table. */
static inline uint64_t meter_lookup_steps(struct slice text)
{
    return METER_LOOKUP_STEPS + text.size / METER_BYTES_A_STEP;
}

/* Whether a budget has stopped the command. */
static inline bool command_is_stopped(const struct command_context *context)
{
    return context->meter != NULL && context->meter->refusal != METER_ALLOWS;
}

/* Whether a command can force a hash, set or sorted set out of its pack. */
bool command_may_unpack(const struct command *command);

/* The data bytes that one script or transaction may unpack while this much memory is free. */
uint64_t meter_unpacked_bytes_max(uint64_t room_bytes);

/* Whether the data may grow by this many bytes. */
MUST_CHECK bool command_may_grow(const struct command_context *context, uint64_t bytes);

/* As command_may_grow, for one allocation that no client can split, and that takes these steps to
 * fill. From LEVEL_LARGE_FILTERS on, a large one is exempt from command-max-growth, and raises the
 * budget of steps outside scripts to its price. A budget below its default still applies. */
MUST_CHECK bool command_may_reserve(const struct command_context *context, uint64_t bytes,
                                    uint64_t steps);

/* Whether the handler may allocate this many bytes that it frees before it returns. */
MUST_CHECK bool command_may_allocate(const struct command_context *context, uint64_t bytes);

/* Whether the command has COMMAND_FLAG_DENYOOM, and is no deletion with these arguments. */
bool command_needs_memory(const struct keyspace *keyspace, const struct command *command,
                          const struct slice *arguments);

/* Whether the command is admitted to a full node, but may add data there. Its entry then records
 * the shortages of the node that proposes it. */
static inline bool command_needs_conditions(const struct command *command)
{
    return command->id == COMMAND_JSON_MERGE || command_runs_script(command);
}

/* NULL, or the error for adding data under those shortages. */
const char *command_find_shortage(const struct command_context *context);

/* Whether a string may become this long. */
MUST_CHECK bool command_may_lengthen(const struct command_context *context, uint64_t size);

/* Pays for padding a string with zeros up to a size. */
MUST_CHECK bool command_may_extend(const struct command_context *context, uint64_t size_before,
                                   uint64_t size);

/* Pays for a copy of a key's value that a write will store. */
MUST_CHECK bool command_may_copy(const struct command_context *context, const struct item *item);

/* Pays for adding an element to a container that no key holds yet: one that a write will store, or
 * that a read needs for its reply. */
MUST_CHECK bool command_may_add(const struct command_context *context,
                                const struct container *container, struct slice element);

#endif
