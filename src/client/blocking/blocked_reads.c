/* blocked_reads.c -- who pushes and then reads sees those served who waited for what it pushed.
 *
 * A push is answered when it is applied; the tries that it sets off are entries behind it, and may
 * set off others (BLMOVE). In Redis all this happens before the push is answered. So here the reads
 * of a client whose own write set it off, and of no other client, wait for the end of it; not for
 * long, for where elements come and go all the time there may be no end.
 */
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"

enum { HOLD_MS_MAX = 20 };

uint64_t blocked_hold_end_ms(const struct executor *executor)
{
    const struct blocked *blocked = executor->blocked;
    return blocked->tries > 0 || blocked->has_news ? blocked->stir_ms + HOLD_MS_MAX : 0;
}

/* A shard sends the events of a write before its answer, so the write ends after the stir began. */
static bool is_held(const struct session *session, bool is_watched)
{
    const struct blocked *blocked = session->executor->blocked;
    bool has_stirred = session->forwarding->count > 0
                           ? is_watched || session->forwarding->written_ms >= blocked->stir_ms
                           : session->write_index >= blocked->stir_index;
    return has_stirred &&
           executor_now_ms(session->executor) < blocked_hold_end_ms(session->executor);
}

void blocked_note_stir(struct executor *executor)
{
    struct blocked *blocked = executor->blocked;
    if (blocked->tries == 0 && list_is_empty(&blocked->ready)) {
        blocked->stir_index = replica_applied_index(executor->replica) + 1;
        blocked->stir_ms = executor_now_ms(executor);
    }
}

bool blocked_holds_read(struct session *session, bool is_watched)
{
    if (!session->is_open || session->blocked != NULL || !is_held(session, is_watched)) {
        return false;
    }
    if (list_is_empty(&session->held_link) && session->forwarding->count == 0) {
        list_push_back(&session->executor->blocked->held, &session->held_link);
    }
    return true;
}

void blocked_release_reads(struct executor *executor)
{
    struct list *held = &executor->blocked->held;
    struct list *link = held->next;
    while (link != held) {
        struct session *session = LIST_MEMBER(link, struct session, held_link);
        link = link->next;
        if (!is_held(session, false)) {
            list_remove(&session->held_link);
            executor_drain(session, DRAIN_READY);
        }
    }
}

uint64_t blocked_release_ms(const struct executor *executor)
{
    const struct blocked *blocked = executor->blocked;
    return list_is_empty(&blocked->held) ? UINT64_MAX : blocked->stir_ms + HOLD_MS_MAX;
}
