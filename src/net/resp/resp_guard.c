/* resp_guard.c -- the limits a client is held to, and how HTTP on the Redis port is told. */
#include "net/resp/resp_guard.h"

#include <string.h>

#include "base/limits.h"
#include "base/min_max.h"

enum {
    /* Half of the output limits if that is less. High enough that a client may send a long
     * pipeline before it begins to read. */
    RESP_OUTPUT_HOLD_BYTES = 8 * 1024 * 1024,
    RESP_STRANGER_OUTPUT_HOLD_BYTES = 32 * 1024,
    RESP_STRANGER_OUTPUT_BYTES = 64 * 1024, /* unsent: closed beyond it */
    RESP_STRANGER_QUERY_BYTES = 1024 * 1024,
};

struct resp_limits resp_guard_limits(const struct resp_server_options *options, bool is_stranger)
{
    struct resp_limits limits = {
        .arguments_max = LIMIT_COMMAND_ARGUMENTS,
        .bulk_bytes_max = options->bulk_bytes_max,
        .inline_bytes_max = LIMIT_INLINE_BYTES,
        .unauthenticated = is_stranger,
    };
    if (is_stranger) {
        limits.arguments_max = LIMIT_UNAUTHENTICATED_ARGUMENTS;
        limits.bulk_bytes_max =
            (uint32_t)min_u64(limits.bulk_bytes_max, LIMIT_UNAUTHENTICATED_BULK_BYTES);
    }
    return limits;
}

uint64_t resp_guard_query_bytes_max(const struct resp_server_options *options, bool is_stranger)
{
    uint64_t max = options->query_buffer_bytes_max;
    if (!is_stranger) {
        return max;
    }
    return max == 0 ? RESP_STRANGER_QUERY_BYTES : min_u64(max, RESP_STRANGER_QUERY_BYTES);
}

uint64_t resp_guard_output_hold_bytes(const struct resp_server_options *options, bool is_stranger)
{
    if (is_stranger) {
        return RESP_STRANGER_OUTPUT_HOLD_BYTES;
    }
    uint64_t bytes = RESP_OUTPUT_HOLD_BYTES;
    if (options->output_bytes_hard > 0) {
        bytes = min_u64(bytes, options->output_bytes_hard / 2);
    }
    if (options->output_bytes_soft > 0) {
        bytes = min_u64(bytes, options->output_bytes_soft / 2);
    }
    return bytes == 0 ? 1 : bytes;
}

uint64_t resp_guard_output_bytes_max(const struct resp_server_options *options)
{
    return options->output_bytes_hard == 0 ? LIMIT_OUTPUT_BYTES : options->output_bytes_hard;
}

/* The limits of a client's class. */
struct output_limits {
    uint64_t hard;
    uint64_t soft;
    uint32_t soft_seconds;
    const char *over_hard;
    const char *over_soft;
};

static struct output_limits limits_of(const struct resp_server_options *options,
                                      const struct resp_unsent *unsent)
{
    if (unsent->is_replica) {
        return (struct output_limits){
            options->replica_bytes_hard, options->replica_bytes_soft, options->replica_soft_seconds,
            "closed, this Redis replica exceeded the hard output buffer limit: raise "
            "client-output-buffer-limit replica",
            "closed, this Redis replica exceeded the soft output buffer limit for too long: raise "
            "client-output-buffer-limit replica"};
    }
    if (unsent->is_subscriber) {
        return (struct output_limits){
            options->subscriber_bytes_hard, options->subscriber_bytes_soft,
            options->subscriber_soft_seconds,
            "closed, its unread messages are over the hard output limit for subscribers",
            "closed, its unread messages are over the soft output limit for subscribers"};
    }
    return (struct output_limits){options->output_bytes_hard, options->output_bytes_soft,
                                  options->output_soft_seconds,
                                  "closed, its unread replies are over the hard output limit",
                                  "closed, its unread replies are over the soft output limit"};
}

const char *resp_guard_find_excess(const struct resp_server_options *options,
                                   const struct resp_unsent *unsent, uint64_t *soft_over_since_ms)
{
    struct output_limits limits = limits_of(options, unsent);
    uint64_t hard = limits.hard == 0 ? LIMIT_OUTPUT_BYTES : limits.hard;
    if (unsent->is_cut) {
        return "closed, the replies it requested at once are over the hard output limit: request "
               "less, or raise client-output-buffer-limit normal or this node's memory";
    }
    if (unsent->bytes > hard) {
        return limits.over_hard;
    }
    if (unsent->is_stranger && unsent->bytes > RESP_STRANGER_OUTPUT_BYTES) {
        return "closed, it is not reading replies and has not authenticated";
    }
    if (limits.soft == 0 || unsent->bytes <= limits.soft) {
        *soft_over_since_ms = 0;
        return NULL;
    }
    if (*soft_over_since_ms == 0) {
        *soft_over_since_ms = unsent->now_ms;
        return NULL;
    }
    bool is_over = unsent->now_ms - *soft_over_since_ms > UINT64_C(1000) * limits.soft_seconds;
    return is_over ? limits.over_soft : NULL;
}

static bool is_method(struct slice word)
{
    static const char *const methods[] = {"get",   "head",    "put",  "delete",
                                          "patch", "options", "trace"};
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (slice_is_word(word, methods[i])) {
            return true;
        }
    }
    return false;
}

/* "POST" and "Host:" are no commands at all. Of the other methods some are, but none of those has
 * exactly one argument before a last one "HTTP/...". */
bool resp_guard_is_http(const struct resp_command *command, bool is_inline)
{
    struct slice first = command->arguments[0];
    if ((first.size == 4 && slice_is_word(first, "post")) ||
        (first.size == 5 && slice_is_word(first, "host:"))) {
        return true;
    }
    if (!is_inline || command->arguments_count != 3) {
        return false;
    }
    struct slice last = command->arguments[2];
    return last.size >= 5 && memcmp(last.bytes, "HTTP/", 5) == 0 && is_method(first);
}
