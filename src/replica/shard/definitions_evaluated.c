/* definitions_evaluated.c -- the scripts that this node's plain clients have sent with EVAL.
 *
 * EVAL stores a script only on the shard that runs it, but the EVALSHA after it may go to another.
 * Loading every such script on all shards would keep for good those that are used once. So the node
 * keeps the recent texts for itself, in a keyspace that has nothing else.
 */
#include "replica/shard/definitions_internal.h"

#include "command/scripting/script_store.h"
#include "kv/keyspace/keyspace_cost.h"
#include "script/digest.h"

enum { EVALUATED_BYTES_MAX = 128 * 1024 * 1024 };

static void drop_evaluated(struct definitions *definitions)
{
    if (definitions->evaluated != NULL) {
        keyspace_destroy(definitions->evaluated);
        definitions->evaluated = NULL;
    }
}

bool definitions_note_evaluated(struct replica *replica, struct slice text, uint64_t index)
{
    struct definitions *definitions = replica->shards->definitions;
    char digest[SCRIPT_DIGEST_BYTES];
    struct slice known;
    if (text.size > DEFINITIONS_SCRIPT_BYTES_MAX || index < definitions->flush_index) {
        return false;
    }
    script_digest(text, digest);
    if (definitions->evaluated != NULL) {
        if (script_store_find(definitions->evaluated, slice_of(digest, sizeof(digest)), &known)) {
            return false;
        }
        if (keyspace_data_bytes(definitions->evaluated) + text.size > EVALUATED_BYTES_MAX) {
            drop_evaluated(definitions);
        }
    }
    if (definitions->evaluated == NULL) {
        definitions->evaluated = keyspace_create(replica->hash_seed);
    }
    script_store_note(definitions->evaluated, digest, text);
    return true;
}

enum script_presence definitions_find_evaluated(struct replica *replica, struct slice digest,
                                                struct slice *text)
{
    struct keyspace *evaluated = replica->shards->definitions->evaluated;
    char folded[SCRIPT_DIGEST_BYTES];
    if (digest.size != SCRIPT_DIGEST_BYTES) {
        return SCRIPT_IS_SETTLED;
    }
    script_digest_fold(digest.bytes, folded);
    if (definitions_have_script(replica, folded)) {
        return SCRIPT_IS_SETTLED;
    }
    bool is_here = script_store_find(replica->keyspace, digest, text) ||
                   (evaluated != NULL && script_store_find(evaluated, digest, text));
    return is_here ? SCRIPT_IS_HERE : SCRIPT_IS_UNKNOWN;
}

struct keyspace *definitions_find_evaluated_library(struct replica *replica, struct slice digest)
{
    struct keyspace *evaluated = replica->shards->definitions->evaluated;
    struct slice text;
    return evaluated != NULL && !script_store_find(replica->keyspace, digest, &text) &&
                   script_store_find(evaluated, digest, &text) &&
                   !definitions_want_script(replica, text)
               ? evaluated
               : NULL;
}

bool definitions_is_offered(const struct replica *replica, struct slice digest)
{
    const struct slice offers = definitions_read(replica, DEFINITIONS_OFFERS_ROW);
    char folded[SCRIPT_DIGEST_BYTES];
    if (offers.size == 0 || digest.size != SCRIPT_DIGEST_BYTES) {
        return false;
    }
    script_digest_fold(digest.bytes, folded);
    return memmem(offers.bytes, offers.size, folded, sizeof(folded)) != NULL;
}

void definitions_forget_evaluated(struct definitions *definitions, uint64_t index)
{
    definitions->flush_index = index;
    drop_evaluated(definitions);
}
