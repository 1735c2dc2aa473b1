/* top_view.c -- see top_view.h. */
#include "cli/top/top_view.h"

#include <stdio.h>
#include <string.h>

#include "cli/cluster/ctl_shard_list.h"
#include "cli/cluster/ctl_shard_verdict.h"
#include "cli/cluster/ctl_verdict.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"

typedef unsigned long long u64;

enum {
    CELL_BYTES = CTL_SIZE_BYTES,
    MINUTE_S = 60,
    HOUR_S = 3600,
    DAY_S = 86400,
    AGE_UNITS_MIN = 2
};

enum {
    NODE,
    ROLE,
    ZONE,
    PRIORITY,
    TERM,
    LAG,
    COMMANDS,
    WRITES,
    CLIENTS,
    MEMORY,
    COLD,
    HITS,
    READ,
    FLUSH,
    FREE,
    LOG,
    SNAPSHOT,
    COLUMNS_COUNT
};

static const struct ctl_column columns[COLUMNS_COUNT] = {
    [NODE] = {"NODE", false},        [ROLE] = {"ROLE", false},        [ZONE] = {"ZONE", false},
    [PRIORITY] = {"PRIORITY", true}, [TERM] = {"TERM", true},         [LAG] = {"LAG", true},
    [COMMANDS] = {"CMDS/S", true},   [WRITES] = {"WRITES/S", true},   [CLIENTS] = {"CLIENTS", true},
    [MEMORY] = {"MEMORY", true},     [FLUSH] = {"FLUSH", true},       [FREE] = {"DISK FREE", true},
    [LOG] = {"LOG", true},           [SNAPSHOT] = {"SNAPSHOT", true}, [COLD] = {"COLD", true},
    [HITS] = {"HITS", true},         [READ] = {"READ", true},
};

/* In a narrow window, the first goes first. */
static const int leaving[] = {TERM,   PRIORITY, SNAPSHOT, LOG,    ZONE,  CLIENTS, COLD,    READ,
                              MEMORY, FREE,     HITS,     WRITES, FLUSH, LAG,     COMMANDS};

/* ---- Cells ---- */

static void put_number(char cell[CELL_BYTES], uint64_t number)
{
    (void)snprintf(cell, CELL_BYTES, "%llu", (u64)number);
    if (number == CTL_UNKNOWN) {
        (void)snprintf(cell, CELL_BYTES, "-");
    }
}

/* A negative one is not known. */
static void put_rate(char cell[CELL_BYTES], double rate, int digits, const char *unit)
{
    (void)snprintf(cell, CELL_BYTES, "%.*f%s", digits, rate, unit);
    if (rate < 0) {
        (void)snprintf(cell, CELL_BYTES, "-");
    }
}

static void put_bytes(char cell[CELL_BYTES], uint64_t bytes)
{
    ctl_text_size(cell, bytes);
    if (bytes == CTL_UNKNOWN) {
        (void)snprintf(cell, CELL_BYTES, "-");
    }
}

/* "90s", "5m", "3h", "2d": whole units, and at least two of them. */
static void put_age(char cell[CELL_BYTES], const struct top_load *load)
{
    static const struct {
        uint64_t seconds;
        char letter;
    } units[] = {{DAY_S, 'd'}, {HOUR_S, 'h'}, {MINUTE_S, 'm'}, {1, 's'}};
    int unit = 0;
    while (units[unit].seconds > 1 && load->snapshot_age_s < AGE_UNITS_MIN * units[unit].seconds) {
        unit++;
    }
    (void)snprintf(cell, CELL_BYTES, "%llu%c ago",
                   (u64)(load->snapshot_age_s / units[unit].seconds), units[unit].letter);
    if (load->is_saving || load->snapshot_age_s == CTL_UNKNOWN) {
        (void)snprintf(cell, CELL_BYTES, "%s", load->is_saving ? "saving" : "-");
    }
}

static void add_node(const struct top_look *look, int at, struct ctl_table *table)
{
    const struct ctl_node *node = &look->survey.nodes[at];
    const struct top_load *load = &look->loads[at];
    const struct top_rates *rates = &look->rates[at];
    const char *cells[COLUMNS_COUNT];
    char texts[COLUMNS_COUNT][CELL_BYTES];
    for (int i = 0; i < COLUMNS_COUNT; i++) {
        (void)snprintf(texts[i], CELL_BYTES, "-");
        cells[i] = texts[i];
    }
    cells[NODE] = node->member.id;
    cells[ROLE] = node->is_reachable ? node->role : "no answer";
    const struct placement *placement = &node->member.placement;
    cells[ZONE] = placement->zone[0] == '\0' ? "-" : placement->zone;
    put_number(texts[PRIORITY], placement->is_known ? placement->priority : CTL_UNKNOWN);
    if (node->is_reachable) {
        put_number(texts[TERM], node->term);
        put_number(texts[LAG], ctl_survey_lag(&look->survey, node));
        put_rate(texts[COMMANDS], rates->commands, 0, "");
        put_rate(texts[WRITES], rates->writes, 0, "");
        put_number(texts[CLIENTS], load->clients);
        put_bytes(texts[MEMORY], load->memory_bytes);
        put_bytes(texts[COLD], load->cold_bytes);
        put_rate(texts[HITS], rates->hit_percent, 0, " %");
        put_rate(texts[READ], rates->read_ms, 1, " ms");
        put_rate(texts[FLUSH], rates->flush_ms, 1, " ms");
        put_bytes(texts[FREE], load->disk_free_bytes);
        put_bytes(texts[LOG], load->log_bytes);
        put_age(texts[SNAPSHOT], load);
    }
    ctl_table_add(table, cells);
}

/* ---- Lines ---- */

/* How much of a text goes on a line of width bytes: whole words, if one fits. */
static size_t size_of_line(const char *text, size_t width)
{
    size_t size = strlen(text);
    if (width == 0 || size <= width) {
        return size;
    }
    for (size = width; size > 0 && text[size] != ' '; size--) {
    }
    return size == 0 ? width : size;
}

/* Appends a line, which goes on behind two spaces where it is too long. */
static void write_line(const char *text, size_t width, struct buf *out)
{
    static const char indent[] = "  ";
    size_t size = size_of_line(text, width);
    buf_append_format(out, "%.*s\n", (int)size, text);
    size_t rest = width > 2 * strlen(indent) ? width - strlen(indent) : width;
    for (text += size; *text != '\0'; text += size) {
        text += *text == ' ' ? 1 : 0;
        size = size_of_line(text, rest);
        buf_append_format(out, "%s%.*s\n", rest < width ? indent : "", (int)size, text);
    }
}

static void write_headline(const struct top_look *look, size_t width, struct buf *out)
{
    const struct ctl_survey *survey = &look->survey;
    struct buf line = {0};
    int answering = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        answering += survey->nodes[i].is_reachable;
    }
    if (survey->leader < 0) {
        buf_append_format(&line, "no leader");
    } else {
        buf_append_format(&line, "leader %s", survey->nodes[survey->leader].member.id);
    }
    buf_append_format(&line, ", %d of %d nodes respond; ", answering, survey->nodes_count);
    ctl_text_time(&line, look->unix_ms);
    buf_append_byte(&line, '\0');
    write_line((const char *)buf_slice(&line).bytes, width, out);
    buf_deinit(&line);
}

static struct ctl_findings judge(const struct top_look *look)
{
    struct ctl_findings findings = {0};
    ctl_verdict(&look->survey, &findings);
    if (look->is_of_shard) {
        ctl_shard_verdict_address(&look->survey, &findings);
    }
    if (look->shards != NULL) {
        json_decref(ctl_shard_verdict_unlisted(look->shards, &look->survey, &findings));
    }
    return findings;
}

/* Clears the findings. */
static void write_findings(struct ctl_findings findings, size_t width, struct buf *out)
{
    for (int i = 0; i < findings.count; i++) {
        struct buf line = {0};
        ctl_finding_write(&findings.items[i], &line);
        buf_append_byte(&line, '\0');
        write_line((const char *)buf_slice(&line).bytes, width, out);
        buf_deinit(&line);
    }
    ctl_findings_clear(&findings);
}

void top_view_write(const struct top_look *look, size_t width, struct buf *out)
{
    struct ctl_table *table = ctl_table_create(columns, COLUMNS_COUNT);
    write_headline(look, width, out);
    bool has_maxdata = false;
    for (int i = 0; i < look->survey.nodes_count; i++) {
        add_node(look, i, table);
        has_maxdata |= look->survey.nodes[i].is_reachable && look->loads[i].maxdata != 0;
    }
    for (int column = COLD; column <= READ && !has_maxdata; column++) {
        ctl_table_leave_out(table, column);
    }
    if (!ctl_survey_has_placement(&look->survey)) {
        ctl_table_leave_out(table, ZONE);
        ctl_table_leave_out(table, PRIORITY);
    }
    if (width > 0) {
        ctl_table_fit(table, width, leaving, sizeof(leaving) / sizeof(leaving[0]));
    }
    ctl_table_write(table, out);
    ctl_table_destroy(table);
    write_findings(judge(look), width, out);
}

void top_view_write_shards(const struct ctl_shards *shards, size_t width, struct buf *out)
{
    struct ctl_findings findings = {0};
    ctl_shard_list_write(shards, width, out);
    ctl_shard_verdict(shards, &findings);
    write_findings(findings, width, out);
}

/* ---- For programs ---- */

static json_t *json_count(uint64_t number)
{
    return number == CTL_UNKNOWN ? json_null() : json_integer((json_int_t)number);
}

static json_t *json_rate(double rate)
{
    return rate < 0 ? json_null() : json_real(rate);
}

static json_t *json_node(const struct top_look *look, int at)
{
    const struct ctl_node *node = &look->survey.nodes[at];
    const struct top_load *load = &look->loads[at];
    const struct top_rates *rates = &look->rates[at];
    if (!node->is_reachable) {
        return json_pack("{s:s, s:b, s:s}", "id", node->member.id, "reachable", 0, "error",
                         node->error);
    }
    json_t *row = json_pack(
        "{s:s, s:b, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:b}", "id",
        node->member.id, "reachable", 1, "role", node->role, "term", json_count(node->term), "lag",
        json_count(ctl_survey_lag(&look->survey, node)), "commands_per_second",
        json_rate(rates->commands), "writes_per_second", json_rate(rates->writes), "clients",
        json_count(load->clients), "memory_bytes", json_count(load->memory_bytes), "flush_ms",
        json_rate(rates->flush_ms), "disk_free_bytes", json_count(load->disk_free_bytes),
        "log_bytes", json_count(load->log_bytes), "snapshot_age_seconds",
        json_count(load->snapshot_age_s), "saving", load->is_saving);
    if (load->maxdata != 0) {
        (void)json_object_set_new(row, "cold_bytes", json_count(load->cold_bytes));
        (void)json_object_set_new(row, "hit_percent", json_rate(rates->hit_percent));
        (void)json_object_set_new(row, "cold_read_ms", json_rate(rates->read_ms));
    }
    return row;
}

json_t *top_view_json(const struct top_look *look)
{
    json_t *nodes = json_array();
    for (int i = 0; i < look->survey.nodes_count; i++) {
        (void)json_array_append_new(nodes, json_node(look, i));
    }
    struct ctl_findings findings = judge(look);
    int leader = look->survey.leader;
    json_t *all = json_pack("{s:I, s:s?, s:o, s:o}", "unix_ms", (json_int_t)look->unix_ms, "leader",
                            leader < 0 ? NULL : look->survey.nodes[leader].member.id, "nodes",
                            nodes, "findings", ctl_findings_json(&findings));
    ctl_findings_clear(&findings);
    return all;
}
