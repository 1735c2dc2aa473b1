/* json_digest.c -- see json_digest.h. */
#include "kv/json/json_digest.h"

#include "base/assert.h"
#include "base/hash.h"
#include "kv/json/json_print.h"

uint64_t json_digest(const struct container *document)
{
    struct buf text = {0};
    const struct json_printer printer = {.out = &text, .size_max = SIZE_MAX};
    const bool is_whole = json_print(&printer, json_root(document));
    ASSERT(is_whole);
    const uint64_t digest = hash_bytes(0, buf_slice(&text));
    buf_deinit(&text);
    return digest;
}
