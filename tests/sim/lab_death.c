/* lab_death.c -- see lab_death.h. */
#include "sim/lab_death.h"

#include <string.h>

#include "base/assert.h"
#include "replica/replica_internal.h"
#include "sim/lab_host.h"

/* While a node starts, it has no replica yet, and applies what is on its disk. */
static struct slice find_payload(const struct lab_node *node, uint64_t index)
{
    const struct lab_disk *disk = &node->disk;
    return blob_slice(node->replica != NULL ? raft_entry_at(node->replica->raft, index)->payload
                                            : disk->entries[index - disk->base_index - 1].payload);
}

static bool is_in_fatal_command(const struct lab_node *node)
{
    const struct lab_death *death = &node->disk.death;
    if (death->page.offset == 0 || death->fatal_word == NULL) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(find_payload(node, death->page.index));
    (void)bytes_get_bytes(&reader, death->page.offset);
    const uint8_t *start = reader.at;
    struct command_arguments arguments = {0};
    enum result result = batch_get_command(&reader, &arguments);
    ASSERT(result == RESULT_OK);
    command_arguments_deinit(&arguments);
    return memmem(start, (size_t)(reader.at - start), death->fatal_word,
                  strlen(death->fatal_word)) != NULL;
}

static uint64_t monotonic_us(void *context)
{
    struct lab_node *node = context;
    if (!node->disk.death.is_dying && is_in_fatal_command(node)) {
        lab_death_begin(&node->disk.death);
        node->crashes_in_turn = true;
    }
    struct replica_host host;
    lab_host_init(&host, node);
    return host.monotonic_us(context);
}

void lab_death_watch(const struct lab_node *node, struct replica_host *host)
{
    if (node->disk.death.fatal_word != NULL) {
        host->monotonic_us = monotonic_us;
    }
}

void lab_death_begin(struct lab_death *death)
{
    if (!death->is_dying) {
        death->at_death = death->page;
        death->is_dying = true;
    }
}

void lab_death_end(struct lab_death *death)
{
    death->page = death->at_death;
    death->is_dying = false;
}
