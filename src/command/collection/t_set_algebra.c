/* t_set_algebra.c -- what combines several sets: intersection, union, difference, and storing them.
 */
#include "base/mem.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/listed.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/set.h"

/* The sets of some key arguments, NULL where there is none. */
struct operands {
    const struct command_context *context;
    const struct set **sets;
    uint32_t count;
};

typedef bool visit_member(struct slice member, void *into);

/* Looks all keys up; on an error has replied and holds nothing. */
static bool find_operands(struct command_context *context, uint32_t first, uint32_t count,
                          struct operands *out)
{
    out->sets = mem_alloc((size_t)count * sizeof(*out->sets));
    out->count = count;
    out->context = context;
    for (uint32_t i = 0; i < count; i++) {
        const struct container *container = NULL;
        if (!command_find_container(context, first + i, VALUE_TYPE_SET, &container)) {
            mem_free(out->sets);
            return false;
        }
        out->sets[i] = container == NULL ? NULL : set_of_const(container);
    }
    return true;
}

/* False, too, once a budget has stopped the command. */
static bool has(const struct operands *operands, uint32_t i, struct slice member)
{
    return command_spend(operands->context,
                         operands->sets[i] == NULL ? 1 : meter_lookup_steps(member)) &&
           operands->sets[i] != NULL && set_has(operands->sets[i], member);
}

static bool is_in_all(const struct operands *operands, uint32_t from, struct slice member)
{
    for (uint32_t i = from; i < operands->count; i++) {
        if (!has(operands, i, member)) {
            return false;
        }
    }
    return true;
}

static bool is_in_any(const struct operands *operands, uint32_t from, struct slice member)
{
    for (uint32_t i = from; i < operands->count; i++) {
        if (has(operands, i, member)) {
            return true;
        }
    }
    return false;
}

static void begin_walk(struct element_walk *walk, const struct operands *operands, uint32_t i)
{
    element_walk_begin(walk, set_container(operands->sets[i]), 0);
}

/* The next element at the price of a step; NULL, too, once a budget has stopped the command. */
static const struct element *next_paid(struct element_walk *walk, const struct operands *operands)
{
    const struct element *element = element_walk_next(walk);
    return element != NULL && command_spend(operands->context, 1) ? element : NULL;
}

/* Puts the smallest or the largest set first. */
static void put_first(struct operands *operands, bool wants_largest)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < operands->count; i++) {
        const uint64_t count = set_count(operands->sets[i]);
        const uint64_t best_count = set_count(operands->sets[best]);
        best = (wants_largest ? count > best_count : count < best_count) ? i : best;
    }
    const struct set *first = operands->sets[0];
    operands->sets[0] = operands->sets[best];
    operands->sets[best] = first;
}

/* Visits the members that all have, until the visitor says false. */
static void intersect(struct operands *operands, visit_member *visit, void *into)
{
    for (uint32_t i = 0; i < operands->count; i++) {
        if (operands->sets[i] == NULL) {
            return;
        }
    }
    put_first(operands, false); /* the others are asked for its members */
    struct element_walk walk;
    begin_walk(&walk, operands, 0);
    for (const struct element *element; (element = next_paid(&walk, operands)) != NULL;) {
        if (is_in_all(operands, 1, element->member) && !visit(element->member, into)) {
            return;
        }
    }
}

static void subtract(struct operands *operands, visit_member *visit, void *into)
{
    struct element_walk walk;
    begin_walk(&walk, operands, 0);
    for (const struct element *element; (element = next_paid(&walk, operands)) != NULL;) {
        /* After a stop, next_paid ends the walk, and its step is part of the price. */
        if (!is_in_any(operands, 1, element->member) && !visit(element->member, into) &&
            !command_is_stopped(operands->context)) {
            return;
        }
    }
}

/* Visits the members of all sets, a member of several each time it is met. */
static void visit_all(struct operands *operands, visit_member *visit, void *into)
{
    for (uint32_t i = 0; i < operands->count; i++) {
        struct element_walk walk;
        begin_walk(&walk, operands, i);
        for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
            if (!visit(element->member, into)) {
                return;
            }
        }
    }
}

struct first_visits {
    const struct command_context *context;
    struct container *seen;
    visit_member *visit;
    void *into;
};

static bool visit_if_new(struct slice member, void *into)
{
    struct first_visits *visits = into;
    return command_may_add(visits->context, visits->seen, member) &&
           (!set_add(set_of(visits->seen), member, &container_limits_default) ||
            visits->visit(member, visits->into));
}

/* A member of several sets is visited once, where it is met first. */
static void unite(struct operands *operands, visit_member *visit, void *into)
{
    /* Asking every earlier set needs no memory, but is quadratic in their number. */
    enum { ASKED_SETS_MAX = 8 };
    if (operands->count > ASKED_SETS_MAX) {
        const struct command_context *context = operands->context;
        struct first_visits visits = {
            context, keyspace_create_container(context->keyspace, VALUE_TYPE_SET), visit, into};
        visit_all(operands, visit_if_new, &visits);
        container_free(visits.seen);
        return;
    }
    struct operands before = {operands->context, operands->sets, 0};
    for (; before.count < operands->count; before.count++) {
        struct element_walk walk;
        begin_walk(&walk, operands, before.count);
        for (const struct element *element; (element = next_paid(&walk, operands)) != NULL;) {
            if (!is_in_any(&before, 0, element->member) && !visit(element->member, into)) {
                return;
            }
        }
    }
}

typedef void combination(struct operands *operands, visit_member *visit, void *into);

/* ---- Replying ---- */

struct reply_members {
    struct reply *reply;
    uint64_t count;
    uint64_t integers_max; /* that Redis would keep in order */
    bool is_small;         /* so far all are integers, and few: */
    struct listed listed;  /* they wait here, to be listed in order */
};

static void reply_listed(struct reply_members *members)
{
    listed_reply(&members->listed, members->reply);
    members->is_small = false;
}

static bool reply_member(struct slice member, void *into)
{
    struct reply_members *members = into;
    members->count++;
    if (members->is_small && members->count <= members->integers_max &&
        listed_add_integer(&members->listed, member)) {
        return true;
    }
    if (members->is_small) {
        reply_listed(members);
    }
    reply_bulk(members->reply, member);
    return true;
}

static void reply_with(struct command_context *context, combination *combine)
{
    struct operands operands;
    if (!find_operands(context, 1, context->arguments_count - 1, &operands)) {
        return;
    }
    struct reply_members members = {.reply = context->reply,
                                    .integers_max =
                                        keyspace_limits(context->keyspace)->set_integers_max,
                                    .is_small = true};
    size_t begin = reply_deferred_begin(context->reply);
    combine(&operands, reply_member, &members);
    if (members.is_small) {
        listed_sort(&members.listed);
        reply_listed(&members);
    }
    reply_deferred_set(context->reply, begin, members.count);
    listed_deinit(&members.listed);
    mem_free(operands.sets);
}

void handle_sinter(struct command_context *context)
{
    reply_with(context, intersect);
}

void handle_sunion(struct command_context *context)
{
    reply_with(context, unite);
}

void handle_sdiff(struct command_context *context)
{
    reply_with(context, subtract);
}

/* ---- Storing ---- */

struct store_members {
    const struct command_context *context;
    struct set *set;
    const struct container_limits *limits; /* that it grows by */
};

static bool store_member(struct slice member, void *into)
{
    const struct store_members *members = into;
    if (!command_may_add(members->context, set_container(members->set), member)) {
        return false;
    }
    (void)set_add(members->set, member, members->limits);
    return true;
}

/* Whether Redis copies the first set and takes the others' members out of it, for there are fewer
 * of them than questions whether a member of the first is in another. */
static bool is_copied_first(const struct operands *operands)
{
    const uint64_t first_count = set_count(operands->sets[0]);
    uint64_t questions = 0;
    uint64_t members = 0;
    for (uint32_t i = 0; i < operands->count; i++) {
        if (operands->sets[i] != NULL) {
            questions += first_count;
            members += set_count(operands->sets[i]);
        }
    }
    return questions / 2 > members;
}

/* As subtract, into a set. The way there shows in its encoding: a copy that has once been a hash
 * table stays one. */
static void subtract_into(struct operands *operands, visit_member *visit, void *into)
{
    if (operands->sets[0] == NULL || !is_copied_first(operands)) {
        subtract(operands, visit, into);
        return;
    }
    const struct store_members *members = into;
    struct operands first = {operands->context, operands->sets, 1};
    visit_all(&first, visit, into);
    for (uint32_t i = 1; i < operands->count; i++) {
        struct element_walk walk;
        begin_walk(&walk, operands, i);
        for (const struct element *element;
             (element = element_walk_next(&walk)) != NULL &&
             command_spend(operands->context, meter_lookup_steps(element->member));) {
            (void)set_remove(members->set, element->member);
        }
    }
}

static void store(struct command_context *context, combination *combine, const char *event)
{
    struct operands operands;
    if (!find_operands(context, 2, context->arguments_count - 2, &operands)) {
        return;
    }
    struct container *result = keyspace_create_container(context->keyspace, VALUE_TYPE_SET);
    struct store_members members = {context, set_of(result), keyspace_limits(context->keyspace)};
    combine(&operands, store_member, &members);
    mem_free(operands.sets);
    if (command_is_stopped(context)) {
        container_free(result);
        return;
    }
    command_store_result(context, 1, result, event);
}

void handle_sinterstore(struct command_context *context)
{
    store(context, intersect, "sinterstore");
}

void handle_sunionstore(struct command_context *context)
{
    store(context, visit_all, "sunionstore");
}

void handle_sdiffstore(struct command_context *context)
{
    store(context, subtract_into, "sdiffstore");
}

/* ---- Counting ---- */

struct count_members {
    int64_t count;
    int64_t limit;                  /* 0: none */
    const struct operands *counted; /* the members of its first set are in the count; or NULL */
};

static bool count_member(struct slice member, void *into)
{
    struct count_members *members = into;
    members->count += members->counted == NULL || !has(members->counted, 0, member);
    return members->count != members->limit;
}

/* The largest set counts by its size, so only the others are walked. */
static void count_union(struct operands *operands, visit_member *visit, void *into)
{
    struct count_members *members = into;
    put_first(operands, true);
    members->count = (int64_t)set_count(operands->sets[0]);
    members->counted = operands;
    if (members->limit != 0 && members->count >= members->limit) {
        members->count = members->limit;
        return;
    }
    unite(&(struct operands){operands->context, operands->sets + 1, operands->count - 1}, visit,
          into);
}

static void reply_count(struct command_context *context, combination *combine)
{
    uint32_t keys_count = 0;
    if (!command_read_keys_count(context, 1, &keys_count)) {
        return;
    }
    struct count_members members = {0};
    for (uint32_t i = 2 + keys_count; i < context->arguments_count; i++) {
        if (combine == count_union && slice_is_word(context->arguments[i], "approx")) {
            continue; /* the exact count is within any tolerance */
        }
        if (!slice_is_word(context->arguments[i], "limit") || i + 1 >= context->arguments_count) {
            command_refuse_syntax(context);
            return;
        }
        if (!number_parse_int64(context->arguments[++i], &members.limit) || members.limit < 0) {
            reply_error(context->reply, "ERR LIMIT can't be negative");
            return;
        }
    }
    struct operands operands;
    if (!find_operands(context, 2, keys_count, &operands)) {
        return;
    }
    combine(&operands, count_member, &members);
    mem_free(operands.sets);
    reply_integer(context->reply, members.count);
}

void handle_sintercard(struct command_context *context)
{
    reply_count(context, intersect);
}

void handle_sunioncard(struct command_context *context)
{
    reply_count(context, count_union);
}

void handle_sdiffcard(struct command_context *context)
{
    reply_count(context, subtract);
}
