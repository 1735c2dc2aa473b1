/* unit_text.c -- see unit_text.h. */
#include "lib/unit_text.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static const char any[] = "...";

static struct {
    int saved;
    struct buf text;
} streams[2]; /* standard output and standard error */

bool unit_text_matches(const char *text, const char *pattern)
{
    const char *gap = strstr(pattern, any);
    if (gap == NULL) {
        return strcmp(text, pattern) == 0;
    }
    size_t size = (size_t)(gap - pattern);
    if (strncmp(text, pattern, size) != 0) {
        return false;
    }
    text += size;
    pattern = gap + strlen(any);
    for (gap = strstr(pattern, any); gap != NULL; gap = strstr(pattern, any)) {
        size = (size_t)(gap - pattern);
        text = memmem(text, strlen(text), pattern, size);
        if (text == NULL) {
            return false;
        }
        text += size;
        pattern = gap + strlen(any);
    }
    size = strlen(pattern);
    return strlen(text) >= size && strcmp(text + strlen(text) - size, pattern) == 0;
}

bool unit_text_check(const char *text, const char *pattern, bool is_wanted)
{
    if (unit_text_matches(text, pattern) == is_wanted) {
        return true;
    }
    (void)fprintf(stderr, "\n%s: %s\n     got: %.4000s\n", is_wanted ? "expected" : "unwanted",
                  pattern, text);
    return false;
}

const char *unit_text_take(struct buf *buf)
{
    static struct buf taken;
    buf_deinit(&taken);
    taken = *buf;
    buf_init(buf);
    buf_append_byte(&taken, '\0');
    return (const char *)buf_slice(&taken).bytes;
}

uint32_t unit_text_split(const char *text, struct slice *words, uint32_t words_max)
{
    struct slice rest = slice_of_string(text);
    uint32_t count = 0;
    for (struct slice word; (word = slice_take_word(&rest)).size > 0;) {
        CU_ASSERT_FATAL(count < words_max);
        words[count++] = word;
    }
    return count;
}

void unit_capture_begin(void)
{
    (void)fflush(NULL);
    for (int i = 0; i < 2; i++) {
        int file = memfd_create("captured", 0);
        streams[i].saved = dup(STDOUT_FILENO + i);
        if (file < 0 || streams[i].saved < 0 || dup2(file, STDOUT_FILENO + i) < 0) {
            abort();
        }
        (void)close(file);
    }
}

static const char *end_capture(int stream)
{
    int file = STDOUT_FILENO + stream;
    struct buf *text = &streams[stream].text;
    size_t size = (size_t)lseek(file, 0, SEEK_END);
    buf_clear(text);
    if (pread(file, buf_reserve(text, size + 1), size, 0) != (ssize_t)size ||
        dup2(streams[stream].saved, file) < 0) {
        abort();
    }
    (void)close(streams[stream].saved);
    buf_commit(text, size);
    buf_append_byte(text, '\0');
    return (const char *)buf_slice(text).bytes;
}

struct unit_printed unit_capture_end(void)
{
    (void)fflush(NULL);
    return (struct unit_printed){.out = end_capture(0), .errors = end_capture(1)};
}
