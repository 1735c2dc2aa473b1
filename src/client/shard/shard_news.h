/* shard_news.h -- tells this node's clients what has happened in other shards. */
#ifndef QUORUM_CLIENT_SHARD_SHARD_NEWS_H
#define QUORUM_CLIENT_SHARD_SHARD_NEWS_H

struct executor;

/* Between entries, once a turn: delivers the messages of other shards, and tells the clients that
 * depend on slots that have left. */
void shard_news_turn(struct executor *executor);

#endif
