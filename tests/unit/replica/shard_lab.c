/* shard_lab.c -- see shard_lab.h. */
#include "unit/replica/shard_lab.h"

#include <stdio.h>

#include "base/mem.h"
#include "lib/unit.h"
#include "wire/shard/shard_call.h"

enum { PATIENCE_MS = 20000 };

struct lab_shards shard_lab;
static struct lab_client own_clients[LAB_SITES_MAX];
static uint32_t lost_steps;

struct lab *shard_lab_add(const struct lab_options *options, const struct lab_node *joins)
{
    struct lab *site = mem_alloc(sizeof(*site));
    lab_shards_open(&shard_lab, site, options, joins);
    (void)shard_lab_leader(site->options.site);
    return site;
}

struct lab *shard_lab_grow(uint32_t nodes_count)
{
    const struct lab_options options = {.nodes_count = nodes_count, .seed = 1, .is_cluster = true};
    bool is_first = shard_lab.count == 0;
    struct lab *site = shard_lab_add(&options, is_first ? NULL : shard_lab_leader(0));
    for (uint32_t ms = 0;
         !is_first && shard_lab_state(site->options.site)->standing != SHARD_MEMBER; ms += 10) {
        CU_ASSERT_FATAL(ms < PATIENCE_MS);
        shard_lab_run(10);
    }
    return site;
}

void shard_lab_open(uint32_t shards_count, uint32_t nodes_count)
{
    shard_lab = (struct lab_shards){.count = 0};
    memset(own_clients, 0, sizeof(own_clients));
    for (uint32_t i = 0; i < shards_count; i++) {
        (void)shard_lab_grow(nodes_count);
    }
    if (shards_count > 1) {
        (void)shard_lab_settle();
    }
}

void shard_lab_close(void)
{
    CU_ASSERT_EQUAL(lab_shards_failures(&shard_lab), 0);
    for (uint32_t i = 0; i < shard_lab.count; i++) {
        lab_client_deinit(&own_clients[i]);
        lab_close(shard_lab.labs[i]);
    }
    while (shard_lab.count > 0) {
        mem_free(shard_lab.labs[--shard_lab.count]);
    }
}

void shard_lab_run(uint64_t ms)
{
    lab_run_for(shard_lab.labs[0], ms);
}

struct lab_node *shard_lab_leader(uint32_t site)
{
    struct lab_node *leader = lab_leader(shard_lab.labs[site]);
    leader = leader != NULL ? leader : lab_run_to_leader(shard_lab.labs[site], PATIENCE_MS);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    return leader;
}

const struct shard_state *shard_lab_state(uint32_t site)
{
    return shards_state(shard_lab_leader(site)->replica);
}

/* ---- Clients ---- */

struct lab_client *shard_lab_client(uint32_t site)
{
    struct lab_client *client = &own_clients[site];
    if (client->session == NULL) {
        lab_client_deinit(client);
        lab_client_open(client, shard_lab_leader(site), NULL);
    }
    return client;
}

const char *shard_lab_ask_by(struct lab_client *client, const char *words)
{
    uint32_t before = client->replies_count;
    lab_client_say(client, words);
    for (uint32_t ms = 0; client->replies_count == before && ms < PATIENCE_MS; ms++) {
        shard_lab_run(1);
    }
    return lab_client_hear(client, 0);
}

void shard_lab_expect_by(struct lab_client *client, const char *words, const char *begin)
{
    const char *reply = shard_lab_ask_by(client, words);
    if (!unit_begins(reply, begin)) {
        (void)fprintf(stderr, "%s on site %u\n  expected: %s\n  got: %s\n", words,
                      client->node->lab->options.site, begin, reply);
    }
    CU_ASSERT(unit_begins(reply, begin));
}

const char *shard_lab_ask(uint32_t site, const char *words)
{
    return shard_lab_ask_by(shard_lab_client(site), words);
}

void shard_lab_expect(uint32_t site, const char *words, const char *begin)
{
    shard_lab_expect_by(shard_lab_client(site), words, begin);
}

/* ---- Moves ---- */

uint64_t shard_lab_begin_move(const char *slots, uint32_t to)
{
    char words[128];
    struct lab_client client = {0};
    (void)snprintf(words, sizeof(words), "QUORUM MOVE-SLOTS %s %u", slots, to);
    lab_client_open(&client, shard_lab_leader(0), NULL);
    shard_lab_expect_by(&client, words, ":");
    lab_client_deinit(&client);
    return shards_catalog(shard_lab_leader(0)->replica)->last_move;
}

void shard_lab_run_to_phase(uint32_t site, enum move_phase phase)
{
    for (uint32_t ms = 0; shard_lab_state(site)->move.phase != phase; ms++) {
        CU_ASSERT_FATAL(ms < PATIENCE_MS);
        shard_lab_run(1);
    }
}

static bool has_settled(const struct lab_node *node, const struct shard_catalog *catalog)
{
    if (!lab_is_live(node) || lab_is_isolated(node)) {
        return true;
    }
    const struct shard_state *state = shards_state(node->replica);
    return state->standing != SHARD_MEMBER ||
           !shard_id_equals(&state->cluster, &shard_lab_state(0)->cluster) ||
           (shards_catalog(node->replica)->version == catalog->version &&
            shard_catalog_move_of(catalog, state->number) == NULL &&
            slot_set_count(&state->purging) == 0);
}

enum move_outcome shard_lab_settle(void)
{
    for (uint32_t ms = 0;; ms += 20) {
        CU_ASSERT_FATAL(ms < 3 * PATIENCE_MS);
        shard_lab_run(20);
        const struct shard_catalog *catalog = shards_catalog(shard_lab_leader(0)->replica);
        bool is_settled = catalog != NULL;
        for (uint32_t i = 0; is_settled && i < shard_lab.count * LAB_NODES_MAX; i++) {
            is_settled =
                has_settled(&shard_lab.labs[i / LAB_NODES_MAX]->nodes[i % LAB_NODES_MAX], catalog);
        }
        if (is_settled) {
            return catalog->moves_count == 0 ? MOVE_DONE
                                             : catalog->moves[catalog->moves_count - 1].outcome;
        }
    }
}

enum move_outcome shard_lab_move(const char *slots, uint32_t to)
{
    (void)shard_lab_begin_move(slots, to);
    return shard_lab_settle();
}

static bool is_delivered(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    struct shard_step step;
    if (!shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_STEP) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(message.body);
    return shard_step_decode(&reader, &step) != RESULT_OK || (lost_steps >> step.type & 1) == 0;
}

void shard_lab_lose_steps(uint32_t types)
{
    lost_steps = types;
    shard_lab.filter = is_delivered;
}

static uint32_t lost_calls;

static bool lacks_lost_calls(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    struct call call;
    if (!shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_CALLS) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(message.body);
    call_header_get(&reader, &(struct call_header){.target = 0});
    while (bytes_left(&reader) > 0 && call_decode(bytes_get_slice(&reader), &call)) {
        if ((lost_calls >> call.kind & 1) != 0) {
            return false;
        }
    }
    return true;
}

void shard_lab_lose_calls(uint32_t kinds)
{
    lost_calls = kinds;
    shard_lab.filter = lacks_lost_calls;
}
