/* pipelines.h -- sends pipelines for the clients of four_clients.h, and counts what they cost. */
#ifndef QUORUM_TESTS_UNIT_CLIENT_PIPELINES_H
#define QUORUM_TESTS_UNIT_CLIENT_PIPELINES_H

#include "unit/client/node_states.h"

/* Sends commands that are separated by "; ", count times, without running the lab. */
void pipelines_send(uint32_t client, const char *commands, uint32_t count);

/* Sends them once for client 0, and returns the replies. */
const char *pipelines_ask(const char *commands);

/* The batches that HOME has begun. Each takes one commit. */
uint64_t pipelines_batches(void);

#define EXPECT_PIPELINE(commands, pattern) EXPECT_TEXT(pipelines_ask(commands), pattern)

#endif
