/* node_states.c -- see node_states.h. */
#include "unit/client/node_states.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"

static void connect_clients(void)
{
    memset(four.clients, 0, sizeof(four.clients));
    for (uint32_t i = 0; i < FOUR; i++) {
        lab_client_open(CLIENT(i), &four.lab.nodes[i % four.lab.nodes_count], NULL);
    }
}

void node_states_open_alone(void)
{
    lab_open(&four.lab, &(struct lab_options){.nodes_count = 1, .seed = 1});
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&four.lab, 3000));
    lab_run_for(&four.lab, 100);
    connect_clients();
}

static void open_with_leader(uint32_t number)
{
    if (four_open(1)->number != number) {
        node_states_say(2, "QUORUM TRANSFER node-%u", number + 1);
        EXPECT_LATER(2, 300, OK);
    }
}

void node_states_open_leading(void)
{
    open_with_leader(0);
}

void node_states_open_following(void)
{
    open_with_leader(1);
}

void node_states_open_new(void)
{
    lab_open(&four.lab, &(struct lab_options){.nodes_count = 3, .seed = 1});
    lab_isolate(HOME);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&four.lab, 3000));
    lab_run_for(&four.lab, 100);
    connect_clients();
}

void node_states_open_without_state(void)
{
    node_states_open_following();
    lab_crash(HOME);
    for (uint32_t i = 0; i < FOUR; i++) {
        lab_client_deinit(CLIENT(i));
    }
    HOME->is_state_missing = true;
    lab_isolate(HOME);
    lab_start(HOME);
    connect_clients();
}

struct replica_host *node_states_host(void)
{
    return &HOME->replica->host;
}

void node_states_limit_memory(void)
{
    enum { BYTES = 16 << 20 };
    const struct memory_measurement measurement = {PEER_MEMORY_CGROUP, BYTES, BYTES, BYTES};
    lab_begin_turn(HOME);
    memory_guard_measured(HOME->replica, &measurement);
    lab_run_for(&four.lab, 20);
}

void node_states_slow_down(void)
{
    for (uint32_t i = 0; i < four.lab.nodes_count; i++) {
        four.lab.nodes[i].replica->work->looks_max = 1;
    }
}

void node_states_use_http(uint32_t client)
{
    lab_client_deinit(CLIENT(client));
    lab_client_open_http(CLIENT(client), HOME);
}

uint64_t node_states_time_reply(uint32_t client, uint64_t ms_max)
{
    uint64_t ms = 0;
    lab_run_for(&four.lab, 0);
    for (; ms < ms_max && buf_size(&CLIENT(client)->replies) == 0; ms++) {
        lab_run_for(&four.lab, 1);
        lab_begin_turn(CLIENT(client)->node);
        lab_run_for(&four.lab, 0);
    }
    return ms;
}

void node_states_say(uint32_t client, const char *format, ...)
{
    char words[512];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(words, sizeof(words), format, values);
    va_end(values);
    lab_client_say(CLIENT(client), words);
}

long long node_states_number(const char *text, const char *label)
{
    const char *at = strstr(text, label);
    return at == NULL ? -1 : strtoll(at + strlen(label), NULL, 10);
}

uint32_t node_states_count(const char *text, const char *part)
{
    uint32_t count = 0;
    size_t size = strlen(part);
    for (; *text != '\0'; text++) {
        count += *text == *part && strncmp(text, part, size) == 0;
    }
    return count;
}

void node_states_send_keys(uint32_t client, const char *name, uint32_t count, uint32_t key_bytes)
{
    uint32_t step = strcmp(name, "MSET") == 0 ? 2 : 1;
    struct slice *words = mem_alloc((1 + (size_t)count * step) * sizeof(*words));
    char *text = mem_alloc((size_t)count * key_bytes + 1);
    words[0] = slice_of_string(name);
    for (uint32_t i = 0; i < count; i++) {
        char *key = text + (size_t)i * key_bytes;
        (void)snprintf(key, key_bytes + 1, "%0*u", (int)key_bytes, i);
        words[step + i * step] = SLICE_LITERAL("v");
        words[1 + i * step] = slice_of(key, key_bytes);
    }
    lab_client_send(CLIENT(client), words, 1 + count * step);
    mem_free(text);
    mem_free(words);
}
