/* fuzz_handshake.c -- what is said before two nodes are linked, in both directions, by one who
 * knows the cluster's secret, by one who knows another, and by one who says anything: however the
 * words are changed on their way, nobody is linked without a proof where it is demanded (N11).
 *
 * The input: a byte of choices; then, for each word, how many of its bytes are changed, and pairs
 * of place and mask; then what follows. Hellos are changed before they are sealed and proven: so
 * much anybody in the cluster may say. With SAYS_ANYTHING all of it is sent as it is.
 */
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "fuzz/fuzz.h"
#include "net/peer/peer_internal.h"

enum choice { IS_DEMANDED = 1, NODE_CALLS = 2, SAYS_ANYTHING = 4, HAS_OTHER_SECRET = 8 };

enum { NODE_ID = 1, OTHER_ID = 2, CHECKSUM_AT = 120, SECOND_PROOF_AT = 80, TURNS = 6 };

struct node {
    struct loop loop;
    struct peer_net *net;
    struct peer_link *link; /* to the other node */
    uint32_t messages_count;
};

/* The other side. */
struct other {
    int descriptor;
    struct slice input;
    struct peer_secrets secrets;
    struct peer_proving proving;
    bool is_changed; /* a proof, or what it is of */
    bool is_plain;   /* nothing is */
};

/* ---- The node ---- */

static struct node node;

static bool is_there(const struct peer_net *net)
{
    (void)net;
    return true;
}

static enum result on_message(struct peer_net *net, const struct peer_message *message)
{
    (void)net;
    (void)message;
    node.messages_count++;
    return RESULT_OK;
}

static void on_number(struct peer_net *net, uint64_t number)
{
    (void)net;
    (void)number;
}

static void on_connected(struct peer_net *net, uint64_t peer, uint32_t level)
{
    (void)net;
    (void)peer;
    (void)level;
}

static void on_cluster_found(struct peer_net *net)
{
    (void)net;
}

static void on_shard_part(struct peer_net *net, struct slice begin)
{
    (void)net;
    (void)begin;
}

static const struct peer_receiver receiver = {
    is_there, on_message, on_number, on_connected, on_number, on_cluster_found, on_shard_part};

/* The link does not dial: it is handed its connections. */
static void rest(void)
{
    peer_link_redial(node.link);
    (void)event_del(&node.link->timer);
}

static void open_node(void)
{
    static const char *const loopback[] = {"127.0.0.1"};
    struct peer_net_options options = {.bind_addresses = loopback,
                                       .bind_addresses_count = 1,
                                       .self_id = NODE_ID,
                                       .incarnation = 1,
                                       .self = {.name = "node"}};
    const struct peer_net_peer peers[] = {{NODE_ID, "localhost:1"}, {OTHER_ID, "localhost:2"}};
    memset(options.cluster_id, 0xC1, sizeof(options.cluster_id));
    FUZZ_CHECK(loop_open(&node.loop));
    FUZZ_CHECK(peer_net_open(&node.loop, &options, &node.net) == RESULT_OK);
    node.net->receiver = &receiver;
    peer_net_set_peers(node.net, peers, 2);
    node.link = peer_net_find(node.net, OTHER_ID);
    rest();
}

static void turn(void)
{
    for (int i = 0; i < TURNS; i++) {
        (void)event_base_loop(node.loop.base, EVLOOP_NONBLOCK);
        loop_sleep(&node.loop);
        peer_net_flush(node.net);
    }
}

/* Connects the two; each end has a name of its own, as those of TCP have. */
static int connect_to_node(bool node_calls)
{
    int ends[2];
    const struct sockaddr name = {.sa_family = AF_UNIX};
    FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
    FUZZ_CHECK(bind(ends[0], &name, sizeof(name.sa_family)) == 0);
    if (node_calls) {
        connection_open(&node.link->socket, ends[0]);
        node.link->socket.protocol->on_connected(&node.link->socket);
    } else {
        peer_conn_on_accept(ends[0], &name, sizeof(name.sa_family), node.net);
    }
    turn();
    return ends[1];
}

/* ---- The other side ---- */

static void say(const struct other *other, const uint8_t *bytes, size_t size)
{
    (void)send(other->descriptor, bytes, size, MSG_NOSIGNAL);
    turn();
}

static bool hear(const struct other *other, uint8_t *word)
{
    return recv(other->descriptor, word, PEER_HELLO_BYTES, 0) == PEER_HELLO_BYTES;
}

/* Changes a word as the input says; returns whether it is another one now. */
static bool change(struct other *other, uint8_t *word)
{
    uint8_t before[PEER_HELLO_BYTES];
    memcpy(before, word, sizeof(before));
    for (uint8_t left = fuzz_take_byte(&other->input); left > 0 && other->input.size > 0; left--) {
        uint8_t place = fuzz_take_byte(&other->input);
        word[place % PEER_HELLO_BYTES] ^= fuzz_take_byte(&other->input);
    }
    bool is_changed = memcmp(before, word, sizeof(before)) != 0;
    other->is_plain = other->is_plain && !is_changed;
    return is_changed;
}

static void make_hello(struct other *other, uint8_t *word)
{
    struct peer_hello hello = {.version = PEER_PROTOCOL_VERSION,
                               .capabilities = PEER_CAPABILITY_SECRET,
                               .from = OTHER_ID,
                               .to = NODE_ID,
                               .incarnation = 2,
                               .name = "other"};
    memset(hello.cluster_id, 0xC1, sizeof(hello.cluster_id));
    if (other->proving.step != PEER_PROVING_NOT) {
        hello.capabilities = 0; /* an answer */
    }
    peer_hello_encode(&hello, word);
    (void)change(other, word);
    bytes_set_u64(word + CHECKSUM_AT, hash_bytes(0, slice_of(word, CHECKSUM_AT)));
}

static void call_node(struct other *other)
{
    uint8_t word[PEER_HELLO_BYTES];
    uint8_t answer[PEER_HELLO_BYTES];
    make_hello(other, word);
    peer_proving_call(&other->proving, word);
    say(other, word, sizeof(word));
    if (hear(other, word) &&
        peer_proving_hear(&other->proving, &other->secrets, word, answer) == PEER_HEARD_CHALLENGE) {
        memcpy(word, answer, sizeof(word));
        (void)change(other, answer);
        /* Where a second secret would be proven, nothing is said by one who has a single one. */
        memcpy(answer + SECOND_PROOF_AT, word + SECOND_PROOF_AT, PEER_PROOF_BYTES);
        other->is_changed = memcmp(word, answer, sizeof(word)) != 0;
        say(other, answer, sizeof(answer));
    }
}

static void answer_node(struct other *other)
{
    uint8_t word[PEER_HELLO_BYTES];
    uint8_t last[2 * PEER_HELLO_BYTES];
    FUZZ_CHECK(hear(other, word)); /* its hello */
    peer_proving_challenge(&other->proving, OTHER_ID, word, last);
    other->is_changed = change(other, last);
    say(other, last, PEER_HELLO_BYTES);
    if (!hear(other, word) || !peer_proving_judge(&other->proving, &other->secrets, word)) {
        return;
    }
    make_hello(other, last + PEER_HELLO_BYTES);
    if (other->proving.secret == 0) {
        say(other, last + PEER_HELLO_BYTES, PEER_HELLO_BYTES);
        return;
    }
    peer_proving_prove(&other->proving, &other->secrets, last + PEER_HELLO_BYTES, last);
    other->is_changed = change(other, last) || other->is_changed;
    say(other, last, sizeof(last));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct other other = {.input = slice_of(data, size), .is_plain = true};
    fuzz_quiet();
    if (node.net == NULL) {
        open_node();
    }
    uint8_t choices = fuzz_take_byte(&other.input);
    bool is_demanded = (choices & IS_DEMANDED) != 0;
    bool node_calls = (choices & NODE_CALLS) != 0;
    bool has_secret = (choices & (SAYS_ANYTHING | HAS_OTHER_SECRET)) == 0;
    const struct peer_net_secret secret = {"secret", is_demanded};
    peer_net_set_secret(node.net, &secret);
    rest();
    peer_secrets_read(&other.secrets, has_secret ? "secret" : "other");
    node.messages_count = 0;
    other.descriptor = connect_to_node(node_calls);
    if ((choices & SAYS_ANYTHING) == 0 && node_calls) {
        answer_node(&other);
    } else if ((choices & SAYS_ANYTHING) == 0) {
        call_node(&other);
    }
    bool is_linked = node_calls ? node.link->state == PEER_LINK_UP : node.net->identified_count > 0;
    FUZZ_CHECK(!is_linked || !is_demanded || (has_secret && !other.is_changed));
    FUZZ_CHECK(is_linked || !has_secret || !other.is_plain);
    say(&other, other.input.bytes, other.input.size);
    is_linked = is_linked || node.net->identified_count > 0;
    FUZZ_CHECK(is_linked || node.messages_count == 0);
    FUZZ_CHECK(!is_linked || !is_demanded || has_secret);
    (void)close(other.descriptor);
    turn();
    FUZZ_CHECK(list_is_empty(&node.net->conns));
    rest();
    return 0;
}
