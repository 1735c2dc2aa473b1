/* keyspace_journal.h -- undoes changes of the keyspace. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct keyspace;

/* Where a section of the journal begins. */
struct journal_mark {
    size_t at;
};

void keyspace_journal_begin(struct keyspace *keyspace, struct journal_mark *mark);
void keyspace_journal_keep(struct keyspace *keyspace, const struct journal_mark *mark);
void keyspace_journal_undo(struct keyspace *keyspace, const struct journal_mark *mark);

#endif
