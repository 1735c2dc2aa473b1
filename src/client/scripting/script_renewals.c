/* script_renewals.c -- see script_renewals.h. */
#include "client/scripting/script_renewals.h"

#include <string.h>

#include "base/mem.h"
#include "replica/service.h"
#include "script/digest.h"

/* The cache has no more scripts to renew at one time. */
enum { DIGESTS_MAX = 500 };

void script_renewals_deinit(struct script_renewals *renewals)
{
    buf_deinit(&renewals->digests);
}

void script_renewals_add(struct script_renewals *renewals, const struct command_context *read)
{
    char digest[SCRIPT_DIGEST_BYTES];
    if (command_has(read->command, TRAIT_SCRIPT_DIGEST)) {
        script_digest_fold(read->arguments[1].bytes, digest);
    } else {
        script_digest(read->arguments[1], digest);
    }
    struct slice known = buf_slice(&renewals->digests);
    for (size_t at = 0; at < known.size; at += sizeof(digest)) {
        if (memcmp(known.bytes + at, digest, sizeof(digest)) == 0) {
            return;
        }
    }
    if (known.size < DIGESTS_MAX * sizeof(digest)) {
        buf_append(&renewals->digests, digest, sizeof(digest));
    }
}

bool script_renewals_turn(struct script_renewals *renewals, struct replica *replica)
{
    struct slice digests = buf_slice(&renewals->digests);
    if (digests.size == 0 || (renewals->is_outstanding &&
                              replica_write_outcome(replica, renewals->batch) == BATCH_WAITS)) {
        return false;
    }
    uint32_t count = 2 + (uint32_t)(digests.size / SCRIPT_DIGEST_BYTES);
    struct slice *arguments = mem_alloc_zeroed(count, sizeof(*arguments));
    arguments[0] = SLICE_LITERAL("QUORUM");
    arguments[1] = SLICE_LITERAL("RENEW-SCRIPTS");
    for (size_t i = 2; i < count; i++) {
        arguments[i] = slice_of(digests.bytes + (i - 2) * SCRIPT_DIGEST_BYTES, SCRIPT_DIGEST_BYTES);
    }
    renewals->batch = replica_write_watched(replica, 0, arguments, count);
    renewals->is_outstanding = true;
    mem_free(arguments);
    buf_deinit(&renewals->digests);
    return true;
}
