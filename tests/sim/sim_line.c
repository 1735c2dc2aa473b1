/* sim_line.c -- a client's connection in the simulation. */
#include "sim/sim_line.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/min_max.h"
#include "command/command.h"
#include "replica/replica_internal.h"
#include "replica/service.h"
#include "replica/write/fair_share.h"
#include "sim/lab_excuse.h"
#include "sim/sim_route.h"

enum {
    ANSWER_SLACK_MS = 50,
    BLOCK_MS_MAX = 500, /* the longest in sim_draw.c */
    WORDS_MAX = 32,
    TEXT_BYTES = 1280,
};

bool sim_line_begins(struct slice reply, const char *begin)
{
    size_t size = strlen(begin);
    return reply.size >= size && memcmp(reply.bytes, begin, size) == 0;
}

static void check_wait(struct sim_line *line, const struct sim_line_command *command)
{
    const struct lab_node *node = line->client.node;
    uint64_t waited_ms = line->sim->lab.now_ms - command->taken_ms;
    waited_ms = lab_by_clock_of(node, waited_ms - (node->paused_ms - command->paused_ms));
    const uint64_t slack_ms = ANSWER_SLACK_MS + (command->may_block ? BLOCK_MS_MAX : 0);
    uint64_t late_ms = sim_route_late_ms(line->sim, &line->client, minus_u64(waited_ms, slack_ms),
                                         command->taken_ms, command->running_ms);
    if (line->client.is_slow) { /* A reply that it reads late may also have to wait for a script. */
        late_ms = lab_excuse_delay(EXCUSE_SLOW_CLIENT, late_ms, line->sim->request_timeout_ms);
    }
    if (command->is_postponed) {
        late_ms = lab_excuse_delay(EXCUSE_POSTPONED, late_ms,
                                   node->replica->share->extended_ms - command->extended_ms);
    }
    if (late_ms > 0) {
        lab_fail(&line->sim->lab, "%s %u on node %u: a command has waited for %" PRIu64 " ms",
                 line->name, line->number, node->number + 1, waited_ms);
    }
}

static void on_taken(struct lab_client *client)
{
    struct sim_line *line = client->context;
    for (uint32_t i = 0; i < line->commands_count; i++) {
        struct sim_line_command *command = &line->commands[i];
        if (!command->is_taken) {
            command->is_taken = true;
            command->taken_ms = line->sim->lab.now_ms;
            command->paused_ms = client->node->paused_ms;
            command->extended_ms = client->node->replica->share->extended_ms;
            return;
        }
    }
    lab_fail(&line->sim->lab, "%s %u: more taken than sent", line->name, line->number);
}

static void on_reply(struct lab_client *client, struct slice reply)
{
    struct sim_line *line = client->context;
    if (line->commands_count == 0) {
        lab_fail(&line->sim->lab, "%s %u: a reply that nothing asked for", line->name,
                 line->number);
        return;
    }
    struct sim_line_command command = line->commands[0];
    line->commands_count--;
    memmove(&line->commands[0], &line->commands[1], line->commands_count * sizeof(command));
    if (command.is_taken) {
        check_wait(line, &command);
    }
    /* A command that follows a blocking command starts only when that command has ended. */
    for (uint32_t i = 0;
         (command.may_block || sim_route_is_forwarded(client)) && i < line->commands_count; i++) {
        line->commands[i].taken_ms = line->sim->lab.now_ms;
        line->commands[i].paused_ms = client->node->paused_ms;
    }
    line->sim->replies++;
    line->had_old_shards = command.has_old_shards;
    line->hooks->on_reply(line, command.tag, reply);
}

static void on_closed(struct lab_client *client)
{
    struct sim_line *line = client->context;
    uint32_t count = line->commands_count;
    line->commands_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        line->hooks->on_lost(line, line->commands[i].tag, line->commands[i].is_taken);
    }
    line->sim->lab.faults.counts[LAB_CLIENT_LOST]++;
}

bool sim_line_connect_to(struct sim_line *line, struct lab_node *node)
{
    static const struct lab_client_hooks hooks = {on_taken, on_reply, on_closed};
    if (!lab_is_live(node)) {
        return false;
    }
    line->client.context = line;
    lab_client_reopen(&line->client, node, &hooks);
    return true;
}

bool sim_line_connect(struct sim_line *line)
{
    return line->client.session != NULL ||
           sim_line_connect_to(line, sim_route_draw(line->sim, &line->moved_to));
}

bool sim_line_follow(struct sim_line *line)
{
    return sim_route_follow(&line->client, line->moved_to, line->commands_count);
}

void sim_line_send(struct sim_line *line, uint32_t tag, const struct slice *arguments,
                   uint32_t arguments_count)
{
    ASSERT(line->commands_count < SIM_LINE_COMMANDS_MAX);
    const struct command *command = command_lookup(arguments[0]);
    bool may_block = command != NULL && (command->flags & COMMAND_FLAG_BLOCKING) != 0;
    line->commands[line->commands_count++] = (struct sim_line_command){
        .tag = tag, .may_block = may_block, .has_old_shards = line->sim->has_old_shards};
    lab_client_send(&line->client, arguments, arguments_count);
}

void sim_line_say(struct sim_line *line, uint32_t tag, const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list list;
    va_start(list, format);
    int size = vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    ASSERT(size > 0 && (size_t)size < sizeof(text));
    struct slice arguments[WORDS_MAX];
    uint32_t count = 0;
    const char *at = text;
    while (*at != '\0') {
        size_t word = strcspn(at, " ");
        ASSERT(count < WORDS_MAX);
        arguments[count++] = slice_of(at, word);
        at += word + (at[word] == ' ');
    }
    sim_line_send(line, tag, arguments, count);
}

void sim_line_hang_up(struct sim_line *line)
{
    if (line->client.session != NULL) {
        lab_client_close(&line->client);
        on_closed(&line->client);
    }
}

static bool has_postponed(const struct list *batches, const struct session *session)
{
    for (struct list *link = batches->next; link != batches; link = link->next) {
        const struct batch *batch = LIST_MEMBER(link, struct batch, link);
        for (uint32_t i = 0; batch->is_postponed && i < batch->commands_count; i++) {
            if (batch->waiters[i].client == session) {
                return true;
            }
        }
    }
    return false;
}

static void note_postponed(struct sim_line *line)
{
    const struct batches *batches = &line->client.node->replica->batches;
    if (batches->postponed_count > 0 && (has_postponed(&batches->sent, line->client.session) ||
                                         has_postponed(&batches->queued, line->client.session))) {
        for (uint32_t i = 0; i < line->commands_count; i++) {
            line->commands[i].is_postponed |= line->commands[i].is_taken;
        }
    }
}

void sim_line_check_waits(struct sim_line *line)
{
    const uint64_t elapsed_ms = line->sim->lab.now_ms - line->checked_ms;
    line->checked_ms = line->sim->lab.now_ms;
    if (line->client.session == NULL || line->client.node->is_paused) {
        return;
    }
    note_postponed(line);
    for (uint32_t i = 0; i < line->commands_count; i++) {
        if (line->commands[i].is_taken) {
            line->commands[i].running_ms += sim_route_is_running(&line->client) ? elapsed_ms : 0;
            check_wait(line, &line->commands[i]);
        }
        if (line->commands[i].may_block || sim_route_is_forwarded(&line->client) ||
            !line->commands[i].is_taken) {
            break;
        }
    }
}

void sim_line_check_end(struct sim_line *line)
{
    if (line->commands_count > 0) {
        lab_fail(&line->sim->lab, "%s %u: %u commands were never answered", line->name,
                 line->number, line->commands_count);
    }
}

static bool needs_upgrade(struct slice reply)
{
    static const char words[] = "once all nodes are upgraded";
    return memmem(reply.bytes, reply.size, words, strlen(words)) != NULL ||
           sim_line_begins(reply, "-ERR Script attempted to access a non local key");
}

bool sim_line_take_error(struct sim_line *line, struct slice reply)
{
    if (lab_excuse(EXCUSE_UPGRADE, line->had_old_shards && needs_upgrade(reply))) {
        line->sim->upgrade_refusals++;
        return false;
    }
    if (sim_route_is_refused(line->sim, &line->client, reply, &line->moved_to)) {
        return false;
    }
    if (sim_line_begins(reply, "-UNKNOWN ")) {
        line->sim->unknowns++;
        return true;
    }
    bool is_early_login = sim_line_begins(reply, "-LOADING this node has not loaded") &&
                          !replica_knows_users(line->client.node->replica);
    if (!lab_excuse(EXCUSE_EARLY_LOGIN, is_early_login) &&
        !sim_line_begins(reply, "-CLUSTERDOWN ") && !sim_line_begins(reply, "-DISKFULL ") &&
        !sim_line_begins(reply, "-EXECABORT ")) {
        lab_fail(&line->sim->lab, "%s %u: a command is answered %.*s", line->name, line->number,
                 (int)reply.size, (const char *)reply.bytes);
    }
    line->sim->refusals++;
    return false;
}
