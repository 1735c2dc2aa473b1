/* sim_banker.c -- see sim_banker.h. */
#include "sim/sim_banker.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/number.h"
#include "wire/reply_reader.h"

enum { ACCOUNTS_MAX = 12, LEASES = SIM_KEY_GROUPS, LEASE_MS_MAX = 400, AMOUNT_MAX = 1000 };

static const char transfer_script[] =
    "local\ta=redis.call('get',KEYS[1])or\t0\tredis.call('set',KEYS[1],a-ARGV[1])"
    "return\tredis.call('incrby',KEYS[2],ARGV[1])";
static const char audit_script[] = "return\tredis.call('mget',unpack(KEYS))";

static uint32_t below(const struct sim_banker *banker, uint32_t bound)
{
    return (uint32_t)sim_asker_below(&banker->asker, bound);
}

/* An account that does not exist has 0. */
static int64_t take_balance(struct sim_banker *banker, struct slice *reply)
{
    struct reply_element element = reply_take(reply);
    int64_t balance = 0;
    if (element.kind != REPLY_KIND_NULL && !number_parse_int64(element.text, &balance)) {
        sim_asker_fail(&banker->asker, "a balance is no number");
    }
    return balance;
}

/* ---- Asking ---- */

static void draw_keys(struct sim_banker *banker)
{
    struct sim_asker *asker = &banker->asker;
    uint32_t from = asker->is_hot ? 0 : below(banker, banker->bank->accounts_count);
    uint32_t to = sim_asker_draw_key(asker, from, banker->bank->accounts_count);
    uint32_t lease = below(banker, LEASES);
    (void)snprintf(banker->from, sizeof(banker->from), "bank%u%s", from % ACCOUNTS_MAX,
                   sim_asker_tag(asker, from));
    (void)snprintf(banker->to, sizeof(banker->to), "bank%u%s", to % ACCOUNTS_MAX,
                   sim_asker_tag(asker, to));
    (void)snprintf(banker->lease, sizeof(banker->lease), "lease%u%s", lease % LEASES,
                   sim_asker_tag(asker, lease));
}

static void transfer(struct sim_banker *banker)
{
    struct sim_asker *asker = &banker->asker;
    uint32_t amount = 1 + below(banker, AMOUNT_MAX);
    if (below(banker, 2) == 0) {
        (void)sim_asker_say(asker, "EVAL %s 2 %s %s %u", transfer_script, banker->from, banker->to,
                            amount);
        return;
    }
    (void)sim_asker_say(asker, "MULTI");
    (void)sim_asker_say(asker, "DECRBY %s %u", banker->from, amount);
    (void)sim_asker_say(asker, "INCRBY %s %u", banker->to, amount);
    (void)sim_asker_say(asker, "EXEC");
}

static void transfer_watched(struct sim_banker *banker)
{
    struct sim_asker *asker = &banker->asker;
    struct slice seen = buf_slice(&banker->seen);
    int64_t amount = strcmp(banker->from, banker->to) == 0 ? 0 : 1 + below(banker, AMOUNT_MAX);
    (void)reply_take(&seen);
    int64_t from = take_balance(banker, &seen) - amount;
    int64_t to = take_balance(banker, &seen) + amount;
    (void)sim_asker_say(asker, "MULTI");
    (void)sim_asker_say(asker, "MGET %s %s %s", banker->from, banker->to, banker->lease);
    (void)sim_asker_say(asker, "MSET %s %" PRId64 " %s %" PRId64, banker->from, from, banker->to,
                        to);
    (void)sim_asker_say(asker, "EXEC");
}

static void audit(struct sim_banker *banker)
{
    struct sim_asker *asker = &banker->asker;
    uint32_t count = banker->bank->accounts_count;
    uint32_t dice = below(banker, 4);
    if (dice == 0) {
        (void)sim_asker_say(asker, "MULTI");
        for (uint32_t i = 0; i < count; i++) {
            (void)sim_asker_say(asker, "GET bank%u%s", i, sim_asker_tag(asker, i));
        }
        (void)sim_asker_say(asker, "EXEC");
        return;
    }
    struct buf words = {0};
    if (dice == 1) {
        buf_append_format(&words, "EVAL_RO %s %u", audit_script, count);
    } else {
        buf_append_format(&words, "MGET");
    }
    for (uint32_t i = 0; i < count; i++) {
        buf_append_format(&words, " bank%u%s", i, sim_asker_tag(asker, i));
    }
    (void)sim_asker_say(asker, "%.*s", (int)buf_size(&words),
                        (const char *)buf_slice(&words).bytes);
    buf_deinit(&words);
}

static void renew_lease(struct sim_banker *banker)
{
    struct sim_asker *asker = &banker->asker;
    uint32_t other = below(banker, LEASES);
    (void)sim_asker_say(asker, "SET %s %" PRIu64 " PX %u", banker->lease, asker->begin,
                        1 + below(banker, LEASE_MS_MAX));
    if (below(banker, 2) == 0) {
        (void)sim_asker_say(asker, "RENAME %s lease%u%s", banker->lease, other,
                            sim_asker_tag(asker, other));
    }
}

static void ask(struct sim_asker *asker)
{
    static const enum sim_errand errands[] = {SIM_PAYMENT, SIM_PAYMENT, SIM_LOOK, SIM_LOOK,
                                              SIM_AUDIT,   SIM_AUDIT,   SIM_LEASE};
    struct sim_banker *banker = asker->context;
    if (!asker->is_fresh && buf_size(&banker->seen) > 0) {
        banker->errand = SIM_WATCHED_PAYMENT;
        transfer_watched(banker);
        return;
    }
    draw_keys(banker);
    banker->errand = asker->is_hot || !asker->line.client.is_plain
                         ? SIM_PAYMENT
                         : errands[below(banker, sizeof(errands) / sizeof(errands[0]))];
    if (banker->errand == SIM_PAYMENT) {
        transfer(banker);
    } else if (banker->errand == SIM_LOOK) {
        (void)sim_asker_say(asker, "WATCH %s %s %s", banker->from, banker->to, banker->lease);
        (void)sim_asker_say(asker, "MGET %s %s %s", banker->from, banker->to, banker->lease);
    } else if (banker->errand == SIM_AUDIT) {
        audit(banker);
    } else {
        renew_lease(banker);
    }
}

/* ---- Judging ---- */

static void judge_audit(struct sim_banker *banker, struct slice reply)
{
    uint64_t count = reply_take(&reply).count;
    int64_t sum = 0;
    for (uint64_t i = 0; i < count; i++) {
        sum += take_balance(banker, &reply);
    }
    if (count != banker->bank->accounts_count || sum != 0) {
        sim_asker_fail(&banker->asker, "the accounts do not sum to zero");
    }
    banker->bank->audits++;
}

static void judge_watched(struct sim_banker *banker, struct slice reply)
{
    struct buf expected = {0};
    buf_append_format(&expected, "*2\r\n");
    buf_append_slice(&expected, buf_slice(&banker->seen));
    buf_append_format(&expected, "+OK\r\n");
    if (slice_equals(reply, buf_slice(&expected))) {
        banker->bank->transfers++;
    } else if (!sim_line_begins(reply, "*-1")) {
        sim_asker_fail(&banker->asker, "EXEC has run although a watched key has changed");
    }
    buf_deinit(&expected);
}

static void judge(struct sim_asker *asker)
{
    struct sim_banker *banker = asker->context;
    const struct sim_answer *last = &asker->answers[asker->answers_count - 1];
    struct slice reply = buf_slice(&last->reply);
    bool is_done = asker->answers[0].outcome == SIM_DONE && last->outcome == SIM_DONE;
    if (!is_done) { /* The connection may still watch keys. */
        sim_line_hang_up(&asker->line);
    } else if (banker->errand == SIM_PAYMENT) {
        banker->bank->transfers++;
        asker->writes++;
    } else if (banker->errand == SIM_AUDIT) {
        judge_audit(banker, reply);
    } else if (banker->errand == SIM_WATCHED_PAYMENT) {
        judge_watched(banker, reply);
    }
    buf_clear(&banker->seen);
    if (is_done && banker->errand == SIM_LOOK) {
        buf_append_slice(&banker->seen, reply);
    }
}

/* ---- The beginning and the end ---- */

void sim_bank_init(struct sim_bank *bank, struct sim *sim)
{
    *bank =
        (struct sim_bank){.accounts_count = 2 + (uint32_t)prng_below(&sim->prng, ACCOUNTS_MAX - 1)};
}

void sim_banker_init(struct sim_banker *banker, struct sim *sim, struct sim_bank *bank)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    sim_asker_init(&banker->asker, sim, "banker", &hooks, banker);
    banker->bank = bank;
}

static void ask_at_end(struct sim_asker *asker)
{
    for (uint32_t i = 0; i < LEASES; i++) {
        (void)sim_asker_say(asker, "EXISTS lease%u%s", i, sim_asker_tag(asker, i));
    }
    audit(asker->context);
}

static void judge_at_end(struct sim_asker *asker)
{
    struct sim_banker *banker = asker->context;
    for (uint32_t i = 0; i < LEASES; i++) {
        if (!sim_line_begins(buf_slice(&asker->answers[i].reply), ":0")) {
            sim_asker_fail(asker, "a lease has not expired");
        }
    }
    banker->errand = SIM_AUDIT;
    judge(asker);
}

void sim_banker_check_end(struct sim_banker *banker)
{
    static const struct sim_asker_hooks hooks = {ask_at_end, judge_at_end};
    sim_asker_run_round(&banker->asker, &hooks);
}

void sim_banker_deinit(struct sim_banker *banker)
{
    buf_deinit(&banker->seen);
}
