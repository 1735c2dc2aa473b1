/* prefetch.c -- see prefetch.h. */
#include "replica/apply/prefetch.h"

#include <ctype.h>

#include "kv/keyspace/keyspace_prefetch.h"
#include "replica/replica_internal.h"

/* Which argument is likely the key of a write: the first, but of EVAL, EVALSHA and FCALL the third.
 * A look into the table of commands would take longer than a wrong guess. */
static uint32_t guess_key(struct slice name)
{
    if (name.size < 4) {
        return 1;
    }
    const char first = (char)tolower(name.bytes[0]);
    const char second = (char)tolower(name.bytes[1]);
    return (first == 'e' && second == 'v') || (first == 'f' && second == 'c') ? 3 : 1;
}

void prefetch_commands(struct replica *replica, struct bytes_reader *ahead)
{
    struct keyspace_prefetch prefetch;
    struct command_arguments *arguments = &replica->arguments;
    prefetch.count = 0;
    for (uint32_t i = 0; i < KEYSPACE_PREFETCH_MAX && bytes_left(ahead) > 0 &&
                         batch_get_command(ahead, arguments) == RESULT_OK;
         i++) {
        uint32_t key = arguments->count > 1 ? guess_key(arguments->slices[0]) : 1;
        if (arguments->count > key) {
            keyspace_prefetch_add_command(&prefetch, replica->keyspace, arguments->database,
                                          arguments->slices + key, arguments->count - key);
        }
    }
    keyspace_prefetch_items(&prefetch);
}
