/* shard_detour.c -- see shard_detour.h.
 *
 * The body of a SHARD_MESSAGE_DETOUR has the fields of struct parcel in their order. The hash is a
 * u64, the other numbers are varints, the address is a slice, and the bytes run up to the end.
 */
#include "replica/shard/shard_detour.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/shard/shards_internal.h"

enum {
    PROBE_MS = 100,
    /* Probes become rarer while a node is silent, because it is probably down. */
    PROBE_MS_MAX = 1000,
    PROBE_BACKOFF_DIVISOR = 4,
    /* A node is forgotten this long after the last suspicion or echo. */
    FORGET_MS = SHARD_RETRY_MS + 1000,
    /* A relay passes on only whole frames. Small ones keep bytes arriving on a narrow link, so that
     * shard_lag.h takes the detour for busy and not for silent. */
    PIECE_BYTES = 16 * 1024,
    DETOURS_MAX = LIMIT_SHARDS * LIMIT_MEMBERS,
};

/* Both are sent: append only. */
enum parcel_kind {
    PARCEL_PROBE,
    /* A probe whose receiver begins to probe too. It sends no invitations for that reason, or two
     * distant nodes would never stop. */
    PARCEL_INVITATION,
    PARCEL_ECHO,
    PARCEL_PIECE,
    PARCEL_KINDS,
};
enum parcel_leg { LEG_DIRECT, LEG_TO_RELAY, LEG_FROM_RELAY, LEGS };

struct node_name {
    uint32_t shard;
    char address[LIMIT_ADDRESS_BYTES];
};

struct parcel {
    enum parcel_kind kind;
    enum parcel_leg leg;
    struct node_name far; /* the receiver on the way to the relay, and the sender after it */
    /* Of a piece. The first two describe its whole message. */
    uint64_t hash;
    uint64_t size;
    uint64_t offset;
    struct slice bytes;
};

struct detour {
    struct node_name node;
    char relay[LIMIT_ADDRESS_BYTES]; /* "": messages go directly */
    bool is_probing;                 /* until a direct echo arrives */
    uint32_t probes;
    uint32_t next_shard; /* whose nodes are tried as relays */
    uint64_t probe_at_ms;
    uint64_t heard_ms; /* of the last echo, or else of the first probe */
    uint64_t suspected_until_ms;
    uint64_t arriving_hash;
    struct buf arriving; /* the pieces of an incomplete message from that node */
};

void shard_detours_deinit(struct shard_detours *detours)
{
    for (uint32_t i = 0; i < detours->count; i++) {
        buf_deinit(&detours->nodes[i].arriving);
    }
    mem_free(detours->nodes);
    buf_deinit(&detours->envelope);
    *detours = (struct shard_detours){.count = 0};
}

static struct detour *find_detour(const struct replica *replica, const char *address)
{
    const struct shard_detours *detours = &replica->shards->detours;
    for (uint32_t i = 0; i < detours->count; i++) {
        if (strcmp(detours->nodes[i].node.address, address) == 0) {
            return &detours->nodes[i];
        }
    }
    return NULL;
}

static bool knows_detours(const struct replica *replica, uint32_t shard)
{
    const struct shards *shards = replica->shards;
    return shards->state.standing == SHARD_MEMBER && shards->identity.rejection == REJECTION_NONE &&
           shards->catalog->shards[shard].exists && shards_level(replica, shard) >= LEVEL_DETOURS;
}

/* ---- Sending ---- */

static void send_parcel(struct replica *replica, const char *address, const struct parcel *parcel)
{
    struct buf *out = &replica->shards->detours.envelope;
    const struct shard_message header = shard_send_header(replica, SHARD_MESSAGE_DETOUR, 0);
    buf_clear(out);
    shard_message_encode(&header, out);
    bytes_put_varint(out, parcel->kind);
    bytes_put_varint(out, parcel->leg);
    bytes_put_varint(out, parcel->far.shard);
    bytes_put_slice(out, slice_of_string(parcel->far.address));
    bytes_put_u64(out, parcel->hash);
    bytes_put_varint(out, parcel->size);
    bytes_put_varint(out, parcel->offset);
    buf_append_slice(out, parcel->bytes);
    replica->host.send_to_shard(replica->host.context, address, buf_slice(out));
}

bool shard_detour_send(struct replica *replica, const char *address, struct slice message)
{
    const struct detour *detour = find_detour(replica, address);
    if (detour == NULL || detour->relay[0] == '\0') {
        return false;
    }
    struct parcel piece = {.kind = PARCEL_PIECE,
                           .leg = LEG_TO_RELAY,
                           .far = detour->node,
                           .hash = hash_bytes(0, message),
                           .size = message.size};
    for (; piece.offset < message.size; piece.offset += PIECE_BYTES) {
        piece.bytes = slice_of(message.bytes + piece.offset,
                               min_u64(message.size - piece.offset, PIECE_BYTES));
        send_parcel(replica, detour->relay, &piece);
    }
    return true;
}

/* ---- Probing ---- */

/* NULL: there are too many. */
static struct detour *begin_probing(struct replica *replica, uint32_t shard, const char *address)
{
    struct shard_detours *detours = &replica->shards->detours;
    struct detour *detour = find_detour(replica, address);
    if (detour == NULL) {
        if (detours->count == DETOURS_MAX) {
            return NULL;
        }
        detours->nodes =
            mem_grow(detours->nodes, detours->count, &detours->capacity, sizeof(*detour));
        detour = &detours->nodes[detours->count++];
        *detour = (struct detour){.next_shard = shard};
        (void)snprintf(detour->node.address, sizeof(detour->node.address), "%s", address);
    }
    detour->node.shard = shard;
    if (!detour->is_probing) {
        detour->is_probing = true;
        detour->probes = 0;
        detour->heard_ms = replica->now_ms;
        shards_wake_at(replica, max_u64(detour->probe_at_ms, replica->now_ms));
    }
    return detour;
}

void shard_detour_suspect(struct replica *replica, uint32_t shard)
{
    const struct shard_roster *roster = shards_roster(replica, shard);
    /* After a start, only the relay may know the level of that shard. */
    if (knows_detours(replica, replica->shards->state.number) &&
        (shards_status(replica, shard) == NULL || knows_detours(replica, shard))) {
        for (uint32_t i = 0; i < roster->count; i++) {
            struct detour *detour = begin_probing(replica, shard, roster->nodes[i].raft_address);
            if (detour != NULL) {
                detour->suspected_until_ms = replica->now_ms + FORGET_MS;
            }
        }
    }
}

static void probe_through(struct replica *replica, const struct detour *detour, const char *relay)
{
    const enum parcel_kind kind =
        replica->now_ms < detour->suspected_until_ms ? PARCEL_INVITATION : PARCEL_PROBE;
    send_parcel(replica, relay,
                &(struct parcel){.kind = kind, .leg = LEG_TO_RELAY, .far = detour->node});
}

static void probe_through_shard(struct replica *replica, const struct detour *detour,
                                uint32_t shard)
{
    const struct shard_roster *roster = shards_roster(replica, shard);
    for (uint32_t i = 0; knows_detours(replica, shard) && i < roster->count; i++) {
        if ((shard != replica->shards->state.number || roster->nodes[i].id != replica->self) &&
            strcmp(roster->nodes[i].raft_address, detour->node.address) != 0) {
            probe_through(replica, detour, roster->nodes[i].raft_address);
        }
    }
}

/* If only one of the two nodes is cut off, no third shard reaches it, but its own shard does. */
static void seek_relay(struct replica *replica, struct detour *detour)
{
    const uint32_t own = replica->shards->state.number;
    probe_through_shard(replica, detour, own);
    probe_through_shard(replica, detour, detour->node.shard);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const uint32_t shard = detour->next_shard = (detour->next_shard + 1) % LIMIT_SHARDS;
        if (shard != own && shard != detour->node.shard && knows_detours(replica, shard) &&
            shards_silent_ms(replica, shard) <= SHARD_SILENT_MS_MAX) {
            probe_through_shard(replica, detour, shard);
            return;
        }
    }
}

static uint64_t find_silent_ms(const struct replica *replica, const struct detour *detour)
{
    return minus_u64(replica->now_ms - detour->heard_ms,
                     shard_lag_ms(replica, detour->node.shard, detour->node.address));
}

/* Echoes queue behind the messages on a busy link or detour, which is no reason to leave it. */
static bool needs_relay(const struct replica *replica, const struct detour *detour)
{
    return detour->is_probing &&
           shard_lag_ms(replica, detour->node.shard, detour->node.address) == 0 &&
           (detour->relay[0] == '\0' || find_silent_ms(replica, detour) > SHARD_LINK_SILENT_MS);
}

static void probe(struct replica *replica, struct detour *detour)
{
    if (knows_detours(replica, detour->node.shard)) {
        send_parcel(replica, detour->node.address, &(struct parcel){.kind = PARCEL_PROBE});
    }
    if (detour->relay[0] != '\0') {
        probe_through(replica, detour, detour->relay);
    }
    if (detour->probes++ > 0 && needs_relay(replica, detour)) {
        seek_relay(replica, detour);
    }
    const uint64_t wait_ms = find_silent_ms(replica, detour) / PROBE_BACKOFF_DIVISOR;
    detour->probe_at_ms = replica->now_ms + min_u64(max_u64(wait_ms, PROBE_MS), PROBE_MS_MAX);
}

/* A former address may belong to the cluster of which this one is a copy. A probe with our newer
 * generation would make that cluster stop serving. */
static bool is_listed(const struct replica *replica, const struct node_name *node)
{
    return replica->shards->catalog->shards[node->shard].exists &&
           shard_roster_has_address(shards_roster(replica, node->shard), node->address);
}

void shard_detour_turn(struct replica *replica)
{
    struct shard_detours *detours = &replica->shards->detours;
    if (detours->count > 0 && !knows_detours(replica, replica->shards->state.number)) {
        shard_detours_deinit(detours);
    }
    for (uint32_t i = detours->count; i-- > 0;) {
        struct detour *detour = &detours->nodes[i];
        if (find_silent_ms(replica, detour) > FORGET_MS) {
            detour->relay[0] = '\0';
            buf_deinit(&detour->arriving);
            if (replica->now_ms >= detour->suspected_until_ms) {
                *detour = detours->nodes[--detours->count];
                continue;
            }
        }
        if (detour->is_probing && is_listed(replica, &detour->node)) {
            if (replica->now_ms >= detour->probe_at_ms) {
                probe(replica, detour);
            }
            shards_wake_at(replica, detour->probe_at_ms);
        }
    }
}

/* ---- Receiving ---- */

static void take_direct_echo(struct replica *replica, struct detour *detour)
{
    if (detour->relay[0] != '\0') {
        logger_log(LOGGER_NOTICE, "shard node %s is reached directly again", detour->node.address);
    }
    detour->relay[0] = '\0';
    detour->is_probing = false;
    detour->heard_ms = replica->now_ms;
}

static void take_relayed_echo(struct replica *replica, struct detour *detour, const char *relay)
{
    if (strcmp(detour->relay, relay) != 0) {
        if (!needs_relay(replica, detour)) {
            return;
        }
        logger_log(LOGGER_WARNING,
                   "shard node %s does not answer directly, so messages for it go through %s. "
                   "Check the network between this node and shard %u",
                   detour->node.address, relay, detour->node.shard);
        (void)snprintf(detour->relay, sizeof(detour->relay), "%s", relay);
    }
    detour->heard_ms = replica->now_ms;
}

static void deliver(struct replica *replica, struct slice bytes)
{
    struct shard_message enclosed;
    if (shard_message_decode(bytes, &enclosed) && enclosed.type != SHARD_MESSAGE_DETOUR) {
        replica_on_shard_message(replica, bytes);
    }
}

/* A message with a missing piece is lost, and its sender repeats it like any other. */
static void take_piece(struct replica *replica, struct detour *detour, const struct parcel *piece)
{
    if (piece->bytes.size == piece->size) {
        deliver(replica, piece->bytes);
        return;
    }
    detour = detour != NULL ? detour : begin_probing(replica, piece->far.shard, piece->far.address);
    if (detour == NULL || piece->size > LIMIT_SHARD_MESSAGE_BYTES) {
        return;
    }
    if (piece->offset == 0) {
        buf_clear(&detour->arriving);
        detour->arriving_hash = piece->hash;
    }
    if (piece->hash != detour->arriving_hash || piece->offset != buf_size(&detour->arriving)) {
        return;
    }
    buf_append_slice(&detour->arriving, piece->bytes);
    if (buf_size(&detour->arriving) < piece->size) {
        replica_on_shard_part(replica, buf_slice(&detour->arriving));
        return;
    }
    struct buf whole = detour->arriving;
    buf_init(&detour->arriving);
    deliver(replica, buf_slice(&whole));
    buf_deinit(&whole);
}

static void pass_on(struct replica *replica, const struct shard_message *message,
                    const struct parcel *parcel)
{
    if (knows_detours(replica, parcel->far.shard) &&
        shard_roster_has_address(shards_roster(replica, parcel->far.shard), parcel->far.address)) {
        struct parcel passed = *parcel;
        passed.leg = LEG_FROM_RELAY;
        passed.far.shard = message->from;
        memcpy(passed.far.address, message->address, sizeof(passed.far.address));
        send_parcel(replica, parcel->far.address, &passed);
    }
}

static bool decode_parcel(struct slice bytes, struct parcel *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->kind = (enum parcel_kind)shard_number_decode(&reader, PARCEL_KINDS);
    out->leg = (enum parcel_leg)shard_number_decode(&reader, LEGS);
    out->far.shard = shard_number_decode(&reader, LIMIT_SHARDS);
    shard_text_decode(&reader, out->far.address, sizeof(out->far.address));
    out->hash = bytes_get_u64(&reader);
    out->size = bytes_get_varint(&reader);
    out->offset = bytes_get_varint(&reader);
    out->bytes = bytes_get_bytes(&reader, bytes_left(&reader));
    return !reader.bad && out->bytes.size <= PIECE_BYTES &&
           (out->leg == LEG_DIRECT ? out->kind == PARCEL_PROBE || out->kind == PARCEL_ECHO
                                   : out->far.address[0] != '\0');
}

void shard_detour_receive(struct replica *replica, const struct shard_message *message)
{
    struct parcel parcel;
    if (message->address[0] == '\0' || !decode_parcel(message->body, &parcel)) {
        return;
    }
    const bool is_direct = parcel.leg == LEG_DIRECT;
    struct detour *detour = find_detour(replica, is_direct ? message->address : parcel.far.address);
    if (!is_direct) { /* a direct probe would hide the lag of the detour from the same node */
        shard_lag_note_arrival(replica, message, true);
    }
    if (parcel.leg == LEG_TO_RELAY) {
        pass_on(replica, message, &parcel);
    } else if (parcel.kind == PARCEL_PIECE) {
        take_piece(replica, detour, &parcel);
    } else if (parcel.kind != PARCEL_ECHO) {
        if (parcel.kind == PARCEL_INVITATION) {
            (void)begin_probing(replica, parcel.far.shard, parcel.far.address);
        }
        parcel.kind = PARCEL_ECHO;
        parcel.leg = is_direct ? LEG_DIRECT : LEG_TO_RELAY;
        send_parcel(replica, message->address, &parcel);
    } else if (detour != NULL && is_direct) {
        take_direct_echo(replica, detour);
    } else if (detour != NULL) {
        take_relayed_echo(replica, detour, message->address);
    }
}
