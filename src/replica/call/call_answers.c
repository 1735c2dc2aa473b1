/* call_answers.c -- see call_answers.h. */
#include "replica/call/call_answers.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "replica/call/calls_internal.h"
#include "replica/resources/memory_guard.h"

enum {
    /* An origin that lives fetches the next piece within this time, unless its link is busy. */
    SENDING_MS = 2000,
    UNUSED_MS = 60 * 1000,
};

struct answer_origin {
    struct list link;
    struct call_origin origin;
    struct list answers; /* oldest first; never empty */
};

/* It is followed by the encoded answer, which lacks the replies if they are large. */
struct kept_answer {
    struct list link;
    struct list origin_link;
    struct list sending_link;
    struct answer_origin *origin;
    uint64_t number;
    enum call_kind kind;
    bool is_in_pieces;
    bool is_query;
    uint64_t used_ms;
    uint64_t hash; /* of large; 0: it is not computed yet */
    struct buf large;
    size_t size;
};

bool call_is_bounded(const struct replica *replica, const struct call *call)
{
    return (call->flags & CALL_IS_BOUNDED) != 0 &&
           keyspace_level(replica->keyspace) >= LEVEL_BOUNDED_REPLIES;
}

uint64_t call_answers_bytes_max(const struct replica *replica, const struct call *call)
{
    uint64_t asked = call->reply_bytes_max == 0 ? LIMIT_OUTPUT_BYTES : call->reply_bytes_max;
    uint64_t bytes = min_u64(asked, memory_guard_buffer_bytes_max(replica));
    /* The replies before a large one do not count against it. */
    bytes += (call->flags & CALL_MAY_STOP) != 0 ? CALL_STOP_BYTES : 0;
    return call_is_bounded(replica, call) ? bytes : min_u64(bytes, CALL_BYTES_MAX);
}

/* ---- The table ---- */

void call_answers_init(struct call_answers *answers)
{
    list_init(&answers->all);
    list_init(&answers->origins);
    list_init(&answers->sending);
}

static uint64_t bytes_of(const struct kept_answer *kept)
{
    return sizeof(*kept) + kept->size + kept->large.capacity;
}

/* Returns whether its origin has further answers. */
static bool drop(struct call_answers *answers, struct kept_answer *kept)
{
    struct answer_origin *origin = kept->origin;
    answers->bytes -= bytes_of(kept);
    list_remove(&kept->link);
    list_remove(&kept->origin_link);
    list_remove(&kept->sending_link);
    buf_deinit(&kept->large);
    mem_free(kept);
    if (!list_is_empty(&origin->answers)) {
        return true;
    }
    list_remove(&origin->link);
    mem_free(origin);
    return false;
}

void call_answers_clear(struct call_answers *answers)
{
    for (struct list *link; (link = list_pop_front(&answers->all)) != NULL;) {
        (void)drop(answers, LIST_MEMBER(link, struct kept_answer, link));
    }
}

static struct answer_origin *find_origin(const struct call_answers *answers,
                                         const struct call_origin *origin)
{
    for (struct list *link = answers->origins.next; link != &answers->origins; link = link->next) {
        struct answer_origin *found = LIST_MEMBER(link, struct answer_origin, link);
        if (call_origin_equals(&found->origin, origin)) {
            return found;
        }
    }
    return NULL;
}

static struct kept_answer *find(const struct call_answers *answers, const struct call_name *name,
                                uint64_t kind)
{
    const struct answer_origin *origin = find_origin(answers, &name->origin);
    if (origin == NULL) {
        return NULL;
    }
    for (struct list *at = origin->answers.previous; at != &origin->answers; at = at->previous) {
        struct kept_answer *kept = LIST_MEMBER(at, struct kept_answer, origin_link);
        if (kept->number == name->number && kept->kind == kind) {
            return kept;
        }
    }
    return NULL;
}

/* ---- The budget ---- */

/* It is as much as one reply may take. */
static uint64_t find_budget(const struct replica *replica)
{
    return min_u64(memory_guard_buffer_bytes_max(replica), LIMIT_OUTPUT_BYTES);
}

/* Whether the origin lives and has not finished the call. Reads have numbers of their own. */
static bool is_awaited(const struct replica *replica, const struct kept_answer *kept)
{
    return kept->kind != CALL_READ &&
           call_serve_is_awaited(replica, &(struct call_name){kept->origin->origin, kept->number});
}

static bool is_sending(const struct replica *replica, const struct kept_answer *kept)
{
    return !list_is_empty(&kept->sending_link) &&
           replica->now_ms - kept->used_ms < replica->options.request_timeout_ms;
}

/* The answers of an origin that has died do not hold up other calls for long. */
static uint64_t count_sending_bytes(const struct replica *replica)
{
    const struct list *sending = &replica->calls->answers.sending;
    uint64_t bytes = 0;
    for (struct list *link = sending->next; link != sending; link = link->next) {
        const struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, sending_link);
        if (replica->now_ms - kept->used_ms < SENDING_MS ||
            (is_sending(replica, kept) && is_awaited(replica, kept))) {
            bytes += bytes_of(kept);
        }
    }
    return bytes;
}

bool call_answers_are_crowded(const struct replica *replica)
{
    uint64_t bytes = count_sending_bytes(replica);
    return bytes > 0 && bytes > find_budget(replica) / 2;
}

bool call_answers_reserve(struct replica *replica, const struct call_name *name, uint64_t bytes)
{
    struct call_answers *answers = &replica->calls->answers;
    if (bytes <= CALL_PIECE_BYTES) {
        return true;
    }
    /* Calls run in the order of their proposals, unless a leader change drops them. */
    if (answers->reserved_bytes > 0 && (call_origins_is_used(replica, &answers->reserved_last) ||
                                        replica->now_ms - answers->reserved_ms >= SENDING_MS)) {
        answers->reserved_bytes = 0;
    }
    bytes = min_u64(bytes, find_budget(replica));
    if (answers->reserved_bytes > 0 &&
        count_sending_bytes(replica) + answers->reserved_bytes + bytes > find_budget(replica)) {
        return false;
    }
    answers->reserved_bytes += bytes;
    answers->reserved_last = *name;
    answers->reserved_ms = replica->now_ms;
    return true;
}

enum need { NEED_NONE, NEED_IF_LOST, NEED_TO_SEND };

/* Drops the oldest answers that are needed at most so much, but never the newest. */
static void trim(struct replica *replica, uint64_t bytes_max, enum need need_max)
{
    struct call_answers *answers = &replica->calls->answers;
    for (struct list *link = answers->all.next;
         answers->bytes > bytes_max && link != answers->all.previous;) {
        struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, link);
        enum need need = is_sending(replica, kept)   ? NEED_TO_SEND
                         : is_awaited(replica, kept) ? NEED_IF_LOST
                                                     : NEED_NONE;
        link = link->next;
        if (need <= need_max) {
            (void)drop(answers, kept);
        }
    }
}

/* An answer that its origin needs may have no other copy, so it stays as long as a client's output
 * would. */
static void keep_within_budget(struct replica *replica)
{
    uint64_t budget = find_budget(replica);
    if (replica->calls->answers.bytes > budget) {
        uint64_t bytes_max = max_u64(budget, memory_guard_clients_bytes_max(replica));
        trim(replica, budget, NEED_NONE);
        trim(replica, bytes_max, NEED_IF_LOST);
        trim(replica, bytes_max, NEED_TO_SEND);
    }
}

void call_answers_confirm(struct replica *replica, const struct call_origin *origin, uint64_t floor)
{
    struct call_answers *answers = &replica->calls->answers;
    struct answer_origin *found = find_origin(answers, origin);
    if (found == NULL) {
        return;
    }
    for (struct list *link = found->answers.next; link != &found->answers;) {
        struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, origin_link);
        link = link->next;
        if (kept->kind != CALL_READ && (kept->number >= floor || !drop(answers, kept))) {
            return;
        }
    }
}

void call_answers_expire(struct replica *replica)
{
    struct call_answers *answers = &replica->calls->answers;
    uint64_t timeout_ms = replica->options.request_timeout_ms;
    for (struct list *link = answers->sending.next; link != &answers->sending;) {
        struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, sending_link);
        link = link->next;
        if (call_serve_is_lagging(replica, &kept->origin->origin)) {
            kept->used_ms = replica->now_ms; /* a piece or the next fetch is on its way */
        } else if (kept->kind == CALL_READ && replica->now_ms - kept->used_ms > timeout_ms) {
            (void)drop(answers, kept);
        }
    }
    for (struct list *link = answers->all.next; link != &answers->all;) {
        struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, link);
        link = link->next;
        if (replica->now_ms - kept->used_ms <= UNUSED_MS + 2 * timeout_ms) {
            return;
        }
        (void)drop(answers, kept);
    }
}

/* ---- Keeping ---- */

static struct buf take_large(struct buf *replies, size_t size)
{
    if (replies->head > 0) { /* reply_bulk_end may leave a gap before the first reply */
        memmove(replies->bytes, replies->bytes + replies->head, size);
    }
    const struct buf large = {mem_realloc(replies->bytes, size), 0, size, size};
    buf_init(replies);
    return large;
}

void call_answers_keep(struct replica *replica, const struct call_name *name, enum call_kind kind,
                       const struct call_answer *answer, bool is_bounded)
{
    struct call_answers *answers = &replica->calls->answers;
    bool is_large = answer->replies.size > CALL_PIECE_BYTES;
    struct kept_answer *earlier = is_large ? find(answers, name, kind) : NULL;
    if (earlier != NULL) { /* a copy of the read has run before */
        (void)drop(answers, earlier);
    }
    struct answer_origin *origin = find_origin(answers, &name->origin);
    if (origin == NULL) {
        origin = mem_alloc(sizeof(*origin));
        origin->origin = name->origin;
        list_init(&origin->link);
        list_init(&origin->answers);
        list_push_back(&answers->origins, &origin->link);
    }
    struct call_answer head = *answer;
    struct buf *bytes = call_scratch(replica);
    head.replies.size = is_large ? 0 : head.replies.size;
    call_answer_encode(&head, bytes);
    struct kept_answer *kept = mem_alloc(sizeof(*kept) + buf_size(bytes));
    *kept = (struct kept_answer){.origin = origin,
                                 .number = name->number,
                                 .kind = kind,
                                 .is_in_pieces = is_large && is_bounded,
                                 .used_ms = replica->now_ms,
                                 .size = buf_size(bytes)};
    memcpy(kept + 1, buf_slice(bytes).bytes, kept->size);
    if (is_large) {
        kept->large = take_large(&replica->calls->replies, answer->replies.size);
    }
    list_init(&kept->sending_link);
    list_push_back(&answers->all, &kept->link);
    list_push_back(&origin->answers, &kept->origin_link);
    answers->bytes += bytes_of(kept);
    keep_within_budget(replica);
}

/* ---- The parts of queries ---- */

void call_answers_note_query(struct replica *replica, const struct call_name *name)
{
    find(&replica->calls->answers, name, CALL_READ)->is_query = true;
}

uint64_t call_answers_query_bytes(const struct replica *replica)
{
    const struct list *sending = &replica->calls->answers.sending;
    uint64_t bytes = 0;
    for (struct list *link = sending->next; link != sending; link = link->next) {
        const struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, sending_link);
        bytes += kept->is_query ? bytes_of(kept) : 0;
    }
    return bytes;
}

bool call_answers_drop_query(struct replica *replica)
{
    struct call_answers *answers = &replica->calls->answers;
    for (struct list *link = answers->sending.next; link != &answers->sending; link = link->next) {
        struct kept_answer *kept = LIST_MEMBER(link, struct kept_answer, sending_link);
        if (kept->is_query) {
            (void)drop(answers, kept);
            return true;
        }
    }
    return false;
}

/* ---- Sending ---- */

static void cut_piece(struct replica *replica, struct kept_answer *kept, uint64_t hash,
                      uint64_t offset, struct call_answer *out)
{
    struct slice all = buf_slice(&kept->large);
    kept->hash = kept->hash != 0 ? kept->hash : hash_bytes(0, all) | 1;
    /* The origin may have begun with the replies of another node, which can differ. */
    offset = hash == kept->hash ? min_u64(offset, all.size) : 0;
    out->replies = slice_of(all.bytes + offset, min_u64(all.size - offset, CALL_PIECE_BYTES));
    out->whole_size = all.size;
    out->whole_hash = kept->hash;
    kept->used_ms = replica->now_ms;
    list_remove(&kept->sending_link);
    if (offset + out->replies.size < all.size) {
        list_push_back(&replica->calls->answers.sending, &kept->sending_link);
    }
}

bool call_answers_find(struct replica *replica, const struct call_name *name, enum call_kind kind,
                       struct call_answer *out)
{
    struct kept_answer *kept = find(&replica->calls->answers, name, kind);
    if (kept == NULL || !call_answer_decode(slice_of(kept + 1, kept->size), out)) {
        return false;
    }
    if (kept->is_in_pieces) {
        cut_piece(replica, kept, 0, 0, out);
    } else if (buf_size(&kept->large) > 0) {
        out->replies = buf_slice(&kept->large);
    }
    return true;
}

bool call_answers_send_piece(struct replica *replica, const struct call_origin *origin,
                             const struct call *fetch)
{
    struct call_answers *answers = &replica->calls->answers;
    struct kept_answer *kept =
        find(answers, &(struct call_name){*origin, fetch->lock}, fetch->decision);
    if (kept == NULL || !kept->is_in_pieces) {
        return false;
    }
    struct call_answer piece = {.is_read = true, .number = fetch->number};
    cut_piece(replica, kept, fetch->request, fetch->token, &piece);
    call_serve_answer(replica, origin, &piece);
    if (kept->kind == CALL_READ && list_is_empty(&kept->sending_link)) {
        (void)drop(answers, kept); /* if that piece is lost, the read can run again */
    }
    return true;
}
