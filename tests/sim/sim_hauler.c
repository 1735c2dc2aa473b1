/* sim_hauler.c -- see sim_hauler.h. */
#include "sim/sim_hauler.h"

#include "base/min_max.h"
#include "wire/reply_reader.h"

enum { PACE_MS = 500 };

/* The arguments are the type, the errand, the next key, and how to count the keys. No other client
 * uses the database. The reply is the number of writes, or what is wrong. */
static const char script[] =
    "local c,t,e,to=redis.call,unpack(ARGV) c('select',6) "
    "local k,n=c('get','place{a}'),c('get','writes{b}') or '0' "
    "if k and (t=='string' and c('getrange',k,270000,-1) or t=='hash' and c('hget',k,'n') or "
    "c('lindex',k,135))~=n then return 'wrong number' end "
    "if e~='look' then n=c('incr','writes{b}') "
    "if not k then k=to c('set','place{a}',k) local v=('x'):rep(2000) "
    "for i=1,t=='string' and 0 or 136 do "
    "if t=='hash' then c('hset',k,i,v) else c('rpush',k,v) end end end "
    "if t=='string' then c('setrange',k,270000,n) elseif t=='hash' then c('hset',k,'n',n) "
    "else c('lset',k,135,n) end end "
    "if e=='haul' then c('rename',k,to) c('set','place{a}',to) k=to end "
    "if k and t~='string' and c(t=='hash' and 'hlen' or 'llen',k)~=(t=='hash' and 137 or 136) "
    "then return 'wrong size' end "
    "local m=ARGV[4]=='keys' and #c('keys','*') or ARGV[4]=='dbsize' and c('dbsize') "
    "return m and m~=(k and 3 or 0) and 'wrong keys' or n+0";

static uint32_t below(const struct sim_hauler *hauler, uint32_t bound)
{
    return (uint32_t)sim_asker_below(&hauler->asker, bound);
}

static bool writes(const struct sim_hauler *hauler)
{
    return strcmp(hauler->errand, "look") != 0;
}

static void send(struct sim_hauler *hauler, const char *errand, const char *count)
{
    struct sim_cargo *cargo = hauler->cargo;
    uint32_t to = below(hauler, SIM_KEY_GROUPS);
    struct buf words = {0};
    hauler->errand = errand;
    hauler->least = cargo->newest + writes(hauler);
    cargo->writes_most += writes(hauler);
    buf_append_format(&words, "%s %s %s cargo%s %s", below(hauler, 2) == 0 ? "0" : "1 writes{b}",
                      cargo->type, errand, sim_asker_tag(&hauler->asker, to), count);
    (void)sim_asker_eval(&hauler->asker, writes(hauler), script, buf_slice(&words));
    buf_deinit(&words);
}

static void ask(struct sim_asker *asker)
{
    static const char *const errands[] = {"mark", "haul", "haul", "look"};
    static const char *const counts[] = {"keys", "dbsize", "-", "-", "-"};
    struct sim_hauler *hauler = asker->context;
    if (asker->line.sim->has_old_shards) { /* the script would stop halfway */
        return;
    }
    const char *errand = errands[asker->is_hot ? 0 : below(hauler, 4)];
    send(hauler, errand, counts[below(hauler, sizeof(counts) / sizeof(counts[0]))]);
}

static void judge(struct sim_asker *asker)
{
    struct sim_hauler *hauler = asker->context;
    struct sim_cargo *cargo = hauler->cargo;
    struct slice reply = buf_slice(&asker->answers[0].reply);
    if (asker->answers[0].outcome != SIM_DONE) {
        cargo->writes_most -= writes(hauler) && asker->answers[0].outcome == SIM_NOT_DONE;
        return;
    }
    struct reply_element element = reply_take(&reply);
    uint64_t number = (uint64_t)element.integer;
    if (element.kind != REPLY_KIND_INTEGER) {
        sim_asker_fail(asker, "the large value and its keys disagree");
    } else if (number < hauler->least || number > cargo->writes_most) {
        sim_asker_fail(asker, "a write is lost, or has taken effect although it failed");
    }
    cargo->newest = max_u64(cargo->newest, number);
    cargo->hauls += strcmp(hauler->errand, "haul") == 0;
    asker->writes += writes(hauler);
}

void sim_cargo_init(struct sim_cargo *cargo, struct sim *sim)
{
    static const char *const types[] = {"string", "hash", "list"};
    *cargo = (struct sim_cargo){.type = types[prng_below(&sim->prng, 3)]};
}

void sim_hauler_init(struct sim_hauler *hauler, struct sim *sim, struct sim_cargo *cargo)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    sim_asker_init(&hauler->asker, sim, "hauler", &hooks, hauler);
    hauler->asker.line.client.is_plain = true;
    hauler->asker.pace_ms += PACE_MS;
    hauler->cargo = cargo;
}

static void ask_at_end(struct sim_asker *asker)
{
    send(asker->context, "look", "keys");
}

void sim_hauler_check_end(struct sim_hauler *hauler)
{
    static const struct sim_asker_hooks hooks = {ask_at_end, judge};
    sim_asker_run_round(&hauler->asker, &hooks);
}
