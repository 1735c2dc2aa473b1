/* sim_appender.c -- see sim_appender.h. */
#include "sim/sim_appender.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "base/number.h"
#include "linear/serial.h"
#include "sim/lab_excuse.h"
#include "sim/sim_route.h"
#include "wire/reply_reader.h"

enum {
    WATCH_ONE_IN = 5,
    PIPELINE_ONE_IN = 4,
    DEEP_ONE_IN = 4,
    SHALLOW_MAX = 5,
    DEEP_TRANSACTIONS_MAX = 10, /* more might not fit into SIM_LINE_COMMANDS_MAX */
    READS_ONE_IN = 5,
    RESEND_ONE_IN = 8,
    LONG_VALUES_MAX = 4,
};

/* Each argument is a value to append, or the kind of a read. Its reply is like that of EXEC. */
static const char script[] = "local\tr={}for\ti,k\tin\tipairs(KEYS)do\tlocal\ta=ARGV[i]"
                             "r[i]=a=='r'and\tredis.call('lrange',k,0,-1)or\t"
                             "a=='l'and\tredis.call('llen',k)or\tredis.call('rpush',k,a)end\t"
                             "return\tr";

/* The arguments are the number of lists, and for each step a key's number and a word as above. */
static const char chase_script[] =
    "local r,p={},0 for i=2,#ARGV,2 do "
    "local n,a=(ARGV[i]+p)%ARGV[1],ARGV[i+1] "
    "local k='list'..n..({'{a}','{b}','{c}',''})[n%4+1] "
    "local v=a=='r' and redis.call('lrange',k,0,-1) or a=='l' and redis.call('llen',k) or "
    "redis.call('rpush',k,a:sub(1,1)=='0' and ('0'):rep(9000)..a or a) "
    "r[i/2]=v p=a=='r' and tonumber((v[#v] or '0'):sub(-9)) or v end return r";

static uint64_t below(const struct sim_appender *appender, uint64_t bound)
{
    return sim_asker_below(&appender->asker, bound);
}

/* ---- Drawing ---- */

/* The first step that a script with pointers runs; steps_count: the item has no such script. */
static uint32_t first_chased(const struct sim_item *item)
{
    return item->form == SIM_CHASE ? 0 : item->form == SIM_MULTI_CHASE ? 1 : item->steps_count;
}

static void draw_pointers(struct sim_appender *appender, struct sim_item *item)
{
    const uint32_t first = first_chased(item);
    for (uint32_t i = 0; i < item->steps_count; i++) {
        struct sim_step *step = &item->steps[i];
        step->is_pointed = i > first;
        step->is_long = i >= first && step->kind == 'a' && appender->lists->long_values_left > 0;
        appender->lists->long_values_left -= step->is_long;
    }
    item->declared_count = (uint32_t)below(appender, item->steps_count - first + 1);
}

/* first: a key with which all keys of the item must go. */
static void draw_item(struct sim_appender *appender, enum sim_form form, uint32_t first,
                      bool only_reads)
{
    struct sim_item *item = &appender->items[appender->items_count++];
    bool is_numbered = appender->manner == SIM_NUMBERING;
    item->form = form;
    item->steps_count = form == SIM_SINGLE ? 1 : 2 + (uint32_t)below(appender, SIM_STEPS_MAX - 1);
    buf_clear(&item->reply);
    for (uint32_t i = 0; i < item->steps_count; i++) {
        struct sim_step *step = &item->steps[i];
        /* A whole list can be too long for a stored reply. */
        step->kind =
            only_reads ? "rl"[below(appender, 2)] : "aaalr"[below(appender, is_numbered ? 4 : 5)];
        step->key = sim_asker_draw_key(&appender->asker, first, appender->lists->count);
        step->value = ++appender->lists->values;
    }
    if (is_numbered || appender->asker.is_hot) {
        item->steps[0].kind = 'a';
    }
    if (appender->asker.is_hot) {
        item->steps[0].key = first;
    }
    draw_pointers(appender, item);
}

/* Below feature level 5, a script that meets a key of another shard keeps its earlier writes. */
static bool may_chase(const struct sim_appender *appender, bool only_reads)
{
    const struct sim_line *line = &appender->asker.line;
    return line->client.is_plain && (only_reads || !line->sim->has_old_shards);
}

static void draw_items(struct sim_appender *appender, uint32_t first)
{
    bool is_numbered = appender->manner == SIM_NUMBERING;
    bool is_hot = appender->asker.is_hot;
    bool is_pipeline = !is_hot && below(appender, PIPELINE_ONE_IN) == 0;
    bool is_deep = is_pipeline && !is_numbered && below(appender, DEEP_ONE_IN) == 0;
    bool only_reads = !is_hot && !is_numbered && below(appender, READS_ONE_IN) == 0;
    uint64_t count = !is_pipeline ? 1 : 1 + below(appender, is_deep ? SIM_ITEMS_MAX : SHALLOW_MAX);
    uint64_t transactions_left = is_deep ? below(appender, DEEP_TRANSACTIONS_MAX + 1) : count;
    appender->items_count = 0;
    for (uint64_t i = 0; i < count; i++) {
        static const enum sim_form forms[] = {SIM_SINGLE, SIM_MULTI, SIM_MULTI,      SIM_SCRIPT,
                                              SIM_CHASE,  SIM_CHASE, SIM_MULTI_CHASE};
        /* EXEC would have the refusal of a script among its replies. */
        uint64_t forms_count = may_chase(appender, false)        ? 7
                               : may_chase(appender, only_reads) ? 6
                                                                 : 4;
        bool is_single = transactions_left == 0 || (is_pipeline && below(appender, 2) == 0);
        transactions_left -= !is_single;
        draw_item(appender, is_single ? SIM_SINGLE : forms[below(appender, forms_count)], first,
                  only_reads);
    }
}

/* ---- Sending ---- */

static uint32_t send_step(struct sim_asker *asker, const struct sim_step *step)
{
    const char *tag = sim_asker_tag(asker, step->key);
    if (step->kind == 'a') {
        return sim_asker_say(asker, "RPUSH list%u%s %" PRIu64, step->key, tag, step->value);
    }
    return step->kind == 'r' ? sim_asker_say(asker, "LRANGE list%u%s 0 -1", step->key, tag)
                             : sim_asker_say(asker, "LLEN list%u%s", step->key, tag);
}

static uint32_t send_script(struct sim_asker *asker, const struct sim_item *item)
{
    struct buf words = {0};
    bool writes = false;
    for (const struct sim_step *step = item->steps; step < item->steps + item->steps_count;
         step++) {
        buf_append_format(&words, " list%u%s", step->key, sim_asker_tag(asker, step->key));
    }
    for (uint32_t i = 0; i < item->steps_count; i++) {
        if (item->steps[i].kind == 'a') {
            buf_append_format(&words, " %" PRIu64, item->steps[i].value);
            writes = true;
        } else {
            buf_append_format(&words, " %c", item->steps[i].kind);
        }
    }
    uint32_t answer =
        sim_asker_say(asker, "%s %s %u%.*s", writes ? "EVAL" : "EVAL_RO", script, item->steps_count,
                      (int)buf_size(&words), (const char *)buf_slice(&words).bytes);
    buf_deinit(&words);
    return answer;
}

/* Only the first declared key is sure to be used. */
static uint32_t send_chase(struct sim_asker *asker, const struct sim_item *item)
{
    const struct sim_appender *appender = asker->context;
    const struct sim_step *first = &item->steps[first_chased(item)];
    struct buf words = {0};
    bool writes = false;
    buf_append_format(&words, "%u", item->declared_count);
    for (const struct sim_step *step = first; step < first + item->declared_count; step++) {
        buf_append_format(&words, " list%u%s", step->key, sim_asker_tag(asker, step->key));
    }
    buf_append_format(&words, " %u", appender->lists->count);
    for (const struct sim_step *step = first; step < item->steps + item->steps_count; step++) {
        if (step->kind == 'a') {
            buf_append_format(&words, " %u %s%" PRIu64, step->key, step->is_long ? "0" : "",
                              step->value);
            writes = true;
        } else {
            buf_append_format(&words, " %u %c", step->key, step->kind);
        }
    }
    uint32_t answer = sim_asker_eval(asker, writes, chase_script, buf_slice(&words));
    buf_deinit(&words);
    return answer;
}

static uint32_t send_item(struct sim_asker *asker, const struct sim_item *item)
{
    if (item->form == SIM_CHASE) {
        return send_chase(asker, item);
    }
    if (item->form == SIM_SINGLE || item->form == SIM_SCRIPT) {
        return item->form == SIM_SCRIPT ? send_script(asker, item) : send_step(asker, item->steps);
    }
    (void)sim_asker_say(asker, "MULTI");
    for (uint32_t i = 0; i < first_chased(item); i++) {
        (void)send_step(asker, &item->steps[i]);
    }
    if (item->form == SIM_MULTI_CHASE) {
        (void)send_chase(asker, item);
    }
    return sim_asker_say(asker, "EXEC");
}

static void send_items(struct sim_appender *appender)
{
    for (uint32_t i = 0; i < appender->items_count; i++) {
        appender->items[i].answer = send_item(&appender->asker, &appender->items[i]);
    }
}

static void ask_for_token(struct sim_appender *appender)
{
    const struct sim_item *last = &appender->items[appender->items_count - 1];
    for (uint32_t i = 0; i < last->steps_count; i++) {
        if (last->steps[i].kind == 'a' && !last->steps[i].is_pointed) {
            appender->least_token =
                max_u64(appender->least_token, appender->lists->tokens[last->steps[i].key] + 1);
        }
        appender->least_first_token = i == 0 ? appender->least_token : appender->least_first_token;
    }
    if (appender->least_token != 0) {
        (void)sim_asker_say(&appender->asker, "CLIENT INDEX");
    }
}

static void send_watches(struct sim_appender *appender, uint32_t first)
{
    appender->round = SIM_ROUND_WATCH;
    appender->items_count = 0;
    for (uint64_t count = 1 + below(appender, 2); count > 0; count--) {
        draw_item(appender, SIM_SINGLE, first, true);
        uint32_t key = appender->items[appender->items_count - 1].steps[0].key;
        (void)sim_asker_say(&appender->asker, "WATCH list%u%s", key,
                            sim_asker_tag(&appender->asker, key));
    }
    send_items(appender);
}

static void ask_numbered(struct sim_appender *appender, uint32_t first)
{
    struct sim_asker *asker = &appender->asker;
    if (asker->is_fresh || !appender->is_attached) {
        appender->round = SIM_ROUND_SESSION;
        (void)sim_asker_say(asker, "CLIENT SESSION appender%u %" PRIu64, appender->number,
                            appender->numbered + 1);
        return;
    }
    appender->lists->resent += asker->has_debt;
    if (!asker->has_debt) {
        draw_items(appender, first);
        appender->first_begin = asker->begin;
    }
    send_items(appender);
}

static void ask(struct sim_asker *asker)
{
    struct sim_appender *appender = asker->context;
    uint32_t first = asker->is_hot ? 0 : (uint32_t)below(appender, appender->lists->count);
    appender->round = SIM_ROUND_ITEMS;
    appender->least_token = 0;
    if (asker->is_fresh) {
        buf_clear(&appender->watched);
    }
    if (asker->is_fresh && appender->manner == SIM_UNORDERED) {
        (void)sim_asker_say(asker, "CLIENT ROUTING UNORDERED");
    }
    if (appender->manner == SIM_NUMBERING) {
        ask_numbered(appender, first);
        return;
    }
    if (buf_size(&appender->watched) > 0) {
        appender->items_count = 0;
        bool chases = may_chase(appender, false) && below(appender, 3) == 0;
        draw_item(appender, chases ? SIM_MULTI_CHASE : SIM_MULTI, appender->items[0].steps[0].key,
                  false);
    } else if (!asker->is_hot && below(appender, WATCH_ONE_IN) == 0) {
        send_watches(appender, first);
        return;
    } else {
        draw_items(appender, first);
    }
    send_items(appender);
    if (appender->manner == SIM_ORDERED || appender->items_count == 1) {
        ask_for_token(appender);
    }
}

/* ---- Writing the history ---- */

static bool take_value(struct slice *reply, uint64_t *value)
{
    struct slice text = reply_take(reply).text;
    while (text.size > 1 && text.bytes[0] == '0') {
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    return number_parse_uint64(text, value);
}

/* The pointer becomes the length, or the last value read. False: the reply does not fit. */
static bool put_step(const struct sim_step *step, struct slice *reply, uint64_t *pointer,
                     struct buf *out)
{
    struct reply_element element = reply_take(reply);
    *pointer = step->kind == 'r' ? 0 : (uint64_t)element.integer;
    buf_append_format(out, " %c %u ", step->kind, step->key);
    if (step->kind == 'a') {
        buf_append_format(out, "%" PRIu64 " ", step->value);
    }
    if (step->kind != 'r') {
        buf_append_format(out, "%" PRId64, element.integer);
        return element.kind == REPLY_KIND_INTEGER && element.integer >= (step->kind == 'a');
    }
    for (uint64_t i = 0; i < element.count; i++) {
        if (!take_value(reply, pointer)) {
            return false;
        }
        buf_append_format(out, "%s%" PRIu64, i == 0 ? "" : ",", *pointer);
    }
    buf_append_slice(out, element.count == 0 ? SLICE_LITERAL("-") : SLICE_LITERAL(""));
    return element.kind == REPLY_KIND_ARRAY;
}

/* Without a reply, only the appends are known. */
static void put_steps(struct sim_appender *appender, const struct sim_item *item,
                      struct slice reply, struct buf *out)
{
    bool is_answered = reply.size > 0 && reply.bytes[0] != '-';
    bool is_nested = item->form == SIM_MULTI_CHASE;
    bool is_valid = !is_answered || item->form == SIM_SINGLE ||
                    reply_take(&reply).count == (is_nested ? 2 : item->steps_count);
    const struct sim_answer *answer = &appender->asker.answers[item->answer];
    bool is_unknown = answer->outcome == SIM_MAYBE;
    uint64_t pointer = 0;
    for (uint32_t i = 0; is_valid && i < item->steps_count; i++) {
        struct sim_step step = item->steps[i];
        if (is_answered && is_nested && i == 1 &&
            (lab_excuse(EXCUSE_REFUSED_SCRIPT, sim_line_begins(reply, "-DISKFULL ")) ||
             lab_excuse(EXCUSE_SECOND_SHARD,
                        answer->was_local && sim_route_is_unreached_key(reply)))) {
            break; /* The checker rejects any value that the script has appended nevertheless. */
        }
        if (is_unknown && is_nested && i == 1) { /* A full disk can refuse the script alone. */
            buf_append_format(out, "\n0 %" PRIu64 " 0 unknown", appender->asker.begin);
        }
        if (is_answered) {
            step.key = (uint32_t)((step.key + step.is_pointed * pointer) % appender->lists->count);
            is_valid =
                (!is_nested || i != 1 || reply_take(&reply).count == item->steps_count - 1) &&
                put_step(&step, &reply, &pointer, out);
        } else if (step.kind == 'a' && step.is_pointed) {
            buf_append_format(out, " a ? %" PRIu64 " 0", step.value);
        } else if (step.kind == 'a') {
            buf_append_format(out, " a %u %" PRIu64 " 0", step.key, step.value);
        }
    }
    if (!is_valid) {
        sim_asker_fail(&appender->asker, "a reply does not fit its commands");
    }
}

/* pipeline: 0 if the items have no order. */
static void record(struct sim_appender *appender, const struct sim_item *item, uint64_t pipeline,
                   const char *done)
{
    const struct sim_answer *answer = &appender->asker.answers[item->answer];
    struct sim_lists *lists = appender->lists;
    struct slice reply = buf_slice(&answer->reply);
    bool is_watched = appender->round == SIM_ROUND_ITEMS && buf_size(&appender->watched) > 0;
    bool is_nil = is_watched && sim_line_begins(reply, "*-1");
    bool is_done = answer->outcome == SIM_DONE && !is_nil;
    uint64_t client = pipeline * SIM_LISTS_MAX;
    if (appender->manner == SIM_UNORDERED) {
        client = item->form == SIM_SINGLE ? client + item->steps[0].key : 0;
    }
    bool is_numbered = appender->manner == SIM_NUMBERING;
    if (is_done && reply.bytes[0] == '-' && !is_numbered) {
        sim_asker_fail(&appender->asker, "a transaction has an unexpected error");
    }
    buf_append_format(&lists->history, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s", client,
                      is_numbered ? appender->first_begin : appender->asker.begin, answer->end,
                      is_done                        ? done
                      : answer->outcome == SIM_MAYBE ? "unknown"
                                                     : "failed");
    if (is_watched) {
        buf_append_slice(&lists->history, buf_slice(&appender->watched));
    }
    put_steps(appender, item, is_done ? reply : (struct slice){0}, &lists->history);
    buf_append_byte(&lists->history, '\n');
    lists->committed += is_done;
    lists->chased += is_done && first_chased(item) < item->steps_count;
    lists->watched += is_done && is_watched;
    appender->asker.writes += is_done && item->steps[0].kind == 'a';
}

/* ---- Judging ---- */

static void judge_token(struct sim_appender *appender)
{
    struct sim_asker *asker = &appender->asker;
    const struct sim_item *last = &appender->items[appender->items_count - 1];
    const struct sim_answer *write = &asker->answers[last->answer];
    if (appender->least_token == 0 || write->outcome != SIM_DONE || write[1].outcome != SIM_DONE ||
        sim_line_begins(buf_slice(&write->reply), "*-1")) {
        return;
    }
    struct slice reply = buf_slice(&write[1].reply);
    uint64_t token = (uint64_t)reply_take(&reply).integer;
    /* A full disk can refuse the script alone, and then only the first step has run. */
    const struct slice replies = buf_slice(&write->reply);
    const bool is_refused =
        last->form == SIM_MULTI_CHASE &&
        memmem(replies.bytes, replies.size, "\n-DISKFULL ", strlen("\n-DISKFULL ")) != NULL;
    if (token < (is_refused ? appender->least_first_token : appender->least_token)) {
        sim_asker_fail(asker, "the fencing token of a key has not risen");
    }
    appender->lists->tokens_count++;
    for (uint32_t i = 0; i < (is_refused ? 1 : last->steps_count); i++) {
        uint64_t *known = &appender->lists->tokens[last->steps[i].key];
        bool is_written = last->steps[i].kind == 'a' && !last->steps[i].is_pointed;
        *known = is_written ? max_u64(*known, token) : *known;
    }
}

static bool is_all_done(const struct sim_asker *asker)
{
    bool is_done = true;
    for (uint32_t i = 0; i < asker->answers_count; i++) {
        is_done = is_done && asker->answers[i].outcome == SIM_DONE;
    }
    return is_done;
}

/* The items are sent until one round answers them all, and sometimes once more. */
static void judge_numbered(struct sim_appender *appender)
{
    struct sim_asker *asker = &appender->asker;
    bool is_settled = true;
    for (struct sim_item *item = appender->items; item < appender->items + appender->items_count;
         item++) {
        struct slice reply = buf_slice(&asker->answers[item->answer].reply);
        /* An error from inside a script is its outcome, and uses the number. */
        if (asker->answers[item->answer].outcome != SIM_DONE &&
            !slice_ends_with(reply, "@user_script:1.\r\n")) {
            is_settled = false;
            continue;
        }
        /* A move can come before the reply is stored. */
        if (lab_excuse(EXCUSE_UNSTORED_REPLY, sim_line_begins(reply, "-DONE "))) {
            continue;
        }
        if (buf_size(&item->reply) == 0) {
            buf_append_slice(&item->reply, reply);
        } else if (!slice_equals(reply, buf_slice(&item->reply))) {
            sim_asker_fail(asker, "a resent write has another reply");
        }
    }
    bool was_resent = asker->has_debt;
    asker->has_debt = !is_settled || (!asker->is_hot && below(appender, RESEND_ONE_IN) == 0);
    if (asker->has_debt) {
        sim_line_hang_up(&asker->line);
        return;
    }
    uint64_t pipeline = was_resent ? 0 : ++appender->lists->pipelines;
    for (uint32_t i = 0; i < appender->items_count; i++) {
        record(appender, &appender->items[i], pipeline, "ok");
    }
    appender->numbered += appender->items_count;
}

static void judge_items(struct sim_appender *appender, const char *done)
{
    uint64_t pipeline = ++appender->lists->pipelines;
    for (uint32_t i = 0; i < appender->items_count; i++) {
        record(appender, &appender->items[i], pipeline, done);
    }
}

static void judge(struct sim_asker *asker)
{
    struct sim_appender *appender = asker->context;
    bool is_done = is_all_done(asker);
    if (appender->round == SIM_ROUND_SESSION) {
        appender->is_attached = is_done;
        asker->next_ms = is_done ? 0 : asker->next_ms;
    } else if (appender->manner == SIM_NUMBERING) {
        judge_numbered(appender);
    } else {
        judge_items(appender, "ok");
        judge_token(appender);
        buf_clear(&appender->watched);
    }
    for (uint32_t i = 0; appender->round == SIM_ROUND_WATCH && is_done && i < appender->items_count;
         i++) {
        const struct sim_item *item = &appender->items[i];
        put_steps(appender, item, buf_slice(&asker->answers[item->answer].reply),
                  &appender->watched);
        asker->next_ms = below(appender, 2) == 0 ? 0 : asker->next_ms;
    }
    if (!is_done) { /* The connection may still watch keys. */
        sim_line_hang_up(&asker->line);
    }
}

/* ---- The beginning and the end ---- */

void sim_lists_init(struct sim_lists *lists, struct sim *sim, bool has_long_values)
{
    uint64_t most = prng_below(&sim->prng, 3) == 0 ? SIM_LISTS_MAX : 2 * SIM_KEY_GROUPS;
    *lists = (struct sim_lists){.count = 2 + (uint32_t)prng_below(&sim->prng, most - 1)};
    if (has_long_values) {
        lists->long_values_left = 1 + (uint32_t)prng_below(&sim->prng, LONG_VALUES_MAX);
    }
}

void sim_appender_init(struct sim_appender *appender, struct sim *sim, struct sim_lists *lists,
                       uint32_t number)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    static const enum sim_manner manners[] = {SIM_ORDERED, SIM_ORDERED, SIM_ORDERED, SIM_UNORDERED,
                                              SIM_NUMBERING};
    sim_asker_init(&appender->asker, sim, "appender", &hooks, appender);
    appender->asker.line.client.is_plain |= number == 0;
    appender->lists = lists;
    appender->number = number;
    appender->manner = appender->asker.line.client.is_plain
                           ? manners[below(appender, sizeof(manners) / sizeof(manners[0]))]
                           : SIM_ORDERED;
}

static void ask_at_end(struct sim_asker *asker)
{
    struct sim_appender *appender = asker->context;
    appender->items_count = appender->lists->count;
    for (uint32_t i = 0; i < appender->items_count; i++) {
        appender->items[i].form = SIM_SINGLE;
        appender->items[i].steps_count = 1;
        appender->items[i].steps[0] = (struct sim_step){.kind = 'r', .key = i};
    }
    send_items(appender);
}

static void judge_at_end(struct sim_asker *asker)
{
    judge_items(asker->context, "final");
}

void sim_appender_check_end(struct sim_appender *appender)
{
    static const struct sim_asker_hooks hooks = {ask_at_end, judge_at_end};
    struct buf explanation = {0};
    appender->manner = SIM_ORDERED;
    buf_clear(&appender->watched);
    sim_asker_run_round(&appender->asker, &hooks);
    if (!serial_check(buf_slice(&appender->lists->history), &explanation)) {
        lab_fail(&appender->asker.line.sim->lab, "the lists are not strictly serializable: %.*s",
                 (int)buf_size(&explanation), (const char *)buf_slice(&explanation).bytes);
    }
    buf_deinit(&explanation);
}

void sim_appender_deinit(struct sim_appender *appender)
{
    for (uint32_t i = 0; i < SIM_ITEMS_MAX; i++) {
        buf_deinit(&appender->items[i].reply);
    }
    buf_deinit(&appender->watched);
}
