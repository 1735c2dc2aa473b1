/* across_compute.c -- commands that need only a few facts about each of their keys.
 *
 * So they work on values of any size, such as the lists of a job queue.
 */
#include "command/across/across.h"

#include "base/assert.h"
#include "base/mem.h"
#include "command/collection/list_support.h"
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

struct ends {
    bool from_head;
    bool to_head;
};

static struct ends find_ends(const struct command_context *given)
{
    struct command_context context = *given;
    struct ends ends;
    bool is_valid = command_read_move(&context, &ends.from_head, &ends.to_head);
    ASSERT(is_valid);
    return ends;
}

static void look_lmove(const struct across_host *host, const struct command_context *given)
{
    struct slice index = find_ends(given).from_head ? SLICE_LITERAL("0") : SLICE_LITERAL("-1");
    host->look(host->context, WORDS(SLICE_LITERAL("lindex"), given->arguments[1], index));
    host->look(host->context, WORDS(SLICE_LITERAL("llen"), given->arguments[2]));
}

/* The push comes first, as in Redis, so a list that is rotated is never empty. */
static void compute_lmove(const struct across_host *host, const struct command_context *given)
{
    const struct ends ends = find_ends(given);
    struct slice element = host->seen(host->context, 0);
    struct slice length = host->seen(host->context, 1);
    bool has_element = !reply_is_error(element, "") && !reply_is_null(element);
    host->reply(host->context, has_element && reply_is_error(length, "") ? length : element);
    if (has_element && !reply_is_error(length, "")) {
        struct slice text = reply_take(&element).text;
        host->write(
            host->context, 1,
            WORDS(slice_of_string(ends.to_head ? "lpush" : "rpush"), given->arguments[2], text));
        host->write(host->context, 0,
                    WORDS(slice_of_string(ends.from_head ? "lpop" : "rpop"), given->arguments[1]));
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
    buf_deinit(&error);
    struct slice *words = mem_alloc(given->arguments_count * sizeof(*words));
    for (uint32_t i = 0; i < keys.count; i++) {
        if (bad == keys.count || i == bad) {
            host->piece(host->context, i, words, across_cut(given, &keys, i, i + 1, words));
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
