/* exchanges.c -- see exchanges.h. */
#include "unit/client/exchanges.h"

#include <stdio.h>

void exchanges_check(struct lab_client *client, const struct exchange *exchanges, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *reply = lab_client_ask(client, exchanges[i].words, 100);
        if (!unit_text_check(reply, exchanges[i].reply, true)) {
            (void)fprintf(stderr, " command: %s\n", exchanges[i].words);
            CU_FAIL("a command has another reply");
        }
    }
}

const char *exchanges_padded(const char *words, char filler, size_t count, const char *end)
{
    static struct buf text;
    buf_clear(&text);
    buf_append_format(&text, "%s", words);
    memset(buf_reserve(&text, count), filler, count);
    buf_commit(&text, count);
    buf_append(&text, end, strlen(end) + 1);
    return (const char *)buf_slice(&text).bytes;
}
