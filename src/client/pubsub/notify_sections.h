/* notify_sections.h -- private: what a node does when a section of the undo journal begins or ends.
 *
 * Held news (held_news.h) is passed on in its order when the outermost section is kept. An undo
 * drops it, and rewinds the stream for Redis replicas.
 *
 * If the news has overflowed, all keys count as changed. Other shards then miss messages, as they
 * do when their own queue is full.
 */
#ifndef QUORUM_CLIENT_PUBSUB_NOTIFY_SECTIONS_H
#define QUORUM_CLIENT_PUBSUB_NOTIFY_SECTIONS_H

#include "kv/keyspace/keyspace_journal.h"

/* The observer of the replica's keyspace; context is the executor. */
void notify_section(void *context, enum journal_event event);

#endif
