/* restore_memory.c -- see restore_memory.h. command/admin/cluster_options.h defines the rows. */
#include "cli/data/restore_memory.h"

#include <limits.h>
#include <stdio.h>

#include "base/bytes.h"
#include "cli/ctl_text.h"
#include "storage/offline/backup_file.h"

#define MAXMEMORY_ROW SLICE_LITERAL("omaxmemory")
#define MAXDATA_ROW SLICE_LITERAL("omaxdata")
#define POLICY_ROW SLICE_LITERAL("omaxmemory-policy")

bool restore_memory_scale(const struct state_row *row, uint32_t old_shards, uint32_t new_shards,
                          struct buf *out)
{
    if (old_shards <= new_shards || row->slot != STATE_ROW_LIBRARY_SLOT ||
        row->type != STATE_ROW_INTEGER || row->value.size != sizeof(uint64_t) ||
        !(slice_equals(row->key, MAXMEMORY_ROW) || slice_equals(row->key, MAXDATA_ROW))) {
        return false;
    }
    uint64_t bytes = bytes_read_u64(row->value.bytes);
    bytes_put_u64(out, bytes > INT64_MAX / old_shards ? bytes : bytes * old_shards / new_shards);
    return true;
}

static bool find_option(const char *path, struct slice key, struct buf *value)
{
    const struct state_row wanted = {.slot = STATE_ROW_LIBRARY_SLOT, .key = key};
    return backup_file_find_row(path, &wanted, value) == RESULT_OK;
}

static void put_limit(const char *path, struct slice key, bool is_scaled, struct buf *out)
{
    struct buf limit = {0};
    const uint64_t bytes = find_option(path, key, &limit) && buf_size(&limit) == sizeof(uint64_t)
                               ? bytes_read_u64(buf_slice(&limit).bytes)
                               : 0;
    if (bytes != 0) {
        buf_append_format(out, "\n%.*s is ", (int)key.size - 1, (const char *)key.bytes + 1);
        ctl_text_bytes(out, bytes);
        buf_append_format(out, ", %s.\nChange it with CONFIG SET; flags and files do not.\n",
                          is_scaled ? "raised so that fewer shards hold as much as the old ones"
                                    : "as in the backup");
    }
    buf_deinit(&limit);
}

void restore_memory_put_note(const char *directory, bool is_scaled, struct buf *out)
{
    char path[PATH_MAX];
    struct buf policy = {0};
    (void)snprintf(path, sizeof(path), "%s/state.db", directory);
    put_limit(path, MAXMEMORY_ROW, is_scaled, out);
    put_limit(path, MAXDATA_ROW, is_scaled, out);
    if (find_option(path, POLICY_ROW, &policy) &&
        !slice_equals(buf_slice(&policy), SLICE_LITERAL("noeviction"))) {
        buf_append_format(out, "\nmaxmemory-policy is ");
        buf_append_slice(out, buf_slice(&policy));
        buf_append_format(out,
                          ". The node starts with all keys. If they exceed\n"
                          "maxmemory or the node's safe memory limit, it logs a warning, and "
                          "writes evict keys.\nWithout maxmemory, that needs evict-at-safe-limit. "
                          "Check INFO memory before clients write.\n");
    }
    buf_deinit(&policy);
}
