/* read_rounds.c -- gathering reads into ReadIndex rounds (thesis 6.4). */
#include "replica/read/read_rounds.h"

#include "base/assert.h"
#include "base/mem.h"

enum {
    /* A round whose answer is this late was lost on the way: the leader answers within two round
     * trips, and asking twice is harmless. */
    ROUND_LOST_MS = 250,
    /* With this many rounds in flight, the next ones keep a distance of a fraction of the round
     * trip. A burst would otherwise use up the limit, and later reads would wait for its answers.
     */
    BURST_ROUNDS = 8,
    ROUNDS_PER_TRIP = 32,
};

void read_rounds_init(struct read_rounds *rounds, uint64_t seed)
{
    *rounds = (struct read_rounds){.next_id = 1, .next_context = seed | 1};
    list_init(&rounds->asked);
    list_init(&rounds->confirmed);
}

static struct read_round *round_of(struct list *link)
{
    return LIST_MEMBER(link, struct read_round, link);
}

static void free_rounds(struct list *list)
{
    struct list *link;
    while ((link = list_pop_front(list)) != NULL) {
        mem_free(round_of(link));
    }
}

void read_rounds_deinit(struct read_rounds *rounds)
{
    free_rounds(&rounds->confirmed);
    free_rounds(&rounds->asked);
    mem_free(rounds->open);
    mem_free(rounds->spare);
}

uint64_t read_rounds_open(struct read_rounds *rounds, uint64_t now_ms)
{
    if (rounds->open == NULL) {
        struct read_round *round = rounds->spare;
        rounds->spare = NULL;
        if (round == NULL) {
            round = mem_alloc_zeroed(1, sizeof(*round));
            list_init(&round->link);
        }
        round->id = rounds->next_id++;
        round->opened_ms = now_ms;
        round->opened_us = rounds->now_us;
        rounds->open = round;
    }
    return rounds->open->id;
}

/* When the open round may be asked; UINT64_MAX: there is none, or it waits for an answer. */
static uint64_t open_due_us(const struct read_rounds *rounds)
{
    uint64_t trip_us = rounds->round_trip.min_us;
    uint32_t count_max = trip_us < NEAR_ROUND_TRIP_US ? 1 : READ_ROUNDS_ASKED_MAX;
    if (rounds->open == NULL || rounds->asked_count >= count_max ||
        (rounds->is_refused && rounds->asked_count > 0)) {
        return UINT64_MAX;
    }
    return rounds->asked_count < BURST_ROUNDS ? 0 : rounds->asked_us + trip_us / ROUNDS_PER_TRIP;
}

/* When the closed rounds need another question; UINT64_MAX: there are none. */
static uint64_t repeat_due_ms(const struct read_rounds *rounds)
{
    if (rounds->asked_count == 0 && list_is_empty(&rounds->confirmed)) {
        return UINT64_MAX;
    }
    return rounds->is_refused ? rounds->ask_again_ms : rounds->asked_ms + ROUND_LOST_MS;
}

uint64_t read_rounds_ask(struct read_rounds *rounds, uint64_t now_ms)
{
    if (rounds->now_us >= open_due_us(rounds)) {
        rounds->open->first_context = rounds->next_context;
        rounds->open->asked_us = rounds->now_us;
        list_push_back(&rounds->asked, &rounds->open->link);
        rounds->asked_count++;
        rounds->open = NULL;
    } else if (now_ms < repeat_due_ms(rounds)) {
        return 0;
    }
    rounds->is_refused = false;
    rounds->asked_ms = now_ms;
    rounds->asked_us = rounds->now_us;
    return rounds->next_context++;
}

/* Confirmed rounds may use the index of a later answer, if that is lower. */
static void lower_confirmed(struct read_rounds *rounds, uint64_t context, uint64_t index)
{
    for (struct list *link = rounds->confirmed.previous;
         link != &rounds->confirmed && round_of(link)->index > index; link = link->previous) {
        if (round_of(link)->first_context <= context) {
            round_of(link)->index = index;
        }
    }
}

void read_rounds_confirm(struct read_rounds *rounds, uint64_t context, uint64_t index)
{
    if (context >= rounds->next_context) {
        return;
    }
    lower_confirmed(rounds, context, index);
    while (rounds->asked_count > 0 && round_of(rounds->asked.next)->first_context <= context) {
        struct read_round *round = round_of(list_pop_front(&rounds->asked));
        rounds->asked_count--;
        round->index = index;
        histogram_add(&rounds->confirmed_us, rounds->now_us - round->opened_us);
        if (round->first_context == context) {
            recent_min_add(&rounds->round_trip, rounds->now_us, rounds->now_us - round->asked_us);
        }
        list_push_back(&rounds->confirmed, &round->link);
    }
}

void read_rounds_refuse(struct read_rounds *rounds, uint64_t context, uint64_t ask_again_ms)
{
    if (context + 1 == rounds->next_context) {
        rounds->is_refused = true;
        rounds->ask_again_ms = ask_again_ms;
    }
}

void read_rounds_ask_anew(struct read_rounds *rounds)
{
    rounds->is_refused = true;
    rounds->ask_again_ms = 0;
}

struct read_round *read_rounds_take(struct read_rounds *rounds, uint64_t applied_index)
{
    if (list_is_empty(&rounds->confirmed)) {
        return NULL;
    }
    struct read_round *round = round_of(rounds->confirmed.next);
    if (round->index > applied_index) {
        return NULL;
    }
    list_remove(&round->link);
    ASSERT(round->id > rounds->completed);
    rounds->completed = round->id;
    return round;
}

/* The oldest round that is not served, or NULL. */
static struct read_round *oldest(const struct read_rounds *rounds)
{
    if (!list_is_empty(&rounds->confirmed)) {
        return round_of(rounds->confirmed.next);
    }
    return rounds->asked_count > 0 ? round_of(rounds->asked.next) : rounds->open;
}

struct read_round *read_rounds_take_overdue(struct read_rounds *rounds, uint64_t opened_ms)
{
    struct read_round *round = oldest(rounds);
    if (round == NULL || round->opened_ms > opened_ms) {
        return NULL;
    }
    if (round == rounds->open) {
        rounds->open = NULL;
    } else {
        rounds->asked_count -= &round->link == rounds->asked.next ? 1 : 0;
        list_remove(&round->link);
    }
    rounds->failed = round->id;
    return round;
}

uint64_t read_rounds_oldest_ms(const struct read_rounds *rounds)
{
    const struct read_round *round = oldest(rounds);
    return round == NULL ? 0 : round->opened_ms;
}

void read_rounds_recycle(struct read_rounds *rounds, struct read_round *round)
{
    if (rounds->spare == NULL) {
        rounds->spare = round;
    } else {
        mem_free(round);
    }
}

uint64_t read_rounds_deadline_ms(const struct read_rounds *rounds)
{
    uint64_t repeat_ms = repeat_due_ms(rounds);
    uint64_t open_us = open_due_us(rounds);
    if (open_us == UINT64_MAX || open_us <= rounds->now_us) {
        return repeat_ms; /* a round that is due was opened by a request, which causes a turn */
    }
    uint64_t open_ms = rounds->asked_ms + (open_us - rounds->asked_us) / 1000 + 1;
    return open_ms < repeat_ms ? open_ms : repeat_ms;
}
