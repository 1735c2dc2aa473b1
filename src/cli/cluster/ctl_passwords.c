/* ctl_passwords.c -- see ctl_passwords.h. */
#include "cli/cluster/ctl_passwords.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_options.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_settings.h"
#include "command/acl/acl_user.h"
#include "storage/state/state_db.h"

enum { PASSWORDS_MAX = 2, ANSWER_SECONDS = 30, WAIT_MS = 30 * 1000, POLL_US = 100 * 1000 };

struct ctl_account {
    char *name;
    char rules[PASSWORDS_MAX][1 + ACL_PASSWORD_BYTES + 1]; /* "#HASH"; the old password is last */
    uint32_t count;
    char *old_password; /* or NULL */
};

struct password_job {
    struct ctl_target target;
    const char *old_login; /* the old password of the user that logs in, or NULL */
    char error[CTL_ERROR_BYTES];
};

static const char *take_account(const struct config_words *words, void *context)
{
    struct ctl_passwords *all = context;
    if (words->count < 2 || words->count > 1 + PASSWORDS_MAX || words->items[1].size == 0 ||
        words->items[words->count - 1].size == 0) {
        return "expected USER PASSWORD [OLD-PASSWORD], as in the file 'passwords' of quorumctl "
               "init";
    }
    all->accounts = mem_grow(all->accounts, all->count, &all->capacity, sizeof(*all->accounts));
    struct ctl_account *account = &all->accounts[all->count++];
    *account = (struct ctl_account){
        ctl_settings_copy(words->items[0]), {"#", "#"}, words->count - 1, NULL};
    account->old_password = words->count > 2 ? ctl_settings_copy(words->items[2]) : NULL;
    for (uint32_t i = 0; i < account->count; i++) {
        acl_hash_password(words->items[1 + i], account->rules[i] + 1);
    }
    return NULL;
}

enum ctl_exit ctl_passwords_read(const char *path, struct ctl_passwords *out)
{
    struct buf text = {0};
    enum ctl_exit status = CTL_OK;
    *out = (struct ctl_passwords){0};
    if (!ctl_settings_load(path, &text)) {
        (void)fprintf(stderr, "quorumctl: cannot read the file with the passwords: %s\n",
                      strerror(errno));
        status = CTL_FAILED;
    } else if (!ctl_settings_parse(buf_slice(&text), path, take_account, out)) {
        status = CTL_USAGE;
    }
    buf_deinit(&text);
    return status;
}

void ctl_passwords_release(struct ctl_passwords *passwords)
{
    for (uint32_t i = 0; i < passwords->count; i++) {
        mem_free(passwords->accounts[i].name);
        mem_free(passwords->accounts[i].old_password);
    }
    mem_free(passwords->accounts);
}

static const struct ctl_account *find_account(const struct ctl_passwords *passwords,
                                              struct slice user)
{
    for (uint32_t i = passwords->count; i > 0; i--) {
        if (slice_equals(user, slice_of_string(passwords->accounts[i - 1].name))) {
            return &passwords->accounts[i - 1];
        }
    }
    return NULL;
}

/* A user's row has a u64, and then its rules. */
static void rewrite_user(const void *context, struct slice value, struct buf *out)
{
    const struct ctl_account *account = context;
    const size_t head = min_u64(value.size, sizeof(uint64_t));
    struct slice rules = slice_of(value.bytes + head, value.size - head);
    buf_append(out, value.bytes, head);
    const char *separator = "";
    for (struct slice word; account != NULL && (word = slice_take_word(&rules)).size > 0;) {
        const bool is_nopass = slice_equals(word, SLICE_LITERAL("nopass"));
        if (is_nopass && strcmp(account->name, "default") == 0) {
            account = NULL; /* Only requirepass protects it, and that is not restored. */
        } else if (is_nopass || word.bytes[0] == '#') {
            continue;
        }
        buf_append_format(out, "%s", separator);
        buf_append_slice(out, word);
        separator = " ";
    }
    buf_append_slice(out, rules);
    for (uint32_t i = 0; account != NULL && i < account->count; i++) {
        buf_append_format(out, " %s", account->rules[i]);
    }
}

enum result ctl_passwords_store(const struct ctl_passwords *passwords, const char *path)
{
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < passwords->count && result == RESULT_OK; i++) {
        const struct ctl_account *account = &passwords->accounts[i];
        struct buf key = {0};
        buf_append_format(&key, "u%s", account->name);
        result = state_db_edit_library(path, buf_slice(&key), rewrite_user, account);
        buf_deinit(&key);
        /* The default user has no row until ACL SETUSER changes it. */
        if (result == RESULT_NOT_FOUND && strcmp(account->name, "default") != 0) {
            (void)fprintf(stderr,
                          "quorumctl: warning: the restored data has no user %s, so its password "
                          "was not set. Check the name in the --passwords file, or create the user "
                          "with ACL SETUSER\n",
                          account->name);
        }
        result = result == RESULT_NOT_FOUND ? RESULT_OK : result;
    }
    return result;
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
static bool send_passwords(struct password_job *job, const struct ctl_account *account,
                           const redisReply *hashes)
{
    const bool only_adds = account->count > 1;
    const char *words[CTL_WORDS_MAX] = {"ACL", "SETUSER", account->name, "resetpass"};
    int count = only_adds ? 3 : 4;
    words[count++] = account->rules[0];
    if (only_adds && lists_hash(hashes, account->rules[1])) {
        words[count++] = account->rules[1];
    }
    redisReply *reply = call_as_admin(job, count, words);
    const bool is_set = reply != NULL;
    freeReplyObject(reply);
    return is_set;
}

static bool try_account(struct password_job *job, const struct ctl_account *account)
{
    const char *words[] = {"ACL", "GETUSER", account->name};
    redisReply *reply = call_as_admin(job, 3, words);
    if (reply == NULL) {
        return false;
    }
    const redisReply *hashes = ctl_reply_field(reply, "passwords");
    if (hashes == NULL) {
        (void)snprintf(job->error, CTL_ERROR_BYTES,
                       "ERR the user %s does not exist; create it with ACL SETUSER", account->name);
    }
    const bool is_done = hashes != NULL && send_passwords(job, account, hashes);
    freeReplyObject(reply);
    return is_done;
}

static enum ctl_exit apply_account(struct password_job *job, const struct ctl_account *account)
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
    (void)printf("The user %s now accepts %s.\n", account->name,
                 account->count > 1 ? "the new password too" : "only its present password");
    return CTL_OK;
}

enum ctl_exit ctl_passwords_apply(const struct ctl_target *target, const char *path,
                                  const char *user)
{
    struct ctl_passwords all;
    enum ctl_exit status = ctl_passwords_read(path, &all);
    const struct ctl_account *account = find_account(&all, slice_of_string(user));
    const struct ctl_account *login =
        find_account(&all, slice_of_string(target->user != NULL ? target->user : "default"));
    struct password_job job = {.target = *target,
                               .old_login = login == NULL ? NULL : login->old_password};
    if (status == CTL_OK && account == NULL) {
        status = ctl_usage(
            "rotate", "the file has no line for the user; the administrator's name is default");
    } else if (status == CTL_OK) {
        status = apply_account(&job, account);
    }
    ctl_passwords_release(&all);
    return status;
}
