/* blocked_lab.c -- see blocked_lab.h. */
#include "unit/client/blocking/blocked_lab.h"

#include "client/blocking/blocked.h"
#include "client/executor_internal.h"

struct blocked_lab blocked_lab;

void blocked_lab_run(uint32_t shards_count, void (*test)(void))
{
    if (shards_count == 1) {
        shard_lab_open(0, 0);
        (void)shard_lab_add(&(struct lab_options){.nodes_count = 3, .seed = 1}, NULL);
        shard_lab_run(100);
    } else {
        forward_lab_open(3);
    }
    blocked_lab = (struct blocked_lab){.shards_count = shards_count,
                                       .leader = shard_lab_leader(0),
                                       .follower = lab_follower(shard_lab.labs[0])};
    lab_client_open(WRITER, shard_lab_leader(shards_count - 1), NULL);
    for (uint32_t i = 0; i < WAITERS; i++) {
        blocked_lab_connect(i, FOLLOWER);
    }
    test();
    lab_client_deinit(WRITER);
    for (uint32_t i = 0; i < WAITERS; i++) {
        lab_client_deinit(WAITER(i));
    }
    shard_lab_close();
}

void hears_within(struct lab_client *client, const char *pattern, uint64_t ms)
{
    struct buf heard = {0};
    for (uint64_t passed = 0;; passed++) {
        for (const char *at = lab_client_hear(client, passed > 0); *at != '\0'; at++) {
            if (*at != '\r') {
                buf_append_byte(&heard, (uint8_t)(*at == '\n' ? '|' : *at));
            }
        }
        buf_append_byte(&heard, 0);
        const char *text = (const char *)buf_slice(&heard).bytes;
        if (passed == ms || (*text != '\0' && unit_text_matches(text, pattern))) {
            EXPECT_TEXT(text, pattern);
            break;
        }
        buf_truncate(&heard, buf_size(&heard) - 1);
    }
    buf_deinit(&heard);
}

void hears(struct lab_client *client, const char *pattern)
{
    hears_within(client, pattern, 100);
}

void asks(struct lab_client *client, const char *commands, const char *pattern)
{
    (void)forward_lab_say(client, commands);
    hears(client, pattern);
}

void blocked_lab_connect(uint32_t waiter, struct lab_node *node)
{
    lab_client_reopen(WAITER(waiter), node, NULL);
}

void blocked_lab_slow_down(void)
{
    for (uint32_t i = 0; i < shard_lab.count; i++) {
        struct lab *site = shard_lab.labs[i];
        site->network.delay_ms_min = site->network.delay_ms_max = 5;
        site->inbound.delay_ms_min = site->inbound.delay_ms_max = 5;
    }
}

uint32_t blocked_lab_tries(void)
{
    return executor_of(FOLLOWER->replica)->blocked->tries;
}

void blocked_lab_delay_try(const char *command, const char *meanwhile, uint64_t ms)
{
    struct lab *site = WRITER->node->lab;
    if (blocked_lab.shards_count == 1) {
        lab_network_clog(&site->network, FOLLOWER->number, LEADER->number, site->now_ms + ms);
    } else {
        lab_network_clog(&site->inbound, 0, WRITER->node->number, site->now_ms + ms);
    }
    lab_client_say(WRITER, command);
    for (uint64_t passed = 0; blocked_lab_tries() == 0; passed++) {
        CU_ASSERT_FATAL(passed < ms);
        shard_lab_run(1);
    }
    (void)forward_lab_say(WRITER, meanwhile);
}
