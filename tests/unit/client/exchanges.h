/* exchanges.h -- tables of commands and replies for the clients of four_clients.h. */
#ifndef QUORUM_TESTS_UNIT_CLIENT_EXCHANGES_H
#define QUORUM_TESTS_UNIT_CLIENT_EXCHANGES_H

#include "lib/unit_text.h"
#include "unit/client/four_clients.h"

struct exchange {
    const char *words;
    const char *reply; /* a pattern of unit_text.h */
};

/* Sends the commands in order, and checks each reply. */
void exchanges_check(struct lab_client *client, const struct exchange *exchanges, size_t count);

#define EXCHANGES_CHECK(client, table)                                                             \
    exchanges_check(client, table, sizeof(table) / sizeof((table)[0]))

/* The words, then count times the filler, then the end; valid until the next call. */
const char *exchanges_padded(const char *words, char filler, size_t count, const char *end);

#endif
