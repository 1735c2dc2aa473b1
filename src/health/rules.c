/* rules.c -- see rules.h. */
#include "health/rules.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "health/conditions.h"
#include "health/info_text.h"

const char *const health_severity_names[] = {[HEALTH_OK] = "ok",
                                             [HEALTH_HINT] = "hint",
                                             [HEALTH_WARNING] = "warning",
                                             [HEALTH_PROBLEM] = "problem"};

const struct health_rule health_rules[] = {
#define RULE(name, severity, group, scope, ...)                                                    \
    {#name, health_if_##name, HEALTH_##severity, HEALTH_##group, HEALTH_OF_##scope, __VA_ARGS__},
#include "health/rule_table.h"
};

const int health_rules_count = sizeof(health_rules) / sizeof(health_rules[0]);

/* Replaces the names in braces. The result is stored in out. */
static const char *expand(const struct health_check *check, const char *pattern, struct buf *out)
{
    for (const char *brace; (brace = strchr(pattern, '{')) != NULL;) {
        char name[64];
        char field[HEALTH_FIELD_BYTES];
        const size_t size = strcspn(brace + 1, "}");
        ASSERT(brace[size + 1] == '}');
        (void)snprintf(name, sizeof(name), "%.*s", (int)size, brace + 1);
        buf_append(out, pattern, (size_t)(brace - pattern));
        if (name[0] >= '1' && name[0] < '1' + HEALTH_VALUES) {
            buf_append_slice(out, buf_slice(&check->values[name[0] - '1']));
        } else if (check->member != NULL && strcmp(name, "node") == 0) {
            buf_append_format(out, "%s", check->member->id);
        } else if (info_text_value(check->info, name, field, sizeof(field))) {
            buf_append_format(out, "%s", field);
        }
        pattern = brace + size + 2;
    }
    buf_append(out, pattern, strlen(pattern) + 1);
    return (const char *)buf_slice(out).bytes;
}

static void apply_rule(const struct health_rule *rule, struct health_check check,
                       health_visitor *visit, void *context)
{
    do {
        check.remedy = rule->remedy;
        if (rule->condition(&check)) {
            struct buf text = {0};
            struct buf remedy = {0};
            visit(rule, expand(&check, rule->text, &text), expand(&check, check.remedy, &remedy),
                  context);
            buf_deinit(&text);
            buf_deinit(&remedy);
        }
        for (int i = 0; i < HEALTH_VALUES; i++) {
            buf_deinit(&check.values[i]);
            buf_init(&check.values[i]);
        }
    } while (++check.repeat < rule->repeats);
}

void health_apply(const struct health_view *view, unsigned groups, health_visitor *visit,
                  void *context)
{
    const bool covers_cluster =
        view->has_majority && !info_text_is(view->info, "shard_standing", "joining") &&
        !info_text_is(view->info, "shard_standing", "removed") &&
        (!view->is_survey || info_text_number(view->info, "shard_number", 0) == 0);
    for (int i = 0; i < health_rules_count; i++) {
        const struct health_rule *rule = &health_rules[i];
        struct health_check check = {.view = view, .info = view->info};
        if ((rule->group & groups) == 0) {
            continue;
        }
        if (rule->scope == HEALTH_OF_MEMBER) {
            for (int j = 0; j < view->members_count; j++) {
                check.member = &view->members[j];
                check.info = check.member->info;
                apply_rule(rule, check, visit, context);
            }
        } else if (rule->scope == HEALTH_OF_SHARD || covers_cluster) {
            apply_rule(rule, check, visit, context);
        }
    }
}
