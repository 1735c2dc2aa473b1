/* t_ft_suggest.c -- FT.SUGADD, FT.SUGDEL, FT.SUGLEN and FT.SUGGET. */
#include <math.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/search/suggestions.h"
#include "search/search_arguments.h"
#include "search/words/tokenizer.h"

/* Part of the replicated behaviour. */
enum { SEEK_STEPS = 200, VISIT_STEPS = 15, RANKING_STEPS = 20 };

enum { TEXT_ARGUMENT = 2, DEFAULT_COUNT = 5, TRIM_DIVISOR = 10 };

static struct search_arguments arguments_from(const struct command_context *context, uint32_t first,
                                              struct search_error *error, const char *name)
{
    return (struct search_arguments){
        {context->arguments + first, context->arguments_count - first}, error, name};
}

/* ---- Changes ---- */

/* Copies the member with the command's text, if there is one. The container may be NULL. */
static bool find_member(struct command_context *context, const struct container *container,
                        struct buf *out)
{
    uint64_t rank;
    struct element element;
    if (container != NULL &&
        suggestions_find(container, context->arguments[TEXT_ARGUMENT], &rank) > 0) {
        buf_append_slice(out,
                         sorted_set_at(sorted_set_of_const(container), rank, &element)->member);
    }
    return command_spend(context, SEEK_STEPS + buf_size(out) / METER_BYTES_A_STEP);
}

/* An empty member only removes the former one. Returns the number of suggestions. */
static uint64_t change(struct command_context *context, struct slice former, struct slice member)
{
    struct pause_scope *scope = pause_enter(NULL); /* only blocks may pause within a change */
    struct keyspace_change change;
    struct container *container = command_change_begin(context, 1, VALUE_TYPE_SUGGESTIONS, &change);
    if (member.size > 0) {
        suggestions_replace(container, former, member);
    } else {
        (void)sorted_set_remove(sorted_set_of(container), former);
    }
    const uint64_t count = container_count(container);
    const bool is_there = keyspace_change_end(&change);
    (void)pause_enter(scope);
    if (!slice_equals(former, member)) {
        command_notify(context, NOTIFY_MODULE, context->command->name, context->arguments[1]);
    }
    if (!is_there) {
        command_notify(context, NOTIFY_GENERIC, "del", context->arguments[1]);
    }
    return count;
}

static void add(struct command_context *context, const struct container *container,
                struct suggestion suggestion, bool increments)
{
    struct buf former = {0};
    struct buf member = {0};
    if (find_member(context, container, &former)) {
        const struct suggestion old = suggestion_of_member(buf_slice(&former));
        suggestion.score += increments ? old.score : 0;
        suggestion.payload = suggestion.payload.size > 0 ? suggestion.payload : old.payload;
        suggestion_put_member(&suggestion, &member);
        if (isnan(suggestion.score)) {
            reply_error(context->reply, "ERR invalid score: the sum is not a number");
        } else {
            reply_integer(context->reply,
                          (int64_t)change(context, buf_slice(&former), buf_slice(&member)));
        }
    }
    buf_deinit(&former);
    buf_deinit(&member);
}

void handle_ft_sugadd(struct command_context *context)
{
    struct search_error error = {""};
    struct search_arguments arguments = arguments_from(context, 4, &error, "FT.SUGADD");
    struct suggestion suggestion = {.text = context->arguments[TEXT_ARGUMENT]};
    const struct container *container = NULL;
    bool increments = false;
    double score;
    while (arguments_remain(&arguments) && error.text[0] == '\0') {
        if (arguments_take_keyword(&arguments, "INCR")) {
            increments = true;
        } else if (arguments_take_keyword(&arguments, "PAYLOAD")) {
            if (!arguments_remain(&arguments) ||
                !arguments_take_text(&arguments, &suggestion.payload)) {
                search_fail(&error, "Invalid payload: Expected an argument, but none provided");
            }
        } else {
            arguments_refuse_next(&arguments);
        }
    }
    if (error.text[0] != '\0') {
        reply_error(context->reply, error.text);
    } else if (!command_find_container(context, 1, VALUE_TYPE_SUGGESTIONS, &container)) {
        return;
    } else if (!number_parse_double(context->arguments[3], &score)) {
        reply_error(context->reply, "ERR invalid score");
    } else if ((float)score == 0 || !suggestion_fits(suggestion.text)) { /* as in RediSearch */
        reply_integer(context->reply, container == NULL ? 0 : (int64_t)container_count(container));
    } else {
        suggestion.score = (float)score;
        add(context, container, suggestion, increments);
    }
}

void handle_ft_sugdel(struct command_context *context)
{
    const struct container *container = NULL;
    struct buf former = {0};
    if (command_find_container(context, 1, VALUE_TYPE_SUGGESTIONS, &container) &&
        find_member(context, container, &former)) {
        if (buf_size(&former) > 0) {
            (void)change(context, buf_slice(&former), slice_of(NULL, 0));
        }
        reply_integer(context->reply, buf_size(&former) > 0);
    }
    buf_deinit(&former);
}

void handle_ft_suglen(struct command_context *context)
{
    const struct container *container = NULL;
    if (command_find_container(context, 1, VALUE_TYPE_SUGGESTIONS, &container)) {
        reply_integer(context->reply, container == NULL ? 0 : (int64_t)container_count(container));
    }
}

/* ---- The best matches ---- */

struct candidate {
    float score;
    uint64_t rank; /* the lower one wins a tie */
};

struct completion {
    struct command_context *context;
    const struct sorted_set *set;
    struct slice prefix; /* folded */
    bool is_fuzzy;
    bool has_scores;
    bool has_payloads;
    bool trims;
    int64_t count_max;
    struct candidate *best; /* a heap with the worst one first */
    uint32_t count;
    uint32_t capacity;
};

static bool is_worse(struct candidate a, struct candidate b)
{
    return a.score < b.score || (a.score == b.score && a.rank > b.rank);
}

/* Puts a candidate into a heap in place of its worst one. */
static void replace_worst(struct candidate *heap, uint32_t count, struct candidate candidate)
{
    uint64_t at = 0;
    for (uint64_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && is_worse(heap[child + 1], heap[child]);
        if (!is_worse(heap[child], candidate)) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = candidate;
}

static void offer(struct completion *completion, struct candidate candidate)
{
    if (completion->count < completion->count_max) {
        completion->best =
            mem_grow(completion->best, completion->count, &completion->capacity, sizeof(candidate));
        uint32_t at = completion->count++;
        for (; at > 0 && is_worse(candidate, completion->best[(at - 1) / 2]); at = (at - 1) / 2) {
            completion->best[at] = completion->best[(at - 1) / 2];
        }
        completion->best[at] = candidate;
    } else if (is_worse(completion->best[0], candidate)) {
        replace_worst(completion->best, completion->count, candidate);
    }
}

/* RediSearch's formula, with its rounding. It compares characters of the text with bytes of the
 * prefix, and favours an equal text only if that has no capitals. */
static float score_of(const struct completion *completion, struct slice member, bool is_edited)
{
    static const double EDIT_FACTOR = 0.1353352832366127; /* exp(-2) */
    const struct suggestion suggestion = suggestion_of_member(member);
    const size_t length = suggestion_count_characters(suggestion.text);
    const size_t given = completion->context->arguments[TEXT_ARGUMENT].size;
    float score =
        slice_equals(suggestion.text, completion->prefix) ? (float)INT32_MAX : suggestion.score;
    score = is_edited ? (float)((double)score * EDIT_FACTOR) : score;
    return (float)((double)score /
                   sqrt((double)(1 + max_u64(length, given) - min_u64(length, given))));
}

/* ---- Matching ---- */

static size_t character_end(struct slice text, size_t at)
{
    do {
        at++;
    } while (at < text.size && (text.bytes[at] & 0xc0) == 0x80);
    return at;
}

/* Compares a member from one offset on with the prefix from another. Returns 0 if it has all of
 * that prefix, and otherwise how many of the member's bytes show that it has not. */
static size_t find_mismatch(struct slice member, size_t at, struct slice prefix, size_t from)
{
    for (; from < prefix.size; from++, at++) {
        if (at >= member.size || member.bytes[at] != prefix.bytes[from]) {
            return at + 1;
        }
    }
    return 0;
}

/* As find_mismatch, with one character inserted, replaced or deleted at the first mismatch. */
static size_t find_second_mismatch(struct slice member, struct slice prefix, size_t at)
{
    while (at > 0 && (prefix.bytes[at] & 0xc0) == 0x80) {
        at--;
    }
    const size_t next = character_end(prefix, at);
    const size_t deleted = find_mismatch(member, at, prefix, next);
    if (deleted == 0 || at >= member.size || member.bytes[at] == 0) {
        return deleted;
    }
    const size_t after = character_end(member, at);
    const size_t replaced = find_mismatch(member, after, prefix, next);
    const size_t inserted = find_mismatch(member, after, prefix, at);
    return replaced == 0 || inserted == 0 ? 0 : max_u64(deleted, max_u64(replaced, inserted));
}

/* The first rank after all members with this beginning, or a lower one. */
static uint64_t skip_beginning(const struct sorted_set *set, struct slice beginning)
{
    struct buf bound = {0};
    buf_append_slice(&bound, beginning);
    buf_append_byte(&bound, UINT8_MAX);
    const uint64_t rank = sorted_set_below_member(set, buf_slice(&bound), false);
    buf_deinit(&bound);
    return rank;
}

/* A fuzzy search visits all members, but skips long runs that have the same reason to fail. */
static bool find_best(struct completion *completion)
{
    enum { FAILURES_BEFORE_SKIP = 8 };
    const struct slice prefix = completion->prefix;
    uint64_t rank =
        completion->is_fuzzy ? 0 : sorted_set_below_member(completion->set, prefix, false);
    uint32_t failures = 0;
    struct sorted_walk walk;
    sorted_walk_begin(&walk, completion->set, rank, false);
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        const struct slice member = element->member;
        const size_t first = find_mismatch(member, 0, prefix, 0);
        if (first > 0 && !completion->is_fuzzy) {
            break;
        }
        const size_t reason = first == 0 ? 0 : find_second_mismatch(member, prefix, first - 1);
        uint64_t steps = VISIT_STEPS + min_u64(prefix.size, member.size);
        if (reason == 0) {
            offer(completion, (struct candidate){score_of(completion, member, first > 0), rank});
            steps += RANKING_STEPS;
        }
        rank++;
        failures = reason == 0 ? 0 : failures + 1;
        if (failures == FAILURES_BEFORE_SKIP) {
            const struct slice beginning = slice_of(member.bytes, min_u64(reason, member.size));
            rank = max_u64(rank, skip_beginning(completion->set, beginning));
            sorted_walk_begin(&walk, completion->set, rank, false);
            steps += SEEK_STEPS;
            failures = 0;
        }
        if (!command_spend(completion->context, steps)) {
            return false;
        }
    }
    return true;
}

/* ---- FT.SUGGET ---- */

static bool take_options(struct completion *completion, struct search_error *error)
{
    struct search_arguments arguments = arguments_from(completion->context, 3, error, "FT.SUGGET");
    while (arguments_remain(&arguments)) {
        if (arguments_take_keyword(&arguments, "FUZZY")) {
            completion->is_fuzzy = true;
        } else if (arguments_take_keyword(&arguments, "WITHSCORES")) {
            completion->has_scores = true;
        } else if (arguments_take_keyword(&arguments, "WITHPAYLOADS")) {
            completion->has_payloads = true;
        } else if (arguments_take_keyword(&arguments, "TRIM")) {
            completion->trims = true;
        } else if (arguments_take_keyword(&arguments, "MAX")) {
            if (!arguments_take_integer(&arguments, 1, INT32_MAX, &completion->count_max)) {
                return false;
            }
        } else if (!arguments_take_keyword(&arguments,
                                           "OPTIMIZE")) { /* RediSearch ignores it too */
            return search_fail(error, "Unrecognized argument: %.*s",
                               SEARCH_SHOWN(arguments.rest.items[0]));
        }
    }
    return true;
}

static void reply_best(struct completion *completion)
{
    struct command_context *context = completion->context;
    struct candidate *best = completion->best;
    for (uint32_t left = completion->count; left > 1; left--) {
        if (!command_spend(context, RANKING_STEPS)) {
            return;
        }
        const struct candidate worst = best[0];
        replace_worst(best, left - 1, best[left - 1]);
        best[left - 1] = worst;
    }
    uint32_t count = completion->count;
    while (completion->trims && count > 1 && best[0].score > 0 &&
           best[count - 1].score < best[0].score / TRIM_DIVISOR) {
        count--;
    }
    reply_array(context->reply,
                (uint64_t)count * (1u + completion->has_scores + completion->has_payloads));
    for (uint32_t i = 0; i < count && command_spend(context, RANKING_STEPS); i++) {
        struct element element;
        const struct suggestion suggestion =
            suggestion_of_member(sorted_set_at(completion->set, best[i].rank, &element)->member);
        reply_bulk(context->reply, suggestion.text);
        if (completion->has_scores) {
            reply_shortest_double(context->reply, best[i].score);
        }
        if (completion->has_payloads && suggestion.payload.size > 0) {
            reply_bulk(context->reply, suggestion.payload);
        } else if (completion->has_payloads) {
            reply_null(context->reply);
        }
    }
}

void handle_ft_sugget(struct command_context *context)
{
    struct completion completion = {.context = context, .count_max = DEFAULT_COUNT};
    const struct slice prefix = context->arguments[TEXT_ARGUMENT];
    const struct container *container = NULL;
    struct search_error error = {""};
    if (prefix.size > 0 && !suggestion_fits(prefix)) {
        reply_error(context->reply, "Invalid query length: a prefix has at most 255 characters and "
                                    "512 bytes, and no NUL");
    } else if (!take_options(&completion, &error)) {
        reply_error(context->reply, error.text);
    } else if (command_find_container(context, 1, VALUE_TYPE_SUGGESTIONS, &container) &&
               command_spend(context, SEEK_STEPS)) {
        struct buf folded = {0};
        word_fold_portably(prefix, &folded);
        completion.prefix = buf_slice(&folded);
        completion.set = sorted_set_of_const(container);
        if (container == NULL || find_best(&completion)) {
            reply_best(&completion);
        }
        buf_deinit(&folded);
        mem_free(completion.best);
    }
}
