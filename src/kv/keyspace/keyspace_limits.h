/* keyspace_limits.h -- the limits of encodings that a keyspace goes by: container_limits.h; and the
 * keys that hold the cluster's options, of which they are some.
 *
 * Part of the replicated state: set by entries, and by what a snapshot holds.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_LIMITS_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_LIMITS_H

#include "base/slice.h"
#include "kv/container_limits.h"
#include "kv/keyspace/budgets.h"

struct keyspace;
struct value;

/* Those in force, container_limits_default until they are set. Borrowed for the keyspace's life;
 * may be called while a container is being changed. */
const struct container_limits *keyspace_limits(const struct keyspace *keyspace);

/* What is there keeps its encoding until it is changed. */
void keyspace_set_limits(struct keyspace *keyspace, const struct container_limits *limits);

/* The current budgets, budgets_default until they are set. Borrowed for the keyspace's life. */
const struct budgets *keyspace_budgets(const struct keyspace *keyspace);
void keyspace_set_budgets(struct keyspace *keyspace, const struct budgets *budgets);

/* The option json-and-search. A keyspace has JSON_CHOICE_YES until it follows a cluster's options.
 */
enum json_choice { JSON_CHOICE_YES, JSON_CHOICE_NO, JSON_CHOICE_UNSET };
enum json_choice keyspace_json_choice(const struct keyspace *keyspace);
void keyspace_set_json_choice(struct keyspace *keyspace, enum json_choice choice);

/* The option redis-compat: the version of Redis to follow where versions differ in a result. */
enum redis_compat { REDIS_COMPAT_7_0, REDIS_COMPAT_7_4, REDIS_COMPAT_8 };
extern const char *const redis_compat_names[]; /* in that order, and then NULL */
enum redis_compat keyspace_redis_compat(const struct keyspace *keyspace);
void keyspace_set_redis_compat(struct keyspace *keyspace, enum redis_compat compat);

/* Keys of KEYSPACE_LIBRARY that begin with it hold the cluster's options
 * (command/admin/cluster_options.h). */
#define KEYSPACE_OPTION 'o'

/* As keyspace_set, for such a key: no change of the data, to those who count them. */
void keyspace_set_option(struct keyspace *keyspace, struct slice key, const struct value *value);

#endif
