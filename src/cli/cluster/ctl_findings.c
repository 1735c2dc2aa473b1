/* ctl_findings.c -- see ctl_findings.h. */
#include "cli/cluster/ctl_findings.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "cli/ctl_text.h"

/* Names and reasons that nodes tell are limited; what is longer is cut. */
enum { TEXT_BYTES = 1024 };

static char *format_text(const char *format, va_list arguments)
{
    char text[TEXT_BYTES];
    (void)vsnprintf(text, sizeof(text), format, arguments);
    return mem_copy_string(text);
}

void ctl_findings_add(struct ctl_findings *findings, enum ctl_grade grade, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    findings->items =
        mem_realloc(findings->items, (size_t)(findings->count + 1) * sizeof(*findings->items));
    findings->items[findings->count++] =
        (struct ctl_finding){grade, format_text(format, arguments), mem_copy_string(""), NULL};
    va_end(arguments);
}

void ctl_findings_remedy(struct ctl_findings *findings, const char *format, ...)
{
    ASSERT(findings->count > 0);
    struct ctl_finding *last = &findings->items[findings->count - 1];
    va_list arguments;
    va_start(arguments, format);
    mem_free(last->remedy);
    last->remedy = format_text(format, arguments);
    va_end(arguments);
}

enum ctl_grade ctl_findings_worst(const struct ctl_findings *findings)
{
    enum ctl_grade worst = CTL_WELL;
    for (int i = 0; i < findings->count; i++) {
        worst = findings->items[i].grade > worst ? findings->items[i].grade : worst;
    }
    return worst;
}

void ctl_finding_write(const struct ctl_finding *finding, struct buf *out)
{
    buf_append_format(out, "%s%s%s", finding->text, finding->remedy[0] == '\0' ? "" : "; ",
                      finding->remedy);
}

void ctl_findings_write(const struct ctl_findings *findings, struct buf *out)
{
    for (int i = 0; i < findings->count; i++) {
        ctl_finding_write(&findings->items[i], out);
        buf_append_byte(out, '\n');
    }
}

void ctl_findings_write_brief(const struct ctl_findings *findings, enum ctl_grade least,
                              struct buf *out)
{
    enum { COLUMN = 9 };
    for (int grade = CTL_PROBLEM; grade >= (int)least; grade--) {
        for (int i = 0; i < findings->count; i++) {
            const struct ctl_finding *item = &findings->items[i];
            if ((int)item->grade != grade) {
                continue;
            }
            buf_append_format(out, "%-*s", COLUMN, health_severity_names[grade]);
            ctl_text_wrap(out, COLUMN, slice_of_string(item->text));
            if (item->remedy[0] != '\0') {
                buf_append_format(out, "%*s", COLUMN + 3, "-> ");
                ctl_text_wrap(out, COLUMN + 3, slice_of_string(item->remedy));
            }
        }
    }
}

int ctl_findings_count(const struct ctl_findings *findings, enum ctl_grade grade)
{
    int count = 0;
    for (int i = 0; i < findings->count; i++) {
        count += findings->items[i].grade == grade;
    }
    return count;
}

json_t *ctl_findings_json(const struct ctl_findings *findings)
{
    json_t *all = json_array();
    for (int i = 0; i < findings->count; i++) {
        const struct ctl_finding *item = &findings->items[i];
        (void)json_array_append_new(
            all, json_pack("{s:s, s:s, s:s, s:s*, s:s*}", "grade",
                           health_severity_names[item->grade], "text", item->text, "remedy",
                           item->remedy, "rule", item->rule == NULL ? NULL : item->rule->name,
                           "alert", item->rule == NULL ? NULL : item->rule->alert));
    }
    return all;
}

void ctl_findings_clear(struct ctl_findings *findings)
{
    for (int i = 0; i < findings->count; i++) {
        mem_free(findings->items[i].text);
        mem_free(findings->items[i].remedy);
    }
    mem_free(findings->items);
    *findings = (struct ctl_findings){0};
}
