/* command_price.c -- see command_price.h. */
#include "command/command_price.h"

/* Part of the replicated behaviour. */
static const struct {
    uint32_t steps;
    uint32_t argument_steps;
} prices[COMMAND_ID_COUNT] = {
    [COMMAND_BITFIELD] = {0, 15},
    [COMMAND_BITFIELD_RO] = {0, 10},
    [COMMAND_COMMAND_LIST] = {2000, 0},
    [COMMAND_FLUSHALL] = {500, 0},
    [COMMAND_FLUSHDB] = {50, 0},
    [COMMAND_FUNCTION_LOAD] = {1000000, 0},
    [COMMAND_FUNCTION_RESTORE] = {1000000, 0},
    [COMMAND_GEOADD] = {0, 20},
    [COMMAND_GEODIST] = {200, 0},
    [COMMAND_GEOHASH] = {0, 60},
    [COMMAND_GEOPOS] = {0, 300},
    [COMMAND_GEORADIUS] = {1000, 0},
    [COMMAND_GEORADIUSBYMEMBER] = {1000, 0},
    [COMMAND_GEORADIUSBYMEMBER_RO] = {1000, 0},
    [COMMAND_GEORADIUS_RO] = {1000, 0},
    [COMMAND_GEOSEARCH] = {1000, 0},
    [COMMAND_GEOSEARCHSTORE] = {1000, 0},
    [COMMAND_HINCRBYFLOAT] = {300, 0},
    [COMMAND_INCRBYFLOAT] = {300, 0},
    [COMMAND_PFDEBUG] = {40000, 0},
    [COMMAND_PFSELFTEST] = {5000000, 0},
    [COMMAND_RANDOMKEY] = {150, 0},
    [COMMAND_XACKDEL] = {0, 150},
    [COMMAND_XCLAIM] = {0, 150},
    [COMMAND_XDEL] = {0, 150},
    [COMMAND_XDELEX] = {0, 150},
    [COMMAND_XGROUP_CREATE] = {150, 0},
    [COMMAND_XGROUP_SETID] = {150, 0},
    [COMMAND_XINFO_STREAM] = {300, 0},
    [COMMAND_XRANGE] = {150, 0},
    [COMMAND_XREAD] = {0, 80},
    [COMMAND_XREADGROUP] = {0, 80},
    [COMMAND_XREVRANGE] = {250, 0},
    [COMMAND_XSETID] = {250, 0},
};

uint64_t command_price(const struct command *command, uint32_t arguments_count)
{
    return 1 + prices[command->id].steps +
           (uint64_t)prices[command->id].argument_steps * arguments_count;
}

bool command_may_take_long(const struct command *command)
{
    switch ((int)command->id) {
    case COMMAND_GEORADIUS_RO:
    case COMMAND_GEORADIUSBYMEMBER_RO:
    case COMMAND_GEOSEARCH:
    case COMMAND_HSCAN:
    case COMMAND_KEYS:
    case COMMAND_LCS:
    case COMMAND_LPOS:
    case COMMAND_SCAN:
    case COMMAND_SDIFF:
    case COMMAND_SINTER:
    case COMMAND_SINTERCARD:
    case COMMAND_SORT_RO:
    case COMMAND_SSCAN:
    case COMMAND_SUNION:
    case COMMAND_XPENDING:
    case COMMAND_ZDIFF:
    case COMMAND_ZINTER:
    case COMMAND_ZINTERCARD:
    case COMMAND_ZSCAN:
    case COMMAND_ZUNION:
        return true;
    default:
        return command_runs_script(command);
    }
}
