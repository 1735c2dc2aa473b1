/* manual_config.c -- reads conf/quorum.conf as blocks (a comment, options, an empty line), checks
 * them against the table of options, and passes them to a writer. */
#include "manual/manual_config.h"

#include <inttypes.h>
#include <stdio.h>

struct reading {
    struct manual_block block;
    bool is_explained[CONFIG_DIRECTIVES_MAX]; /* by the position in the table */
    bool is_in_section; /* text above the first section is only for readers of the file */
    bool is_wrong;
    const struct manual_writer *writer;
    struct manual_page page;
};

static void complain(struct reading *reading, const char *option, const char *why)
{
    (void)fprintf(stderr, "manual: %s %s\n", option, why);
    reading->is_wrong = true;
}

void manual_config_number(const struct config_directive *directive, uint64_t number,
                          struct buf *out)
{
    static const struct {
        uint64_t size;
        const char *name;
    } units[] = {{UINT64_C(1) << 30, "gb"}, {1 << 20, "mb"}, {1 << 10, "kb"}};
    if (directive->type == CONFIG_TYPE_SIGNED) {
        buf_append_format(out, "%" PRId64, (int64_t)number);
        return;
    }
    for (size_t i = 0; directive->type == CONFIG_TYPE_BYTES && i < 3; i++) {
        if (number > 0 && number % units[i].size == 0) {
            buf_append_format(out, "%" PRIu64 "%s", number / units[i].size, units[i].name);
            return;
        }
    }
    buf_append_format(out, "%" PRIu64, number);
}

/* ---- The explanation ---- */

/* Takes a sentence off the end of text, in which lines may break anywhere; false if it is not
 * there. */
static bool take_sentence(struct buf *text, struct slice sentence)
{
    struct slice all = buf_slice(text);
    size_t left = all.size;
    while (left > 0 && (all.bytes[left - 1] == '\n' || all.bytes[left - 1] == ' ')) {
        left--;
    }
    for (size_t i = sentence.size; i > 0; i--, left--) {
        uint8_t wanted = sentence.bytes[i - 1];
        if (left == 0 || (all.bytes[left - 1] == '\n' ? ' ' : all.bytes[left - 1]) != wanted) {
            return false;
        }
    }
    buf_truncate(text, left);
    return true;
}

/* Removes the marks at the end of an explanation, because pages take these facts from the table. */
static void trim_comment(struct reading *reading)
{
    const struct config_directive *option = reading->block.options[0];
    bool is_mutable = (option->flags & CONFIG_MUTABLE) != 0;
    bool is_cluster_wide = (option->flags & CONFIG_CLUSTER) != 0;
    if (take_sentence(&reading->block.comment, SLICE_LITERAL("CONFIG SET.")) != is_mutable) {
        complain(reading, option->name,
                 is_mutable ? "is set by CONFIG SET; its explanation has to end in 'CONFIG SET.'"
                            : "is not set by CONFIG SET, but its explanation says so");
    }
    if (take_sentence(&reading->block.comment, SLICE_LITERAL("Cluster-wide.")) != is_cluster_wide) {
        complain(reading, option->name,
                 is_cluster_wide ? "is cluster-wide; put 'Cluster-wide.' before 'CONFIG SET.'"
                                 : "is not cluster-wide, but its explanation says so");
    }
}

static void end_block(struct reading *reading)
{
    struct manual_block *block = &reading->block;
    if (block->options_count > 0 && block->options[0]->summary != NULL) {
        trim_comment(reading);
        reading->writer->options(&reading->page, block);
    } else if (block->options_count > 0) {
        reading->writer->idle_options(&reading->page, block);
    } else if (buf_size(&block->comment) > 0 && reading->is_in_section) {
        reading->writer->paragraph(&reading->page, buf_slice(&block->comment));
    }
    buf_clear(&block->comment);
    block->options_count = 0;
}

/* ---- The file ---- */

static void begin_section(struct reading *reading, struct slice line)
{
    while (line.size > 0 && (line.bytes[0] == '#' || line.bytes[0] == ' ')) {
        line = slice_of(line.bytes + 1, line.size - 1);
    }
    while (line.size > 0 &&
           (line.bytes[line.size - 1] == '#' || line.bytes[line.size - 1] == ' ')) {
        line.size--;
    }
    end_block(reading);
    reading->is_in_section = true;
    reading->writer->section(&reading->page, line);
}

static const struct config_directive *option_of(struct slice line)
{
    const uint8_t *end = line.size == 0 ? NULL : memchr(line.bytes, ' ', line.size);
    return end == NULL ? NULL : config_table_find(slice_of(line.bytes, (size_t)(end - line.bytes)));
}

static void add_option(struct reading *reading, const struct config_directive *directive)
{
    bool *is_explained = &reading->is_explained[config_table_index(directive)];
    bool is_other = reading->block.options_count > 0 &&
                    (reading->block.options[reading->block.options_count - 1] == directive);
    if (*is_explained && !is_other) {
        complain(reading, directive->name, "is explained twice");
    } else if (!*is_explained) {
        reading->block.options[reading->block.options_count++] = directive;
    }
    *is_explained = true;
}

/* A line that repeats the table's range is only for readers of the file. */
static bool is_range(struct slice line)
{
    struct slice mark = SLICE_LITERAL("# Range: ");
    return line.size > mark.size && slice_equals(slice_of(line.bytes, mark.size), mark);
}

/* rest: the lines after it. */
/* Whether a line is an option with its default. It is a comment if setting the option has an
 * effect even then, as with the election timeouts. */
static bool is_with_default(struct slice text, const struct config_directive *directive)
{
    size_t value_at = strlen(directive->name) + 1;
    return text.size > value_at &&
           slice_equals(slice_of(text.bytes + value_at, text.size - value_at),
                        slice_of_string(directive->default_text));
}

static void read_line(struct reading *reading, struct slice line, struct slice rest)
{
    bool is_comment = line.size > 0 && line.bytes[0] == '#';
    struct slice text =
        is_comment && line.size > 2 ? slice_of(line.bytes + 2, line.size - 2) : line;
    const struct config_directive *directive = option_of(text);
    /* An option whose default depends on others stands in the last line of its comment. */
    bool is_last = rest.size == 0 || rest.bytes[0] == '\n';
    bool is_open = directive != NULL &&
                   (directive->default_text == NULL ? is_last : is_with_default(text, directive));
    if (line.size == 0) {
        end_block(reading);
    } else if (line.size > 2 && is_comment && line.bytes[1] == '#') {
        begin_section(reading, line);
    } else if (is_comment && !is_open && !is_range(line)) {
        buf_append_slice(&reading->block.comment, line.size > 2 ? text : (struct slice){0});
        buf_append_byte(&reading->block.comment, '\n');
    } else if (directive != NULL) {
        add_option(reading, directive);
    }
}

bool manual_config_write(struct slice file, const struct manual_writer *writer, struct buf *out)
{
    static struct reading reading;
    reading = (struct reading){.writer = writer, .page = {.out = out}};
    while (file.size > 0) {
        struct slice line = config_text_line(&file, NULL);
        read_line(&reading, line, file);
    }
    end_block(&reading);
    writer->paragraph(&reading.page, (struct slice){0});
    for (uint32_t i = 0; i < config_table_count; i++) {
        if (!reading.is_explained[i]) {
            complain(&reading, config_table[i].name, "is not explained in conf/quorum.conf");
        }
    }
    buf_deinit(&reading.block.comment);
    return !reading.is_wrong;
}
