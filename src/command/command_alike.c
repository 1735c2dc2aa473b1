/* command_alike.c -- which commands every node answers with the same bytes. */
#include "command/command.h"
#include "command/command_search.h"

bool command_replies_alike(const struct command *command)
{
    switch ((int)command->id) {
    case COMMAND_PUBLISH: /* how many of its own clients listen */
    case COMMAND_SPUBLISH:
    case COMMAND_MEMORY_USAGE:
    case COMMAND_OBJECT_ENCODING:
    case COMMAND_OBJECT_FREQ:
    case COMMAND_OBJECT_IDLETIME:
    case COMMAND_OBJECT_REFCOUNT:
    case COMMAND_KEYS: /* in the order of its table */
    case COMMAND_RANDOMKEY:
    case COMMAND_SCAN:
    case COMMAND_SSCAN:
    case COMMAND_HSCAN:
    case COMMAND_ZSCAN:
    case COMMAND_XINFO_CONSUMERS:
    case COMMAND_XINFO_GROUPS:
    case COMMAND_XINFO_STREAM:
    case COMMAND_ACL_GETUSER: /* with its own requirepass */
    case COMMAND_ACL_LIST:
    case COMMAND_FUNCTION_STATS:
    case COMMAND_FT_EXPLAIN: /* with the stems of its own library */
    case COMMAND_FT_EXPLAINCLI:
        return false;
    default: /* PING, SELECT and TIME in a script, where they go by the log */
        return !command_searches(command);
    }
}

bool command_tells_of_node(const struct command *command)
{
    switch ((int)command->id) {
    case COMMAND_INFO:
    case COMMAND_LASTSAVE:
    case COMMAND_MEMORY_DOCTOR:
    case COMMAND_MEMORY_STATS:
    case COMMAND_MEMORY_USAGE:
    case COMMAND_OBJECT_FREQ:
    case COMMAND_OBJECT_IDLETIME:
    case COMMAND_PUBSUB_CHANNELS:
    case COMMAND_PUBSUB_NUMPAT:
    case COMMAND_PUBSUB_NUMSUB:
    case COMMAND_PUBSUB_SHARDCHANNELS:
    case COMMAND_PUBSUB_SHARDNUMSUB:
    case COMMAND_SLOWLOG_GET:
    case COMMAND_SLOWLOG_LEN:
        return true;
    default:
        return command_searches(command);
    }
}
