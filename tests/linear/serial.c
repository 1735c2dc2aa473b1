/* serial.c -- see serial.h.
 *
 * The vertices of the graph are the transactions, and after them one for each end of a transaction,
 * in the order of time. These keep the number of edges for real time linear.
 */
#include "linear/serial.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/number.h"
#include "linear/graph.h"

enum outcome { OK, FINAL, FAILED, UNKNOWN, OUTCOMES };

struct transaction {
    uint32_t line;
    uint64_t client;
    uint64_t begin;
    uint64_t end;
    enum outcome outcome;
    bool has_committed;
};

struct step {
    uint32_t transaction;
    uint32_t key;
    bool is_append;
    bool has_any_key;
    uint64_t value;
    uint64_t length;   /* as the history gives it */
    uint32_t position; /* of an appended value in its list, from 1; 0: no read shows it */
};

struct element {
    uint64_t value;
    uint32_t writer;
};

struct key {
    struct element *elements; /* of the longest read */
    uint32_t count;
    uint32_t capacity;
    bool is_final;
    uint32_t user;        /* the transaction of its latest step, plus 1 */
    uint64_t user_length; /* the length after that step */
};

/* A number to sort by, and the index of what it belongs to. */
struct entry {
    uint64_t major;
    uint64_t minor;
    uint32_t index;
};

struct check {
    struct transaction *transactions;
    uint32_t transactions_count;
    uint32_t transactions_capacity;
    struct step *steps;
    uint32_t steps_count;
    uint32_t steps_capacity;
    struct key *keys;
    uint32_t keys_count;
    uint32_t keys_capacity;
    struct entry *entries;
    struct graph graph;
    struct buf *explanation;
};

static bool reject(struct check *check, const struct step *step, const char *reason)
{
    buf_append_format(check->explanation, "line %u, key %u: %s\n",
                      check->transactions[step->transaction].line, step->key, reason);
    return false;
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;
    return a->major != b->major ? (a->major > b->major) - (a->major < b->major)
                                : (a->minor > b->minor) - (a->minor < b->minor);
}

/* ---- Reading ---- */

static struct slice take_until(struct slice *text, char end)
{
    const uint8_t *found = memchr(text->bytes, end, text->size);
    struct slice part =
        slice_of(text->bytes, found == NULL ? text->size : (size_t)(found - text->bytes));
    size_t taken = part.size + (found != NULL);
    *text = slice_of(text->bytes + taken, text->size - taken);
    return part;
}

static bool take_number(struct slice *words, uint64_t *out)
{
    return number_parse_uint64(take_until(words, ' '), out);
}

static bool read_list(struct check *check, struct step *step, struct slice values)
{
    struct key *key = &check->keys[step->key];
    for (; values.size > 0 && !slice_is_word(values, "-"); step->length++) {
        uint64_t value;
        if (!number_parse_uint64(take_until(&values, ','), &value)) {
            return reject(check, step, "the list is malformed");
        }
        if (step->length == key->count) {
            key->elements =
                mem_grow(key->elements, key->count, &key->capacity, sizeof(*key->elements));
            key->elements[key->count++] = (struct element){.value = value};
        } else if (key->elements[step->length].value != value) {
            return reject(check, step, "an earlier line has read other values, or another order");
        }
    }
    key->is_final |= check->transactions[step->transaction].outcome == FINAL;
    return true;
}

static bool read_step(struct check *check, struct slice *words)
{
    struct step step = {.transaction = check->transactions_count - 1};
    struct slice kind = take_until(words, ' ');
    struct slice name = take_until(words, ' ');
    uint64_t key = 0;
    step.has_any_key = slice_is_word(kind, "a") && slice_is_word(name, "?");
    if (!step.has_any_key && (!number_parse_uint64(name, &key) || key >= SERIAL_KEYS_MAX)) {
        return reject(check, &step, "the key is malformed");
    }
    while (check->keys_count <= key) {
        check->keys =
            mem_grow(check->keys, check->keys_count, &check->keys_capacity, sizeof(*check->keys));
        check->keys[check->keys_count++] = (struct key){0};
    }
    step.key = (uint32_t)key;
    step.is_append = slice_is_word(kind, "a");
    bool is_answered = check->transactions[step.transaction].has_committed;
    if (slice_is_word(kind, "r")) {
        struct slice values = take_until(words, ' ');
        if (is_answered && !read_list(check, &step, values)) {
            return false;
        }
    } else if (!(step.is_append ? take_number(words, &step.value) : slice_is_word(kind, "l")) ||
               !take_number(words, &step.length)) {
        return reject(check, &step, "the step is malformed");
    }
    if (is_answered || step.is_append) {
        check->steps = mem_grow(check->steps, check->steps_count, &check->steps_capacity,
                                sizeof(*check->steps));
        check->steps[check->steps_count++] = step;
    }
    return true;
}

static bool read_transaction(struct check *check, struct slice words, uint32_t line)
{
    static const char *const outcomes[OUTCOMES] = {"ok", "final", "failed", "unknown"};
    struct transaction read = {.line = line};
    bool is_valid = take_number(&words, &read.client) && take_number(&words, &read.begin) &&
                    take_number(&words, &read.end);
    struct slice outcome = take_until(&words, ' ');
    while (read.outcome < OUTCOMES && !slice_is_word(outcome, outcomes[read.outcome])) {
        read.outcome++;
    }
    read.has_committed = read.outcome <= FINAL;
    if (!is_valid || read.outcome == OUTCOMES || (read.has_committed && read.end < read.begin)) {
        buf_append_format(check->explanation, "line %u is malformed\n", line);
        return false;
    }
    check->transactions = mem_grow(check->transactions, check->transactions_count,
                                   &check->transactions_capacity, sizeof(read));
    check->transactions[check->transactions_count++] = read;
    while (is_valid && words.size > 0) {
        is_valid = read_step(check, &words);
    }
    return is_valid;
}

static bool read_history(struct check *check, struct slice text)
{
    for (uint32_t line = 1; text.size > 0; line++) {
        struct slice words = take_until(&text, '\n');
        if (words.size > 0 && words.bytes[0] != '#' && !read_transaction(check, words, line)) {
            return false;
        }
    }
    return true;
}

/* ---- Lists ---- */

/* The first entries are the sorted appends. */
static bool find_writers(struct check *check, uint32_t number, uint32_t appends_count)
{
    struct key *key = &check->keys[number];
    for (uint32_t i = 0; i < key->count; i++) {
        const struct entry wanted = {.major = number, .minor = key->elements[i].value};
        const struct entry *found =
            bsearch(&wanted, check->entries, appends_count, sizeof(wanted), compare_entries);
        if (found == NULL) {
            buf_append_format(check->explanation, "key %u: no line appends %" PRIu64 "\n", number,
                              wanted.minor);
            return false;
        }
        struct step *append = &check->steps[found->index];
        if (append->position != 0) {
            return reject(check, append, "the append has taken effect twice");
        }
        if (check->transactions[append->transaction].outcome == FAILED) {
            return reject(check, append, "the append of a failed transaction has taken effect");
        }
        append->position = i + 1;
        key->elements[i].writer = append->transaction;
        check->transactions[append->transaction].has_committed = true;
    }
    return true;
}

/* If no list shows the value, any key will do: it is missing there too. */
static uint32_t find_key(const struct check *check, uint64_t value)
{
    for (uint32_t key = 0; key < check->keys_count; key++) {
        for (uint32_t i = 0; i < check->keys[key].count; i++) {
            if (check->keys[key].elements[i].value == value) {
                return key;
            }
        }
    }
    return 0;
}

static bool place_appends(struct check *check)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < check->steps_count; i++) {
        if (check->steps[i].has_any_key) {
            check->steps[i].key = find_key(check, check->steps[i].value);
        }
        if (check->steps[i].is_append) {
            check->entries[count++] = (struct entry){check->steps[i].key, check->steps[i].value, i};
        }
    }
    qsort(check->entries, count, sizeof(*check->entries), compare_entries);
    for (uint32_t i = 1; i < count; i++) {
        if (compare_entries(&check->entries[i - 1], &check->entries[i]) == 0) {
            return reject(check, &check->steps[check->entries[i].index], "the value is not unique");
        }
    }
    bool is_valid = true;
    for (uint32_t i = 0; is_valid && i < check->keys_count; i++) {
        is_valid = find_writers(check, i, count);
    }
    return is_valid;
}

/* Adds the edges of one step of a committed transaction. */
static bool link_step(struct check *check, const struct step *step)
{
    struct key *key = &check->keys[step->key];
    if (step->is_append ? step->position == 0 : step->length > key->count) {
        return !key->is_final || reject(check, step, "the final read lacks a committed append");
    }
    if (step->is_append && step->length != 0 && step->length != step->position) {
        return reject(check, step, "the append has replied with a wrong length");
    }
    uint64_t after = step->is_append ? step->position : step->length;
    uint64_t before = after - step->is_append;
    if (key->user == step->transaction + 1 && key->user_length != before) {
        return reject(check, step, "the list has changed between two steps of the transaction");
    }
    if (key->user != step->transaction + 1 && before > 0 &&
        key->elements[before - 1].writer == step->transaction) {
        return reject(check, step, "the transaction sees one of its own later appends");
    }
    if (check->transactions[step->transaction].outcome == FINAL && after != key->count) {
        return reject(check, step, "the final read lacks a value that was read before");
    }
    key->user = step->transaction + 1;
    key->user_length = after;
    if (before > 0) {
        graph_add_edge(&check->graph, key->elements[before - 1].writer, step->transaction,
                       "has appended a value that is seen by");
    }
    if (after < key->count) {
        graph_add_edge(&check->graph, step->transaction, key->elements[after].writer,
                       "does not see a value of");
    }
    return true;
}

/* ---- Order ---- */

static void link_clients(struct check *check)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < check->transactions_count; i++) {
        if (check->transactions[i].has_committed && check->transactions[i].client != 0) {
            check->entries[count++] = (struct entry){check->transactions[i].client, i, i};
        }
    }
    qsort(check->entries, count, sizeof(*check->entries), compare_entries);
    const struct entry *answered = NULL;
    for (const struct entry *at = check->entries; at < check->entries + count; at++) {
        if (answered != NULL && answered->major == at->major) {
            graph_add_edge(&check->graph, answered->index, at->index, "was sent before");
        }
        answered = check->transactions[at->index].outcome == UNKNOWN ? answered : at;
    }
}

static void link_times(struct check *check)
{
    enum { BEGINS, ENDS }; /* at equal times, nothing has ended yet */
    uint32_t count = 0;
    for (uint32_t i = 0; i < check->transactions_count; i++) {
        const struct transaction *transaction = &check->transactions[i];
        if (transaction->has_committed) {
            check->entries[count++] = (struct entry){transaction->begin, BEGINS, i};
        }
        if (transaction->outcome <= FINAL) {
            check->entries[count++] = (struct entry){transaction->end, ENDS, i};
        }
    }
    qsort(check->entries, count, sizeof(*check->entries), compare_entries);
    uint32_t next = check->transactions_count;
    for (const struct entry *at = check->entries; at < check->entries + count; at++) {
        if (next > check->transactions_count) {
            graph_add_edge(&check->graph, next - 1, at->minor == ENDS ? next : at->index, NULL);
        }
        if (at->minor == ENDS) {
            graph_add_edge(&check->graph, at->index, next++, "ended before the beginning of");
        }
    }
}

static bool has_no_cycle(struct check *check)
{
    graph_reduce_to_cycle(&check->graph, 2 * check->transactions_count);
    const char *start = "a cycle: ";
    for (uint32_t i = 0; i < check->graph.count; i++) {
        const struct graph_edge *edge = &check->graph.edges[i];
        if (edge->reason != NULL) {
            buf_append_format(check->explanation, "%sline %u %s ", start,
                              check->transactions[edge->from].line, edge->reason);
            start = "";
        }
    }
    if (check->graph.count > 0) {
        buf_append_format(check->explanation, "the first one\n");
    }
    return check->graph.count == 0;
}

bool serial_check(struct slice history, struct buf *explanation)
{
    struct check check = {.explanation = explanation};
    bool is_valid = read_history(&check, history);
    check.entries = mem_alloc_zeroed(check.steps_count + 2 * (size_t)check.transactions_count,
                                     sizeof(*check.entries));
    is_valid = is_valid && place_appends(&check);
    for (uint32_t i = 0; is_valid && i < check.steps_count; i++) {
        const struct step *step = &check.steps[i];
        is_valid = !check.transactions[step->transaction].has_committed || link_step(&check, step);
    }
    if (is_valid) {
        link_clients(&check);
        link_times(&check);
        is_valid = has_no_cycle(&check);
    }
    for (uint32_t i = 0; i < check.keys_count; i++) {
        mem_free(check.keys[i].elements);
    }
    mem_free(check.keys);
    mem_free(check.transactions);
    mem_free(check.steps);
    mem_free(check.entries);
    graph_deinit(&check.graph);
    return is_valid;
}
