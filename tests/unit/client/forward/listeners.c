/* listeners.c -- see listeners.h. */
#include "unit/client/forward/listeners.h"

#include <stdio.h>

#include "lib/unit.h"

struct lab_client listeners[LISTENERS];
static uint32_t lost_types;
static uint64_t sent_counts[SHARD_MESSAGE_TYPES];

static bool is_delivered(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    CU_ASSERT_FATAL(shard_message_decode(bytes, &message));
    sent_counts[message.type]++;
    return (lost_types >> message.type & 1) == 0;
}

void listeners_open_alone(uint32_t nodes_count)
{
    shard_lab_open(0, 0);
    lost_types = 0;
    memset(sent_counts, 0, sizeof(sent_counts));
    shard_lab.filter = is_delivered;
    struct lab *site =
        shard_lab_add(&(struct lab_options){.nodes_count = nodes_count, .seed = 1}, NULL);
    shard_lab_run(500);
    for (uint32_t i = 0; i < LISTENERS; i++) {
        lab_client_deinit(&listeners[i]); /* an earlier test may have closed it */
        lab_client_open(&listeners[i], nodes_count > 1 ? lab_follower(site) : lab_leader(site),
                        NULL);
    }
}

void listeners_add_shard(uint32_t nodes_count)
{
    (void)shard_lab_add(&(struct lab_options){.nodes_count = nodes_count, .seed = 1},
                        shard_lab_leader(0));
    for (uint32_t i = 0; shard_lab_state(1)->standing != SHARD_MEMBER; i++) {
        CU_ASSERT_FATAL(i < 2000);
        shard_lab_run(10);
    }
    (void)shard_lab_settle();
    /* A node that follows a shard only after that has slots empties the caches once more. */
    shard_lab_run(1500);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
}

void listeners_open(uint32_t nodes_count)
{
    listeners_open_alone(nodes_count);
    listeners_add_shard(nodes_count);
}

void listeners_expect_within(uint32_t listener, const char *text, uint64_t ms)
{
    struct buf heard = {0};
    for (const char *at = lab_client_hear(&listeners[listener], ms); *at != '\0'; at++) {
        if (*at != '\r') {
            buf_append_byte(&heard, (uint8_t)(*at == '\n' ? '|' : *at));
        }
    }
    buf_append_byte(&heard, 0);
    const char *got = (const char *)buf_slice(&heard).bytes;
    if (strcmp(got, text) != 0) {
        (void)fprintf(stderr, "listener %u\n  expected: %s\n  got: %s\n", listener, text, got);
    }
    CU_ASSERT_STRING_EQUAL(got, text);
    buf_deinit(&heard);
}

void listeners_expect(uint32_t listener, const char *text)
{
    listeners_expect_within(listener, text, 100);
}

void listeners_ask(uint32_t listener, const char *words, const char *text)
{
    lab_client_say(&listeners[listener], words);
    listeners_expect(listener, text);
}

void listeners_lose(uint32_t types)
{
    lost_types = types;
}

uint64_t listeners_count_sent(enum shard_message_type type)
{
    return sent_counts[type];
}
