/* transactor.h -- private: one client of transactors.h, and its two workloads. */
#ifndef QUORUM_TESTS_CHAOS_SHARDS_TRANSACTOR_H
#define QUORUM_TESTS_CHAOS_SHARDS_TRANSACTOR_H

#include <hiredis/hiredis.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

enum { TRANSACTOR_KEY_BYTES = 32 };

/* FORM_CHASE is a script that follows pointers: what it finds selects its next key. */
enum form { FORM_PIPELINE, FORM_MULTI, FORM_WATCH, FORM_SCRIPT, FORM_CHASE, FORMS };
enum verdict { VERDICT_OK, VERDICT_FAILED, VERDICT_UNKNOWN, VERDICTS };

struct transactor {
    uint32_t number; /* from 1 */
    bool uses_cluster_port;
    uint64_t random;
    uint64_t values; /* appended so far */
    redisContext *connection;
    bool is_broken; /* its connection must be replaced */
    struct buf history;
};

/* The name of a key; most have one of the moving hash tags. */
void transactor_name_key(const char *kind, uint32_t number, char out[TRANSACTOR_KEY_BYTES]);

/* Takes so many replies, and returns the last one if the verdict is VERDICT_OK, else NULL. An error
 * that no fault explains fails the run. */
redisReply *transactor_take(struct transactor *client, uint32_t count, enum verdict *verdict);

/* ---- lists.c ---- */

/* Each window has lists of its own, which keeps them short. */
enum verdict lists_act(struct transactor *client, enum form form, uint32_t window);
/* Reads every list of so many windows for the last time. */
void lists_read_all(struct transactor *client, uint32_t windows_count);

/* ---- bank.c ---- */

enum verdict bank_transfer(struct transactor *client, enum form form);
/* Fails the run if it reads balances whose sum is not zero. */
enum verdict bank_audit(struct transactor *client, enum form form);

#endif
