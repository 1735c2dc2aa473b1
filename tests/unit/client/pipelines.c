/* pipelines.c -- see pipelines.h. */
#include "unit/client/pipelines.h"

#include <string.h>

#include "replica/replica_internal.h"

void pipelines_send(uint32_t client, const char *commands, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        for (const char *at = commands; at != NULL;) {
            const char *end = strstr(at, "; ");
            node_states_say(client, "%.*s", (int)(end == NULL ? strlen(at) : (size_t)(end - at)),
                            at);
            at = end == NULL ? NULL : end + 2;
        }
    }
}

const char *pipelines_ask(const char *commands)
{
    pipelines_send(0, commands, 1);
    return lab_client_hear(CLIENT(0), 300);
}

uint64_t pipelines_batches(void)
{
    return HOME->replica->batches.generations;
}
