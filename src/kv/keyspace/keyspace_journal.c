/* keyspace_journal.c -- see keyspace_journal.h. */
#include "kv/keyspace/keyspace_journal.h"
void keyspace_journal_begin(struct keyspace *keyspace, struct journal_mark *mark)
{
    (void)keyspace;
    mark->at = 0;
}
void keyspace_journal_keep(struct keyspace *keyspace, const struct journal_mark *mark)
{
    (void)keyspace;
    (void)mark;
}
void keyspace_journal_undo(struct keyspace *keyspace, const struct journal_mark *mark)
{
    (void)keyspace;
    (void)mark;
}
