/* hot_keys.h -- private: HOTKEYS, which ranks keys by the time and the bytes of their commands.
 *
 * Like the slow log, it covers the commands of this node's clients, whichever shard runs them, and
 * uses the times that the executor measures anyway. A command's keys share its cost equally. A
 * script counts for the keys that it declares. The time of a command or pipeline that spans shards
 * includes waiting, so only its bytes count. A shard reports one time for all commands of
 * a call, so forwarded commands get the mean of their call, and the parts of an EXEC get none.
 *
 * A ranking keeps a fixed number of keys, by the Space-Saving algorithm (Metwally et al., 2005). It
 * reports only what a key has cost since it entered the ranking, which is a lower bound.
 */
#ifndef QUORUM_CLIENT_STATS_HOT_KEYS_H
#define QUORUM_CLIENT_STATS_HOT_KEYS_H

#include <stddef.h>
#include <stdint.h>

struct command_context;
struct executor;

/* Counts a command that has run. Call it only if client_stats.hot_keys is set. */
void hot_keys_note(struct executor *executor, const struct command_context *run, uint64_t took_us,
                   size_t reply_bytes);

/* Ends a collection whose DURATION is over. */
void hot_keys_check_duration(struct executor *executor);

/* Ends a collection, and frees its results. */
void hot_keys_clear(struct executor *executor);

#endif
