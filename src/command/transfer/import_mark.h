/* import_mark.h -- a replicated mark that a flush or SWAPDB removes, so that the import of slots
 * (replica/shard/move_apply.c) notices that it has lost keys.
 */
#ifndef QUORUM_COMMAND_TRANSFER_IMPORT_MARK_H
#define QUORUM_COMMAND_TRANSFER_IMPORT_MARK_H

#include <stdbool.h>

struct keyspace;

void import_mark_set(struct keyspace *keyspace);
/* Changes nothing if the mark is not set. */
void import_mark_clear(struct keyspace *keyspace);
bool import_mark_is_set(struct keyspace *keyspace);

#endif
