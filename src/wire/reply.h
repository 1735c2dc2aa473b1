/* reply.h -- writes one reply as RESP2 or RESP3 bytes at the end of a buffer.
 *
 * The only way a command answers. RESP3 bytes double as the neutral form: what HTTP needs is read
 * back from them with reply_reader.h. Where the protocols differ (maps, sets, doubles, nulls,
 * booleans, verbatim strings, pushes) the RESP2 form is the one that Redis 7.0 gives.
 * Source: Redis documentation, "Redis serialization protocol specification".
 */
#ifndef QUORUM_WIRE_REPLY_H
#define QUORUM_WIRE_REPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "base/slice.h"

enum reply_protocol { REPLY_RESP2 = 2, REPLY_RESP3 = 3 };

struct reply {
    struct buf *out; /* borrowed; replies are appended */
    enum reply_protocol protocol;
    /* So many bytes may be in out; 0: any number. A string that would exceed it is left out, sets
     * is_cut, and so are all behind it: what out holds is no reply any more, and hardly grows. */
    size_t bytes_max;
    bool is_cut;
    size_t longest; /* the greatest size that was compared with bytes_max, whatever that is */
    /* Counted whether the reply is cut or not, so that work can be charged alike. */
    uint64_t strings_count;
    uint64_t doubles_count;
    uint64_t omitted_bytes; /* that out would hold besides if nothing were cut */
};

/* The size that out would have if nothing were cut. Only differences are meaningful. */
static inline uint64_t reply_full_size(const struct reply *reply)
{
    return buf_size(reply->out) + reply->omitted_bytes;
}

/* "+text"; text must hold no CR or LF. */
void reply_status(struct reply *reply, const char *text);
void reply_ok(struct reply *reply);

/* "-text", text with its code word first, as "ERR syntax error". CR and LF become spaces. */
void reply_error(struct reply *reply, const char *text);
void reply_error_format(struct reply *reply, const char *format, ...) PRINTF_LIKE(2, 3);
/* Appends a space and a text without CR or LF to the error that was written last. */
void reply_extend_error(struct reply *reply, const char *text);

void reply_integer(struct reply *reply, int64_t value);
void reply_bulk(struct reply *reply, struct slice bytes);
/* The same for a large string that is only made now: between the two calls the caller appends it to
 * out. The second takes what the first returned. */
size_t reply_bulk_begin(struct reply *reply);
void reply_bulk_end(struct reply *reply, size_t begin);
void reply_bulk_string(struct reply *reply, const char *text);
void reply_bulk_integer(struct reply *reply, int64_t value);

/* A whole reply in the right protocol, which counts as one string and is left out like one. */
void reply_encoded(struct reply *reply, struct slice encoded);

/* A double as Redis 7.0 prints it: RESP3 ",x", RESP2 a bulk string of the same digits. */
void reply_double(struct reply *reply, double value);
/* A double with the digits of Redis 7.4 and Valkey. */
void reply_short_double(struct reply *reply, double value);
/* A double with at most 17 decimals and no exponent, as Redis 7.0 prints coordinates. */
void reply_plain_double(struct reply *reply, double value);
/* A double with the fewest digits, in the forms of later versions of Redis. */
void reply_shortest_double(struct reply *reply, double value);
/* A double whose digits the caller has written. */
void reply_decimal(struct reply *reply, struct slice digits);
/* RESP3 "#t"/"#f", RESP2 :1/:0. */
void reply_boolean(struct reply *reply, bool value);
/* RESP3 "=", RESP2 a bulk string; format is three characters, as "txt". */
void reply_verbatim(struct reply *reply, const char *format, struct slice bytes);

/* Nothing there: RESP3 "_", RESP2 "$-1". */
void reply_null(struct reply *reply);
/* No list there: RESP3 "_", RESP2 "*-1". */
void reply_null_array(struct reply *reply);

/* Headers of aggregates; the caller then writes count elements (2 * count for a map). */
void reply_array(struct reply *reply, uint64_t count);
void reply_map(struct reply *reply, uint64_t count);
void reply_set(struct reply *reply, uint64_t count);
void reply_push(struct reply *reply, uint64_t count);

/* For an aggregate whose count is known only at its end: remember where it starts, write the
 * elements, then put the header in front of them. */
size_t reply_deferred_begin(const struct reply *reply);
void reply_deferred_array(struct reply *reply, size_t begin, uint64_t count);
void reply_deferred_map(struct reply *reply, size_t begin, uint64_t count);
void reply_deferred_set(struct reply *reply, size_t begin, uint64_t count);

#endif
