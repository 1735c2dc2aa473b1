/* init_change.c -- see init_change.h. */
#include "cli/init/init_change.h"

#include <string.h>

#include "cli/ctl_text.h"
#include "cli/init/init_ca.h"
#include "cli/init/init_files.h"

static const struct {
    const char *word;
    int arguments_min, arguments_max;
    const char *usage;
} change_kinds[] = {
    [INIT_CHANGE_PASSWORD] = {"change-password", 1, 2,
                              "change-password takes app, archiver, monitor or admin, and "
                              "optionally a file with the password"},
    [INIT_FINISH_PASSWORD] = {"finish-password", 1, 1,
                              "finish-password takes app, archiver, monitor or admin"},
    [INIT_CHANGE_CA] =
        {"change-ca", 0, 2,
         "change-ca takes at most a file with a CA's certificates, and one with its key"},
    [INIT_SWITCH_CA] = {"switch-ca", 0, 0, "switch-ca takes no arguments"},
    [INIT_FINISH_CA] = {"finish-ca", 0, 0, "finish-ca takes no arguments"},
    [INIT_REBUILD] = {
        "rebuild", 1, 1,
        "rebuild takes the directory with the copies of the machines' files; see docs/secrets.md"}};

static bool find_user(const char *user, enum init_secret *out)
{
    for (*out = INIT_ADMIN_PASSWORD; *out <= INIT_MONITOR_PASSWORD; (*out)++) {
        if (strcmp(strcmp(user, "admin") == 0 ? "default" : user, init_secret_names[*out].user) ==
            0) {
            return true;
        }
    }
    return false;
}

const char *init_change_parse(const struct ctl_options *options, const char *directory,
                              struct init_change *out)
{
    const int count = options->arguments_count - 1;
    enum init_change_kind kind = count < 0 ? INIT_NO_CHANGE : INIT_REBUILD;
    while (kind != INIT_NO_CHANGE && strcmp(options->arguments[0], change_kinds[kind].word) != 0) {
        kind--;
    }
    *out = (struct init_change){.kind = kind, .options = options, .directory = directory};
    if (kind == INIT_NO_CHANGE) {
        return NULL;
    }
    if (count < change_kinds[kind].arguments_min || count > change_kinds[kind].arguments_max ||
        (kind <= INIT_FINISH_PASSWORD && !find_user(options->arguments[1], &out->password))) {
        return change_kinds[kind].usage;
    }
    if ((options->given & ~CTL_BIT(CTL_OPTION_TO_DIRECTORY)) != 0) {
        return "this action takes only the option --to; change the others in a run of their own";
    }
    const bool has_next = init_files_exist(directory, INIT_CA_NEXT);
    if ((kind == INIT_SWITCH_CA && !has_next) ||
        (kind == INIT_FINISH_CA && (has_next || !init_files_exist(directory, INIT_CA_ISSUER)))) {
        return "the directory is not ready for this step; the order is change-ca, switch-ca, "
               "finish-ca";
    }
    return NULL;
}

/* Only the steps that need certificates issue any, so that the others work without the CA's key. */
bool init_change_run(const struct init_change *change, const struct init_plan *plan, bool renews)
{
    const char *const *arguments = change->options->arguments;
    switch (change->kind) {
    case INIT_NO_CHANGE:
        return init_ca_certify(change->directory, plan, renews);
    case INIT_CHANGE_PASSWORD:
        return init_secrets_change(change->directory, change->password, arguments[2]);
    case INIT_FINISH_PASSWORD:
        return init_files_remove(change->directory, init_secret_names[change->password].old_file);
    case INIT_CHANGE_CA:
        return init_ca_add(change->directory, plan, arguments[1], arguments[2]);
    case INIT_SWITCH_CA:
        return init_ca_switch(change->directory, plan);
    case INIT_FINISH_CA:
        return init_ca_finish(change->directory);
    case INIT_REBUILD:
        break;
    }
    return true;
}

static void put_rotation(const struct init_change *change, enum init_secret password,
                         struct buf *out)
{
    char path[PATH_MAX];
    buf_append_format(out, "    quorumctl rotate passwords ");
    ctl_text_shell(out, init_files_path(change->directory, INIT_PASSWORDS, path));
    buf_append_format(out, " %s --profile ", init_secret_names[password].user);
    ctl_text_shell(out, init_files_path(change->directory, "profile", path));
    buf_append_byte(out, '\n');
}

/* The command is not indented, because it must not run together with the others. */
static void put_next_action(const struct init_change *change, enum init_change_kind kind,
                            const char *user, struct buf *out)
{
    buf_append_format(out, "Afterwards, run: quorumctl init %s%s%s", change_kinds[kind].word,
                      user[0] == '\0' ? "" : " ", user);
    if (change->options->directory != NULL) {
        buf_append_format(out, " --to ");
        ctl_text_shell(out, change->directory);
    }
    buf_append_byte(out, '\n');
}

/* A run without an action repeats the step, in case the operator has lost it. */
void init_change_put_first_steps(const struct init_change *change,
                                 const struct init_secrets *secrets, struct buf *out)
{
    for (enum init_secret i = INIT_ADMIN_PASSWORD; i <= INIT_MONITOR_PASSWORD; i++) {
        if (buf_size(&secrets->old_texts[i]) > 0 &&
            (change->kind == INIT_CHANGE_PASSWORD || change->options->arguments_count == 0)) {
            buf_append_format(out, "\nFirst let the cluster accept both passwords:\n\n");
            put_rotation(change, i, out);
        }
    }
}

void init_change_put_last_steps(const struct init_change *change,
                                const struct init_secrets *secrets, struct buf *out)
{
    static const char *const duties[INIT_SECRETS] = {
        [INIT_ADMIN_PASSWORD] = "Give administrators the new profile, or secrets/admin-password.",
        [INIT_APP_PASSWORD] = "Give all applications secrets/app-password.",
        [INIT_ARCHIVER_PASSWORD] = "The installation gives the archivers the new one.",
        [INIT_MONITOR_PASSWORD] = "Give Prometheus the new prometheus/prometheus.yml."};
    for (enum init_secret i = INIT_ADMIN_PASSWORD; i <= INIT_MONITOR_PASSWORD; i++) {
        if (buf_size(&secrets->old_texts[i]) > 0) {
            buf_append_format(out, "\nThe old password of %s still works.\n%s\n",
                              init_secret_names[i].user, duties[i]);
            put_next_action(change, INIT_FINISH_PASSWORD, init_secret_names[i].user, out);
        } else if (secrets->is_changed[i] ||
                   (change->kind == INIT_FINISH_PASSWORD && change->password == i)) {
            buf_append_format(out, "\nThen let the cluster refuse the old password:\n\n");
            put_rotation(change, i, out);
        }
    }
    if (init_files_exist(change->directory, INIT_CA_NEXT)) {
        buf_append_format(out, "\nca.crt has the old and the new CA. Give it to all applications "
                               "and to Prometheus.\n");
        put_next_action(change, INIT_SWITCH_CA, "", out);
    } else if (change->kind == INIT_SWITCH_CA) {
        buf_append_format(out, "\nThese steps give the nodes certificates from the new CA.\n");
        put_next_action(change, INIT_FINISH_CA, "", out);
    } else if (change->kind == INIT_FINISH_CA) {
        buf_append_format(
            out,
            "\nca.crt no longer has the old CA. Give it to all applications and to Prometheus.\n");
    } else if (change->kind == INIT_REBUILD) {
        buf_append_format(
            out,
            "\nNo machine has the CA's key, so you need a new CA unless you use your company's.\n");
        put_next_action(change, INIT_CHANGE_CA, "", out);
    }
}
