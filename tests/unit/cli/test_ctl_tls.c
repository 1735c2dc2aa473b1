/* test_ctl_tls.c -- which servers quorumctl trusts, and the bytes that pass through its TLS. */
#include "cli/ctl_tls.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/cluster/ctl_survey.h"
#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"
#include "unit/cli/process_state.h"
#include "unit/cli/tls_node.h"

enum { LONG_BYTES = 3 << 20, QUIET_MS = 10 };

static const struct ctl_tls insecure = {.is_insecure = true};
static struct unit_certificates certificates;
static struct tls_node node;
static char ca[UNIT_PATH_BYTES];
static char error[CTL_ERROR_BYTES];

static void begin(void)
{
    unit_certificates_begin(&certificates);
    unit_certificates_path(&certificates, "ca.crt", ca);
}

static void begin_with_node(enum tls_node_manner manner, struct slice text)
{
    begin();
    tls_node_open(&node, &certificates, "node", false);
    node.manner = manner;
    node.text = text;
}

static void end_with_node(void)
{
    tls_node_close(&node);
    unit_certificates_end(&certificates);
}

/* The host is only compared with the certificate; the socket goes to the node. */
static int shake_hands(const char *host, const struct ctl_tls *tls)
{
    error[0] = '\0';
    return ctl_tls_begin(tls_node_connect(&node), host, tls, error, sizeof(error));
}

static bool echoes(int plain)
{
    char byte = 0;
    return send(plain, "x", 1, MSG_NOSIGNAL) == 1 && read(plain, &byte, 1) == 1 && byte == 'x';
}

/* ---- Trust ---- */

enum trust { SYSTEM, CA_FILE, CA_DIRECTORY, ANYBODY };

struct meeting {
    const char *certificate; /* of the node */
    enum trust trust;
    const char *host;
    const char *sni;
    const char *result; /* "refused: WHY", or "sent 'NAME' WARNING" */
};

/* OpenSSL finds a certificate in a directory by the hash of its subject. */
static void link_authority_by_hash(void)
{
    char name[32];
    char path[UNIT_PATH_BYTES];
    FILE *file = fopen(ca, "re");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    X509 *certificate = PEM_read_X509(file, NULL, NULL, NULL);
    (void)snprintf(name, sizeof(name), "%08lx.0", X509_subject_name_hash(certificate));
    unit_certificates_path(&certificates, name, path);
    CU_ASSERT_EQUAL(link(ca, path), 0);
    X509_free(certificate);
    (void)fclose(file);
}

static void check_meeting(const struct meeting *meeting)
{
    char result[2 * CTL_ERROR_BYTES];
    const struct ctl_tls tls = {.ca_file = meeting->trust == CA_FILE ? ca : NULL,
                                .ca_dir =
                                    meeting->trust == CA_DIRECTORY ? certificates.directory : NULL,
                                .server_name = meeting->sni,
                                .is_insecure = meeting->trust == ANYBODY};
    tls_node_open(&node, &certificates, meeting->certificate, false);
    unit_capture_begin();
    int plain = shake_hands(meeting->host, &tls);
    const char *warning = unit_capture_end().errors;
    if (plain >= 0) {
        CU_ASSERT(echoes(plain));
        (void)close(plain);
    }
    tls_node_close(&node);
    if (plain >= 0) {
        (void)snprintf(result, sizeof(result), "sent '%s'%s", node.asked_name, warning);
    } else {
        (void)snprintf(result, sizeof(result), "refused: %s", error);
    }
    EXPECT_TEXT(result, meeting->result);
}

/* The system's trust store is the authority "ca" meanwhile. */
static void check_meetings(const struct meeting *meetings, size_t count)
{
    static const struct unit_certificate made[] = {
        {.name = "good", .authority = "ca", .days = 1, .dns_name = "db.test"},
        {.name = "expired", .authority = "ca", .days = -1, .dns_name = "db.test"},
        {.name = "self-signed", .days = 1, .dns_name = "db.test"},
    };
    begin();
    link_authority_by_hash();
    for (size_t i = 0; i < sizeof(made) / sizeof(made[0]); i++) {
        unit_certificate_make(&certificates, &made[i]);
    }
    process_set_variable("SSL_CERT_FILE", ca);
    for (size_t i = 0; i < count; i++) {
        check_meeting(&meetings[i]);
    }
    process_restore();
    unit_certificates_end(&certificates);
}

UNIT_TEST(ctl_tls, the_system_trust_store_needs_a_matching_name)
{
    static const struct meeting meetings[] = {
        {"good", SYSTEM, "db.test", NULL, "sent 'db.test'"},
        {"good", SYSTEM, "db.test", "other.test", "sent 'other.test'"},
        {"good", SYSTEM, "127.0.0.1", "db.test", "sent 'db.test'"},
        {"good", SYSTEM, "other.test", NULL, "refused: ...--sni..."},
        {"good", SYSTEM, "other.test", "third.test", "refused: ...--sni..."},
        {"good", SYSTEM, "127.0.0.1", NULL, "refused: ...--sni..."},
        {"expired", SYSTEM, "db.test", NULL, "refused: ...certificate..."},
        {"self-signed", SYSTEM, "db.test", NULL, "refused: ...certificate..."},
    };
    check_meetings(meetings, sizeof(meetings) / sizeof(meetings[0]));
}

UNIT_TEST(ctl_tls, a_private_authority_warns_once_for_each_wrong_name)
{
    static const struct meeting meetings[] = {
        {"good", CA_FILE, "db.test", NULL, "sent ''"},
        {"good", CA_FILE, "one.test", "db.test", "sent 'db.test'"},
        {"good", CA_FILE, "one.test", NULL, "sent ''...warning...one.test..."},
        {"good", CA_FILE, "one.test", NULL, "sent ''"},
        {"good", CA_DIRECTORY, "ne.test", NULL, "sent ''...warning...ne.test..."},
        {"expired", CA_FILE, "db.test", NULL, "refused: ...certificate..."},
        {"self-signed", CA_FILE, "db.test", NULL, "refused: ...certificate..."},
        {"self-signed", CA_DIRECTORY, "db.test", NULL, "refused: ...certificate..."},
    };
    check_meetings(meetings, sizeof(meetings) / sizeof(meetings[0]));
}

UNIT_TEST(ctl_tls, insecure_accepts_any_certificate_and_sends_no_address_as_a_name)
{
    static const struct meeting meetings[] = {
        {"self-signed", ANYBODY, "other.test", NULL, "sent 'other.test'"},
        {"expired", ANYBODY, "127.0.0.1", NULL, "sent ''"},
        {"good", ANYBODY, "::1", NULL, "sent ''"},
    };
    check_meetings(meetings, sizeof(meetings) / sizeof(meetings[0]));
}

UNIT_TEST(ctl_tls, presents_a_client_certificate_whose_key_has_a_password)
{
    char certificate[UNIT_PATH_BYTES];
    char key[UNIT_PATH_BYTES];
    struct ctl_tls tls = {
        .ca_file = ca, .cert_file = certificate, .key_file = key, .key_pass = "right"};
    begin();
    unit_certificate_make(&certificates, &(struct unit_certificate){
                                             .name = "me", .authority = "ca", .password = "right"});
    unit_certificates_path(&certificates, "me.crt", certificate);
    unit_certificates_path(&certificates, "me.key", key);
    tls_node_open(&node, &certificates, "node", true);
    int plain = shake_hands("node", &tls);
    CU_ASSERT(echoes(plain));
    (void)close(plain);
    plain = shake_hands("node", &(struct ctl_tls){.ca_file = ca});
    CU_ASSERT_FALSE(echoes(plain));
    (void)close(plain);
    tls.key_pass = "wrong";
    CU_ASSERT_EQUAL(shake_hands("node", &tls), -1);
    EXPECT_TEXT(error, "...me.key...");
    end_with_node();
}

UNIT_TEST(ctl_tls, a_failed_handshake_closes_the_socket)
{
    static const int directions[] = {SHUT_RD, SHUT_WR};
    for (size_t i = 0; i < sizeof(directions) / sizeof(directions[0]); i++) {
        int pair[2];
        CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
        CU_ASSERT_EQUAL(shutdown(pair[1], directions[i]), 0);
        CU_ASSERT_EQUAL(ctl_tls_begin(pair[0], "node", &insecure, error, sizeof(error)), -1);
        EXPECT_TEXT(error, "TLS connection failed...");
        EXPECT_NO_TEXT(error, "...timed out...");
        CU_ASSERT_EQUAL(fcntl(pair[0], F_GETFD), -1);
        (void)close(pair[1]);
    }
}

/* ---- The bytes ---- */

static struct slice long_text(void)
{
    static uint8_t bytes[LONG_BYTES];
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i % 251);
    }
    return slice_of(bytes, sizeof(bytes));
}

static size_t send_more(int plain, struct slice text, size_t sent)
{
    ssize_t size = send(plain, text.bytes + sent, text.size - sent, MSG_NOSIGNAL | MSG_DONTWAIT);
    return size > 0 ? sent + (size_t)size : sent;
}

/* Reads in small pieces, which must continue the text; false at the end. */
static bool receive_more(int plain, struct slice text, size_t *received)
{
    uint8_t piece[1024];
    ssize_t size = read(plain, piece, sizeof(piece));
    if (size <= 0 || *received + (size_t)size > text.size ||
        memcmp(piece, text.bytes + *received, (size_t)size) != 0) {
        CU_ASSERT_EQUAL(size, 0);
        return false;
    }
    *received += (size_t)size;
    return true;
}

UNIT_TEST(ctl_tls, loses_nothing_when_both_directions_are_full)
{
    struct slice text = long_text();
    size_t sent = 0;
    size_t received = 0;
    begin_with_node(TLS_NODE_ECHOES, text);
    struct pollfd plain = {.fd = shake_hands("node", &(struct ctl_tls){.ca_file = ca}),
                           .events = POLLOUT};
    while (sent < text.size && poll(&plain, 1, QUIET_MS) == 1 && plain.revents == POLLOUT) {
        sent = send_more(plain.fd, text, sent);
    }
    /* The relay holds the writer back, unless this machine's sockets can store it all. */
    int buffer_bytes = 0;
    (void)getsockopt(plain.fd, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, &(socklen_t){sizeof(int)});
    CU_ASSERT(sent < text.size || buffer_bytes > LONG_BYTES / 8);
    do {
        sent = send_more(plain.fd, text, sent);
    } while (received < text.size && receive_more(plain.fd, text, &received));
    CU_ASSERT_EQUAL(received, text.size);
    (void)close(plain.fd);
    end_with_node();
}

UNIT_TEST(ctl_tls, delivers_all_that_the_node_sent_before_it_closed)
{
    static const enum tls_node_manner manners[] = {TLS_NODE_SAYS_BYE, TLS_NODE_BREAKS_OFF};
    struct slice text = slice_of(long_text().bytes, LONG_BYTES / 4);
    for (size_t i = 0; i < sizeof(manners) / sizeof(manners[0]); i++) {
        size_t received = 0;
        begin_with_node(manners[i], text);
        int plain = shake_hands("node", &(struct ctl_tls){.ca_file = ca});
        while (receive_more(plain, text, &received)) {
        }
        CU_ASSERT_EQUAL(received, text.size);
        (void)close(plain);
        end_with_node();
    }
}

/* One of these sizes ends while the relay still holds text that the reader has no room for. */
UNIT_TEST(ctl_tls, delivers_the_last_bytes_to_a_reader_that_comes_late)
{
    struct slice all = long_text();
    begin();
    for (size_t size = 192 * 1024; size <= 288 * 1024; size += 16 * 1024) {
        size_t received = 0;
        tls_node_open(&node, &certificates, "node", false);
        node.manner = TLS_NODE_SAYS_BYE;
        node.text = slice_of(all.bytes, size);
        int plain = shake_hands("node", &(struct ctl_tls){.ca_file = ca});
        (void)poll(NULL, 0, QUIET_MS);
        while (receive_more(plain, node.text, &received)) {
        }
        CU_ASSERT_EQUAL(received, size);
        (void)close(plain);
        tls_node_close(&node);
    }
    unit_certificates_end(&certificates);
}

static void on_signal(int number)
{
    (void)number;
}

/* quorumctl top handles SIGWINCH, which any thread may receive. */
UNIT_TEST(ctl_tls, a_signal_does_not_end_a_connection)
{
    struct sigaction former;
    sigset_t window;
    begin_with_node(TLS_NODE_ECHOES, SLICE_LITERAL(""));
    int plain = shake_hands("node", &(struct ctl_tls){.ca_file = ca});
    (void)sigaction(SIGWINCH, &(struct sigaction){.sa_handler = on_signal}, &former);
    (void)sigemptyset(&window);
    (void)sigaddset(&window, SIGWINCH);
    (void)pthread_sigmask(SIG_BLOCK, &window, NULL);
    for (int i = 0; i < 8; i++) {
        (void)sched_yield();
        (void)kill(getpid(), SIGWINCH);
        (void)sched_yield();
        CU_ASSERT(echoes(plain));
    }
    (void)pthread_sigmask(SIG_UNBLOCK, &window, NULL);
    (void)close(plain);
    end_with_node();
    (void)sigaction(SIGWINCH, &former, NULL);
}

UNIT_TEST(ctl_tls, frees_ended_connections_and_keeps_open_ones)
{
    enum { CONNECTIONS = 16 };
    static struct tls_node other;
    const struct ctl_tls tls = {.ca_file = ca};
    begin_with_node(TLS_NODE_ECHOES, SLICE_LITERAL(""));
    tls_node_open(&other, &certificates, "node", false);
    int kept = ctl_tls_begin(tls_node_connect(&other), "node", &tls, error, sizeof(error));
    int before = process_count_descriptors();
    for (int i = 0; i < CONNECTIONS; i++) {
        int plain = shake_hands("node", &tls);
        CU_ASSERT(echoes(plain));
        (void)close(plain);
    }
    CU_ASSERT(process_count_descriptors() < before + CONNECTIONS);
    CU_ASSERT(echoes(kept));
    (void)close(kept);
    tls_node_close(&other);
    end_with_node();
}

/* ---- Commands ---- */

UNIT_TEST(ctl_tls, ping_reaches_only_a_node_that_it_trusts)
{
    char words[256];
    begin_with_node(TLS_NODE_ANSWERS, SLICE_LITERAL("+PONG\r\n"));
    (void)snprintf(words, sizeof(words), "ping -h 127.0.0.1 -p %d --tls --sni node --cacert %s",
                   node.port, ca);
    (void)command_line_check(&(struct command_line){words, CTL_OK, "PONG\n", ""});
    unit_certificate_make(&certificates, &(struct unit_certificate){.name = "ca", .days = 1});
    (void)command_line_check(
        &(struct command_line){words, CTL_NO, "", "...TLS connection failed..."});
    end_with_node();
}

UNIT_TEST(ctl_tls, a_command_to_a_node_that_has_closed_fails_without_sigpipe)
{
    static const char *ping[] = {"PING"};
    static const struct timespec at_once = {0, 0};
    sigset_t broken_pipe;
    (void)sigemptyset(&broken_pipe);
    (void)sigaddset(&broken_pipe, SIGPIPE);
    begin_with_node(TLS_NODE_SAYS_BYE, SLICE_LITERAL(""));
    struct ctl_target target = {.host = "127.0.0.1",
                                .port = node.port,
                                .tls = &(struct ctl_tls){.ca_file = ca, .server_name = "node"}};
    redisContext *context = ctl_connect(&target, error, sizeof(error));
    CU_ASSERT_PTR_NOT_NULL_FATAL(context);
    CU_ASSERT_EQUAL(poll(&(struct pollfd){.fd = context->fd, .events = POLLIN}, 1, -1), 1);
    (void)pthread_sigmask(SIG_BLOCK, &broken_pipe, NULL);
    CU_ASSERT_PTR_NULL(ctl_call(context, 1, 1, ping, error));
    CU_ASSERT_EQUAL(sigtimedwait(&broken_pipe, NULL, &at_once), -1);
    (void)pthread_sigmask(SIG_UNBLOCK, &broken_pipe, NULL);
    redisFree(context);
    end_with_node();
}

/* Surveys a leader that lists b with these ports; returns the port at which b answered, or 0. */
static int find_member(int redis_port, int tls_port)
{
    static struct ctl_survey survey;
    char info[256];
    char reply[300];
    const struct ctl_target target = {.host = "127.0.0.1",
                                      .port = node.port,
                                      .tls =
                                          &(struct ctl_tls){.ca_file = ca, .server_name = "node"}};
    int size = snprintf(info, sizeof(info),
                        "raft_node_id:a\r\nraft_role:leader\r\nraft_term:1\r\n"
                        "node0:id=b,role=voter,redis=127.0.0.1:%d,tls_port=%d\r\n",
                        redis_port, tls_port);
    (void)snprintf(reply, sizeof(reply), "$%d\r\n%s\r\n", size, info);
    node.text = slice_of_string(reply);
    CU_ASSERT(ctl_survey_take(&target, 1, &survey) == 0);
    int port = survey.nodes[0].is_reachable ? survey.nodes[0].at.port : 0;
    ctl_survey_release(&survey);
    node.text = SLICE_LITERAL("");
    return port;
}

UNIT_TEST(ctl_tls, a_member_is_asked_at_its_tls_port_and_then_at_its_redis_port)
{
    static struct tls_node member;
    static struct tls_node twin;
    static struct canned_node closed;
    begin_with_node(TLS_NODE_ANSWERS, SLICE_LITERAL(""));
    canned_open(&closed, false);
    tls_node_open(&member, &certificates, "node", false);
    member.manner = TLS_NODE_ANSWERS;
    member.text = SLICE_LITERAL("$16\r\nraft_node_id:b\r\n\r\n");
    tls_node_open(&twin, &certificates, "node", false);
    twin.manner = member.manner;
    twin.text = member.text;
    CU_ASSERT_EQUAL(find_member(twin.port, member.port), member.port);
    tls_node_close(&twin);
    CU_ASSERT_EQUAL(find_member(member.port, closed.port), member.port);
    CU_ASSERT_EQUAL(find_member(member.port, 0), member.port);
    member.text = SLICE_LITERAL("-ERR no\r\n");
    CU_ASSERT_EQUAL(find_member(member.port, member.port), 0);
    CU_ASSERT_EQUAL(atomic_load(&member.connections), 4); /* No port is tried twice. */
    tls_node_close(&member);
    canned_close(&closed);
    end_with_node();
}
