/* judge.h -- whether what clients saw of real nodes is linearizable. */
#ifndef QUORUM_TESTS_CHAOS_JUDGE_H
#define QUORUM_TESTS_CHAOS_JUDGE_H

#include "linear/history.h"

/* Writes the history to history.txt in a directory and judges it; fails the test, with the reason,
 * unless it is linearizable. */
void judge_history(const struct history *history, const char *directory);

/* The same for transactions as linear/serial.h describes them, and transactions.txt. They must be
 * strictly serializable. */
void judge_transactions(struct slice history, const char *directory);

#endif
