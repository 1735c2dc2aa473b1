/* test_ctl_shards.c -- what quorumctl shards, status, top, doctor and members say of shards. */
#include "cli/cluster/ctl_shard_verdict.h"
#include "unit/cli/shard/fake_shards.h"

static void open_even(void)
{
    fake_open("0-5461", "5462-10922", "10923-16383");
}

static void freeze_a_move(void)
{
    fake.moves[0] = (struct ctl_move){.number = 1, .to = 1, .phase = "frozen"};
    slot_set_add_range(&fake.moves[0].slots, (struct slot_range){7, 9});
    fake.moves_count = 1;
}

UNIT_TEST(ctl_shards, lists_shards_and_running_moves)
{
    open_even();
    freeze_a_move();
    fake.shards[1].keys = 12;
    fake.shards[1].memory_bytes = 2048;
    fake.shards[1].operations = 34;
    fake_run("shards", CTL_OK,
             "SHARD  SLOTS  KEYS   MEMORY  LIMIT  OPS/S  NODES  LEADER  REDIS...\n"
             "    1   5461    12  2.0 KiB      -     34    1/1  n       127...ok      5462-10922\n"
             "...\nmove 1: slots 7-9 from shard 0 to shard 1: frozen\n",
             "");
    fake.shards[2].is_online = false;
    fake_run("shards --json", CTL_NO,
             "{\n  \"well\": false...\"slots\": \"5462-10922\"...\"keys\": 12...\"offline\"..."
             "\"leader\": null...\"phase\": \"frozen\"...\"outcome\": null...",
             "");
    fake_close();
}

UNIT_TEST(ctl_shards, an_older_version_is_one_shard_with_all_slots)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards shards;
    open_even();
    struct ctl_target target = {.host = "127.0.0.1", .port = fake.nodes[0].port};
    fake.nodes[0].replies[0] = (struct canned_reply){"QUORUM SHARDS", "-ERR unknown\r\n"};
    CU_ASSERT_FATAL(ctl_shards_read(&target, &shards, error));
    CU_ASSERT(shards.count == 1 && slot_set_count(&shards.shards[0].slots) == HASH_SLOTS);
    ctl_shards_release(&shards);
    fake_run("shards", CTL_NO, "", "...(ERR unknown); shards need a newer version...");
    fake_run("status", CTL_OK, "NODE...", "");
    fake.nodes[0].replies[0].resp = "*0\r\n";
    fake_run("shards", CTL_NO, "", "...unexpected reply...");
    fake_close();
}

UNIT_TEST(ctl_shards, a_node_with_too_many_clients_is_not_taken_for_an_older_version)
{
    open_even();
    fake.nodes[0].replies[0] =
        (struct canned_reply){"QUORUM SHARDS", "-ERR max number of clients reached\r\n"};
    fake_run("shards", CTL_NO, "", "...: ERR max number of clients reached\n");
    fake_close();
}

UNIT_TEST(ctl_shards, with_tls_a_node_is_sought_at_its_tls_port_and_the_leader_first)
{
    const struct ctl_tls tls = {.is_insecure = false};
    struct ctl_shard_node nodes[] = {
        {.role = "follower", .redis = "a:1", .raft = "a:2"},
        {.role = "leader", .redis = "b:1", .raft = "c:2", .tls_port = 9}};
    const struct ctl_shard shard = {.number = 1, .nodes = nodes, .nodes_count = 2};
    const struct ctl_shards shards = {.asked = {.tls = &tls, .user = "u"}};
    struct ctl_target targets[CTL_SHARD_TARGETS_MAX];
    struct buf text = {0};
    for (int i = 0, count = ctl_shards_targets(&shards, &shard, targets); i < count; i++) {
        buf_append_format(&text, "%s@%s:%d ", targets[i].user, targets[i].host, targets[i].port);
    }
    EXPECT_TEXT(unit_text_take(&text), "u@b:9 u@c:9 u@a:1 ");
    buf_deinit(&text);
}

UNIT_TEST(ctl_shards, status_fails_with_its_worst_shard)
{
    open_even();
    fake_run("status", CTL_OK, "shard 0 (5462 slots)\nNODE...\n\nshard 1 (...\n\nshard 2 (...", "");
    fake.is_down[1] = true;
    fake_run("status", CTL_NO, "...slots)\ncannot reach shard 1 (...\n\nshard 2 (...leader n...",
             "");
    fake_run("status --json", CTL_NO,
             "{\n  \"well\": false...\"leader\": \"n\"...\"shards\"...\"error\": \"cannot reach...",
             "");
    fake.standing = "alone";
    fake_run("status", CTL_OK, "NODE...", "");
    fake_close();
}

UNIT_TEST(ctl_shards, a_shard_with_a_leader_is_offline_if_its_overdue_report_does_not_come)
{
    open_even();
    fake.shards[1].silent_ms = 5000;
    fake.is_report_coming = true;
    fake_run("status", CTL_OK, "...", "");
    fake.shards[1].silent_ms = 5000;
    fake.is_report_coming = false;
    fake_run("status", CTL_NO, "...shard 1 is offline: it has a leader...cluster-secret...", "");
    fake_run("doctor", CTL_NO, "...problem  shard 1 is offline: it has a leader...", "");
    fake_close();
}

UNIT_TEST(ctl_shards, doctor_advises_no_rebalance_while_a_shard_may_be_lost)
{
    fake_open("0-9999", "10000-16383", "");
    fake.is_down[1] = true;
    const struct unit_printed printed =
        fake_run("doctor", CTL_NO,
                 "...shard 2 owns no slots; if its nodes are to replace the offline...", "");
    CU_ASSERT_PTR_NULL(strstr(printed.out, "run quorumctl rebalance"));
    fake_close();
}

UNIT_TEST(ctl_shards, doctor_names_nodes_that_share_no_cluster_secret)
{
    const char *const replies[] = {"*2\r\n+cluster-secret\r\n+old new\r\n",
                                   "*2\r\n+cluster-secret\r\n+new\r\n",
                                   "*2\r\n+cluster-secret\r\n+old\r\n"};
    open_even();
    for (int i = 0; i < FAKE_SHARDS; i++) {
        fake.nodes[i].replies[0] = (struct canned_reply){"CONFIG GET", replies[i]};
    }
    const struct unit_printed printed = fake_run(
        "doctor", CTL_NO,
        "...n of shard 2 has another cluster-secret than n of shard 1; ...rotate secret...", "");
    CU_ASSERT_PTR_NULL(strstr(printed.out, "cluster-secret than n of shard 0"));
    fake_close();
}

UNIT_TEST(ctl_shards, blocked_keys_are_escaped_and_an_older_node_shows_only_the_age)
{
    open_even();
    fake.lock_ms[1] = fake.lock_ms[2] = 12000;
    fake.nodes[1].replies[0] = (struct canned_reply){
        "QUORUM LOCKS",
        "*1\r\n*14\r\n+waits-for\r\n:2\r\n+transactions\r\n:2\r\n+oldest-ms\r\n:3000\r\n"
        "+all-keys\r\n:0\r\n+slots\r\n$3\r\n7,9\r\n+keys-count\r\n:3\r\n"
        "+keys\r\n*2\r\n$1\r\nk\r\n$2\r\n\xff\n\r\n"};
    fake.nodes[2].replies[0] = (struct canned_reply){"QUORUM LOCKS", "-ERR unknown subcommand\r\n"};
    fake_run("doctor", CTL_NO,
             "...warning  shard 1: 2 transactions wait for shard 2 and keep 3 keys "
             "(\"k\", \"\\xff\\n\" and more, in slots 7,9) locked, for 3 s so far; only shard 2..."
             "problem  shard 2: a transaction waits for a shard and keeps keys locked, for 12 s...",
             "");
    fake_run("status --json", CTL_OK,
             "...\"blocked\": []...\"waits_for\": 2...\"\\\\xff\\\\n\"...\"blocked\": null...", "");
    fake_close();
}

UNIT_TEST(ctl_shards, top_and_the_membership_commands_name_the_shards)
{
    open_even();
    fake.is_down[2] = true;
    fake_run("top -n 1", CTL_OK,
             "SHARD...\n\nshard 0 (...\n\nshard 1 (5461 slots)\nleader n...cannot reach shard 2...",
             "");
    fake.nodes[0].replies[0] = (struct canned_reply){"QUORUM TRANSFER", "+OK\r\n"};
    fake_run("transfer", CTL_OK, "leadership handed over\n", "quorumctl: this concerns shard 0...");
    fake_close();
}

UNIT_TEST(ctl_shards, doctor_compares_the_shards)
{
    fake_open("0-9999", "10000-16383", "");
    fake.versions[1] = "2.0";
    fake.modes[1] = "standalone";
    fake.is_down[2] = true;
    fake.problem = "it is this cluster";
    fake_run(
        "doctor", CTL_NO,
        "...warning  shard 1: the option shard-of of n is wrong: it is this cluster\n"
        "problem  cannot reach shard 2 (...keep the old region off...\n"
        "warning  n of shard 0 runs 1.0+, but n of shard 1 runs 2.0+; ...\n"
        "warning  n of shard 0 has cluster-enabled yes, but n of shard 1 has cluster-enabled no"
        "...\nwarning  shard 2 owns no slots; ...\n"
        "hint     the slots are uneven: shard 0 has 10000, shard 1 has 6384; ...",
        "");
    fake.standing = "removed";
    fake_run("doctor", CTL_NO, "...problem  shard 0 was removed ...still runs...", "");
    fake_close();
}

UNIT_TEST(ctl_shards, a_remedy_with_a_command_gets_the_address_of_its_shard)
{
    static const struct ctl_survey survey = {
        .nodes = {{.is_reachable = false}, {.is_reachable = true, .at = {.host = "h", .port = 7}}},
        .nodes_count = 2};
    struct ctl_findings findings = {0};
    ctl_findings_add(&findings, CTL_WARNING, "a");
    ctl_findings_remedy(&findings, "run quorumctl remove a");
    ctl_findings_add(&findings, CTL_WELL, "b");
    ctl_shard_verdict_address(&survey, &findings);
    EXPECT_TEXT(findings.items[0].remedy, "run quorumctl remove a (for this shard, use -h h -p 7)");
    EXPECT_TEXT(findings.items[1].remedy, "");
    ctl_findings_clear(&findings);
}

/* Returns the texts of the findings, and clears them. */
static const char *take_texts(struct ctl_findings *findings)
{
    struct buf out = {0};
    for (int i = 0; i < findings->count; i++) {
        buf_append_format(&out, "%s %s\n", health_severity_names[findings->items[i].grade],
                          findings->items[i].text);
    }
    ctl_findings_clear(findings);
    const char *texts = unit_text_take(&out);
    buf_deinit(&out);
    return texts;
}

UNIT_TEST(ctl_shards, the_verdict_finds_uneven_data_and_moves_that_stand_still)
{
    struct ctl_findings findings = {0};
    open_even();
    struct ctl_shards shards = {.standing = CTL_STANDING_MEMBER,
                                .shards = fake.shards,
                                .count = FAKE_SHARDS,
                                .moves = fake.moves};
    ctl_shard_verdict(&shards, &findings);
    EXPECT_TEXT(take_texts(&findings), "");
    const struct slot_set slots = fake.shards[1].slots;
    const uint64_t bytes = fake.shards[1].memory_bytes;
    fake.shards[1].slots = (struct slot_set){{1}};
    static const struct {
        uint64_t bytes_of_one_slot, bytes_of_others;
        const char *texts;
    } cases[] = {{400000, 480000, ""},
                 {5000000, 600000, ""},
                 {300000, 480000, "hint the slots are uneven..."},
                 {1 << 30, 1 << 30, ""}};
    for (size_t at = 0; at < sizeof(cases) / sizeof(cases[0]); at++) {
        for (int i = 0; i < FAKE_SHARDS; i++) {
            fake.shards[i].keys = 1;
            fake.shards[i].memory_bytes =
                i == 1 ? cases[at].bytes_of_one_slot : cases[at].bytes_of_others;
        }
        ctl_shard_verdict(&shards, &findings);
        EXPECT_TEXT(take_texts(&findings), cases[at].texts);
    }
    fake.shards[1].slots = slots;
    fake.shards[1].memory_bytes = bytes;
    ctl_shard_verdict(&shards, &findings);
    EXPECT_TEXT(take_texts(&findings),
                "hint the data is uneven: shard 0 holds 1.0 GiB, shard 1...");
    fake.shards[0].is_online = false;
    ctl_shard_verdict(&shards, &findings);
    EXPECT_TEXT(take_texts(&findings), "problem shard 0, which owns 5462 slots, is offline\n");
    freeze_a_move();
    shards.moves_count = 1;
    ctl_shard_verdict_moves(&shards, &shards, &findings);
    EXPECT_TEXT(take_texts(&findings), "problem move 1 keeps 3 slots frozen...");
    struct ctl_move moves[] = {{.number = 1, .phase = "copying"},
                               {.number = 1, .phase = "copying", .keys_sent = 1}};
    const struct ctl_shards before = {.moves = &moves[0], .moves_count = 1};
    const struct ctl_shards after = {.moves = &moves[1], .moves_count = 1};
    ctl_shard_verdict_moves(&before, &after, &findings);
    ctl_shard_verdict_moves(&after, &after, &findings);
    EXPECT_TEXT(take_texts(&findings),
                "warning move 1 from shard 0 to shard 0 is not advancing (copying)\n");
    fake_close();
}

UNIT_TEST(ctl_shards, doctor_finds_a_shard_without_requirepass)
{
    open_even();
    fake.nodes[0].replies[0] = (struct canned_reply){"CONFIG GET", "*2\r\n+requirepass\r\n+x\r\n"};
    fake.nodes[1].replies[0] = (struct canned_reply){"CONFIG GET", "*2\r\n+requirepass\r\n+\r\n"};
    fake_run("doctor", CTL_NO,
             "...n of shard 1 has no requirepass, which is weaker than requirepass set on n of "
             "shard 0...",
             "");
    fake_close();
}

UNIT_TEST(ctl_shards, doctor_names_weaker_options_and_other_passwords)
{
    open_even();
    fake.nodes[0].replies[0] = (struct canned_reply){
        "CONFIG GET", "*8\r\n+requirepass\r\n+x\r\n+tls-port\r\n+1\r\n+tls-auth-clients\r\n+no\r\n"
                      "+enable-debug-command\r\n+no\r\n"};
    fake.nodes[1].replies[0] = (struct canned_reply){
        "CONFIG GET", "*8\r\n+requirepass\r\n+y\r\n+tls-port\r\n+1\r\n+tls-auth-clients\r\n+yes\r\n"
                      "+enable-debug-command\r\n+yes\r\n"};
    fake_run("doctor", CTL_NO,
             "...n of shard 1 has enable-debug-command yes, which is weaker..."
             "n of shard 0 has tls-auth-clients no, which is weaker..."
             "n of shard 1 has another requirepass than n of shard 0...",
             "");
    fake_close();
}

UNIT_TEST(ctl_shards, a_conflict_over_slots_is_a_problem_and_stops_a_rebalance)
{
    open_even();
    fake.shards[1].has_conflict = true;
    fake_run("doctor", CTL_NO, "...problem  shard 1 owns other slots than the catalog...", "");
    fake_run("shards", CTL_NO, "...conflict...", "");
    fake_run("rebalance", CTL_NO, "", "...two owners or none; restore all shards...");
    fake_close();
}
