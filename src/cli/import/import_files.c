/* import_files.c -- see import_files.h. */
#include "cli/import/import_files.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "cli/ctl_interrupt.h"
#include "cli/import/import_eviction.h"
#include "cli/import/import_interrupt.h"
#include "cli/import/import_load.h"
#include "cli/import/import_memory.h"
#include "cli/import/import_parts.h"
#include "cli/import/import_route.h"
#include "cli/import/import_stream.h"

static const char name_the_directory[] =
    "name the directory, or all its parts in one command with the base first";

static void doubt(struct import_files *files, const char *name, const char *why, const char *remedy)
{
    if (buf_size(&files->doubt) == 0) {
        buf_append_format(&files->doubt, "%s: %s; %s", name, why, remedy);
        buf_append_byte(&files->doubt, '\0');
    }
}

/* ---- Finding the files ---- */

static enum ctl_exit add(struct import_files *files, const char *argument, bool is_listed)
{
    files->all = mem_grow(files->all, files->count, &files->capacity, sizeof(*files->all));
    struct import_file *file = &files->all[files->count++];
    enum ctl_exit answer = import_file_open(file, argument);
    if (answer != CTL_OK) {
        return answer;
    }
    const struct import_part_name name = import_manifest_read_name(argument);
    bool is_part = is_listed || name.stem.size > 0;
    bool continues = name.stem.size > 0 && !name.is_base && files->count > 1;
    file->base = file->content.dump.size == 0 && continues ? file[-1].base : file->content.dump;
    if (file->bytes.size == 0 && (!is_part || slice_ends_with(slice_of_string(argument), ".rdb"))) {
        return import_file_complain(file->name, "it is empty%s",
                                    file->is_piped ? "; did the program that writes it fail?" : "");
    }
    if (file->cut_bytes > 0 && file->cut_bytes == file->bytes.size && !is_part) {
        return import_file_complain(file->name,
                                    "it has no complete command, and is not an RDB file");
    }
    for (uint32_t i = 0; i + 1 < files->count && file->bytes.size > 0; i++) {
        if (files->all[i].device == file->device && files->all[i].inode == file->inode) {
            return import_file_complain(file->name,
                                        "it is named twice, perhaps through its manifest; name "
                                        "only the directory, or each file once");
        }
    }
    files->bytes += file->bytes.size;
    files->has_commands = files->has_commands || file->content.commands.size > 0;
    return CTL_OK;
}

/* Commands after a gap would meet other data than they did on the server. Redis refuses that, too.
 */
static enum ctl_exit check_only_last_is_cut(const struct import_files *files, uint32_t first,
                                            uint32_t end)
{
    for (uint32_t i = first; i + 1 < end; i++) {
        if (files->all[i].cut_bytes > 0) {
            return import_file_complain(files->all[i].name,
                                        "it is truncated, and it is not the last part of its "
                                        "append-only file; copy it again");
        }
    }
    return CTL_OK;
}

static enum ctl_exit add_manifest(struct import_files *files, const char *path)
{
    struct import_manifest manifest;
    char error[CTL_ERROR_BYTES];
    uint32_t first = files->count;
    enum ctl_exit answer = import_manifest_read(path, &manifest, error)
                               ? CTL_OK
                               : import_file_complain(path, "%s", error);
    for (uint32_t i = 0; i < manifest.count && answer == CTL_OK; i++) {
        answer = add(files, manifest.paths[i], true);
    }
    import_manifest_free(&manifest);
    return answer == CTL_OK ? check_only_last_is_cut(files, first, files->count) : answer;
}

static enum ctl_exit add_argument(struct import_files *files, const char *argument)
{
    char path[IMPORT_PATH_BYTES];
    struct stat status;
    bool exists = strcmp(argument, "-") != 0 && stat(argument, &status) == 0;
    if (exists && S_ISDIR(status.st_mode)) {
        return import_manifest_find(argument, path) ? add_manifest(files, path) : CTL_NO;
    }
    return exists && import_manifest_is(argument) ? add_manifest(files, argument)
                                                  : add(files, argument, false);
}

/* ---- Parts of an append-only file that are named one by one ---- */

static const char *without_directory(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

/* Whether the paths are all parts of their append-only file. The manifest beside them knows;
 * without one, there must be a base and an increment. */
static bool are_all_parts(const char *const *paths, uint32_t count)
{
    struct import_part_name first = import_manifest_read_name(paths[0]);
    struct import_manifest manifest;
    char path[IMPORT_PATH_BYTES];
    char error[CTL_ERROR_BYTES];
    (void)snprintf(path, sizeof(path), "%.*s.manifest", (int)first.stem.size,
                   (const char *)first.stem.bytes);
    bool are_all = first.is_base && count > 1;
    if (import_manifest_read(path, &manifest, error)) {
        are_all = manifest.count == count;
        for (uint32_t i = 0; i < count && are_all; i++) {
            are_all =
                strcmp(without_directory(paths[i]), without_directory(manifest.paths[i])) == 0;
        }
    }
    import_manifest_free(&manifest);
    return are_all;
}

/* Adds the arguments that are parts of the same append-only file as the first; *taken counts them.
 */
static enum ctl_exit add_parts(struct import_files *files, const char *const *arguments,
                               uint32_t count, uint32_t *taken)
{
    struct import_part_name last = import_manifest_read_name(arguments[0]);
    uint32_t first = files->count;
    enum ctl_exit answer = add_argument(files, arguments[0]);
    for (*taken = 1; answer == CTL_OK && *taken < count; ++*taken) {
        struct import_part_name name = import_manifest_read_name(arguments[*taken]);
        if (!slice_equals(name.stem, last.stem)) {
            break;
        }
        if (name.is_base || (!last.is_base && name.number != last.number + 1)) {
            return import_file_complain(arguments[*taken], "it does not follow %s; %s",
                                        arguments[*taken - 1], name_the_directory);
        }
        answer = add(files, arguments[*taken], false);
        last = name;
    }
    if (answer == CTL_OK && !are_all_parts(arguments, *taken)) {
        doubt(files, arguments[0], "it is only a part of an append-only file", name_the_directory);
    }
    return answer == CTL_OK ? check_only_last_is_cut(files, first, files->count) : answer;
}

/* ---- Opening ---- */

/* A power loss cuts a file, and Redis loads the rest. But a pipe is also cut when its writer fails,
 * and a damaged length makes the middle of a file look like its end. */
static void note_cut(struct import_files *files, const struct import_file *file)
{
    (void)import_file_complain(file->name,
                               "warning: its last command or transaction is truncated; the %zu "
                               "bytes from byte %zu on are not imported",
                               file->cut_bytes, file->bytes.size - file->cut_bytes);
    if (file->is_piped) {
        doubt(files, file->name, "the program that writes it may have failed",
              "if that program succeeded, save its output to a file and import the file");
    } else if (file->hides_commands) {
        doubt(files, file->name,
              "more commands follow the truncated one, so a length field may be damaged",
              "examine it with redis-check-aof");
    }
}

enum ctl_exit import_files_open(struct import_files *files, const char *const *arguments,
                                uint32_t count)
{
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0, taken = 1; i < count && answer == CTL_OK; i += taken) {
        taken = 1;
        answer = import_manifest_read_name(arguments[i]).stem.size > 0
                     ? add_parts(files, arguments + i, count - i, &taken)
                     : add_argument(files, arguments[i]);
    }
    bool has_data = false;
    for (uint32_t i = 0; i < files->count && answer == CTL_OK; i++) {
        has_data = has_data || files->all[i].has_data;
        if (files->all[i].cut_bytes > 0) {
            note_cut(files, &files->all[i]);
        }
    }
    if (answer == CTL_OK && !has_data) {
        doubt(files, strcmp(arguments[0], "-") == 0 ? files->all[0].name : arguments[0],
              "it has no keys, libraries or commands",
              "check that it is the right file. To empty a cluster, use FLUSHALL");
    }
    return answer;
}

void import_files_close(struct import_files *files)
{
    for (uint32_t i = 0; i < files->count; i++) {
        import_file_close(&files->all[i]);
    }
    mem_free(files->all);
    buf_deinit(&files->doubt);
    *files = (struct import_files){.count = 0};
}

/* ---- Loading ---- */

static enum ctl_exit load_command(struct import_target *target, struct import_stream *stream,
                                  const struct import_aof *aof, const struct resp_command *command)
{
    enum import_fit fit = aof->database < LIMIT_DATABASES
                              ? import_parts_fit_command(target, command)
                              : IMPORT_FIT_WHOLE; /* the stream refuses it */
    if (fit == IMPORT_FIT_PARTS) {
        return import_parts_send_command(target, aof->database, command);
    }
    if (fit == IMPORT_FIT_NONE) {
        import_report_lose(target->report, aof->database,
                           command->arguments[command->arguments_count > 1],
                           import_too_large_command);
        return CTL_OK;
    }
    /* A large command gets a batch of its own, so that the batch fits into a write. */
    bool is_large = command->consumed > target->limits.part_max;
    enum ctl_exit answer = is_large ? import_target_flush(target) : CTL_OK;
    size_t size = command->consumed;
    stream->database = aof->database;
    (void)import_stream_take(stream, target, slice_of(aof->bytes.bytes + aof->at - size, size),
                             &size);
    return stream->has_failed ? CTL_NO : answer;
}

/* A batch may end within a transaction: the file has all of it, and it may exceed one write. */
static enum ctl_exit load_commands(const struct import_file *file, struct import_target *target,
                                   uint64_t before, uint64_t total)
{
    struct import_aof aof;
    struct import_stream stream;
    struct resp_command command;
    enum ctl_exit answer = CTL_OK;
    import_aof_begin(&aof, file->content.commands);
    import_stream_begin(&stream, 0);
    stream.rewrite.json = import_json_of(file->base, target->json_version);
    target->is_once = true;
    while (answer == CTL_OK && import_aof_next(&aof, &command)) {
        answer = import_interrupt_check(target->report);
        answer = answer == CTL_OK ? load_command(target, &stream, &aof, &command) : answer;
        if (answer == CTL_OK && import_target_is_full(target)) {
            answer = import_target_flush(target);
            import_report_progress(target->report, "data", before + aof.at, total);
        }
    }
    answer = answer == CTL_OK ? import_target_flush(target) : answer;
    target->is_once = false;
    import_stream_end(&stream);
    import_aof_end(&aof);
    return answer;
}

static enum ctl_exit load_all(const struct import_files *files, struct import_target *target)
{
    struct import_picks *picks = mem_alloc_zeroed(1, sizeof(*picks));
    enum ctl_exit answer = CTL_OK;
    uint64_t before = 0;
    uint32_t dumps = 0;
    import_report_begin(target->report, 0);
    for (uint32_t i = 0; i < files->count && answer == CTL_OK; i++) {
        const struct import_file *file = &files->all[i];
        if (file->content.dump.size > 0) {
            if (dumps++ > 0) { /* it may replace keys of the earlier files */
                import_picks_free(picks);
                *picks = (struct import_picks){.count = 0};
            }
            answer = import_load(target, file->content.dump, picks, before, files->bytes);
        }
        if (answer == CTL_OK) {
            answer = load_commands(file, target, before + file->content.dump.size, files->bytes);
        }
        before += file->bytes.size;
    }
    if (answer != CTL_OK && target->report->keys > 0 && !ctl_is_interrupted()) {
        import_report_say(target->report,
                          "Stopped early: the cluster has only a part of the data.");
    }
    if (answer == CTL_OK) {
        answer = import_target_resume_expiry(target);
    }
    if (answer == CTL_OK && target->report->commands == 0) {
        answer = import_picks_compare(picks, target);
    }
    import_picks_free(picks);
    mem_free(picks);
    return answer;
}

static enum ctl_exit check_all(const struct import_files *files, struct import_target *target,
                               bool replaces)
{
    struct import_content *contents = mem_alloc_zeroed(files->count, sizeof(*contents));
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < files->count && answer == CTL_OK; i++) {
        contents[i] = files->all[i].content;
        answer = import_route_check(target, contents[i].commands);
    }
    if (answer == CTL_OK) {
        answer = import_memory_check(target, contents, files->count, replaces);
    }
    if (answer == CTL_OK && replaces) {
        answer = import_check(target, contents, files->count);
    }
    mem_free(contents);
    return answer;
}

static enum ctl_exit check_eviction(struct import_target *target,
                                    const struct import_eviction *before)
{
    uint64_t keys = 0;
    if (!import_eviction_count(target, before, &keys)) {
        import_report_say(target->report,
                          "Warning: the node could not report whether keys were evicted during "
                          "the import. Compare INFO keyspace with the source.");
    } else if (keys > 0) {
        import_report_say(target->report,
                          "quorumctl: the cluster evicted %llu keys during the import, so data is "
                          "missing; raise maxmemory, and import again",
                          (unsigned long long)keys);
    }
    return keys > 0 ? CTL_NO : CTL_OK;
}

enum ctl_exit import_files_load(const struct import_files *files, struct import_target *target,
                                bool replaces)
{
    enum ctl_exit answer = check_all(files, target, replaces);
    ctl_interrupt_catch();
    if (answer == CTL_OK && files->has_commands) {
        answer = import_target_pause_expiry(target);
    }
    if (answer == CTL_OK && replaces) {
        answer = import_target_empty(target);
    }
    if (answer == CTL_OK) {
        struct import_eviction before;
        import_eviction_read(target, &before);
        answer = load_all(files, target);
        answer = answer == CTL_OK ? check_eviction(target, &before) : answer;
        if (answer == CTL_OK && !target->report->has_seen_json) {
            import_warn_of_json(target, "the input has no JSON documents");
        }
        import_report_print(target->report);
    }
    return answer;
}
