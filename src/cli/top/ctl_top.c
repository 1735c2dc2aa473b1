/* ctl_top.c -- quorumctl top: what all nodes do at present, again and again. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/cluster/ctl_shard_list.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/top/top_screen.h"
#include "cli/top/top_view.h"

enum {
    EVERY_SECONDS = 2,
    FIRST_MS = 1000, /* between the first two looks */
    LEAST_MS = 100,  /* between any two */
    ANSWER_SECONDS = 2,
    MS_PER_SECOND = 1000,
};

/* Of an unsharded cluster, or of one shard. */
struct watch {
    struct ctl_target named; /* by the command line, or by the list of shards */
    /* Who is asked for the members, until one answers: the one that did last, the others that did,
     * and the named one. */
    struct ctl_target targets[CTL_SURVEY_TARGETS_MAX];
    int targets_count;
    struct top_look *look;
    struct top_look *former;
    bool is_answered;
    char error[CTL_ERROR_BYTES]; /* why nobody answered, when that was so last */
};

struct top {
    const struct ctl_options *options;
    uint64_t every_ms;
    double begun_ms;     /* when the last look began, by a clock that nobody sets */
    struct buf writes;   /* top_load_name_writes; empty: not told */
    struct watch *named; /* of the node that the command line names */
    uint32_t named_shard;
    struct ctl_shards shards;           /* as last listed */
    struct watch *others[LIMIT_SHARDS]; /* by number; NULL: no node of it has answered yet */
    char errors[LIMIT_SHARDS][CTL_ERROR_BYTES]; /* why not */
};

static struct watch *watch_create(const struct ctl_target *named)
{
    struct watch *watch = mem_alloc(sizeof(*watch));
    *watch = (struct watch){.named = *named,
                            .targets = {*named},
                            .targets_count = 1,
                            .look = mem_alloc_zeroed(1, sizeof(*watch->look)),
                            .former = mem_alloc_zeroed(1, sizeof(*watch->former))};
    return watch;
}

static void watch_destroy(struct watch *watch)
{
    if (watch != NULL) {
        ctl_survey_release(&watch->look->survey);
        ctl_survey_release(&watch->former->survey);
        mem_free(watch->look);
        mem_free(watch->former);
        mem_free(watch);
    }
}

/* ---- A look ---- */

/* Which commands write does not change while a program runs. */
static void ask_for_writes(const struct ctl_target *target, struct buf *writes)
{
    static const char *arguments[] = {"COMMAND"};
    char error[CTL_ERROR_BYTES];
    redisContext *context = ctl_connect(target, error, sizeof(error));
    redisReply *reply =
        context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, 1, arguments, error);
    if (reply != NULL) {
        top_load_name_writes(reply, writes);
        buf_append_byte(writes, '\0');
    }
    freeReplyObject(reply);
    redisFree(context);
}

/* Puts in order whom to ask next time. */
static void choose_targets(struct watch *watch, int answered)
{
    const struct ctl_survey *survey = &watch->look->survey;
    const struct ctl_target named = watch->named;
    watch->targets[0] = watch->targets[answered];
    watch->targets_count = 1;
    for (int i = 0; i < survey->nodes_count && i < LIMIT_MEMBERS; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && !node->is_asked) {
            watch->targets[watch->targets_count++] = node->at;
        }
    }
    const struct ctl_target *first = &watch->targets[0];
    if (strcmp(first->host, named.host) != 0 || first->port != named.port) {
        watch->targets[watch->targets_count++] = named;
    }
}

/* No node answers: those that were there are shown, each as silent. */
static void keep_members(struct watch *watch)
{
    struct ctl_survey *survey = &watch->look->survey;
    *survey = (struct ctl_survey){.leader = -1, .nodes_count = watch->former->survey.nodes_count};
    for (int i = 0; i < survey->nodes_count; i++) {
        struct ctl_node *node = &survey->nodes[i];
        *node = (struct ctl_node){.member = watch->former->survey.nodes[i].member};
        (void)snprintf(node->error, sizeof(node->error), "%s", watch->error);
    }
    ctl_survey_judge(survey);
}

static const struct top_load *find_load(const struct top_look *look, const char *id)
{
    for (int i = 0; i < look->survey.nodes_count; i++) {
        const struct ctl_node *node = &look->survey.nodes[i];
        if (node->is_reachable && strcmp(node->member.id, id) == 0) {
            return &look->loads[i];
        }
    }
    return NULL;
}

static void read_loads(struct watch *watch, const struct buf *writes)
{
    struct top_look *look = watch->look;
    const char *names = (const char *)buf_slice(writes).bytes;
    for (int i = 0; i < look->survey.nodes_count; i++) {
        const struct ctl_node *node = &look->survey.nodes[i];
        look->rates[i] = (struct top_rates){-1, -1, -1, -1, -1};
        if (!node->is_reachable) {
            continue;
        }
        top_load_read(node->info, names == NULL ? "" : names, &look->loads[i]);
        const struct top_load *former = find_load(watch->former, node->member.id);
        if (former != NULL) {
            look->rates[i] = top_load_compare(former, &look->loads[i]);
        }
    }
}

static void take_look(struct watch *watch, const struct buf *writes)
{
    char errors[CTL_SURVEY_TARGETS_MAX][CTL_ERROR_BYTES];
    struct top_look *look = watch->former;
    watch->former = watch->look;
    watch->look = look;
    ctl_survey_release(&look->survey);
    look->unix_ms = (int64_t)ctl_clock_ms(CLOCK_REALTIME);
    int answered =
        ctl_survey_take_once(watch->targets, watch->targets_count, &look->survey, errors);
    if (answered < 0) {
        (void)snprintf(watch->error, sizeof(watch->error), "%s", errors[0]);
        keep_members(watch);
    } else {
        choose_targets(watch, answered);
    }
    read_loads(watch, writes);
    watch->is_answered = answered >= 0;
}

/* ---- All shards ---- */

/* NULL: no node of the shard has answered yet. */
static struct watch *find_watch(const struct top *top, uint32_t number)
{
    return number == top->named_shard ? top->named : top->others[number];
}

/* Keeps the former list if no node gives a new one. */
static void list_shards(struct top *top)
{
    for (uint32_t i = 0; i <= LIMIT_SHARDS; i++) {
        const struct watch *watch = i == 0 ? top->named : top->others[i - 1];
        char error[CTL_ERROR_BYTES];
        struct ctl_shards shards;
        if (watch == NULL || !watch->is_answered ||
            !ctl_shards_read(&watch->targets[0], &shards, error)) {
            continue;
        }
        top->named_shard = i == 0 ? shards.own : top->named_shard;
        ctl_shards_release(&top->shards);
        top->shards = shards;
        return;
    }
}

static void look_at_shard(struct top *top, uint32_t number)
{
    const struct ctl_shard *shard = ctl_shards_find(&top->shards, number);
    struct watch **watch = &top->others[number];
    if (shard == NULL || !ctl_shards_are_several(&top->shards) || number == top->named_shard) {
        watch_destroy(*watch);
        *watch = NULL;
        return;
    }
    if (*watch == NULL) {
        struct ctl_target at;
        redisContext *context = ctl_shards_connect(&top->shards, shard, &at, top->errors[number]);
        if (context == NULL) {
            return;
        }
        redisFree(context);
        *watch = watch_create(&at);
    }
    take_look(*watch, &top->writes);
    (*watch)->look->is_of_shard = true;
}

static void look_at_all(struct top *top)
{
    top->begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    take_look(top->named, &top->writes);
    /* A user without permission would fill the ACL log. */
    if (top->shards.standing != CTL_STANDING_UNKNOWN || top->shards.count == 0) {
        list_shards(top);
    }
    top->named->look->is_of_shard = ctl_shards_are_several(&top->shards);
    top->named->look->shards = &top->shards;
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        look_at_shard(top, number);
    }
}

/* ---- Showing it ---- */

static void write_all(const struct top *top, size_t width, struct buf *out)
{
    if (!ctl_shards_are_several(&top->shards)) {
        top_view_write(top->named->look, width, out);
        return;
    }
    top_view_write_shards(&top->shards, width, out);
    for (uint32_t i = 0; i < top->shards.count; i++) {
        const struct ctl_shard *shard = &top->shards.shards[i];
        const struct watch *watch = find_watch(top, shard->number);
        buf_append_byte(out, '\n');
        ctl_shard_list_name(shard, out);
        buf_append_byte(out, '\n');
        if (watch == NULL) {
            buf_append_format(out, "%s\n", top->errors[shard->number]);
        } else {
            top_view_write(watch->look, width, out);
        }
    }
}

static void add_json_of_shards(const struct top *top, json_t *all)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < top->shards.count; i++) {
        const struct ctl_shard *shard = &top->shards.shards[i];
        const struct watch *watch = find_watch(top, shard->number);
        json_t *object = watch == NULL ? json_pack("{s:s}", "error", top->errors[shard->number])
                                       : top_view_json(watch->look);
        ctl_shard_list_json_name(shard, object);
        (void)json_array_append_new(list, object);
    }
    struct ctl_findings findings = {0};
    ctl_shard_verdict(&top->shards, &findings);
    (void)json_object_update_new(all, json_pack("{s:i, s:o, s:o, s:o}", "shard",
                                                (int)top->named_shard, "shards", list, "moves",
                                                ctl_shard_list_json_moves(&top->shards),
                                                "shard_findings", ctl_findings_json(&findings)));
    ctl_findings_clear(&findings);
}

static void show_window(const struct top *top)
{
    struct buf text = {0};
    write_all(top, top_screen_width(), &text);
    top_screen_show(buf_slice(&text));
    buf_deinit(&text);
}

/* How long to wait yet after a look: one at nodes that do not answer takes a while itself. Rates
 * take two looks, so the second one comes soon. */
static uint64_t rest_of(const struct top *top, bool is_first)
{
    uint64_t every_ms = top->every_ms;
    if (is_first && every_ms > FIRST_MS) {
        every_ms = FIRST_MS;
    }
    double passed_ms = ctl_clock_ms(CLOCK_MONOTONIC) - top->begun_ms;
    return passed_ms + LEAST_MS < (double)every_ms ? every_ms - (uint64_t)passed_ms : LEAST_MS;
}

/* Until a signal ends the program. */
_Noreturn static void watch_window(struct top *top)
{
    for (bool is_first = true;; is_first = false) {
        show_window(top);
        while (!top_screen_wait(rest_of(top, is_first))) {
            show_window(top);
        }
        look_at_all(top);
    }
}

static void print_look(const struct top *top, bool is_first)
{
    if (ctl_options_has(top->options, CTL_OPTION_JSON)) {
        json_t *json = top_view_json(top->named->look);
        if (ctl_shards_are_several(&top->shards)) {
            add_json_of_shards(top, json);
        }
        (void)json_dumpf(json, stdout, JSON_COMPACT);
        (void)putchar('\n');
        json_decref(json);
    } else {
        struct buf text = {0};
        buf_append_format(&text, "%s", is_first ? "" : "\n");
        write_all(top, 0, &text);
        ctl_text_flush(&text);
        buf_deinit(&text);
    }
}

static void print_looks(struct top *top)
{
    const uint64_t count = top->options->count;
    for (uint64_t printed = 0; count == 0 || printed < count; printed++) {
        (void)top_screen_wait(rest_of(top, printed == 0));
        look_at_all(top);
        print_look(top, printed == 0);
        if (fflush(stdout) != 0 || ferror(stdout)) {
            return; /* Nobody reads it any more. */
        }
    }
}

static enum ctl_exit run(const struct ctl_options *options)
{
    uint64_t seconds =
        ctl_options_has(options, CTL_OPTION_EVERY) ? options->every_seconds : EVERY_SECONDS;
    struct top top = {.options = options,
                      .every_ms = seconds * MS_PER_SECOND,
                      .named = watch_create(&options->target)};
    ask_for_writes(&options->target, &top.writes); /* Before the commands are counted. */
    look_at_all(&top);
    bool is_answered = top.named->is_answered;
    if (!is_answered) {
        (void)ctl_complain(&options->target, top.named->error);
    } else if (options->count == 0 && !ctl_options_has(options, CTL_OPTION_JSON) &&
               top_screen_open()) {
        watch_window(&top);
    } else {
        print_looks(&top);
    }
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        watch_destroy(top.others[number]);
    }
    watch_destroy(top.named);
    ctl_shards_release(&top.shards);
    buf_deinit(&top.writes);
    return is_answered ? CTL_OK : CTL_NO;
}

const struct ctl_command ctl_command_top = {
    .name = "top",
    .summary = "monitor all nodes live: load, disk, lag and problems",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD] [--every TIME] [-n COUNT]\n       [--json]",
    .help = "Shows one line for each node, followed by any problems and their remedies. Press\n"
            "q or Ctrl-C to quit. With -n, or if standard output is not a terminal, the\n"
            "tables are printed one after another.\n\n"
            "  CMDS/S    commands that the node ran per second, excluding those of top\n"
            "  WRITES/S  write commands per second; every node runs the writes of all clients\n"
            "  LAG       entries that are committed (according to any node) but that this\n"
            "            node has not applied\n"
            "  FLUSH     average time to flush the Raft log to disk since the last refresh\n"
            "  LOG       amount of Raft log written since the node's last snapshot\n"
            "  SNAPSHOT  age of the node's last snapshot\n\n"
            "A sharded cluster first has the table of quorumctl shards, and then one table\n"
            "for each shard.\n\n"
            "A narrow window omits the least important columns. See docs/monitoring.md.\n\n"
            "  --every TIME  refresh interval, such as 2s or 1m; default: 2s\n"
            "  -n COUNT      exit after COUNT refreshes\n"
            "  --json        print one line of JSON for each refresh\n",
    .exits = "0 stopped by q or after COUNT refreshes; 1 no node responds at the\n"
             "start; 2 invalid command line.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_EVERY) | CTL_BIT(CTL_OPTION_COUNT) |
               CTL_BIT(CTL_OPTION_JSON),
    .run = run,
};
