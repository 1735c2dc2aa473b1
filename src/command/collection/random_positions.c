/* random_positions.c -- random picks by position: see random_positions.h. */
#include "command/collection/random_positions.h"

#include "base/assert.h"
#include "base/buf.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/sort.h"
#include "command/meter.h"

enum {
    /* Picks are few if the container has more than this many elements for each. */
    FEW_PICKS_RATIO = 128,
    FEW_PICKS_STEPS = 32,
};

static int compare_positions(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a;
    uint32_t right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

/* Draws the same numbers as mark does, and gives the same positions, without a bit for each
 * element. Few numbers repeat, so a second round is rare. */
static void pick_few(struct prng *prng, uint32_t *positions, uint32_t size, uint32_t count)
{
    for (uint32_t found = 0; found < count;) {
        for (uint32_t i = found; i < count; i++) {
            positions[i] = (uint32_t)prng_below(prng, size);
        }
        sort_stable(positions, count, sizeof(*positions), compare_positions);
        found = 1;
        for (uint32_t i = 1; i < count; i++) {
            if (positions[i] != positions[found - 1]) {
                positions[found++] = positions[i];
            }
        }
    }
}

/* A bit a position. Sets count bits by chance; at most half of them, so two tries each on average
 * at most. */
static void mark(struct prng *prng, uint64_t *bits, uint32_t size, uint32_t count)
{
    while (count > 0) {
        uint64_t position = prng_below(prng, size);
        uint64_t bit = UINT64_C(1) << (position % 64);
        if ((bits[position / 64] & bit) == 0) {
            bits[position / 64] |= bit;
            count--;
        }
    }
}

uint32_t *random_positions(const struct command_context *context, uint32_t size, uint32_t count)
{
    ASSERT(count <= size);
    bool are_few = count < size / FEW_PICKS_RATIO;
    bool is_cheap = are_few && keyspace_level(context->keyspace) >= LEVEL_CHEAP_PICKS;
    command_charge(context, is_cheap ? (uint64_t)count * FEW_PICKS_STEPS : size / 4);
    uint32_t *positions = mem_alloc((count + (size_t)1) * sizeof(*positions));
    if (are_few) {
        pick_few(context->prng, positions, size, count);
        return positions;
    }
    uint64_t *bits = mem_alloc_zeroed((size_t)size / 64 + 1, sizeof(*bits));
    bool marks_left_out = count > size / 2;
    mark(context->prng, bits, size, marks_left_out ? size - count : count);
    uint32_t found = 0;
    for (uint32_t i = 0; found < count; i++) {
        uint64_t word = marks_left_out ? ~bits[i] : bits[i];
        for (; word != 0 && found < count; word &= word - 1) {
            positions[found++] = i * 64 + (uint32_t)__builtin_ctzll(word);
        }
    }
    mem_free(bits);
    return positions;
}

bool random_picks_allowed(struct command_context *context, uint64_t count)
{
    if (count > LIMIT_RANDOM_PICKS) {
        reply_error_format(context->reply,
                           "ERR count is out of range: at most %d elements are picked with "
                           "repetition at once",
                           LIMIT_RANDOM_PICKS);
        return false;
    }
    return true;
}

struct random_picks random_picks_begin(const struct command_context *context)
{
    return (struct random_picks){buf_size(context->reply->out), reply_full_size(context->reply)};
}

bool random_picks_fit(struct command_context *context, struct random_picks begin)
{
    /* By the full size: a cut reply must not change how many random numbers are drawn. */
    if (reply_full_size(context->reply) - begin.full_size > LIMIT_BULK_BYTES) {
        buf_truncate(context->reply->out, begin.offset);
        reply_error_format(context->reply,
                           "ERR the elements picked are more than %u bytes: ask for fewer at once",
                           LIMIT_BULK_BYTES);
        return false;
    }
    return true;
}
