/* ctl_rotate.c -- quorumctl rotate secret: replaces the cluster secret on all nodes of all shards.
 *
 * Two nodes connect if they share one of their secrets. So every node first gets the new secret
 * beside its old one, and loses the old one only when all have the new one. The command keeps no
 * state: it reads from the nodes what is left to do.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/cluster/ctl_passwords.h"
#include "cli/cluster/ctl_survey.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_reply.h"

enum {
    SECRET_BYTES_MIN = 16,
    SECRET_BYTES = 128 + 1,
    SECRETS_MAX = 2,
    NAME_BYTES = LIMIT_NODE_NAME_BYTES + 32,
    ANSWER_SECONDS = 30,
    LINKS_WAIT_MS = 30 * 1000,
    POLL_US = 100 * 1000,
};

struct node {
    char name[NAME_BYTES];
    struct ctl_target at;
    char secrets[SECRETS_MAX][SECRET_BYTES]; /* "": none */
    bool uses_secret;                        /* cluster-auth is not 'no' */
    bool is_linked;                          /* it has a leader, and links to its members */
    bool has_unproven_links;
};

struct rotation {
    const struct ctl_target *asked;
    char secret[SECRET_BYTES];
    struct node *nodes;
    uint32_t count, capacity;
    uint32_t unsaved_count; /* nodes that would lose the last phase in a restart */
};

/* ---- Reading the file and the nodes ---- */

/* The length of the word at the start of text that has only the characters of a secret. */
static size_t measure_secret(const char *text)
{
    size_t length = 0;
    while (text[length] > ' ' && text[length] <= '~' && strchr("\"'\\", text[length]) == NULL) {
        length++;
    }
    return length;
}

static enum ctl_exit read_secret(const char *path, char out[SECRET_BYTES])
{
    char text[4 * SECRET_BYTES];
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    size_t size = file == NULL ? 0 : fread(text, 1, sizeof(text) - 1, file);
    int error = file == NULL || ferror(file) ? errno : 0;
    if (file != NULL && file != stdin) {
        (void)fclose(file);
    }
    if (error != 0) {
        /* The argument is not shown, because it may be the secret itself. */
        (void)fprintf(stderr, "quorumctl: cannot read the file with the new secret: %s\n",
                      strerror(error));
        return CTL_FAILED;
    }
    text[size] = '\0';
    const char *secret =
        text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0); /* byte order mark */
    secret += strspn(secret, " \t\r\n");
    size_t length = measure_secret(secret);
    if (length < SECRET_BYTES_MIN || length >= SECRET_BYTES || size == sizeof(text) - 1 ||
        secret + length + strspn(secret + length, " \t\r\n") != text + size) {
        return ctl_usage("rotate", "the file must contain only the new secret, of 16 to 128 "
                                   "printable ASCII characters without spaces, quotes or "
                                   "backslashes; "
                                   "generate one with 'openssl rand -hex 32'");
    }
    memcpy(out, secret, length);
    out[length] = '\0';
    return CTL_OK;
}

static redisReply *ask(const struct node *node, int argc, const char **argv, char *error)
{
    redisContext *context = ctl_connect(&node->at, error, CTL_ERROR_BYTES);
    redisReply *reply =
        context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, argc, argv, error);
    redisFree(context);
    return reply;
}

static bool complain(const char *name, const char *error)
{
    const char *remedy = ctl_remedy(error);
    (void)fprintf(stderr, "quorumctl: %s: %s%s%s\n", name, error, remedy[0] == '\0' ? "" : "; ",
                  remedy);
    return false;
}

static bool read_options(struct node *node)
{
    const char *words[] = {"CONFIG", "GET", "cluster-secret", "cluster-auth"};
    char error[CTL_ERROR_BYTES];
    char secrets[SECRETS_MAX * SECRET_BYTES];
    char auth[CTL_SHARD_WORD_BYTES];
    redisReply *reply = ask(node, 4, words, error);
    if (reply == NULL) {
        return complain(node->name, error);
    }
    ctl_reply_text(reply, "cluster-secret", secrets, sizeof(secrets));
    ctl_reply_text(reply, "cluster-auth", auth, sizeof(auth));
    freeReplyObject(reply);
    (void)sscanf(secrets, "%128s %128s", node->secrets[0], node->secrets[1]);
    node->uses_secret = strcmp(auth, "no") != 0;
    return auth[0] != '\0' || complain(node->name, "its version has no cluster secret; upgrade it");
}

static bool add_node(struct rotation *rotation, uint32_t shard, const struct ctl_survey *survey,
                     const struct ctl_node *found)
{
    rotation->nodes =
        mem_grow(rotation->nodes, rotation->count, &rotation->capacity, sizeof(struct node));
    struct node *node = &rotation->nodes[rotation->count++];
    *node = (struct node){.at = found->at};
    (void)snprintf(node->name, sizeof(node->name), "%s of shard %u", found->member.id, shard);
    if (!found->is_reachable) {
        (void)complain(node->name, found->error);
        return complain(node->name, "every member must get the secret; start or remove this one");
    }
    uint64_t links = ctl_info_number(found->info, "raft_links", 0);
    node->is_linked = found->leader[0] != '\0' && links + 1 >= (uint64_t)survey->nodes_count;
    node->has_unproven_links = ctl_info_number(found->info, "raft_links_without_secret", 0) != 0;
    return read_options(node);
}

static bool add_shard(struct rotation *rotation, const struct ctl_shards *shards,
                      const struct ctl_shard *shard)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    bool is_read = shard->number == shards->own
                       ? ctl_survey_take(rotation->asked, 1, survey) >= 0
                       : ctl_survey_take_shard(shards, shard, survey, error) ||
                             complain("every shard must get the secret", error);
    for (int i = 0; i < survey->nodes_count; i++) {
        is_read = add_node(rotation, shard->number, survey, &survey->nodes[i]) && is_read;
    }
    ctl_survey_release(survey);
    mem_free(survey);
    return is_read;
}

/* Lists all nodes again, so that a node that has joined or restarted meanwhile is noticed. */
static bool read_nodes(struct rotation *rotation)
{
    char error[CTL_SHARD_COMPLAINT_BYTES];
    struct ctl_shards shards;
    bool is_listed =
        ctl_shards_read(rotation->asked, &shards, error) && ctl_shards_are_current(&shards, error);
    if (!is_listed) {
        (void)ctl_complain(rotation->asked, error);
    }
    bool is_read = is_listed;
    rotation->count = 0;
    for (uint32_t i = 0; is_listed && i < shards.count; i++) {
        is_read = add_shard(rotation, &shards, &shards.shards[i]) && is_read;
    }
    ctl_shards_release(&shards);
    return is_read;
}

/* ---- Changing a node ---- */

static bool has_secret(const struct node *node, const char *secret)
{
    return strcmp(node->secrets[0], secret) == 0 || strcmp(node->secrets[1], secret) == 0;
}

/* The secret that a node keeps beside the new one. If it has two, that is one which all nodes have,
 * apart from those that have the new one alone. NULL: neither will do. */
static const char *secret_to_keep(const struct rotation *rotation, const struct node *node)
{
    if (node->secrets[1][0] == '\0') {
        return node->secrets[0];
    }
    for (int k = 0; k < SECRETS_MAX; k++) {
        bool is_shared = true;
        for (uint32_t i = 0; i < rotation->count; i++) {
            const struct node *other = &rotation->nodes[i];
            is_shared &= other->secrets[0][0] == '\0' || has_secret(other, node->secrets[k]) ||
                         has_secret(other, rotation->secret);
        }
        if (is_shared) {
            return node->secrets[k];
        }
    }
    return NULL;
}

/* Gives a node the new secret, and kept unless that is "". */
static bool set_secrets(const struct rotation *rotation, const struct node *node, const char *kept)
{
    char error[CTL_ERROR_BYTES];
    char value[SECRETS_MAX * SECRET_BYTES];
    (void)snprintf(value, sizeof(value), "%s%s%s", kept, kept[0] == '\0' ? "" : " ",
                   rotation->secret);
    const char *words[] = {"CONFIG", "SET", "cluster-secret", value};
    redisReply *reply = ask(node, 4, words, error);
    bool is_set = reply != NULL;
    freeReplyObject(reply);
    return is_set || complain(node->name, error);
}

/* Whether the node will have its present secrets after a restart. If not, error has the cause. */
static bool save(const struct node *node, char *error)
{
    const char *rewrite[] = {"CONFIG", "REWRITE"};
    const char *info[] = {"INFO", "server"};
    char source[CTL_SHARD_WORD_BYTES];
    redisReply *reply = ask(node, 2, rewrite, error);
    bool is_written = reply != NULL;
    freeReplyObject(reply);
    if ((reply = ask(node, 2, info, error)) == NULL) {
        return false;
    }
    bool is_known = reply->type == REDIS_REPLY_STRING &&
                    ctl_info_value(reply->str, "cluster_secret_override", source, sizeof(source));
    freeReplyObject(reply);
    if (is_known && source[0] != '\0') {
        (void)snprintf(error, CTL_ERROR_BYTES, "its %s sets another one", source);
        return false;
    }
    if (is_written && !is_known) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "its file has it, but its version does not report "
                       "whether a flag or a variable overrides the file");
    }
    return is_written && is_known;
}

/* ---- The phases ---- */

static bool add_new_secret(struct rotation *rotation)
{
    char error[CTL_ERROR_BYTES];
    for (uint32_t i = 0; i < rotation->count; i++) {
        const struct node *node = &rotation->nodes[i];
        if (!has_secret(node, rotation->secret)) {
            const char *kept = secret_to_keep(rotation, node);
            if (kept == NULL) {
                return complain(node->name,
                                "it has two other secrets, and needs both to reach all nodes; "
                                "first finish that rotation, with the file of its secret");
            }
            if (ctl_is_interrupted() || !set_secrets(rotation, node, kept)) {
                return false;
            }
        }
        (void)save(node, error); /* The last phase reports the nodes that fail. */
    }
    return true;
}

static bool remove_old_secret(struct rotation *rotation)
{
    char error[CTL_ERROR_BYTES];
    for (uint32_t i = 0; i < rotation->count; i++) {
        const struct node *node = &rotation->nodes[i];
        if (ctl_is_interrupted() || !set_secrets(rotation, node, "")) {
            return false;
        }
        if (!save(node, error)) {
            (void)fprintf(stderr, "quorumctl: %s may lose the secret in a restart: %s\n",
                          node->name, error);
            rotation->unsaved_count++;
        }
    }
    return true;
}

static uint32_t count_without_auth(const struct rotation *rotation)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < rotation->count; i++) {
        count += !rotation->nodes[i].uses_secret;
    }
    return count;
}

/* Waits until all nodes have the new secret, and have proved a secret on their links. */
static bool check_phase(struct rotation *rotation, bool allows_old)
{
    double end_ms = ctl_clock_ms(CLOCK_MONOTONIC) + LINKS_WAIT_MS;
    while (!ctl_is_interrupted() && read_nodes(rotation)) {
        const struct node *unlinked = NULL;
        bool needs_proof = count_without_auth(rotation) == 0;
        for (uint32_t i = 0; i < rotation->count; i++) {
            const struct node *node = &rotation->nodes[i];
            if (!has_secret(node, rotation->secret) ||
                (!allows_old && node->secrets[1][0] != '\0')) {
                return complain(node->name,
                                "it has joined or restarted, or its secret was changed");
            }
            bool is_well = node->is_linked && !(needs_proof && node->has_unproven_links);
            unlinked = is_well ? unlinked : node;
        }
        if (unlinked == NULL) {
            return true;
        }
        if (ctl_clock_ms(CLOCK_MONOTONIC) > end_ms) {
            return complain(unlinked->name, "it has no leader, lacks links, or has links without "
                                            "the secret; see its log");
        }
        (void)usleep(POLL_US);
    }
    return false;
}

static enum ctl_exit rotate(struct rotation *rotation)
{
    if (!read_nodes(rotation)) {
        (void)fprintf(stderr, "quorumctl: nothing was changed\n");
        return CTL_NO;
    }
    ctl_interrupt_catch();
    bool is_done = add_new_secret(rotation) && check_phase(rotation, true);
    if (is_done) {
        (void)printf("phase 1 of 2: all nodes (%u) accept the new secret\n", rotation->count);
        (void)fflush(stdout);
        is_done = remove_old_secret(rotation) && check_phase(rotation, false);
    }
    if (!is_done) {
        (void)fprintf(stderr, "quorumctl: the rotation is not finished; %s run the command again\n",
                      ctl_is_interrupted() ? "it was interrupted, so" : "correct the cause, and");
        return CTL_NO;
    }
    (void)printf("phase 2 of 2: all nodes (%u) have only the new secret\n", rotation->count);
    if (count_without_auth(rotation) > 0) {
        (void)printf("the links were not checked, because some nodes (%u) have cluster-auth no\n",
                     count_without_auth(rotation));
    }
    (void)fflush(stdout);
    if (rotation->unsaved_count > 0) {
        (void)fprintf(stderr, "quorumctl: put the new secret into the configuration of the nodes "
                              "named above before they restart\n");
        return CTL_FAILED;
    }
    return CTL_OK;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    if (strcmp(options->arguments[0], "passwords") == 0 && options->arguments_count == 3) {
        return ctl_passwords_apply(&options->target, options->arguments[1], options->arguments[2]);
    }
    if (strcmp(options->arguments[0], "secret") != 0 || options->arguments_count > 2) {
        return ctl_usage("rotate", "the first argument must be 'secret', with one file, or "
                                   "'passwords', with a file and a user; nodes reload changed "
                                   "certificate files by themselves");
    }
    struct rotation rotation = {.asked = &options->target};
    enum ctl_exit status = read_secret(options->arguments[1], rotation.secret);
    status = status == CTL_OK ? rotate(&rotation) : status;
    mem_free(rotation.nodes);
    return status;
}

const struct ctl_command ctl_command_rotate = {
    .name = "rotate",
    .summary = "replace the cluster secret or passwords on all nodes",
    .usage = "secret FILE | passwords FILE USER\n"
             "       [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Reads the new cluster-secret from FILE, or from standard input if FILE is -.\n"
            "Phase 1 gives it to every node, beside the old one. Phase 2 removes the old\n"
            "one. After each phase, the command checks the secrets and links of all nodes.\n"
            "Every member must respond. After an interruption, run the command again.\n\n"
            "Each node saves the secret with CONFIG REWRITE, which also saves its other\n"
            "changed options. The command names each node that has no writable\n"
            "configuration file, or that takes the secret from a flag or a variable.\n"
            "The user needs INFO, QUORUM SHARDS, and CONFIG GET, SET and REWRITE.\n"
            "See docs/security.md.\n\n"
            "With 'passwords', FILE has lines USER PASSWORD [OLD-PASSWORD], as quorumctl init\n"
            "writes them. USER then accepts only its password in FILE, but loses none while\n"
            "its line has an old one. Permissions and connections stay. See docs/secrets.md.\n",
    .exits = "0 all nodes have the new secret, and have saved it; 1 the rotation\n"
             "is not finished; 2 invalid command line or content of FILE; 4 FILE cannot be\n"
             "read, or all nodes have the new secret but some could not save it.",
    .options = CTL_OPTIONS_NODE,
    .arguments_min = 2,
    .arguments_max = 3,
    .run = run,
};
