/* init_secrets.c -- see init_secrets.h. */
#include "cli/init/init_secrets.h"

#include <ctype.h>
#include <string.h>

#include "base/config_text.h"
#include "cli/init/init_ca.h"
#include "cli/init/init_files.h"
#include "command/acl/acl_user.h"

enum { TEXT_BYTES_MIN = 16, TEXT_BYTES_MAX = 128, ID_BYTES = 16 };

const struct init_secret_name init_secret_names[INIT_SECRETS] = {
    {"secrets/cluster-secret", NULL, NULL},
    {"secrets/admin-password", "secrets/admin-password.retiring", "default"},
    {"secrets/app-password", "secrets/app-password.retiring", "app"},
    {"secrets/archiver-password", "secrets/archiver-password.retiring", "archiver"},
    {"secrets/monitor-password", "secrets/monitor-password.retiring", "monitor"},
    {"secrets/archive.key", NULL, NULL}};

static bool put_password(struct buf *out)
{
    const bool is_drawn = init_files_put_random(INIT_SECRET_BYTES, out);
    buf_append_byte(out, '\n');
    return is_drawn;
}

/* An operator may have saved the file with an editor. */
static bool trim_secret(const char *path, struct buf *content)
{
    struct slice text = buf_slice(content);
    bool is_good = config_text_begin(&text) == NULL;
    const size_t mark_size = buf_size(content) - text.size;
    while (text.size > 0 && isspace(text.bytes[text.size - 1])) {
        text.size--;
    }
    is_good = is_good && text.size >= TEXT_BYTES_MIN && text.size <= TEXT_BYTES_MAX &&
              config_word_is_bare(text) && text.bytes[0] != '#';
    buf_consume(content, mark_size);
    buf_truncate(content, text.size);
    return is_good || init_files_fail("%s must hold 16 to 128 ASCII characters, without blanks, "
                                      "quotes, backslashes or a leading '#'",
                                      path);
}

static bool read_text(const char *directory, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    buf_clear(out);
    return init_files_read(directory, name, out) &&
           trim_secret(init_files_path(directory, name, path), out);
}

/* After an interrupted change, both files hold the same password, which does not count as old. */
static bool read_passwords(const char *directory, enum init_secret password, struct buf *present,
                           struct buf *old)
{
    const struct init_secret_name *name = &init_secret_names[password];
    const bool is_read =
        read_text(directory, name->file, present) &&
        (!init_files_exist(directory, name->old_file) || read_text(directory, name->old_file, old));
    if (slice_equals(buf_slice(present), buf_slice(old))) {
        buf_clear(old);
    }
    return is_read;
}

bool init_secrets_load(const char *directory, const struct init_plan *plan, bool is_new,
                       struct init_secrets *out)
{
    bool is_done = true;
    for (int i = 0; i < INIT_SECRETS && is_done; i++) {
        is_done =
            (!is_new || init_files_create(directory, init_secret_names[i].file, put_password)) &&
            read_text(directory, init_secret_names[i].file, &out->texts[i]);
    }
    return is_done && (!is_new || init_ca_create(directory)) &&
           init_files_read(directory, INIT_CA_TRUSTED, &out->ca_certificate) &&
           (strncmp(plan->archive, "s3:", 3) != 0 || init_aws_load(directory, &out->aws));
}

bool init_secrets_change(const char *directory, enum init_secret password, const char *path)
{
    const struct init_secret_name *name = &init_secret_names[password];
    struct buf old = {0};
    struct buf present = {0};
    struct buf next = {0};
    bool is_done =
        read_passwords(directory, password, &present, &old) &&
        (path == NULL ? init_files_put_random(INIT_SECRET_BYTES, &next)
                      : init_files_read_argument(path, &next) && trim_secret(path, &next));
    if (is_done && buf_size(&old) > 0) {
        is_done = init_files_fail("the user %s already has two passwords; 'quorumctl init' prints "
                                  "the steps that finish that change",
                                  name->user);
    } else if (is_done && slice_equals(buf_slice(&present), buf_slice(&next))) {
        is_done = init_files_fail(
            "the new password is the one in %s; leave the present one there, and name another file",
            name->file);
    }
    buf_append_byte(&present, '\n');
    buf_append_byte(&next, '\n');
    is_done = is_done && init_files_write(directory, name->old_file, buf_slice(&present)) &&
              init_files_write(directory, name->file, buf_slice(&next));
    buf_deinit(&old);
    buf_deinit(&present);
    buf_deinit(&next);
    return is_done;
}

/* The ID is deterministic, so all copies of a directory from version 0.5.0 get the same ID. */
static bool write_id(const char *directory, const struct init_secrets *secrets)
{
    char hash[ACL_PASSWORD_BYTES];
    acl_hash_password(buf_slice(&secrets->texts[INIT_CLUSTER_SECRET]), hash);
    hash[ID_BYTES] = '\n';
    return init_files_write(directory, INIT_ID, slice_of(hash, ID_BYTES + 1));
}

bool init_secrets_publish(const char *directory, struct init_secrets *secrets)
{
    struct buf former = {0};
    struct buf lines = {0};
    buf_clear(&secrets->ca_certificate);
    bool is_done = init_files_read(directory, INIT_CA_TRUSTED, &secrets->ca_certificate) &&
                   init_files_read_optional(directory, INIT_PASSWORDS, &former);
    buf_append_format(&lines,
                      "# quorumctl init writes this file for quorumctl rotate and restore.\n");
    for (enum init_secret i = INIT_ADMIN_PASSWORD; i <= INIT_MONITOR_PASSWORD && is_done; i++) {
        const size_t start = buf_size(&lines);
        is_done = read_passwords(directory, i, &secrets->texts[i], &secrets->old_texts[i]);
        buf_append_format(&lines, "%s ", init_secret_names[i].user);
        buf_append_slice(&lines, buf_slice(&secrets->texts[i]));
        buf_append(&lines, " ", buf_size(&secrets->old_texts[i]) > 0 ? 1 : 0);
        buf_append_slice(&lines, buf_slice(&secrets->old_texts[i]));
        buf_append_byte(&lines, '\n');
        secrets->is_changed[i] =
            buf_size(&former) > 0 &&
            memmem(buf_slice(&former).bytes, buf_size(&former), buf_slice(&lines).bytes + start,
                   buf_size(&lines) - start) == NULL;
    }
    is_done = is_done && init_files_write(directory, INIT_PASSWORDS, buf_slice(&lines)) &&
              (init_files_exist(directory, INIT_ID) || write_id(directory, secrets));
    buf_deinit(&former);
    buf_deinit(&lines);
    return is_done;
}

void init_secrets_deinit(struct init_secrets *secrets)
{
    for (int i = 0; i < INIT_SECRETS; i++) {
        buf_deinit(&secrets->texts[i]);
        buf_deinit(&secrets->old_texts[i]);
    }
    buf_deinit(&secrets->ca_certificate);
    init_aws_deinit(&secrets->aws);
}
