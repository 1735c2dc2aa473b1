/* init_rebuild.c -- see init_rebuild.h. */
#include "cli/init/init_rebuild.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cli/ctl.h"
#include "cli/ctl_settings.h"
#include "cli/init/init_ca.h"
#include "cli/init/init_env.h"
#include "cli/init/init_files.h"

#define INSTALLED "quorum-deployment"

/* The machines get these files of the directory as they are. */
static const char *const mirrored[] = {INIT_ID, INIT_PASSWORDS, INIT_CA_ISSUER, INIT_CA_HISTORY};

struct machine_copy {
    char folder[PATH_MAX];
    char host[INIT_HOST_BYTES];
    uint64_t revision;
    uint64_t memory_bytes;
    uint64_t first_shard;
};

struct rebuild {
    const char *directory;
    struct machine_copy copies[INIT_MACHINES_MAX];
    uint32_t copies_count;
    const struct machine_copy *newest;
    const struct machine_copy *visited;
    struct init_plan plan;
    struct init_secrets secrets;
};

static bool mirror(const char *from, const char *to)
{
    bool is_done = true;
    for (size_t i = 0; i < sizeof(mirrored) / sizeof(mirrored[0]) && is_done; i++) {
        is_done = !init_files_exist(from, mirrored[i]) || init_files_copy(from, to, mirrored[i]);
    }
    return is_done;
}

bool init_rebuild_prepare(const char *directory, const struct init_plan *plan)
{
    struct buf text = {0};
    bool is_done = true;
    init_plan_write(plan, &text);
    for (uint32_t i = 0; i < plan->machines_count && is_done; i++) {
        char folder[PATH_MAX];
        is_done = mirror(directory, init_files_folder(directory, plan->machines[i].host, folder)) &&
                  init_files_write(folder, "plan", buf_slice(&text));
    }
    buf_deinit(&text);
    return is_done;
}

/* ---- Finding the copies ---- */

static bool take_machine_variable(const char *variable, const char *value, void *context)
{
    struct machine_copy *copy = context;
    if (strcmp(variable, "HOST") == 0) {
        (void)snprintf(copy->host, sizeof(copy->host), "%s", value);
    } else if (strcmp(variable, "REVISION") == 0) {
        copy->revision = strtoull(value, NULL, 10);
    } else if (strcmp(variable, "MEMORY") == 0) {
        copy->memory_bytes = strtoull(value, NULL, 10);
    } else if (strcmp(variable, "SHARDS") == 0) {
        copy->first_shard = strtoull(value, NULL, 10);
    }
    return true;
}

static bool find_copies(struct rebuild *job, const char *copies)
{
    DIR *stream = opendir(copies);
    bool is_read = true;
    for (const struct dirent *entry; stream != NULL && is_read &&
                                     job->copies_count < INIT_MACHINES_MAX &&
                                     (entry = readdir(stream)) != NULL;) {
        struct machine_copy *copy = &job->copies[job->copies_count];
        char path[PATH_MAX];
        (void)init_files_path(init_files_path(copies, entry->d_name, path), INSTALLED,
                              copy->folder);
        if (entry->d_name[0] != '.' && entry->d_type != DT_REG &&
            init_files_exist(copy->folder, "machine.env")) {
            job->copies_count++;
            is_read = init_env_read(copy->folder, "machine.env", take_machine_variable, copy);
            if (copy->first_shard == 0 &&
                (job->newest == NULL || copy->revision > job->newest->revision)) {
                job->newest = copy;
            }
        }
    }
    if (stream != NULL) {
        (void)closedir(stream);
    }
    if (is_read && job->newest == NULL) {
        (void)init_files_fail("there is no %s/HOST/" INSTALLED
                              " of a machine with shard 0; copy it as docs/secrets.md shows",
                              copies);
    }
    for (uint32_t i = 0; is_read && job->newest != NULL && i < job->copies_count; i++) {
        is_read = job->copies[i].revision <= job->newest->revision ||
                  init_files_fail("%s has newer files than the machines of shard 0. Copy from more "
                                  "of those, or leave out its copy to drop that change",
                                  job->copies[i].host);
    }
    return is_read && job->newest != NULL;
}

static bool visit_copy(struct rebuild *job, const struct machine_copy *copy, const char *name,
                       ctl_settings_visitor *visit)
{
    char path[PATH_MAX];
    struct buf text = {0};
    job->visited = copy;
    const bool is_read =
        init_files_read_optional(copy->folder, name, &text) &&
        ctl_settings_parse(buf_slice(&text), init_files_path(copy->folder, name, path), visit, job);
    buf_deinit(&text);
    return is_read;
}

/* ---- The plan, which the machines of version 0.5.0 do not have ---- */

static const char *add_planned_node(struct init_plan *plan, struct slice word, int first_port)
{
    char *text = ctl_settings_copy(word);
    const char *sign = strchr(text, '=');
    struct ctl_target at;
    struct init_machine *machine = NULL;
    const bool is_address = ctl_target_set_address(&at, sign != NULL ? sign + 1 : text);
    mem_free(text);
    if (!is_address || at.port < first_port || at.port >= first_port + LIMIT_SHARDS) {
        return "quorumctl init has not written this address; leave out this machine's copy";
    }
    const uint32_t shard = (uint32_t)(at.port - first_port);
    const char *problem =
        init_plan_add(plan, slice_of_string(at.host), SLICE_LITERAL(""), &machine);
    if (problem == NULL) {
        machine->shards |= UINT64_C(1) << shard;
        plan->shards_count = shard < plan->shards_count ? plan->shards_count : shard + 1;
    }
    return problem;
}

static const char *take_layout(const struct config_words *words, void *context)
{
    struct rebuild *job = context;
    const char *problem = NULL;
    const bool are_peers = slice_is_word(words->items[0], "peers");
    for (uint32_t i = 1; i < words->count && (are_peers || slice_is_word(words->items[0], "nodes"));
         i++) {
        for (struct slice list = words->items[i]; list.size > 0 && problem == NULL;) {
            problem = add_planned_node(&job->plan, slice_take_item(&list),
                                       are_peers ? INIT_RAFT_PORT : INIT_REDIS_PORT);
        }
    }
    return problem;
}

static const char *take_zone(const struct config_words *words, void *context)
{
    struct rebuild *job = context;
    const struct slice host = slice_of_string(job->visited->host);
    struct init_machine *machine = init_plan_find(&job->plan, host);
    return machine != NULL && words->count == 2 &&
                   slice_is_word(words->items[0], "availability-zone")
               ? init_plan_add(&job->plan, host, words->items[1], &machine)
               : NULL;
}

static bool take_location(const char *variable, const char *value, void *context)
{
    const char *problem = strcmp(variable, "ARCHIVE") == 0
                              ? init_plan_set_archive(context, slice_of_string(value))
                              : NULL;
    return problem == NULL || init_files_fail("archive.env: %s", problem);
}

/* The peers of shard 0 give the machines' order, and the profile lists all nodes. */
static bool infer_plan(struct rebuild *job)
{
    const struct machine_copy *newest = job->newest;
    job->plan.revision = newest->revision;
    job->plan.memory_bytes = newest->memory_bytes;
    bool is_read =
        (init_files_exist(newest->folder, "profile") ||
         init_files_fail("%s lacks the file 'profile'; copy it again", newest->folder)) &&
        visit_copy(job, newest, "0.conf", take_layout) &&
        visit_copy(job, newest, "profile", take_layout) &&
        (!init_files_exist(newest->folder, "archive.env") ||
         init_env_read(newest->folder, "archive.env", take_location, &job->plan));
    for (uint32_t i = 0; i < job->copies_count && is_read; i++) {
        char name[NAME_MAX];
        (void)snprintf(name, sizeof(name), "%llu.conf",
                       (unsigned long long)job->copies[i].first_shard);
        is_read = visit_copy(job, &job->copies[i], name, take_zone);
    }
    return is_read;
}

static bool rebuild_plan(struct rebuild *job)
{
    char path[PATH_MAX];
    struct buf text = {0};
    const bool is_read =
        init_files_read_optional(job->newest->folder, "plan", &text) &&
        (buf_size(&text) == 0
             ? infer_plan(job)
             : init_plan_parse(buf_slice(&text), init_files_path(job->newest->folder, "plan", path),
                               &job->plan));
    buf_deinit(&text);
    return is_read;
}

/* ---- The secrets ---- */

static void set_secret(struct buf *secret, struct slice text)
{
    buf_clear(secret);
    buf_append_slice(secret, text);
    buf_append_byte(secret, '\n');
}

/* Takes a line of a node's configuration, or of the file of passwords. */
static const char *take_secret(const struct config_words *words, void *context)
{
    struct init_secrets *secrets = &((struct rebuild *)context)->secrets;
    const struct slice *items = words->items;
    if (words->count == 2 && slice_is_word(items[0], "cluster-secret")) {
        set_secret(&secrets->texts[INIT_CLUSTER_SECRET], items[1]);
    } else if (words->count == 2 && slice_is_word(items[0], "requirepass") && items[1].size > 0) {
        set_secret(&secrets->texts[INIT_ADMIN_PASSWORD], items[1]);
    }
    for (enum init_secret i = INIT_ADMIN_PASSWORD; i <= INIT_MONITOR_PASSWORD; i++) {
        const char *user = init_secret_names[i].user;
        if (words->count > 3 && slice_is_word(items[0], "user") && slice_is_word(items[1], user) &&
            items[3].size > 0 && items[3].bytes[0] == '>') {
            set_secret(&secrets->texts[i], slice_of(items[3].bytes + 1, items[3].size - 1));
        }
        for (uint32_t word = 1; word < words->count && slice_is_word(items[0], user); word++) {
            set_secret(word == 1 ? &secrets->texts[i] : &secrets->old_texts[i], items[word]);
        }
    }
    return NULL;
}

/* A rotation saves the cluster secret among the node's own options. Without an archive, no machine
 * has its key, and any key will do. */
static bool rebuild_secrets(struct rebuild *job)
{
    const char *folder = job->newest->folder;
    struct init_secrets *secrets = &job->secrets;
    struct buf *key = &secrets->texts[INIT_ARCHIVE_KEY];
    const bool has_archive = job->plan.archive[0] != '\0';
    bool is_done = visit_copy(job, job->newest, "0.conf", take_secret) &&
                   visit_copy(job, job->newest, INIT_PASSWORDS, take_secret) &&
                   visit_copy(job, job->newest, "../quorum/0.conf", take_secret) &&
                   (has_archive ? init_files_read(folder, "archive.key", key)
                                : init_files_put_random(INIT_SECRET_BYTES, key));
    buf_append_byte(key, '\n');
    for (enum init_secret i = 0; i < INIT_SECRETS && is_done; i++) {
        const struct init_secret_name *name = &init_secret_names[i];
        is_done =
            (buf_size(&secrets->texts[i]) > 0 ||
             init_files_fail("%s/0.conf lacks the content of %s; copy it again", folder,
                             name->file)) &&
            init_files_write(job->directory, name->file, buf_slice(&secrets->texts[i])) &&
            (buf_size(&secrets->old_texts[i]) == 0 ||
             init_files_write(job->directory, name->old_file, buf_slice(&secrets->old_texts[i])));
    }
    return is_done && (!has_archive || init_aws_rebuild(job->directory, folder)) &&
           init_files_copy(folder, job->directory, INIT_CA_TRUSTED) &&
           mirror(folder, job->directory);
}

static bool rebuild_machine(const struct rebuild *job, const char *host)
{
    char folder[PATH_MAX];
    for (const struct machine_copy *copy = job->copies; copy < job->copies + job->copies_count;
         copy++) {
        if (strcmp(copy->host, host) == 0) {
            return init_files_copy(copy->folder, init_files_folder(job->directory, host, folder),
                                   "node.key") &&
                   init_files_copy(copy->folder, folder, "node.crt");
        }
    }
    (void)printf("Note: there is no copy of %s, so its folder has no certificate before "
                 "switch-ca.\nCheck its line in the file 'plan'.\n",
                 host);
    return true;
}

bool init_rebuild(const char *directory, const char *copies)
{
    struct rebuild *job = mem_alloc_zeroed(1, sizeof(*job));
    struct buf text = {0};
    job->directory = directory;
    bool is_done =
        (!init_files_exist(directory, "secrets") ||
         init_files_fail("%s already has secrets; name a new directory with --to", directory)) &&
        find_copies(job, copies) && rebuild_plan(job) && rebuild_secrets(job);
    for (uint32_t i = 0; i < job->plan.machines_count && is_done; i++) {
        is_done = rebuild_machine(job, job->plan.machines[i].host);
    }
    if (is_done) {
        init_plan_write(&job->plan, &text);
        is_done = init_files_write(directory, "plan", buf_slice(&text));
    }
    buf_deinit(&text);
    init_secrets_deinit(&job->secrets);
    mem_free(job);
    return is_done;
}
