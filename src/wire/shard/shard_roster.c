/* shard_roster.c -- see shard_roster.h. */
#include "wire/shard/shard_roster.h"

#include "base/mem.h"

void shard_roster_deinit(struct shard_roster *roster)
{
    mem_free(roster->nodes);
    *roster = (struct shard_roster){.count = 0};
}

void shard_roster_encode(const struct shard_roster *roster, struct buf *out)
{
    bytes_put_varint(out, roster->count);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct shard_node *node = &roster->nodes[i];
        bytes_put_u64(out, node->id);
        bytes_put_u8(out, (uint8_t)node->role);
        bytes_put_u16(out, node->tls_port);
        bytes_put_slice(out, slice_of_string(node->name));
        bytes_put_slice(out, slice_of_string(node->zone));
        bytes_put_slice(out, slice_of_string(node->raft_address));
        bytes_put_slice(out, slice_of_string(node->redis_address));
        bytes_put_slice(out, slice_of_string(node->http_address));
    }
}

void shard_text_decode(struct bytes_reader *reader, char *out, size_t capacity)
{
    struct slice text = bytes_get_slice(reader);
    reader->bad |= text.size >= capacity;
    size_t size = 0;
    for (; size < text.size && !reader->bad; size++) {
        reader->bad = text.bytes[size] < ' ';
        out[size] = (char)text.bytes[size];
    }
    out[reader->bad ? 0 : size] = '\0';
}

static void decode_node(struct bytes_reader *reader, struct shard_node *node)
{
    node->id = bytes_get_u64(reader);
    node->role = (enum raft_member_role)bytes_get_u8(reader);
    node->tls_port = bytes_get_u16(reader);
    shard_text_decode(reader, node->name, sizeof(node->name));
    shard_text_decode(reader, node->zone, sizeof(node->zone));
    shard_text_decode(reader, node->raft_address, sizeof(node->raft_address));
    shard_text_decode(reader, node->redis_address, sizeof(node->redis_address));
    shard_text_decode(reader, node->http_address, sizeof(node->http_address));
}

void shard_roster_decode(struct bytes_reader *reader, struct shard_roster *roster)
{
    shard_roster_deinit(roster);
    uint64_t count = bytes_get_varint(reader);
    reader->bad |= count > LIMIT_MEMBERS;
    if (reader->bad || count == 0) {
        return;
    }
    roster->nodes = mem_alloc_zeroed(count, sizeof(*roster->nodes));
    while (roster->count < count) {
        decode_node(reader, &roster->nodes[roster->count++]);
    }
    if (reader->bad) {
        shard_roster_deinit(roster);
    }
}

bool shard_roster_equals(const struct shard_roster *roster, const struct shard_roster *other)
{
    struct buf bytes = {0};
    struct buf other_bytes = {0};
    shard_roster_encode(roster, &bytes);
    shard_roster_encode(other, &other_bytes);
    bool is_equal = slice_equals(buf_slice(&bytes), buf_slice(&other_bytes));
    buf_deinit(&bytes);
    buf_deinit(&other_bytes);
    return is_equal;
}

bool shard_roster_has_address(const struct shard_roster *roster, const char *address)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        if (strcmp(roster->nodes[i].raft_address, address) == 0) {
            return true;
        }
    }
    return false;
}
