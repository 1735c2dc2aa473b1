/* shard_call.c -- see shard_call.h. */
#include "wire/shard/shard_call.h"

#include "base/hash.h"
#include "wire/shard/shard_state.h"

enum { ANSWER_IS_READ = 1, ANSWER_IS_CUT = 2, ANSWER_IS_OVER_BUDGET = 4, ANSWER_HAS_ESCAPED = 8 };
enum { ANSWER_MET_SHIFT = 4, FRAME_IS_REFUSAL = 0x80, WHOLE_BYTES = 16 };

uint32_t claim_of_key(struct slice key)
{
    uint32_t hash = (uint32_t)hash_bytes(0, key) & ((1u << CLAIM_HASH_BITS) - 1);
    return claim_of_slot(hash_slot(key)) | (hash == 0 ? 1 : hash);
}

void call_key_put(struct buf *keys, const struct call_key *key)
{
    bytes_put_varint(keys, key->database * 2 + key->is_overwritten);
    bytes_put_slice(keys, key->name);
}

bool call_key_next(struct bytes_reader *keys, struct call_key *out)
{
    if (bytes_left(keys) == 0) {
        return false;
    }
    uint32_t number = shard_number_decode(keys, 2 * LIMIT_DATABASES);
    *out = (struct call_key){number / 2, number % 2 == 1, bytes_get_slice(keys)};
    return !keys->bad;
}

/* Most fields are 0 or empty, so a varint in front has a bit for each one that is there. */
static void put_fields(struct buf *out, const uint64_t *numbers, uint32_t numbers_count,
                       const struct slice *slices, uint32_t slices_count)
{
    uint64_t present = 0;
    for (uint32_t i = 0; i < numbers_count; i++) {
        present |= (uint64_t)(numbers[i] != 0) << i;
    }
    for (uint32_t i = 0; i < slices_count; i++) {
        present |= (uint64_t)(slices[i].size > 0) << (numbers_count + i);
    }
    bytes_put_varint(out, present);
    for (uint32_t i = 0; i < numbers_count; i++) {
        if (numbers[i] != 0) {
            bytes_put_varint(out, numbers[i]);
        }
    }
    for (uint32_t i = 0; i < slices_count; i++) {
        if (slices[i].size > 0) {
            bytes_put_slice(out, slices[i]);
        }
    }
}

struct field_reader {
    struct bytes_reader bytes;
    uint64_t present;
};

static struct field_reader read_fields(struct slice bytes)
{
    struct field_reader reader = {.bytes = bytes_reader_of(bytes)};
    reader.present = bytes_get_varint(&reader.bytes);
    return reader;
}

static inline bool has_field(struct field_reader *reader)
{
    bool is_present = (reader->present & 1) != 0;
    reader->present >>= 1;
    return is_present;
}

static inline uint64_t get_number(struct field_reader *reader)
{
    return has_field(reader) ? bytes_get_varint(&reader->bytes) : 0;
}

static inline uint32_t get_below(struct field_reader *reader, uint32_t end)
{
    return has_field(reader) ? shard_number_decode(&reader->bytes, end) : 0;
}

static inline struct slice get_slice(struct field_reader *reader)
{
    return has_field(reader) ? bytes_get_slice(&reader->bytes) : slice_of(NULL, 0);
}

enum { NUMBER_BYTES_MAX = 10 };

static struct slice slice_of_number(int64_t number, uint8_t bytes[NUMBER_BYTES_MAX])
{
    size_t size = 0;
    uint64_t rest = number < 0 || number > CALL_TIME_MS_MAX ? 0 : (uint64_t)number;
    for (; rest >= 0x80; rest >>= 7) {
        bytes[size++] = (uint8_t)(rest | 0x80);
    }
    bytes[size++] = (uint8_t)rest;
    return slice_of(bytes, size);
}

static int64_t number_of_slice(struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    const uint64_t number = bytes.size == 0 ? 0 : bytes_get_varint(&reader);
    return number > CALL_TIME_MS_MAX ? 0 : (int64_t)number;
}

static bool is_whole(const struct field_reader *reader)
{
    return !reader->bytes.bad && bytes_left(&reader->bytes) == 0 && reader->present == 0;
}

void call_encode(const struct call *call, struct buf *out)
{
    const uint64_t numbers[] = {call->kind,
                                call->flags,
                                call->number,
                                call->subject.node,
                                call->subject.incarnation,
                                call->lock,
                                call->decision,
                                call->shard,
                                call->catalog,
                                call->definitions,
                                call->token,
                                call->command_flags,
                                call->reply_bytes_max,
                                call->request,
                                call->client};
    uint8_t bytes[NUMBER_BYTES_MAX];
    const struct slice time =
        call->time_ms == 0 ? slice_of(NULL, 0) : slice_of_number(call->time_ms, bytes);
    uint8_t size_bytes[NUMBER_BYTES_MAX];
    const struct slice expected = call->expected_bytes == 0
                                      ? slice_of(NULL, 0)
                                      : slice_of_number(call->expected_bytes, size_bytes);
    const struct slice slices[] = {
        call->claims, call->watches, call->keys,  call->commands, call->effects, call->participants,
        call->retry,  call->user,    call->reply, time,           call->receipt, expected};
    put_fields(out, numbers, sizeof(numbers) / sizeof(numbers[0]), slices,
               sizeof(slices) / sizeof(slices[0]));
}

bool call_decode(struct slice bytes, struct call *out)
{
    struct field_reader reader = read_fields(bytes);
    out->kind = (enum call_kind)get_below(&reader, CALL_KINDS);
    out->flags = get_below(&reader, UINT32_MAX);
    out->number = get_number(&reader);
    out->subject.node = get_number(&reader);
    out->subject.incarnation = get_number(&reader);
    out->lock = get_number(&reader);
    out->decision = get_number(&reader);
    out->shard = get_below(&reader, LIMIT_SHARDS);
    out->catalog = get_number(&reader);
    out->definitions = get_number(&reader);
    out->token = get_number(&reader);
    out->command_flags = get_below(&reader, UINT32_MAX);
    out->reply_bytes_max = get_number(&reader);
    out->request = get_number(&reader);
    out->client = get_number(&reader);
    out->claims = get_slice(&reader);
    out->watches = get_slice(&reader);
    out->keys = get_slice(&reader);
    out->commands = get_slice(&reader);
    out->effects = get_slice(&reader);
    out->participants = get_slice(&reader);
    out->retry = get_slice(&reader);
    out->user = get_slice(&reader);
    out->reply = get_slice(&reader);
    out->time_ms = number_of_slice(get_slice(&reader));
    out->receipt = get_slice(&reader);
    out->expected_bytes = number_of_slice(get_slice(&reader));
    return is_whole(&reader) && out->claims.size % CLAIM_BYTES == 0;
}

void call_part_put(struct buf *parts, const struct call_part *part)
{
    bytes_put_varint(parts, part->flags);
    bytes_put_varint(parts, part->claims_bytes);
    bytes_put_varint(parts, part->commands_bytes);
    bytes_put_varint(parts, part->reply_bytes_max);
    bytes_put_varint(parts, part->client);
}

bool call_part_next(struct bytes_reader *parts, struct call_part *out)
{
    if (bytes_left(parts) == 0) {
        return false;
    }
    out->flags = shard_number_decode(parts, UINT32_MAX);
    out->claims_bytes = bytes_get_varint(parts);
    out->commands_bytes = bytes_get_varint(parts);
    out->reply_bytes_max = bytes_get_varint(parts);
    out->client = bytes_get_varint(parts);
    return !parts->bad;
}

static uint8_t bits_of(const struct call_answer *answer)
{
    return (uint8_t)((answer->is_read ? ANSWER_IS_READ : 0) | (answer->is_cut ? ANSWER_IS_CUT : 0) |
                     (answer->is_over_budget ? ANSWER_IS_OVER_BUDGET : 0) |
                     (answer->has_escaped ? ANSWER_HAS_ESCAPED : 0) |
                     answer->met << ANSWER_MET_SHIFT);
}

static void take_bits(struct call_answer *answer, uint64_t bits)
{
    answer->is_read = (bits & ANSWER_IS_READ) != 0;
    answer->is_cut = (bits & ANSWER_IS_CUT) != 0;
    answer->is_over_budget = (bits & ANSWER_IS_OVER_BUDGET) != 0;
    answer->has_escaped = (bits & ANSWER_HAS_ESCAPED) != 0;
    answer->met = (uint8_t)(bits >> ANSWER_MET_SHIFT);
}

size_t call_frame_begin(struct buf *out)
{
    buf_append(out, (const uint8_t[CALL_FRAME_HEAD_BYTES]){0}, CALL_FRAME_HEAD_BYTES);
    return buf_size(out) - CALL_FRAME_HEAD_BYTES;
}

void call_frame_end(struct buf *out, size_t begin, const struct call_answer *part)
{
    const bool is_refusal = part != NULL && part->outcome != CALL_DONE;
    if (is_refusal) {
        call_answer_encode(part, out);
    }
    uint8_t *head = out->bytes + out->head + begin;
    head[0] = is_refusal ? FRAME_IS_REFUSAL : part == NULL ? 0 : bits_of(part);
    bytes_set_u32(head + 1, (uint32_t)(buf_size(out) - begin - CALL_FRAME_HEAD_BYTES));
}

struct slice call_frame_take(struct slice *frames, struct call_answer *part)
{
    struct bytes_reader reader = bytes_reader_of(*frames);
    const uint8_t bits = bytes_get_u8(&reader);
    const struct slice bytes = bytes_get_bytes(&reader, bytes_get_u32(&reader));
    *frames = reader.bad ? slice_of(NULL, 0) : bytes_get_bytes(&reader, bytes_left(&reader));
    if (reader.bad || part == NULL) {
        return reader.bad ? slice_of(NULL, 0) : bytes;
    }
    if (bits != FRAME_IS_REFUSAL) {
        take_bits(part, bits);
        return bytes;
    }
    if (!call_answer_decode(bytes, part)) {
        *part = (struct call_answer){.outcome = CALL_LOST};
    }
    return slice_of(NULL, 0);
}

void call_answer_encode(const struct call_answer *answer, struct buf *out)
{
    const uint64_t bits = bits_of(answer);
    uint8_t whole[WHOLE_BYTES];
    uint8_t expiry[NUMBER_BYTES_MAX];
    bytes_set_u64(whole, answer->whole_size);
    bytes_set_u64(whole + 8, answer->whole_hash);
    const uint64_t numbers[] = {answer->outcome, bits,          answer->number,
                                answer->index,   answer->token, (uint64_t)answer->clock_ms,
                                answer->slot,    answer->owner, answer->took_us};
    const struct slice slices[] = {answer->replies,
                                   answer->watches,
                                   answer->lent,
                                   answer->slots,
                                   answer->trace,
                                   slice_of(whole, answer->whole_size == 0 ? 0 : WHOLE_BYTES),
                                   answer->has_clock ? slice_of_number(answer->expiry_ms, expiry)
                                                     : slice_of(NULL, 0)};
    put_fields(out, numbers, sizeof(numbers) / sizeof(numbers[0]), slices,
               sizeof(slices) / sizeof(slices[0]));
}

bool call_answer_decode(struct slice bytes, struct call_answer *out)
{
    struct field_reader reader = read_fields(bytes);
    out->outcome = (enum call_outcome)get_below(&reader, CALL_OUTCOMES);
    take_bits(out, get_number(&reader));
    out->number = get_number(&reader);
    out->index = get_number(&reader);
    out->token = get_number(&reader);
    out->clock_ms = (int64_t)get_number(&reader);
    out->slot = get_below(&reader, HASH_SLOTS);
    out->owner = get_below(&reader, SHARD_NONE + 1);
    out->took_us = get_number(&reader);
    out->replies = get_slice(&reader);
    out->watches = get_slice(&reader);
    out->lent = get_slice(&reader);
    out->slots = get_slice(&reader);
    out->trace = get_slice(&reader);
    struct bytes_reader whole = bytes_reader_of(get_slice(&reader));
    out->whole_size = bytes_get_u64(&whole);
    out->whole_hash = bytes_get_u64(&whole);
    const struct slice expiry = get_slice(&reader);
    out->has_clock = expiry.size > 0;
    out->expiry_ms = number_of_slice(expiry);
    return is_whole(&reader);
}

void call_header_put(struct buf *out, const struct call_header *header)
{
    bytes_put_u64(out, header->origin.node);
    bytes_put_varint(out, header->origin.incarnation);
    bytes_put_u32(out, header->target);
    bytes_put_varint(out, header->mark);
}

void call_header_get(struct bytes_reader *reader, struct call_header *out)
{
    out->origin.node = bytes_get_u64(reader);
    out->origin.incarnation = bytes_get_varint(reader);
    out->target = bytes_get_u32(reader);
    out->mark = bytes_get_varint(reader);
}
