/* forward_lab.c -- see forward_lab.h. */
#include "unit/client/forward/forward_lab.h"

#include <stdio.h>

#include "lib/unit.h"

enum { PATIENCE_MS = 20000, NO_SITE = LAB_SITES_MAX };

static struct {
    uint32_t calling_site;
    uint32_t lost_kinds;
    uint32_t deaf_site;
    uint32_t counts[CALL_KINDS];
} faults;

static bool is_delivered(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    struct call_header header;
    if (!shard_message_decode(bytes, &message) ||
        (message.type != SHARD_MESSAGE_CALLS && message.type != SHARD_MESSAGE_ANSWERS)) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(message.body);
    call_header_get(&reader, &header);
    if (message.type == SHARD_MESSAGE_ANSWERS) {
        return bytes_left(&reader) == 0 || to->lab->options.site != faults.deaf_site;
    }
    uint32_t kinds = 0;
    for (struct call call;
         bytes_left(&reader) > 0 && call_decode(bytes_get_slice(&reader), &call);) {
        kinds |= 1u << call.kind;
        faults.counts[call.kind]++;
    }
    return from->lab->options.site != faults.calling_site || (kinds & faults.lost_kinds) == 0;
}

void forward_lab_heal(void)
{
    memset(&faults, 0, sizeof(faults));
    faults.deaf_site = NO_SITE;
}

/* A node's first call to a shard waits for a read, which tests should neither count nor lose. */
static void send_first_reads(struct lab *lab)
{
    for (uint32_t i = 0; i < lab->nodes_count * shard_lab.count; i++) {
        struct lab_node *node = &lab->nodes[i / shard_lab.count];
        lab_begin_turn(node);
        calls_send_unheard(node->replica, i % shard_lab.count, &(struct call){.kind = CALL_READ},
                           false);
    }
    shard_lab_run(20);
}

static void open_sites(uint32_t nodes_count, uint32_t level)
{
    const struct lab_options options = {
        .nodes_count = nodes_count, .seed = 1, .outdated = level < LEVEL_LATEST};
    shard_lab_open(0, 0);
    for (uint32_t site = 0; site < 3; site++) {
        struct lab *lab = shard_lab_add(&options, site == 0 ? NULL : shard_lab_leader(0));
        if (options.outdated != 0) {
            lab->nodes[0].level = level;
            lab_crash(&lab->nodes[0]);
            lab_start(&lab->nodes[0]);
        }
        for (uint32_t ms = 0; site > 0 && shard_lab_state(site)->standing != SHARD_MEMBER;
             ms += 10) {
            CU_ASSERT_FATAL(ms < PATIENCE_MS);
            shard_lab_run(10);
        }
    }
    (void)shard_lab_settle();
    CU_ASSERT_EQUAL(shard_lab_move("5461-10922", 1), MOVE_DONE);
    CU_ASSERT_EQUAL(shard_lab_move("10923-16383", 2), MOVE_DONE);
    for (uint32_t site = 0; site < 3; site++) {
        send_first_reads(shard_lab.labs[site]);
    }
    forward_lab_heal();
    shard_lab.filter = is_delivered;
}

void forward_lab_open(uint32_t nodes_count)
{
    open_sites(nodes_count, LEVEL_LATEST);
}

void forward_lab_open_at(uint32_t level)
{
    open_sites(1, level);
}

void forward_lab_lose_calls(uint32_t site, uint32_t kinds)
{
    faults.calling_site = site;
    faults.lost_kinds = kinds;
}

void forward_lab_lose_answers(uint32_t site)
{
    faults.deaf_site = site;
}

uint32_t forward_lab_count(enum call_kind kind)
{
    return faults.counts[kind];
}

struct call_figures forward_lab_figures(void)
{
    struct call_figures sum = {.locks = 0};
    for (uint32_t site = 0; site < shard_lab.count; site++) {
        const struct lab_node *leader = lab_leader(shard_lab.labs[site]);
        struct call_figures one = {.locks = 0};
        if (leader != NULL) {
            calls_get_figures(leader->replica, &one);
        }
        sum.locks += one.locks;
        sum.queued_locks += one.queued_locks;
        sum.decisions += one.decisions;
        sum.recovered += one.recovered;
    }
    return sum;
}

void forward_lab_run_to_lock(uint32_t site)
{
    for (uint32_t ms = 0; !calls_is_locked(shard_lab_leader(site)->replica, slice_of(NULL, 0));
         ms++) {
        CU_ASSERT_FATAL(ms < PATIENCE_MS);
        shard_lab_run(1);
    }
}

void forward_lab_expect_idle(void)
{
    struct call_figures figures = forward_lab_figures();
    for (uint32_t ms = 0; ms < 3000 && figures.locks + figures.queued_locks + figures.decisions > 0;
         ms += 10) {
        shard_lab_run(10);
        figures = forward_lab_figures();
    }
    CU_ASSERT_EQUAL(figures.locks + figures.queued_locks + figures.decisions, 0);
}

struct lab_client *forward_lab_exclusive_client(uint32_t site)
{
    shard_lab_expect(site, "CLIENT SESSION exclusive", ":1");
    forward_lab_heal();
    return shard_lab_client(site);
}

uint32_t forward_lab_say(struct lab_client *client, const char *commands)
{
    uint32_t count = 0;
    for (const char *at = commands; *at != '\0'; count++) {
        char command[512];
        size_t size = strcspn(at, ";");
        (void)snprintf(command, sizeof(command), "%.*s", (int)size, at);
        lab_client_say(client, command);
        at += size + (at[size] == ';');
    }
    return count;
}

const char *forward_lab_ask(struct lab_client *client, const char *commands)
{
    uint32_t count = client->replies_count;
    count += forward_lab_say(client, commands);
    for (uint32_t ms = 0; client->replies_count < count && ms < PATIENCE_MS; ms++) {
        shard_lab_run(1);
    }
    return lab_client_hear(client, 0);
}

void forward_lab_expect(struct lab_client *client, const char *commands, const char *replies)
{
    struct buf heard = {0};
    for (const char *at = forward_lab_ask(client, commands); *at != '\0'; at++) {
        if (*at != '\r' && (*at != '\n' || at[1] != '\0')) {
            buf_append_byte(&heard, *at == '\n' ? ' ' : (uint8_t)*at);
        }
    }
    bool is_same = slice_equals(buf_slice(&heard), slice_of_string(replies));
    if (!is_same) {
        printf("\n%s\n  got      %.*s\n  expected %s\n", commands, (int)buf_size(&heard),
               (const char *)buf_slice(&heard).bytes, replies);
    }
    CU_ASSERT(is_same);
    buf_deinit(&heard);
}

void forward_lab_close(void)
{
    forward_lab_heal();
    forward_lab_expect_idle();
    for (uint32_t site = 0; site < shard_lab.count; site++) {
        if (lab_leader(shard_lab.labs[site]) != NULL) {
            lab_check_replay(shard_lab_leader(site));
        }
    }
    shard_lab_close();
}
