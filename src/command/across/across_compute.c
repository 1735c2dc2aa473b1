/* across_compute.c -- commands that need only a few facts about each of their keys.
 *
 * So they work on values of any size, such as the lists of a job queue.
 */
#include "command/across/across.h"

#include "base/assert.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/list_move.h"
#include "command/stream/stream_read.h"
#include "wire/reply_reader.h"

#define WORDS(...)                                                                                 \
    (const struct slice[]){__VA_ARGS__},                                                           \
        sizeof((const struct slice[]){__VA_ARGS__}) / sizeof(struct slice)

typedef void phase(const struct across_host *host, const struct command_context *given);

static bool is_zero(struct slice reply)
{
    return slice_equals(reply, SLICE_LITERAL(":0\r\n"));
}

/* ---- LMOVE and its relatives ---- */

/* A move between shards pushes all elements with one command, which limits their number. */
enum { MOVED_ELEMENTS_MAX = LIMIT_COMMAND_ARGUMENTS - 2 };

#define MOVE_TOO_LARGE                                                                             \
    "ERR a move between shards is limited to 1048574 elements and 157 MB, and nothing was moved. " \
    "Use a smaller count, or give both lists the same hash tag"

/* A single element needs only the ends of the lists, which lending provides without a round
 * trip. */
static void look_lmove(const struct across_host *host, const struct command_context *given)
{
    const struct list_move move = list_move_of(given);
    const struct slice source = given->arguments[1];
    const struct slice end = move.from_head ? SLICE_LITERAL("0") : SLICE_LITERAL("-1");
    if (move.count_min > MOVED_ELEMENTS_MAX) { /* It either fails or moves nothing. */
        host->look(host->context, WORDS(SLICE_LITERAL("llen"), source));
    } else if (move.count == 1) {
        host->look(host->context, WORDS(SLICE_LITERAL("lindex"), source, end));
    } else {
        const int64_t count = (int64_t)min_u64(move.count, MOVED_ELEMENTS_MAX + 1);
        char digits[NUMBER_INT64_BYTES];
        const struct slice inner =
            slice_of(digits, number_format_int64(move.from_head ? count - 1 : -count, digits));
        host->look(host->context,
                   WORDS(SLICE_LITERAL("lrange"), source, move.from_head ? end : inner,
                         move.from_head ? inner : end));
    }
    host->look(host->context, WORDS(SLICE_LITERAL("llen"), given->arguments[2]));
}

/* `elements` holds `count` bulk replies, in the order of the source list. The push comes first, as
 * in Redis, so a list that is rotated is never empty. */
static void move_elements(const struct across_host *host, const struct command_context *given,
                          const struct list_move *move, struct slice elements, uint32_t count)
{
    struct slice *words = mem_alloc((count + (size_t)2) * sizeof(*words));
    struct slice *pushed = words + 2;
    words[0] = slice_of_string(move->to_head ? "lpush" : "rpush");
    words[1] = given->arguments[2];
    for (uint32_t i = 0; i < count; i++) {
        pushed[move->is_reversed != move->to_head ? count - 1 - i : i] = reply_take(&elements).text;
    }
    if (move->has_array) {
        struct buf bytes = {0};
        struct reply reply = {.out = &bytes, .protocol = given->reply->protocol};
        reply_array(&reply, count);
        for (uint32_t i = 0; i < count; i++) {
            reply_bulk(&reply, pushed[move->to_head ? count - 1 - i : i]);
        }
        host->reply(host->context, buf_slice(&bytes));
        buf_deinit(&bytes);
    }
    host->write(host->context, 1, words, count + 2);
    char digits[NUMBER_INT64_BYTES];
    words[0] = slice_of_string(move->from_head ? "lpop" : "rpop");
    words[1] = given->arguments[1];
    words[2] = slice_of(digits, number_format_uint64(count, digits));
    host->write(host->context, 0, words, count == 1 ? 2 : 3);
    mem_free(words);
}

static void compute_lmove(const struct across_host *host, const struct command_context *given)
{
    const struct list_move move = list_move_of(given);
    const struct slice found = host->seen(host->context, 0);
    const struct slice length = host->seen(host->context, 1);
    if (reply_is_error(found, "")) {
        host->reply(host->context, found);
        return;
    }
    struct slice elements = found;
    const uint64_t count = reply_is_null(found) ? 0
                           : move.count_min > MOVED_ELEMENTS_MAX
                               ? (uint64_t)reply_take(&elements).integer
                           : move.count == 1 ? 1
                                             : reply_take(&elements).count;
    if (count < move.count_min) {
        struct buf nothing = {0};
        list_move_reply_nothing(
            &move, &(struct reply){.out = &nothing, .protocol = given->reply->protocol});
        host->reply(host->context, buf_slice(&nothing));
        buf_deinit(&nothing);
    } else if (reply_is_error(length, "")) {
        host->reply(host->context, length);
    } else if (count > MOVED_ELEMENTS_MAX ||
               (host->write_bytes_max != 0 && elements.size > host->write_bytes_max)) {
        host->reply(host->context, SLICE_LITERAL("-" MOVE_TOO_LARGE "\r\n"));
    } else {
        if (!move.has_array) {
            host->reply(host->context, found);
        }
        move_elements(host, given, &move, elements, (uint32_t)count);
    }
}

/* ---- SMOVE ---- */

static void look_smove(const struct across_host *host, const struct command_context *given)
{
    const struct slice *words = given->arguments;
    host->look(host->context, WORDS(SLICE_LITERAL("exists"), words[1]));
    host->look(host->context, WORDS(SLICE_LITERAL("sismember"), words[1], words[3]));
    host->look(host->context, WORDS(SLICE_LITERAL("scard"), words[2]));
}

static void compute_smove(const struct across_host *host, const struct command_context *given)
{
    const struct slice *words = given->arguments;
    struct slice exists = host->seen(host->context, 0);
    struct slice is_member = host->seen(host->context, 1);
    struct slice count = host->seen(host->context, 2);
    bool has_wrong_target =
        !is_zero(exists) && !reply_is_error(is_member, "") && reply_is_error(count, "");
    host->reply(host->context, has_wrong_target ? count : is_member);
    if (!has_wrong_target && slice_equals(is_member, SLICE_LITERAL(":1\r\n"))) {
        host->write(host->context, 0, WORDS(SLICE_LITERAL("srem"), words[1], words[3]));
        host->write(host->context, 2, WORDS(SLICE_LITERAL("sadd"), words[2], words[3]));
    }
}

/* ---- MSETNX ---- */

static void look_msetnx(const struct across_host *host, const struct command_context *given)
{
    for (uint32_t i = 1; i < given->arguments_count; i += 2) {
        host->look(host->context, WORDS(SLICE_LITERAL("exists"), given->arguments[i]));
    }
}

static void compute_msetnx(const struct across_host *host, const struct command_context *given)
{
    bool are_absent = true;
    for (uint32_t i = 0; i < given->arguments_count / 2; i++) {
        are_absent &= is_zero(host->seen(host->context, i));
    }
    host->reply(host->context, are_absent ? SLICE_LITERAL(":1\r\n") : SLICE_LITERAL(":0\r\n"));
    for (uint32_t i = 0; i < given->arguments_count / 2 && are_absent; i++) {
        const struct slice *pair = given->arguments + 1 + (size_t)i * 2;
        host->write(host->context, i, WORDS(SLICE_LITERAL("mset"), pair[0], pair[1]));
    }
}

/* ---- XREADGROUP ---- */

static void look_xreadgroup(const struct across_host *host, const struct command_context *given)
{
    const struct across_layout keys = across_layout_of(given);
    for (uint32_t i = 0; i < keys.count; i++) {
        host->look(host->context, WORDS(SLICE_LITERAL("xpending"), given->arguments[keys.first + i],
                                        given->arguments[keys.group], SLICE_LITERAL("-"),
                                        SLICE_LITERAL("+"), SLICE_LITERAL("0")));
    }
}

/* Each stream is read with what the earlier ones have left of MAXCOUNT and MAXSIZE. These options
 * are repeated before STREAMS, because the last value counts. */
static void read_within_quota(const struct across_host *host, const struct command_context *given,
                              struct stream_read read)
{
    static const char *const names[] = {"count", "maxcount", "maxsize"};
    enum { OPTIONS = sizeof(names) / sizeof(names[0]) };
    char digits[OPTIONS][NUMBER_INT64_BYTES];
    struct slice *words = mem_alloc((read.streams + 2 * OPTIONS + 2) * sizeof(*words));
    memcpy(words, given->arguments, read.streams * sizeof(*words));
    for (uint32_t i = 0; i < read.keys_count && !stream_quota_is_spent(&read.quota); i++) {
        const uint64_t values[] = {min_u64(read.count_max, read.quota.count), read.quota.count,
                                   read.quota.bytes};
        uint32_t count = read.streams - 1;
        for (size_t j = 0; j < OPTIONS; j++) {
            words[count++] = slice_of_string(names[j]);
            words[count++] = slice_of(digits[j], number_format_uint64(values[j], digits[j]));
        }
        words[count++] = given->arguments[read.streams - 1];
        words[count++] = given->arguments[read.streams + i];
        words[count++] = given->arguments[read.streams + read.keys_count + i];
        const struct slice reply = host->piece(host->context, i, words, count);
        (void)stream_quota_take_reply(&read.quota, reply, NULL);
    }
    mem_free(words);
}

/* If one stream would be refused, only that one is read, so nothing is delivered. */
static void compute_xreadgroup(const struct across_host *host, const struct command_context *given)
{
    const struct across_layout keys = across_layout_of(given);
    struct buf error = {0};
    struct reply nowhere = {.out = &error};
    struct command_context context = *given;
    struct stream_id id;
    uint32_t bad = 0;
    context.reply = &nowhere;
    while (bad < keys.count && !reply_is_error(host->seen(host->context, bad), "") &&
           command_read_group_place(&context, keys.first + keys.count + bad, &id)) {
        bad++;
    }
    struct stream_read read;
    const bool has_quota =
        bad == keys.count && keys.quota != 0 && command_read_stream_options(&context, &read);
    buf_deinit(&error);
    if (has_quota) {
        read_within_quota(host, given, read);
        return;
    }
    struct slice *words = mem_alloc(given->arguments_count * sizeof(*words));
    for (uint32_t i = 0; i < keys.count; i++) {
        if (bad == keys.count || i == bad) {
            (void)host->piece(host->context, i, words, across_cut(given, &keys, i, i + 1, words));
        }
    }
    mem_free(words);
}

/* ---- The commands ---- */

static const struct {
    phase *look;
    phase *compute;
} forms[ACROSS_COUNT] = {
    [ACROSS_LIST_MOVE] = {look_lmove, compute_lmove},
    [ACROSS_IF_ABSENT] = {look_msetnx, compute_msetnx},
    [ACROSS_SET_MOVE] = {look_smove, compute_smove},
    [ACROSS_GROUP_READ] = {look_xreadgroup, compute_xreadgroup},
};

void across_look(const struct across_host *host, const struct command_context *given)
{
    ASSERT(forms[given->command->across].look != NULL);
    forms[given->command->across].look(host, given);
}

void across_compute(const struct across_host *host, const struct command_context *given)
{
    forms[given->command->across].compute(host, given);
}
