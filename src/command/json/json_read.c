/* json_read.c -- see json_read.h. */
#include "command/json/json_read.h"

#include "base/mem.h"
#include "command/meter.h"

enum { MATCH_STEPS = 4 };

void json_read_init(struct json_read *read, struct command_context *context)
{
    json_reply_init(&read->reply, context);
    read->wants_first = false;
    read->count = read->capacity = 0;
    read->others = NULL;
}

void json_read_deinit(struct json_read *read)
{
    json_reply_deinit(&read->reply);
    mem_free(read->others);
}

static bool collect(void *argument, const struct json_trail *match)
{
    struct json_read *read = argument;
    const struct command_context *context = read->reply.context;
    if (read->count == 0) {
        read->first = match->child.value;
    } else if (read->count == JSON_MATCHES_MAX) {
        read->count++;
        return false;
    } else if (command_spend(context, MATCH_STEPS) &&
               (read->count <= read->capacity ||
                command_may_allocate(context, 2 * sizeof(read->first) * read->capacity))) {
        read->others =
            mem_grow(read->others, read->count - 1, &read->capacity, sizeof(read->first));
        read->others[read->count - 1] = match->child.value;
    } else {
        return false;
    }
    read->count++;
    return !read->wants_first;
}

/* Leaves only the error that was appended at an offset of the reply. */
static bool keep_error(struct json_read *read, size_t offset)
{
    struct buf *out = read->reply.printer.out;
    const size_t size = buf_size(out) - offset;
    if (size > 0) {
        uint8_t *bytes = out->bytes + out->head;
        memmove(bytes + read->reply.begin, bytes + offset, size);
    }
    buf_truncate(out, read->reply.begin + size);
    return false;
}

bool json_read_search(struct json_read *read, const struct json_path *path,
                      const struct container *document)
{
    const struct json_search search = {path, false, read->reply.context, collect, read};
    const size_t offset = buf_size(read->reply.printer.out);
    read->count = 0;
    return (json_run_search(&search, json_root(document)) &&
            (read->count <= JSON_MATCHES_MAX || json_refuse(search.context, JSON_ERROR_MATCHES))) ||
           keep_error(read, offset);
}

bool json_read_find(struct json_read *read, struct slice path, const struct container *document)
{
    if (json_path_is_root(path)) {
        read->first = json_root(document);
        read->count = 1;
        return true;
    }
    const size_t offset = buf_size(read->reply.printer.out);
    struct json_path compiled;
    if (!json_read_path(read->reply.context, path, &compiled)) {
        return keep_error(read, offset);
    }
    const bool is_done = json_read_search(read, &compiled, document);
    json_path_deinit(&compiled);
    return is_done;
}

bool json_read_expect(struct json_read *read)
{
    for (uint32_t i = 0; i < read->count; i++) {
        if (!json_reply_expect(&read->reply, json_read_match(read, i))) {
            return false;
        }
    }
    return true;
}
