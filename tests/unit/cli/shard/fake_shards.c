/* fake_shards.c -- see fake_shards.h. */
#include "unit/cli/shard/fake_shards.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

struct fake_shards fake;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char fates[FAKE_MOVES][CTL_SHARD_WORD_BYTES];

static void put_text(struct buf *out, const char *name, const char *text)
{
    buf_append_format(out, "+%s\r\n$%zu\r\n%s\r\n", name, strlen(text), text);
}

static void put_number(struct buf *out, const char *name, uint64_t number)
{
    buf_append_format(out, "+%s\r\n:%llu\r\n", name, (unsigned long long)number);
}

static void put_slots(struct buf *out, const struct slot_set *slots)
{
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    buf_append_byte(&text, '\0');
    put_text(out, "slots", (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

static void put_shard(struct buf *out, const struct ctl_shard *shard)
{
    char address[32];
    (void)snprintf(address, sizeof(address), "127.0.0.1:%d", fake.nodes[shard->number].port);
    buf_append_format(out, "*20\r\n");
    put_number(out, "silent-ms", shard->silent_ms);
    put_number(out, "conflict", shard->has_conflict);
    put_number(out, "shard", shard->number);
    put_number(out, "online", shard->is_online);
    put_slots(out, &shard->slots);
    put_number(out, "keys", shard->keys);
    put_number(out, "memory", shard->memory_bytes);
    put_number(out, "memory-limit", shard->memory_limit_bytes);
    put_number(out, "operations", shard->operations);
    buf_append_format(out, "+nodes\r\n*1\r\n*10\r\n");
    put_text(out, "id", "n");
    put_text(out, "role", "leader");
    put_number(out, "serving", 1);
    put_text(out, "raft", address);
    put_text(out, "redis", address);
}

static void put_move(struct buf *out, const struct ctl_move *move)
{
    buf_append_format(out, "*14\r\n");
    put_number(out, "move", move->number);
    put_number(out, "from", move->from);
    put_number(out, "to", move->to);
    put_slots(out, &move->slots);
    put_text(out, "phase", move->phase);
    put_text(out, "outcome", move->outcome);
    put_text(out, "detail", "the server's detail");
}

static void change_map(const struct ctl_move *move)
{
    slot_set_remove(&fake.shards[move->from].slots, &move->slots);
    slot_set_add(&fake.shards[move->to].slots, &move->slots);
}

static void end_moves(void)
{
    if (!fake.is_locked) {
        return;
    }
    for (uint32_t i = 0; i < fake.moves_count; i++) {
        struct ctl_move *move = &fake.moves[i];
        if (!ctl_move_is_running(move) || strcmp(move->phase, "frozen") == 0 ||
            strcmp(fates[i], "signal") == 0) {
            continue;
        }
        bool is_done = fates[i][0] == '\0' || strcmp(fates[i], "lost") == 0;
        (void)snprintf(move->outcome, sizeof(move->outcome), "%.*s", (int)sizeof(move->outcome) - 1,
                       is_done ? "done" : fates[i]);
        if (is_done) {
            change_map(move);
        }
    }
}

static void list(uint32_t own, struct buf *out)
{
    bool is_member = strcmp(fake.standing, "member") == 0;
    uint32_t count = is_member ? FAKE_SHARDS : 1;
    buf_append_format(out, "*10\r\n");
    put_number(out, "shard", own);
    put_text(out, "standing", fake.standing);
    put_text(out, "problem", fake.problem);
    buf_append_format(out, "+shards\r\n*%u\r\n", count);
    for (uint32_t i = 0; i < count; i++) {
        put_shard(out, &fake.shards[i]);
        fake.shards[i].silent_ms = fake.is_report_coming ? 0 : fake.shards[i].silent_ms;
    }
    buf_append_format(out, "+moves\r\n*%u\r\n", fake.moves_count);
    for (uint32_t i = 0; i < fake.moves_count; i++) {
        put_move(out, &fake.moves[i]);
    }
    end_moves();
}

static void begin_move(const char *arguments, struct buf *out)
{
    const struct ctl_shards catalog = {.shards = fake.shards,
                                       .count = FAKE_SHARDS,
                                       .moves = fake.moves,
                                       .moves_count = fake.moves_count};
    struct slice slots = slice_of(arguments, strcspn(arguments, " "));
    struct ctl_move move = {.number = fake.moves_count + 1,
                            .to = (uint32_t)strtoul(arguments + slots.size, NULL, 10),
                            .phase = "copying"};
    move.from = ctl_shards_slot_owner(&catalog, (uint32_t)strtoul(arguments, NULL, 10))->number;
    if (!fake.is_locked || !slot_set_parse(slots, &move.slots) || move.number > FAKE_MOVES ||
        ctl_shards_move_of(&catalog, move.from) != NULL ||
        ctl_shards_move_of(&catalog, move.to) != NULL) {
        buf_append_format(out, "-ERR this request should not have been sent\r\n");
        return;
    }
    char *fate = fates[fake.moves_count];
    size_t size = strcspn(fake.fates, " ");
    (void)snprintf(fate, sizeof(fates[0]), "%.*s", (int)size, fake.fates);
    fake.fates += size + (fake.fates[size] == ' ');
    fake.moves[fake.moves_count++] = move;
    if (strcmp(fate, "early") == 0) {
        change_map(&move);
        fate[0] = '\0';
    }
    if (strcmp(fate, "signal") == 0) {
        (void)raise(SIGINT);
    }
    if (strcmp(fate, "lost") == 0) {
        fake.is_down[0] = true;
        buf_append_format(out, "no protocol\r\n");
    } else {
        buf_append_format(out, ":%u\r\n", fake.moves_count);
    }
}

static void put_info(uint32_t own, struct buf *out)
{
    char info[512];
    int size = snprintf(info, sizeof(info),
                        "redis_mode:%s\r\nquorum_version:%s\r\nraft_node_id:n\r\nraft_term:1\r\n"
                        "raft_role:leader\r\nraft_leader_id:n\r\nshard_oldest_lock_ms:%u\r\n"
                        "raft_disk_state:%s\r\nnode0:id=n,role=voter,redis=127.0.0.1:%d\r\n",
                        fake.modes[own], fake.versions[own], fake.lock_ms[own],
                        fake.is_disk_low[own] ? "low" : "ok", fake.nodes[own].port);
    buf_append_format(out, "$%d\r\n%s\r\n", size, info);
}

static void answer(uint32_t own, const char *words, struct buf *out)
{
    (void)pthread_mutex_lock(&mutex);
    const char *arguments = unit_begins(words, "QUORUM ") ? strchr(words + 7, ' ') + 1 : "";
    if (fake.is_down[own]) {
        buf_append_format(out, "-LOADING down\r\n");
    } else if (fake.nodes[own].replies[0].command != NULL &&
               unit_begins(words, fake.nodes[own].replies[0].command)) {
        buf_append_format(out, "%s", fake.nodes[own].replies[0].resp);
    } else if (unit_begins(words, "INFO")) {
        put_info(own, out);
    } else if (unit_begins(words, "QUORUM SHARDS")) {
        list(own, out);
    } else if (unit_begins(words, "QUORUM MOVE-SLOTS")) {
        begin_move(arguments, out);
    } else if (unit_begins(words, "QUORUM CANCEL-MOVE")) {
        (void)snprintf(fates[strtoul(arguments, NULL, 10) - 1], sizeof(fates[0]), "cancelled");
        buf_append_format(out, "+OK\r\n");
    } else if (unit_begins(words, "QUORUM MARK-DRAINED")) {
        buf_append_format(out, "+OK\r\n");
    } else if (unit_begins(words, "QUORUM REBALANCE-LOCK")) {
        fake.is_locked = !unit_text_matches(words, "... 0 ");
        buf_append_format(out, "+OK\r\n");
    }
    (void)pthread_mutex_unlock(&mutex);
}

static void answer_first(const char *words, struct buf *out)
{
    answer(0, words, out);
}

static void answer_second(const char *words, struct buf *out)
{
    answer(1, words, out);
}

static void answer_third(const char *words, struct buf *out)
{
    answer(2, words, out);
}

void fake_open(const char *first, const char *second, const char *third)
{
    const char *const slots[] = {first, second, third};
    void (*const scripts[])(const char *, struct buf *) = {answer_first, answer_second,
                                                           answer_third};
    fake = (struct fake_shards){.standing = "member", .problem = "", .fates = ""};
    memset(fates, 0, sizeof(fates));
    for (uint32_t i = 0; i < FAKE_SHARDS; i++) {
        canned_open(&fake.nodes[i], true);
        fake.nodes[i].script = scripts[i];
        fake.shards[i] = (struct ctl_shard){.number = i, .is_online = true};
        fake.versions[i] = "1.0";
        fake.modes[i] = "cluster";
        CU_ASSERT(slots[i][0] == '\0' ||
                  slot_set_parse(slice_of_string(slots[i]), &fake.shards[i].slots));
    }
}

void fake_close(void)
{
    for (uint32_t i = 0; i < FAKE_SHARDS; i++) {
        canned_close(&fake.nodes[i]);
    }
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
}

struct unit_printed fake_run(const char *words, enum ctl_exit status, const char *out,
                             const char *errors)
{
    char line[256];
    (void)snprintf(line, sizeof(line), "%s -h 127.0.0.1 -p %d", words, fake.nodes[0].port);
    return command_line_check(&(struct command_line){line, status, out, errors});
}
