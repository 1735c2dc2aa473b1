/* ctl_settings.c -- see ctl_settings.h. */
#include "cli/ctl_settings.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"

enum { FILE_BYTES_MAX = 1024 * 1024 };

bool ctl_settings_load(const char *path, struct buf *out)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    const size_t size = fread(buf_reserve(out, FILE_BYTES_MAX + 1), 1, FILE_BYTES_MAX + 1, file);
    const int error = ferror(file) != 0 ? errno : size > FILE_BYTES_MAX ? EFBIG : 0;
    buf_commit(out, size);
    (void)fclose(file);
    errno = error;
    return error == 0;
}

bool ctl_settings_parse(struct slice text, const char *source, ctl_settings_visitor *visit,
                        void *context)
{
    const char *problem = config_text_begin(&text) == NULL ? NULL : "save the file as UTF-8";
    unsigned number = problem != NULL;
    for (; text.size > 0 && problem == NULL; number++) {
        struct slice line = config_text_line(&text, NULL);
        while (line.size > 0 && (line.bytes[0] == ' ' || line.bytes[0] == '\t')) {
            line = slice_of(line.bytes + 1, line.size - 1);
        }
        if (line.size == 0 || line.bytes[0] == '#') {
            continue;
        }
        struct config_words words;
        struct buf reason = {0};
        problem = config_words_split(line, &words, &reason)
                      ? visit(&words, context)
                      : "the line has unbalanced quotes, or over 64 words";
        buf_deinit(&words.bytes);
        buf_deinit(&reason);
    }
    if (problem != NULL) {
        (void)fprintf(stderr, "quorumctl: %s, line %u: %s\n", source, number, problem);
    }
    return problem == NULL;
}

char *ctl_settings_copy(struct slice word)
{
    char *copy = mem_alloc_zeroed(word.size + 1, 1);
    return word.size == 0 ? copy : memcpy(copy, word.bytes, word.size);
}
