/* shard_mail.c -- see shard_mail.h. */
#include "replica/shard/shard_mail.h"

#include "replica/shard/shards_internal.h"

/* Mail piles up while a script is paused. Beyond this size, it is dropped. */
enum { WAITING_BYTES_MAX = 64 * 1024 * 1024 };

void shard_mail_receive(struct replica *replica, uint32_t shard, const char *address,
                        struct slice body)
{
    struct buf *mail = &replica->shards->mail;
    if (buf_size(mail) < WAITING_BYTES_MAX) {
        bytes_put_varint(mail, shard);
        bytes_put_slice(mail, slice_of(address, strlen(address) + 1));
        bytes_put_slice(mail, body);
    }
}

uint32_t shard_mail_first_node(const struct replica *replica, uint32_t shard)
{
    const struct shard_status *status = shards_status(replica, shard);
    const struct shard_roster *roster = shards_roster(replica, shard);
    uint64_t wanted = shard == replica->shards->state.number ? replica->self
                      : status != NULL                       ? status->leader
                                                             : RAFT_ID_NONE;
    for (uint32_t i = 0; i < roster->count; i++) {
        if (roster->nodes[i].id == wanted) {
            return i;
        }
    }
    return 0;
}

void shard_mail_send_to_node(struct replica *replica, uint32_t shard, uint32_t node,
                             struct slice body)
{
    const struct shard_roster *roster = shards_roster(replica, shard);
    if (roster->count == 0) {
        return;
    }
    const struct shard_node *to = &roster->nodes[node % roster->count];
    bool is_self = shard == replica->shards->state.number && to->id == replica->self;
    shard_mail_send(replica, &(struct shard_mail){shard, is_self ? "" : to->raft_address, body});
}

void shard_mail_send(struct replica *replica, const struct shard_mail *mail)
{
    if (mail->address[0] == '\0') {
        shard_mail_receive(replica, mail->shard, "", mail->body);
    } else {
        shard_send_begin(replica, SHARD_MESSAGE_MAIL, mail->shard, mail->body);
        shard_send_to(replica, mail->address);
    }
}

void shard_mail_take(struct replica *replica, shard_mail_reader *read, void *context)
{
    /* The reader may send mail to this node. */
    struct buf taken = replica->shards->mail;
    buf_init(&replica->shards->mail);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&taken));
    while (bytes_left(&reader) > 0) {
        struct shard_mail mail = {.shard = (uint32_t)bytes_get_varint(&reader)};
        mail.address = (const char *)bytes_get_slice(&reader).bytes;
        mail.body = bytes_get_slice(&reader);
        read(context, &mail);
    }
    buf_deinit(&taken);
}

bool shard_mail_is_waiting(const struct replica *replica)
{
    return buf_size(&replica->shards->mail) > 0;
}
