/* definitions_evaluated.c -- the scripts that this node's plain clients have sent with EVAL.
 *
 * EVAL stores a script only on the shard that runs it, but the EVALSHA after it may go to another.
 * Loading every such script on all shards would keep for good those that are used once. So the node
 * keeps the recent texts for itself, in a keyspace that has nothing else.
 */
#include "replica/shard/definitions_internal.h"

#include "command/scripting/script_store.h"
#include "script/digest.h"

enum { SCRIPT_BYTES_MAX = 256 * 1024 };

void definitions_note_evaluated(struct replica *replica, struct slice text)
{
    struct definitions *definitions = replica->shards->definitions;
    char digest[SCRIPT_DIGEST_BYTES];
    struct slice known;
    if (text.size > SCRIPT_BYTES_MAX) {
        return;
    }
    if (definitions->evaluated == NULL) {
        definitions->evaluated = keyspace_create(replica->hash_seed);
    }
    script_digest(text, digest);
    if (!script_store_find(definitions->evaluated, slice_of(digest, sizeof(digest)), &known)) {
        script_store_note(definitions->evaluated, digest, text);
    }
}

bool definitions_find_evaluated(struct replica *replica, struct slice digest, struct slice *text)
{
    struct keyspace *evaluated = replica->shards->definitions->evaluated;
    char folded[SCRIPT_DIGEST_BYTES];
    if (digest.size != SCRIPT_DIGEST_BYTES) {
        return false;
    }
    script_digest_fold(digest.bytes, folded);
    return !definitions_have_script(replica, folded) &&
           (script_store_find(replica->keyspace, digest, text) ||
            (evaluated != NULL && script_store_find(evaluated, digest, text))) &&
           definitions_want_script(replica, *text);
}

void definitions_forget_evaluated(struct definitions *definitions)
{
    if (definitions->evaluated != NULL) {
        keyspace_destroy(definitions->evaluated);
        definitions->evaluated = NULL;
    }
}
