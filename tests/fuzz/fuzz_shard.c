/* fuzz_shard.c -- forged messages and steps reach two shards in the middle of a move: the nodes go
 * on, and a replay of their logs gives the same state.
 *
 * The input is a series of parts: a byte for the site and the way, a byte for the size, and bytes.
 */
#include "fuzz/fuzz.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_client.h"
#include "sim/lab_shards.h"

/* Any other way is the body of a message from the other shard. Its type is the way, plus WAY_LOG if
 * the first byte has all bits of LATER_TYPES. */
enum { LATER_TYPES = 0xe0, WAY_LOG = 14, WAY_RAW = 15, PARTS_MAX = 8, RUN_MS = 30 };

static struct lab_shards shards;
static struct lab sites[2];

static bool is_no_chunk(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    return !shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_STEP ||
           (message.body.bytes[0] != STEP_DATA && message.body.bytes[0] != STEP_ACCEPT);
}

static void open_and_begin_move(void)
{
    const struct lab_options options = {.nodes_count = 1, .seed = 7};
    struct lab_client client = {0};
    shards = (struct lab_shards){.filter = is_no_chunk};
    lab_shards_open(&shards, &sites[0], &options, NULL);
    lab_shards_open(&shards, &sites[1], &options, &sites[0].nodes[0]);
    for (uint32_t i = 0; i < 1000 && shards_catalog(sites[1].nodes[0].replica) == NULL; i++) {
        lab_run_for(&sites[0], RUN_MS);
    }
    lab_client_open(&client, &sites[0].nodes[0], NULL);
    lab_client_say(&client, "RPUSH a 1 2 3");
    (void)lab_client_ask(&client, "QUORUM MOVE-SLOTS 8000-16383 1", 500);
    lab_client_deinit(&client);
    FUZZ_CHECK(shards_state(sites[1].nodes[0].replica)->move.phase == MOVE_IMPORTING);
}

static void deliver(uint8_t choice, struct slice bytes)
{
    const uint32_t site = choice >> 4 & 1;
    const uint32_t way = choice & 15;
    const uint32_t type = way + ((choice & LATER_TYPES) == LATER_TYPES ? WAY_LOG : 0);
    struct replica *receiver = sites[site].nodes[0].replica;
    struct replica *sender = sites[1 - site].nodes[0].replica;
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct shard_step step;
    lab_begin_turn(&sites[site].nodes[0]);
    if (way == WAY_RAW) {
        replica_on_shard_message(receiver, bytes);
    } else if (way != WAY_LOG && type < SHARD_MESSAGE_TYPES) {
        shard_send_begin(sender, (enum shard_message_type)type, site, bytes);
        struct slice message = fuzz_copy(buf_slice(&sender->shards->message));
        replica_on_shard_message(receiver, message);
        fuzz_free(message);
    } else if (way == WAY_LOG && shard_step_decode(&reader, &step) == RESULT_OK) {
        (void)shards_propose(receiver, &step);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size);
    fuzz_quiet();
    open_and_begin_move();
    for (uint32_t i = 0; i < PARTS_MAX && input.size > 0; i++) {
        uint8_t choice = fuzz_take_byte(&input);
        size_t part_size = fuzz_take_byte(&input);
        deliver(choice, fuzz_take(&input, part_size));
        lab_run_for(&sites[0], RUN_MS);
    }
    for (uint32_t site = 0; site < 2; site++) {
        struct lab_client client = {0};
        lab_client_open(&client, &sites[site].nodes[0], NULL);
        lab_client_say(&client, "QUORUM SHARDS");
        FUZZ_CHECK(lab_client_ask(&client, "GET b", RUN_MS)[0] == '*');
        lab_client_deinit(&client);
        lab_check_replay(&sites[site].nodes[0]);
    }
    FUZZ_CHECK(lab_shards_failures(&shards) == 0);
    lab_close(&sites[0]);
    lab_close(&sites[1]);
    return 0;
}
