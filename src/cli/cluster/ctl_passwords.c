/* ctl_passwords.c -- see ctl_passwords.h. */
#include "cli/cluster/ctl_passwords.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_options.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_settings.h"
#include "command/acl/acl_user.h"

enum { PASSWORDS_MAX = 2, ANSWER_SECONDS = 30, WAIT_MS = 30 * 1000, POLL_US = 100 * 1000 };

struct account {
    char *name;
    char rules[PASSWORDS_MAX][1 + ACL_PASSWORD_BYTES + 1]; /* "#HASH"; the old password is last */
    uint32_t count;
    bool is_sent;
};

struct password_job {
    struct ctl_target target;
    const char *user;
    char *old_login; /* the old password of the user that logs in, or NULL */
    struct account *accounts;
    uint32_t count, capacity;
    char error[CTL_ERROR_BYTES];
};

static const char *take_account(const struct config_words *words, void *context)
{
    struct password_job *job = context;
    const char *login = job->target.user != NULL ? job->target.user : "default";
    if (words->count < 2 || words->count > 1 + PASSWORDS_MAX || words->items[1].size == 0 ||
        words->items[words->count - 1].size == 0) {
        return "expected USER PASSWORD [OLD-PASSWORD], as in the file 'passwords' of quorumctl "
               "init";
    }
    if (words->count > 2 && job->old_login == NULL &&
        slice_equals(words->items[0], slice_of_string(login))) {
        job->old_login = ctl_settings_copy(words->items[2]);
    }
    if (job->user == NULL || slice_equals(words->items[0], slice_of_string(job->user))) {
        job->accounts = mem_grow(job->accounts, job->count, &job->capacity, sizeof(struct account));
        struct account *account = &job->accounts[job->count++];
        *account = (struct account){
            ctl_settings_copy(words->items[0]), {"#", "#"}, words->count - 1, false};
        for (uint32_t i = 0; i < account->count; i++) {
            acl_hash_password(words->items[1 + i], account->rules[i] + 1);
        }
    }
    return NULL;
}

/* The profile already has the administrator's new password, which the cluster may lack. */
static redisReply *call_as_admin(struct password_job *job, int argc, const char **argv)
{
    redisContext *context = ctl_connect(&job->target, job->error, CTL_ERROR_BYTES);
    if (context == NULL && job->old_login != NULL && ctl_error_is_denial(job->error)) {
        struct ctl_target target = job->target;
        target.password = job->old_login;
        context = ctl_connect(&target, job->error, CTL_ERROR_BYTES);
    }
    redisReply *reply =
        context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, argc, argv, job->error);
    redisFree(context);
    return reply;
}

static bool lists_hash(const redisReply *hashes, const char *rule)
{
    for (size_t i = 0; i < hashes->elements; i++) {
        if (hashes->element[i]->str != NULL && strcmp(hashes->element[i]->str, rule + 1) == 0) {
            return true;
        }
    }
    return false;
}

/* The first step of a change only adds a password, because applications may use one that the file
 * lacks. The old one is repeated if it works, because it may be requirepass, which changes next. */
static bool send_passwords(struct password_job *job, struct account *account,
                           const redisReply *hashes)
{
    const bool only_adds = job->user != NULL && account->count > 1;
    const char *words[CTL_WORDS_MAX] = {"ACL", "SETUSER", account->name, "resetpass"};
    int count = only_adds ? 3 : 4;
    words[count++] = account->rules[0];
    if (account->count > 1 && (!only_adds || lists_hash(hashes, account->rules[1]))) {
        words[count++] = account->rules[1];
    }
    account->is_sent = true;
    redisReply *reply = call_as_admin(job, count, words);
    const bool is_set = reply != NULL;
    freeReplyObject(reply);
    return is_set;
}

/* For a named user, all shards must confirm the change. Otherwise this node's reply is enough,
 * because other shards may not run yet during a restore. */
static bool try_account(struct password_job *job, struct account *account)
{
    const char *words[] = {"ACL", "GETUSER", account->name};
    redisReply *reply = call_as_admin(job, 3, words);
    if (reply == NULL) {
        return false;
    }
    const redisReply *hashes = ctl_reply_field(reply, "passwords");
    bool is_done = job->user == NULL;
    if (hashes == NULL) {
        (void)snprintf(job->error, CTL_ERROR_BYTES,
                       "ERR the user %s does not exist; create it with ACL SETUSER", account->name);
    } else {
        is_done = (is_done && hashes->elements == account->count &&
                   lists_hash(hashes, account->rules[0]) &&
                   lists_hash(hashes, account->rules[account->count - 1])) ||
                  send_passwords(job, account, hashes);
    }
    freeReplyObject(reply);
    return is_done;
}

static enum ctl_exit apply_account(struct password_job *job, struct account *account)
{
    const double end_ms = ctl_clock_ms(CLOCK_MONOTONIC) + WAIT_MS;
    while (!try_account(job, account)) {
        if (strstr(job->error, "that requirepass sets") != NULL) {
            return ctl_complain(
                &job->target,
                "its requirepass differs from the password in the file. Install the machine's "
                "folder, and remove requirepass from your own options");
        }
        if (ctl_error_is_denial(job->error) || ctl_error_is(job->error, "ERR") ||
            ctl_clock_ms(CLOCK_MONOTONIC) > end_ms) {
            return ctl_complain(&job->target, job->error);
        }
        (void)usleep(POLL_US);
    }
    if (account->is_sent) {
        (void)printf("The user %s now accepts %s.\n", account->name,
                     account->count > 1 ? "the new password too" : "only its present password");
    }
    return CTL_OK;
}

enum ctl_exit ctl_passwords_apply(const struct ctl_target *target, const char *path,
                                  const char *user)
{
    struct password_job job = {.target = *target, .user = user};
    struct buf text = {0};
    enum ctl_exit status = CTL_OK;
    if (!ctl_settings_load(path, &text)) {
        (void)fprintf(stderr, "quorumctl: cannot read the file with the passwords: %s\n",
                      strerror(errno));
        status = CTL_FAILED;
    } else if (!ctl_settings_parse(buf_slice(&text), path, take_account, &job)) {
        status = CTL_USAGE;
    } else if (job.count == 0) {
        status = ctl_usage(
            "rotate", "the file has no line for the user; the administrator's name is default");
    }
    for (uint32_t i = 0; i < job.count; i++) {
        status = status == CTL_OK ? apply_account(&job, &job.accounts[i]) : status;
        mem_free(job.accounts[i].name);
    }
    mem_free(job.accounts);
    mem_free(job.old_login);
    buf_deinit(&text);
    return status;
}
