/* test_shard_definitions.c -- users, functions, scripts and options are the same on all shards. */
#include <stdio.h>

#include "base/level.h"
#include "command/acl/acl_users.h"
#include "command/admin/cluster_options.h"
#include "command/scripting/script_store.h"
#include "lib/set_option.h"
#include "lib/unit_text.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"

#define OK "+OK\r\n"
/* The lab splits commands at spaces, and Lua also accepts tabs. */
#define SCRIPT "return\t1"
#define DIGEST(text) digest_of(SLICE_LITERAL(text))

static const char *digest_of(struct slice text)
{
    static char digest[SCRIPT_DIGEST_BYTES + 1];
    script_digest(text, digest);
    return digest;
}

static bool has_script(uint32_t site, const char *digest)
{
    struct slice text;
    return script_store_find(replica_keyspace(shard_lab_leader(site)->replica),
                             slice_of_string(digest), &text);
}

static const struct acl_user *find_user(uint32_t site, const char *name)
{
    return acl_users_find(replica_users(shard_lab_leader(site)->replica), slice_of_string(name));
}

static void expect_sent(uint32_t site, const struct slice *words, uint32_t count, const char *begin)
{
    struct lab_client *client = shard_lab_client(site);
    uint32_t before = client->replies_count;
    lab_client_send(client, words, count);
    for (uint32_t ms = 0; client->replies_count == before && ms < 20000; ms++) {
        shard_lab_run(1);
    }
    CU_ASSERT(unit_begins(lab_client_hear(client, 0), begin));
}

/* The library "lib", with one function that returns a number. */
static void load_library(uint32_t site, const char *function, int number, const char *begin)
{
    char code[128];
    (void)snprintf(code, sizeof(code),
                   "#!lua name=lib\nredis.register_function('%s', function() return %d end)",
                   function, number < 0 ? -number : number);
    struct slice words[] = {SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("LOAD"),
                            SLICE_LITERAL("REPLACE"), slice_of_string(code)};
    bool replaces = number < 0;
    words[2] = replaces ? words[2] : words[3];
    expect_sent(site, words, replaces ? 4 : 3, begin);
}

static void await_version(uint32_t site)
{
    for (uint32_t ms = 0; shard_lab_state(site)->definitions != shard_lab_state(0)->definitions;
         ms++) {
        CU_ASSERT_FATAL(ms < 30000);
        shard_lab_run(1);
    }
}

static void open_shards(uint32_t shards_count, uint32_t nodes_count)
{
    shard_lab_open(shards_count, nodes_count);
    for (uint32_t site = 1; site < shards_count; site++) {
        await_version(site);
    }
}

/* Shard 0 stays at the level of version 0.3.0, so cluster clients' changes go by DEFINE. */
static void open_old_shards(uint32_t shards_count, uint32_t nodes_count)
{
    shard_lab_open(0, 0);
    const struct lab_options old = {
        .nodes_count = nodes_count, .seed = 1, .is_cluster = true, .outdated = 1};
    struct lab_node *node = &shard_lab_add(&old, NULL)->nodes[0];
    node->level = LEVEL_SHARDS;
    lab_crash(node);
    lab_start(node);
    for (uint32_t site = 1; site < shards_count; site++) {
        (void)shard_lab_grow(nodes_count);
        await_version(site);
    }
}

static void cut(uint32_t a, uint32_t b, bool is_cut)
{
    lab_shards_cut(shard_lab.labs[a], shard_lab.labs[b], is_cut);
    lab_shards_cut(shard_lab.labs[b], shard_lab.labs[a], is_cut);
}

static uint32_t lost_types;

static bool is_delivered(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    return !shard_message_decode(bytes, &message) || (lost_types >> message.type & 1) == 0;
}

static void lose_messages(uint32_t types)
{
    lost_types = types;
    shard_lab.filter = is_delivered;
}

/* ---- A new shard ---- */

UNIT_TEST(shard_definitions, a_new_shard_receives_everything)
{
    shard_lab_open(1, 1);
    shard_lab_expect(0, "ACL SETUSER ann on >pw +@all ~*", OK);
    shard_lab_expect(0, "QUORUM SET hash-max-listpack-entries 7", OK);
    shard_lab_expect(0, "QUORUM PAUSE-EXPIRY 100000", ":0");
    shard_lab_expect(0, "SCRIPT LOAD " SCRIPT, "$40");
    shard_lab_expect(0, "EVAL return\t2 0", ":2");
    load_library(0, "f", 5, "$3\r\nlib");
    load_library(0, "f", 5, "-ERR Library 'lib' already exists"); /* as ever without shards */
    CU_ASSERT_EQUAL(shard_lab_state(0)->definitions, 0);
    (void)shard_lab_grow(3);
    await_version(1);
    CU_ASSERT(shard_lab_state(1)->definitions > 0);
    shard_lab_expect(1, "AUTH ann pw", OK);
    shard_lab_expect(1, "FCALL f 0", ":5");
    CU_ASSERT(has_script(1, DIGEST(SCRIPT)));
    CU_ASSERT(!has_script(1, DIGEST("return\t2")));
    const struct cluster_options *options = replica_cluster_options(shard_lab_leader(1)->replica);
    CU_ASSERT_EQUAL(options->limits.hash_fields_max, 7);
    CU_ASSERT_EQUAL(options->paused_until_ms, 0);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, a_new_shard_loses_its_own_definitions_and_their_clients)
{
    shard_lab_open(1, 1);
    shard_lab_expect(0, "ACL SETUSER default >secret", OK);
    shard_lab_expect(0, "ACL SETUSER ann on >pw +@all ~*", OK);
    struct lab *site = shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, NULL);
    shard_lab_expect(1, "ACL SETUSER bob on >own +@all", OK);
    shard_lab_expect(1, "ACL SETUSER ann on >own +@all", OK);
    shard_lab_expect(1, "QUORUM SET hash-max-listpack-entries 7", OK);
    shard_lab_expect(1, "SCRIPT LOAD " SCRIPT, "$40");
    load_library(1, "f", 5, "$3");
    lab_crash(&site->nodes[0]);
    lab_address(shard_lab.labs[0], 0, LAB_RAFT_PORT, site->options.shard_of);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    lab_start(&site->nodes[0]);
    struct lab_client ann = {0};
    struct lab_client stranger = {0};
    lab_client_open(&ann, shard_lab_leader(1), NULL);
    lab_client_open(&stranger, shard_lab_leader(1), NULL);
    shard_lab_expect_by(&ann, "AUTH ann own", OK);
    shard_lab_expect_by(&ann, "ACL SETUSER eve on nopass +@all", "-CLUSTERDOWN this new shard");
    CU_ASSERT_EQUAL(shard_lab_state(1)->standing, SHARD_MEMBER);
    lab_client_say(&ann, "ACL SETUSER eve on nopass +@all");
    lab_client_say(&stranger, "ACL SETUSER eve on nopass +@all");
    shard_lab_lose_steps(0);
    await_version(1);
    shard_lab_run(1000);
    CU_ASSERT(ann.session == NULL && stranger.session == NULL);
    CU_ASSERT(find_user(0, "eve") == NULL && find_user(1, "bob") == NULL);
    shard_lab_expect(1, "PING", "-NOAUTH");
    shard_lab_expect(1, "AUTH ann own", "-WRONGPASS");
    shard_lab_expect(1, "AUTH secret", OK);
    shard_lab_expect(1, "FUNCTION LIST", "*0");
    CU_ASSERT(!has_script(1, DIGEST(SCRIPT)));
    CU_ASSERT(replica_cluster_options(shard_lab_leader(1)->replica)->limits.hash_fields_max != 7);
    lab_client_deinit(&ann);
    lab_client_deinit(&stranger);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, first_users_of_another_shard_are_dropped)
{
    open_shards(2, 1);
    struct replica *replica = shard_lab_leader(1)->replica;
    uint64_t index = replica_applied_index(replica);
    replica_propose_users(replica, SLICE_LITERAL("user bob on nopass +@all\n"));
    shard_lab_run(500);
    CU_ASSERT(find_user(1, "bob") == NULL && !replica_users(replica)->are_awaited);
    CU_ASSERT(replica_applied_index(replica) < index + 3);
    shard_lab_close();
}

/* ---- Changes ---- */

UNIT_TEST(shard_definitions, all_shards_have_a_change_when_it_is_answered)
{
    open_shards(3, 3);
    for (uint32_t from = 0; from < 3; from++) {
        uint32_t other = from == 2 ? 1 : 2;
        struct lab_client client = {0};
        lab_client_open(&client, lab_follower(shard_lab.labs[from]), NULL);
        shard_lab_expect_by(&client, "ACL SETUSER ann on >pw +get", OK);
        CU_ASSERT(find_user(other, "ann") != NULL);
        CU_ASSERT(acl_users_find(replica_users(client.node->replica), SLICE_LITERAL("ann")) !=
                  NULL);
        shard_lab_expect_by(&client, "ACL SETUSER ann wrong", "-ERR Error in ACL SETUSER");
        shard_lab_expect_by(&client, "ACL DELUSER ann nobody", ":1");
        CU_ASSERT(find_user(other, "ann") == NULL);
        shard_lab_expect_by(&client, "SCRIPT LOAD " SCRIPT, "$40");
        CU_ASSERT(has_script(other, DIGEST(SCRIPT)));
        shard_lab_expect(other, "EVAL return\t2 0", ":2");
        shard_lab_expect_by(&client, "SCRIPT FLUSH", OK);
        CU_ASSERT(!has_script(other, DIGEST(SCRIPT)) && !has_script(other, DIGEST("return\t2")));
        load_library(from, "f", 1, "$3\r\nlib");
        shard_lab_expect(other, "FCALL f 0", ":1");
        load_library(from, "g", -2, "$3\r\nlib");
        shard_lab_expect(other, "FCALL f 0", "-ERR Function not found");
        shard_lab_expect(other, "FCALL g 0", ":2");
        shard_lab_expect_by(&client, "FUNCTION FLUSH", OK);
        shard_lab_expect(other, "FCALL g 0", "-ERR Function not found");
        lab_client_deinit(&client);
    }
    shard_lab_expect(1, "QUORUM SET hash-max-listpack-entries 9", OK);
    CU_ASSERT_EQUAL(replica_cluster_options(shard_lab_leader(2)->replica)->limits.hash_fields_max,
                    9);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, a_pipeline_keeps_its_order)
{
    open_shards(2, 1);
    struct lab_client *client = shard_lab_client(1);
    lab_client_say(client, "EVAL " SCRIPT " 0");
    lab_client_say(client, "ACL SETUSER ann");
    lab_client_say(client, "CLIENT REPLY SKIP");
    lab_client_say(client, "ACL SETUSER bob");
    lab_client_say(client, "ACL DELUSER ann bob");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 2000), ":1\r\n" OK ":2\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_definitions, a_plain_client_gets_the_replies_of_one_server)
{
    forward_lab_open(1);
    for (uint32_t site = 0; site < 3; site++) {
        uint32_t next = (site + 1) % 3;
        load_library(site, "f", 1, "$3\r\nlib");
        load_library(next, "f", 1, "-ERR Library 'lib' already exists");
        shard_lab_expect(site, "FUNCTION DELETE lib", OK);
        shard_lab_expect(next, "FUNCTION DELETE lib", "-ERR Library not found");
        forward_lab_expect(shard_lab_client(site), "MULTI;ACL SETUSER ann >old;INCR a;EXEC",
                           site == 0   ? "+OK +QUEUED +QUEUED *2 +OK :1"
                           : site == 1 ? "+OK +QUEUED +QUEUED *2 +OK :2"
                                       : "+OK +QUEUED +QUEUED *2 +OK :3");
        shard_lab_expect(site, "ACL SETUSER ann <old", OK);
        shard_lab_expect(next, "ACL SETUSER ann <old", "-ERR");
    }
    forward_lab_close();
}

UNIT_TEST(shard_definitions, transactions_and_numbered_changes_wait_for_all_shards)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(1);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    (void)forward_lab_say(client, "MULTI;ACL SETUSER ann;EXEC");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 500), OK "+QUEUED\r\n");
    shard_lab_lose_steps(0);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 1000), "*1\r\n" OK);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    shard_lab_expect(1, "CLIENT SESSION me", ":1");
    shard_lab_expect(1, "ACL DELUSER ann", "-UNKNOWN shard 0 has made the change");
    shard_lab_lose_steps(0);
    forward_lab_expect(client, "CLIENT SESSION me 1;ACL DELUSER ann", ":1 :1");
    CU_ASSERT(find_user(2, "ann") == NULL);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, shard_0_refuses_a_node_that_does_not_know_its_password)
{
    for (uint32_t is_old = 0; is_old < 2; is_old++) {
        (is_old ? open_old_shards : open_shards)(2, 1);
        shard_lab_expect(1, "PING", "+PONG");
        lose_messages(1u << SHARD_MESSAGE_STATUS | 1u << SHARD_MESSAGE_STEP);
        lab_begin_turn(shard_lab_leader(0));
        SET_OPTION(shard_lab_leader(0)->replica, password, SLICE_LITERAL("pw"));
        shard_lab_run(1000);
        shard_lab_expect(1, "ACL SETUSER eve", "-ERR shard 0 has requirepass");
        shard_lab_close();
    }
}

static void send_to_every_shard(void)
{
    shard_lab_expect(0, "ACL SETUSER ann >old", OK);
    for (uint32_t site = 0; site < 3; site++) {
        shard_lab_expect(site, "ACL SETUSER ann <old (+get)", OK);
    }
    CU_ASSERT_EQUAL(find_user(1, "ann")->selectors_count, 2);
    shard_lab_expect(1, "ACL SETUSER ann <old (+get)", "-ERR");
    for (uint32_t site = 0; site < 3; site++) {
        load_library(site, "f", 1, "$3\r\nlib");
    }
    load_library(1, "f", 2, "-ERR Library 'lib' already exists");
    for (uint32_t site = 0; site < 3; site++) {
        shard_lab_expect(site, "FUNCTION DELETE lib", OK);
    }
    shard_lab_expect(2, "FUNCTION DELETE lib", "-ERR Library not found");
    shard_lab_expect(1, "QUORUM SET hash-max-listpack-entries 9", OK);
    CU_ASSERT_EQUAL(replica_cluster_options(shard_lab_leader(0)->replica)->limits.hash_fields_max,
                    9);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, a_cluster_client_may_send_a_command_to_every_shard_in_turn)
{
    open_shards(3, 1);
    lose_messages(1u << SHARD_MESSAGE_DEFINE);
    send_to_every_shard();
    open_old_shards(3, 1);
    send_to_every_shard();
}

UNIT_TEST(shard_definitions, only_clients_of_a_deleted_user_are_closed)
{
    open_shards(2, 1);
    struct lab_client ann = {0};
    shard_lab_expect(0, "ACL SETUSER ann on >pw +@all", OK);
    lab_client_open(&ann, shard_lab_leader(1), NULL);
    shard_lab_expect_by(&ann, "AUTH ann pw", OK);
    shard_lab_expect(0, "ACL SETUSER ann ~x", OK);
    shard_lab_expect_by(&ann, "PING", "+PONG");
    shard_lab_expect(0, "MULTI", OK); /* the other shard never sees the user absent */
    shard_lab_expect(0, "ACL DELUSER ann", "+QUEUED");
    shard_lab_expect(0, "ACL SETUSER ann on >pw +@all", "+QUEUED");
    shard_lab_expect(0, "EXEC", "*2\r\n:1\r\n" OK);
    shard_lab_run(500);
    CU_ASSERT(ann.session == NULL);
    shard_lab_expect(1, "AUTH ann pw", OK);
    lab_client_deinit(&ann);
    struct lab_client *client = shard_lab_client(1);
    shard_lab_expect_by(client, "ACL DELUSER ann", ":1");
    shard_lab_run(100);
    CU_ASSERT(client->session == NULL);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, shard_0_checks_the_permissions_again)
{
    open_shards(2, 1);
    shard_lab_expect(0, "ACL SETUSER ann on >pw +@all", OK);
    shard_lab_expect(1, "AUTH ann pw", OK);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    shard_lab_expect(0, "ACL SETUSER ann -acl",
                     "-UNKNOWN shard 0 has made the change, but shard 1");
    shard_lab_expect(1, "ACL SETUSER eve", "-NOPERM");
    CU_ASSERT(find_user(0, "eve") == NULL);
    shard_lab_close();
}

UNIT_TEST(shard_definitions, the_log_of_another_shard_refuses_changes)
{
    open_shards(2, 1);
    shard_lab_expect(1, "MULTI", OK);
    shard_lab_expect(1, "ACL SETUSER ann", "-ERR shard 0 keeps");
    shard_lab_expect(1, "EXEC", "-EXECABORT");
    const struct slice words[] = {SLICE_LITERAL("ACL"), SLICE_LITERAL("SETUSER"),
                                  SLICE_LITERAL("ann")};
    struct lab_node *node = shard_lab_leader(1);
    lab_begin_turn(node);
    uint64_t batch = replica_write_watched(node->replica, 0, words, 3);
    shard_lab_run(100);
    CU_ASSERT_EQUAL(replica_write_outcome(node->replica, batch), BATCH_APPLIED);
    CU_ASSERT(find_user(1, "ann") == NULL);
    shard_lab_close();
}

/* ---- Faults ---- */

UNIT_TEST(shard_definitions, scripts_load_while_shard_0_is_away)
{
    open_shards(3, 1);
    cut(0, 1, true);
    shard_lab_expect(1, "SCRIPT LOAD " SCRIPT, "$40");
    CU_ASSERT(has_script(1, DIGEST(SCRIPT)));
    shard_lab_expect(1, "MULTI", OK);
    shard_lab_expect(1, "SCRIPT LOAD return\t2", "+QUEUED");
    shard_lab_expect(1, "EXEC", "*1\r\n$40");
    shard_lab_expect(1, "ACL SETUSER ann", "-CLUSTERDOWN shard 0 has no leader");
    shard_lab_expect(2, "SCRIPT LOAD return\t3", "$40");
    cut(0, 1, false);
    shard_lab_run(15000);
    for (uint32_t site = 0; site < 3; site++) {
        CU_ASSERT(has_script(site, DIGEST(SCRIPT)) && has_script(site, DIGEST("return\t2")));
        CU_ASSERT(has_script(site, DIGEST("return\t3")) && find_user(site, "ann") == NULL);
    }
    uint64_t index = replica_applied_index(shard_lab_leader(0)->replica);
    shard_lab_run(3000);
    CU_ASSERT(replica_applied_index(shard_lab_leader(0)->replica) < index + 3); /* no more offers */
    shard_lab_close();
}

static bool loses_replies(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    return acl_users_find(replica_users(from->replica), SLICE_LITERAL("ann")) != NULL ||
           is_delivered(from, to, bytes);
}

UNIT_TEST(shard_definitions, a_new_leader_gives_the_first_reply)
{
    open_old_shards(2, 3);
    shard_lab_expect(1, "ACL SETUSER ann", OK);
    lose_messages(1u << SHARD_MESSAGE_DEFINED);
    shard_lab.filter = loses_replies;
    lab_client_say(shard_lab_client(1), "ACL DELUSER ann");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 500), "");
    CU_ASSERT(find_user(0, "ann") == NULL);
    lab_crash(shard_lab_leader(0));
    (void)shard_lab_leader(0);
    shard_lab_run(500);
    lose_messages(0);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 3000), ":1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_definitions, lost_and_repeated_messages_change_nothing)
{
    open_shards(3, 3);
    for (uint32_t site = 0; site < 3; site++) {
        struct lab_network *network = &shard_lab.labs[site]->inbound;
        network->drop_per_mille = 100;
        network->repeat_per_mille = 500;
        network->reorders = true;
    }
    for (uint32_t i = 0; i < 30; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "ACL SETUSER ann (~%u)", i);
        const char *reply = shard_lab_ask(i % 3, words);
        CU_ASSERT(unit_begins(reply, OK) || unit_begins(reply, "-UNKNOWN shard 0 has made"));
    }
    shard_lab_run(5000);
    for (uint32_t site = 0; site < 3; site++) {
        CU_ASSERT_EQUAL(find_user(site, "ann")->selectors_count, 31);
    }
    shard_lab_close();
}

static struct buf late_call;

static bool records_call(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    if (!is_delivered(from, to, bytes) && bytes.size > buf_size(&late_call)) {
        buf_clear(&late_call);
        buf_append_slice(&late_call, bytes);
    }
    return true;
}

UNIT_TEST(shard_definitions, a_duplicate_does_not_run_after_its_answer_is_forgotten)
{
    open_old_shards(2, 1);
    lose_messages(1u << SHARD_MESSAGE_DEFINE);
    shard_lab.filter = records_call;
    shard_lab_expect(1, "ACL SETUSER ann", OK);
    lose_messages(0);
    for (uint32_t i = 0; i < 1025; i++) {
        shard_lab_expect(1, "ACL DELUSER ann", ":");
    }
    lab_begin_turn(shard_lab_leader(0));
    replica_on_shard_message(shard_lab_leader(0)->replica, buf_slice(&late_call));
    shard_lab_run(500);
    CU_ASSERT(find_user(0, "ann") == NULL);
    buf_deinit(&late_call);
    shard_lab_close();
}

/* Loads a script of 300 kB in a transaction, which does not wait for other shards. */
static const char *load_long_script(char letter)
{
    static char text[300 * 1000];
    memset(text, letter, sizeof(text));
    text[0] = text[1] = '-';
    const struct slice words[] = {SLICE_LITERAL("SCRIPT"), SLICE_LITERAL("LOAD"),
                                  slice_of(text, sizeof(text))};
    shard_lab_expect(0, "MULTI", OK);
    expect_sent(0, words, 3, "+QUEUED");
    shard_lab_expect(0, "EXEC", "*1\r\n$40");
    return digest_of(words[2]);
}

static bool stops_when_staged(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)bytes;
    return to->replica == NULL || shards_state(to->replica)->definitions_staged == 0;
}

static void restart_from_snapshot(uint32_t site)
{
    struct lab_node *node = shard_lab_leader(site);
    shard_lab_expect(site, "SAVE", OK);
    lab_crash(node);
    lab_start(node);
    (void)shard_lab_leader(site);
}

UNIT_TEST(shard_definitions, a_shard_that_was_down_catches_up_in_one_entry)
{
    char flushed[SCRIPT_DIGEST_BYTES + 1];
    open_shards(2, 1);
    shard_lab_expect(0, "ACL SETUSER gone", OK);
    lab_crash(shard_lab_leader(1));
    shard_lab_expect(0, "ACL SETUSER early", "-UNKNOWN shard 0 has made the change, but shard 1");
    shard_lab_expect(0, "ACL SETUSER brief", "-UNKNOWN");
    memcpy(flushed, load_long_script('a'), sizeof(flushed));
    for (const char *letter = "bcde"; *letter != '\0'; letter++) {
        (void)load_long_script(*letter);
    }
    shard_lab.filter = stops_when_staged;
    lab_start(&shard_lab.labs[1]->nodes[0]);
    for (uint32_t ms = 0; shard_lab_state(1)->definitions_staged == 0; ms++) {
        CU_ASSERT_FATAL(ms < 20000);
        shard_lab_run(1);
    }
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    CU_ASSERT(find_user(1, "early") == NULL && find_user(1, "gone") != NULL);
    shard_lab_expect(0, "ACL DELUSER gone brief", "-UNKNOWN");
    shard_lab_expect(0, "SCRIPT FLUSH", "-UNKNOWN");
    const char *kept = load_long_script('z');
    restart_from_snapshot(0);
    restart_from_snapshot(1);
    shard_lab_lose_steps(0);
    await_version(1);
    CU_ASSERT(find_user(1, "early") != NULL);
    CU_ASSERT(find_user(1, "gone") == NULL && find_user(1, "brief") == NULL);
    CU_ASSERT(has_script(1, kept) && !has_script(1, flushed));
    shard_lab_close();
}

/* After four seconds without an answer, shard 0 repeats a copy only every two seconds. */
UNIT_TEST(shard_definitions, a_new_change_does_not_wait_for_the_backoff_of_an_earlier_one)
{
    open_shards(2, 1);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    shard_lab_expect(0, "ACL SETUSER first", "-UNKNOWN");
    shard_lab_run(1200);
    shard_lab_lose_steps(0);
    EXPECT_TEXT(lab_client_ask(shard_lab_client(0), "ACL SETUSER second", 500), OK);
    CU_ASSERT_PTR_NOT_NULL(find_user(1, "first"));
    shard_lab_close();
}
