/* http_body.c -- refuses a large body only if the node has no memory left for it. */
#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "net/http/http_internal.h"
#include "replica/resources/memory_guard.h"

enum {
    STEP_BYTES = 1024 * 1024,
    PENDING_BYTES_MAX = 16, /* the parser may still hold a part of a character */
};

static bool is_large(const struct http_request *request)
{
    const struct replica *replica = request->server->loop->replica;
    return replica != NULL && request->body != NULL &&
           buf_size(&request->body->text) > memory_guard_buffer_bytes_max(replica);
}

bool http_body_may_allocate(struct http_request *request, size_t size)
{
    if (!is_large(request)) {
        return true;
    }
    mem_reclaim_before(size);
    if (loop_free_bytes(request->server->loop) >= size + STEP_BYTES) {
        return true;
    }
    http_reply_error(request, 507, "OOM the request does not fit in this node's memory");
    return false;
}

void http_body_read(struct http_request *request, struct slice bytes)
{
    struct buf *text = &request->body->text;
    const size_t size = bytes.size + PENDING_BYTES_MAX;
    /* Growing by a factor would take memory that the body never needs. */
    if (text->capacity - text->tail < size && is_large(request)) {
        const size_t growth = max_u64(size, STEP_BYTES);
        if (!http_body_may_allocate(request, growth)) {
            return;
        }
        text->capacity += growth;
        text->bytes = mem_realloc(text->bytes, text->capacity);
    }
    http_json_read(request->body, bytes);
}
