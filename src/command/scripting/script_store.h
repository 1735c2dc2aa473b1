/* script_store.h -- the scripts that EVALSHA can call: part of the replicated state, so that what
 * one node knows, all know, also after a restart.
 *
 * They are keys of a database of their own (KEYSPACE_LIBRARY). A script that was loaded stays until
 * SCRIPT FLUSH; of those that only came with EVAL, the recently used ones are kept.
 *
 * Such a script stays if it is used at least once for every 250 other scripts. EVALSHA_RO and
 * EVAL_RO count as uses on any node, which sends QUORUM RENEW-SCRIPTS when the script is close to
 * eviction.
 *
 * With shards, SCRIPT LOAD waits up to a second for the other shards, and succeeds without them.
 * They get the script through shard 0. While that is down, EVALSHA finds a new script on the nodes
 * of the shard that got it. For a cluster client, FUNCTION LOAD succeeds if the same library is
 * loaded already, so that it may go to every master.
 */
#ifndef QUORUM_COMMAND_SCRIPTING_SCRIPT_STORE_H
#define QUORUM_COMMAND_SCRIPTING_SCRIPT_STORE_H

#include "command/command.h"
#include "script/script.h"

/* Finds a script by its digest, in digits of any case; false: there is none. The text is borrowed
 * until the next change of the keyspace. */
MUST_CHECK bool script_store_find(struct keyspace *keyspace, struct slice digest,
                                  struct slice *text);

/* As script_store_find, for a command that will run the script; the digest is in lower case. If the
 * script is close to eviction, an applied command renews it, and a read sets needs_renewal. */
MUST_CHECK bool script_store_use(struct command_context *context,
                                 const char digest[SCRIPT_DIGEST_BYTES], struct slice *text);

/* Makes a script the last one to be evicted, if it is close to eviction. Returns whether it was. */
bool script_store_renew(struct keyspace *keyspace, struct slice digest);

/* Keeps a script, which compiles: for good, or as one that EVAL brought and that is not known yet.
 */
void script_store_load(struct keyspace *keyspace, const char digest[SCRIPT_DIGEST_BYTES],
                       struct slice text);
void script_store_note(struct keyspace *keyspace, const char digest[SCRIPT_DIGEST_BYTES],
                       struct slice text);

/* Whether the value of a script's row, which may be empty, is that of a loaded script. */
bool script_store_is_loaded(struct slice value);

/* What the library holds, functions too (function_store.h). Looks at all of it. */
struct script_counts {
    uint64_t scripts;
    uint64_t functions;
    uint64_t libraries;
    uint64_t bytes; /* of their keys */
};
struct script_counts script_store_count(struct keyspace *keyspace);

void script_store_flush(struct keyspace *keyspace);

#endif
