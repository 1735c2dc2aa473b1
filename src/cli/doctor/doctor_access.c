/* doctor_access.c -- see doctor_access.h. */
#include "cli/doctor/doctor_access.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/ctl_reply.h"

enum { ANSWER_SECONDS = 2, NAME_BYTES = 128, VALUE_BYTES = 64, WORDS_MAX = 3, UNRANKED = -1 };

struct doctor_access_node {
    char name[NAME_BYTES];
    bool needs_no_login; /* this program has given it no password */
    redisReply *options; /* owned */
};

struct setting {
    const char *name;
    /* Its values from the weakest to the strongest. "*" is any value that the list does not name,
     * and is not printed, because it may be a secret. */
    const char *words[WORDS_MAX];
    bool (*matters)(const struct doctor_access_node *node); /* NULL: always */
};

static const char *value_of(const struct doctor_access_node *node, const char *name)
{
    const redisReply *value = ctl_reply_field(node->options, name);
    return value == NULL ? NULL : value->str;
}

static bool has_port(const struct doctor_access_node *node, const char *name)
{
    const char *port = value_of(node, name);
    return port != NULL && strcmp(port, "0") != 0;
}

static bool has_tls(const struct doctor_access_node *node)
{
    return has_port(node, "tls-port") || has_port(node, "https");
}

static bool is_open(const struct doctor_access_node *node)
{
    return node->needs_no_login;
}

/* A closed plain port is stronger only on a node that serves its clients over TLS instead. */
static bool serves_resp(const struct doctor_access_node *node)
{
    return has_port(node, "redis") || has_port(node, "tls-port");
}

static bool serves_http(const struct doctor_access_node *node)
{
    return has_port(node, "http") || has_port(node, "https");
}

static const struct setting settings[] = {
    {"requirepass", {"", "*"}, NULL},
    {"protected-mode", {"no", "yes"}, is_open},
    {"enable-debug-command", {"yes", "local", "no"}, NULL},
    {"acl-pubsub-default", {"allchannels", "resetchannels"}, NULL},
    {"tls-auth-clients", {"no", "optional", "yes"}, has_tls},
    {"tls-auth-clients-user", {"CN", "URI", "off"}, has_tls},
    {"redis", {"*", "0"}, serves_resp},
    {"http", {"*", "0"}, serves_http},
    {"cluster-secret", {"", "*"}, NULL},
    {"cluster-auth", {"no", "yes", "required"}, NULL},
    {"tls-replication", {"no", "yes", "required"}, NULL},
};
enum { SETTINGS = sizeof(settings) / sizeof(settings[0]) };

static redisReply *read_options(const struct ctl_node *node)
{
    enum { FIRST = 4 };
    const char *words[FIRST + SETTINGS] = {"CONFIG", "GET", "tls-port", "https"};
    for (int i = 0; i < SETTINGS; i++) {
        words[FIRST + i] = settings[i].name;
    }
    char error[CTL_ERROR_BYTES];
    redisContext *context = ctl_connect(&node->at, error, sizeof(error));
    redisReply *reply =
        context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, FIRST + SETTINGS, words, error);
    redisFree(context);
    return reply;
}

void doctor_access_ask(struct doctor_access *access, const struct ctl_survey *survey,
                       const char *suffix)
{
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *asked = &survey->nodes[i];
        redisReply *options = asked->is_reachable ? read_options(asked) : NULL;
        if (options == NULL) {
            continue;
        }
        access->nodes =
            mem_grow(access->nodes, access->count, &access->capacity, sizeof(*access->nodes));
        struct doctor_access_node *node = &access->nodes[access->count++];
        (void)snprintf(node->name, sizeof(node->name), "%s%s", asked->member.id, suffix);
        node->needs_no_login = asked->at.password == NULL;
        node->options = options;
    }
}

/* The position of the node's value in the setting's words. */
static int rank_of(const struct doctor_access_node *node, const struct setting *setting)
{
    const char *value = value_of(node, setting->name);
    int rank = UNRANKED;
    if (value == NULL || (setting->matters != NULL && !setting->matters(node))) {
        return UNRANKED;
    }
    for (int i = 0; i < WORDS_MAX && setting->words[i] != NULL; i++) {
        if (strcmp(value, setting->words[i]) == 0) {
            return i;
        }
        rank = strcmp(setting->words[i], "*") == 0 ? i : rank;
    }
    return rank;
}

static void describe(const struct setting *setting, int rank, char text[VALUE_BYTES])
{
    const char *word = setting->words[rank];
    if (word[0] == '\0') {
        (void)snprintf(text, VALUE_BYTES, "no %s", setting->name);
    } else {
        (void)snprintf(text, VALUE_BYTES, "%s %s", setting->name, word[0] == '*' ? "set" : word);
    }
}

static void judge_setting(const struct doctor_access *access, const struct setting *setting,
                          struct ctl_findings *out)
{
    const struct doctor_access_node *strongest = NULL;
    int highest = UNRANKED;
    for (uint32_t i = 0; i < access->count; i++) {
        int rank = rank_of(&access->nodes[i], setting);
        strongest = rank > highest ? &access->nodes[i] : strongest;
        highest = rank > highest ? rank : highest;
    }
    for (uint32_t i = 0; i < access->count && strongest != NULL; i++) {
        int rank = rank_of(&access->nodes[i], setting);
        if (rank != UNRANKED && rank < highest) {
            char weak[VALUE_BYTES];
            char strong[VALUE_BYTES];
            describe(setting, rank, weak);
            describe(setting, highest, strong);
            ctl_findings_add(out, CTL_WARNING, "%s has %s, which is weaker than %s on %s",
                             access->nodes[i].name, weak, strong, strongest->name);
            ctl_findings_remedy(out, "set %s alike on all nodes", setting->name);
        }
    }
}

/* Each of the passwords opens all data, so a rotation that misses a node has not happened. */
static void judge_passwords(const struct doctor_access *access, struct ctl_findings *out)
{
    const struct doctor_access_node *first = NULL;
    const char *expected = NULL;
    for (uint32_t i = 0; i < access->count; i++) {
        const char *password = value_of(&access->nodes[i], "requirepass");
        if (password == NULL || password[0] == '\0') {
            continue;
        }
        if (first == NULL) {
            first = &access->nodes[i];
            expected = password;
        } else if (strcmp(password, expected) != 0) {
            ctl_findings_add(
                out, CTL_WARNING,
                "%s has another requirepass than %s, and each gives access to all data",
                access->nodes[i].name, first->name);
            ctl_findings_remedy(out, "give all nodes the same password");
        }
    }
}

/* During a rotation, a node has two secrets. One that has none is weaker, and reported as that. */
static bool have_other_secrets(const struct doctor_access_node *a,
                               const struct doctor_access_node *b)
{
    const char *ours = value_of(a, "cluster-secret");
    const char *theirs = value_of(b, "cluster-secret");
    if (ours == NULL || theirs == NULL || ours[0] == '\0' || theirs[0] == '\0') {
        return false;
    }
    for (struct slice our_rest = slice_of_string(ours); our_rest.size > 0;) {
        const struct slice secret = slice_take_word(&our_rest);
        for (struct slice their_rest = slice_of_string(theirs); their_rest.size > 0;) {
            if (slice_equals(secret, slice_take_word(&their_rest))) {
                return false;
            }
        }
    }
    return true;
}

/* One pair is enough, because the remedy concerns all nodes. */
static void judge_secrets(const struct doctor_access *access, struct ctl_findings *out)
{
    for (uint32_t i = 0; i < access->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (have_other_secrets(&access->nodes[i], &access->nodes[j])) {
                ctl_findings_add(out, CTL_WARNING, "%s has another cluster-secret than %s",
                                 access->nodes[i].name, access->nodes[j].name);
                ctl_findings_remedy(out, "run quorumctl rotate secret to give all nodes the same "
                                         "one, and put it into their configuration");
                return;
            }
        }
    }
}

void doctor_access_finish(struct doctor_access *access, struct ctl_findings *out)
{
    for (int i = 0; i < SETTINGS; i++) {
        judge_setting(access, &settings[i], out);
    }
    judge_passwords(access, out);
    judge_secrets(access, out);
    for (uint32_t i = 0; i < access->count; i++) {
        freeReplyObject(access->nodes[i].options);
    }
    mem_free(access->nodes);
    *access = (struct doctor_access){0};
}
