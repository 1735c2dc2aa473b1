/* server_tls.c -- see server_tls.h. */
#include "server/server_tls.h"

#include <sys/stat.h>
#include <time.h>

#include "base/address.h"
#include "base/hash.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "server/server_certificates.h"
#include "server/server_internal.h"
#include "tls/tls_stream.h"

enum {
    DAY_S = 24 * 60 * 60,
    WARNED_DAYS = 30, /* before the end: once a day from then on */
    DATE_BYTES = 64,
    RETRY_MS = 60 * 1000, /* for refused files: the cause may have been a lack of descriptors */
};

static struct tls_options options_of(const struct config *config)
{
    return (struct tls_options){
        .is_server = true,
        .demand = (enum tls_demand)config->tls_auth_clients,
        .cert_file = config->tls_cert_file,
        .key_file = config->tls_key_file,
        .key_pass = config->tls_key_file_pass,
        .ca_file = config->tls_ca_cert_file,
        .ca_dir = config->tls_ca_cert_dir,
        .protocols = config->tls_protocols,
        .ciphers = config->tls_ciphers,
        .ciphersuites = config->tls_ciphersuites,
        .dh_file = config->tls_dh_params_file,
        .prefers_own_ciphers = config->tls_prefer_server_ciphers,
        .keeps_sessions = config->tls_session_caching,
        .sessions_max = config->tls_session_cache_size,
        .session_seconds = config->tls_session_cache_timeout,
    };
}

static bool read_clients(const struct config *next, struct server_tls *out, struct buf *reason)
{
    struct tls_options options = options_of(next);
    if (next->tls_auth_clients_user != TLS_NAME_NONE && options.demand == TLS_DEMAND_NONE) {
        logger_log(LOGGER_WARNING,
                   "tls-auth-clients-user has no effect, because clients are not asked for a "
                   "certificate; set tls-auth-clients to yes or optional");
    }
    out->clients = tls_context_create(&options, reason);
    return out->clients != NULL;
}

/* Both ends are checked between servers, whatever clients need not show. */
static struct tls_options options_between_servers(const struct config *next)
{
    struct tls_options options = options_of(next);
    options.demand = TLS_DEMAND_CERTIFICATE;
    options.keeps_sessions = false;
    return options;
}

/* Of connections that this node begins. */
static struct tls_context *read_begun(const struct config *next, struct buf *reason)
{
    struct tls_options options = options_between_servers(next);
    options.is_server = false;
    if (next->tls_client_cert_file[0] != '\0') {
        options.cert_file = next->tls_client_cert_file;
        options.key_file = next->tls_client_key_file;
        options.key_pass = next->tls_client_key_file_pass;
    }
    return tls_context_create(&options, reason);
}

static bool read_peers(const struct config *next, struct server_tls *out, struct buf *reason)
{
    struct tls_options options = options_between_servers(next);
    out->peers = tls_context_create(&options, reason);
    out->dialled = out->peers == NULL ? NULL : read_begun(next, reason);
    return out->dialled != NULL;
}

static bool read_targets(const struct config *next, struct server_tls *out, struct buf *reason)
{
    out->targets = read_begun(next, reason);
    return out->targets != NULL;
}

/* A hash that changes when a file is written, replaced or removed. It follows symbolic links, which
 * Kubernetes swaps to update a volume. */
static uint64_t stamp_files(const struct config *config)
{
    const char *const paths[] = {config->tls_cert_file,        config->tls_key_file,
                                 config->tls_client_cert_file, config->tls_client_key_file,
                                 config->tls_ca_cert_file,     config->tls_ca_cert_dir,
                                 config->tls_dh_params_file};
    uint64_t stamp = 1;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct stat file;
        if (paths[i][0] != '\0' && stat(paths[i], &file) == 0) {
            const uint64_t facts[] = {file.st_ino, (uint64_t)file.st_size,
                                      (uint64_t)file.st_ctim.tv_sec,
                                      (uint64_t)file.st_ctim.tv_nsec};
            stamp = hash_bytes(stamp, slice_of(facts, sizeof(facts)));
        }
    }
    return stamp;
}

bool server_tls_read(const struct config *next, struct server_tls *out, struct buf *reason)
{
    *out = (struct server_tls){.read_stamp = stamp_files(next)};
    bool has_clients = next->tls_port != 0 || next->https != 0;
    bool has_peers = next->tls_replication != CONFIG_LINKS_NONE;
    if ((has_clients && !read_clients(next, out, reason)) ||
        (has_peers && !read_peers(next, out, reason)) ||
        (next->tls_cluster && !read_targets(next, out, reason))) {
        server_tls_free(out);
        return false;
    }
    return true;
}

bool server_tls_open(const struct config *config, struct server_tls *out)
{
    struct buf reason = {0};
    bool is_read = server_tls_read(config, out, &reason);
    if (is_read) {
        server_tls_warn_of_links(config, out);
    } else {
        logger_log(LOGGER_ERROR, "cannot start with TLS: %.*s", (int)buf_size(&reason),
                   (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
    return is_read;
}

void server_tls_free(struct server_tls *tls)
{
    tls_context_destroy(tls->clients);
    tls_context_destroy(tls->peers);
    tls_context_destroy(tls->dialled);
    tls_context_destroy(tls->targets);
    *tls = (struct server_tls){.clients = NULL};
}

void server_tls_begin_clients(struct server *server)
{
    server->loop.certificates = server_certificates_reader(server);
    resp_server_set_tls(server->resp, server->tls.clients);
    resp_server_set_tls(server->plain, server->tls.clients);
    resp_server_set_tls(server->sentinel, server->tls.clients);
    http_server_set_tls(server->http, server->tls.clients);
}

void server_tls_begin_peers(struct server *server, const struct config *config)
{
    const struct peer_net_tls links = {.accept = server->tls.peers,
                                       .dial = server->tls.dialled,
                                       .names = config->tls_peer_names,
                                       .is_demanded = config->tls_replication == CONFIG_LINKS_ALL};
    peer_net_set_tls(server->peers, &links);
}

void server_tls_begin_targets(struct server *server)
{
    if (server->remote_calls != NULL) {
        remote_calls_set_tls(server->remote_calls, server->tls.targets);
    }
}

void server_tls_take(struct server *server, const struct config *next,
                     const struct server_tls *fresh)
{
    struct server_tls former = server->tls;
    server->tls = *fresh;
    server_tls_begin_clients(server);
    server_tls_begin_peers(server, next);
    server_tls_begin_targets(server);
    server_tls_free(&former);
    server_tls_warn_of_links(next, &server->tls);
}

/* ---- Fitness for links between nodes ---- */

static const char *file_of(const struct config *config, const struct server_tls *tls,
                           const struct tls_context *context)
{
    bool has_own = context == tls->dialled && config->tls_client_cert_file[0] != '\0';
    return has_own ? config->tls_client_cert_file : config->tls_cert_file;
}

/* Returns the context of links whose certificate lacks the key usage for its role, or NULL. */
static const struct tls_context *find_without_usage(const struct server_tls *tls)
{
    if (tls->peers == NULL) {
        return NULL;
    }
    return !tls_context_has_usage(tls->peers)     ? tls->peers
           : !tls_context_has_usage(tls->dialled) ? tls->dialled
                                                  : NULL;
}

/* False, with a reason, if other nodes will refuse a certificate because of its key usage. */
static bool check_usage(const struct config *config, const struct server_tls *tls,
                        struct buf *reason)
{
    const struct tls_context *unfit = find_without_usage(tls);
    if (unfit != NULL) {
        bool is_dialled = unfit == tls->dialled;
        buf_append_format(reason,
                          "the certificate in '%s' does not allow %s, so other nodes will refuse "
                          "it; use one with both serverAuth and clientAuth%s",
                          file_of(config, tls, unfit), is_dialled ? "clientAuth" : "serverAuth",
                          is_dialled ? ", or set tls-client-cert-file" : "");
    }
    return unfit == NULL;
}

/* Other nodes may trust other CAs or names than this node does, so this is only a warning. */
static bool check_as_peer(const struct config *config, const struct server_tls *tls,
                          const struct tls_context *context, struct buf *reason)
{
    struct address raft;
    const char *failure = tls_context_verify_own(context);
    if (failure != NULL) {
        buf_append_format(reason,
                          "the certificate in '%s' fails verification with this node's CAs (%s), "
                          "so other nodes will probably refuse it; check its chain and "
                          "tls-ca-cert-file",
                          file_of(config, tls, context), failure);
        return false;
    }
    if (config->tls_peer_names[0] == '\0' && address_split(config->announce_raft, &raft) &&
        !tls_context_has_name(context, config->id) && !tls_context_has_name(context, raft.host)) {
        buf_append_format(reason,
                          "the certificate in '%s' names neither %s nor %s, so other nodes will "
                          "refuse it unless their tls-peer-names allows it",
                          file_of(config, tls, context), config->id, raft.host);
        return false;
    }
    return true;
}

void server_tls_warn_of_links(const struct config *config, const struct server_tls *tls)
{
    struct buf reason = {0};
    if (tls->peers != NULL &&
        !(check_usage(config, tls, &reason) && check_as_peer(config, tls, tls->peers, &reason) &&
          check_as_peer(config, tls, tls->dialled, &reason))) {
        logger_log(LOGGER_WARNING, "%.*s", (int)buf_size(&reason),
                   (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
}

/* ---- Expiry ---- */

static const struct tls_expiry *first_expiry(const struct server_tls *tls)
{
    static const struct tls_expiry never = {.at_s = INT64_MAX};
    const struct tls_context *const all[] = {tls->clients, tls->peers, tls->dialled, tls->targets};
    const struct tls_expiry *first = &never;
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        const struct tls_expiry *one = all[i] == NULL ? &never : tls_context_expiry(all[i]);
        first = one->at_s < first->at_s ? one : first;
    }
    return first;
}

int64_t server_tls_expires_s(const struct server *server)
{
    int64_t end_s = first_expiry(&server->tls)->at_s;
    return end_s == INT64_MAX ? 0 : end_s;
}

int64_t server_tls_begins_s(const struct server_tls *tls)
{
    const struct tls_context *const all[] = {tls->clients, tls->peers, tls->dialled, tls->targets};
    int64_t last_s = 0;
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        int64_t begins_s = all[i] == NULL ? 0 : tls_context_begins_s(all[i]);
        last_s = begins_s > last_s ? begins_s : last_s;
    }
    return last_s;
}

static void format_date(int64_t unix_s, char *out, size_t size)
{
    struct tm date;
    time_t at = (time_t)unix_s;
    if (gmtime_r(&at, &date) == NULL || strftime(out, size, "%Y-%m-%d %H:%M UTC", &date) == 0) {
        out[0] = '\0';
    }
}

bool server_tls_is_better(const struct server *server, const struct config *next,
                          const struct server_tls *fresh, struct buf *reason)
{
    int64_t now_s = server->loop.wall_ms / 1000;
    const struct tls_expiry *expiry = first_expiry(fresh);
    bool has_expired = first_expiry(&server->tls)->at_s <= now_s;
    char date[DATE_BYTES];
    if (expiry->at_s <= now_s && !has_expired) {
        format_date(expiry->at_s, date, sizeof(date));
        buf_append_format(reason, "%s expired on %s; replace it", expiry->what, date);
        return false;
    }
    int64_t begins_s = server_tls_begins_s(&server->tls);
    if (server_tls_begins_s(fresh) > now_s && begins_s != 0 && begins_s <= now_s && !has_expired) {
        format_date(server_tls_begins_s(fresh), date, sizeof(date));
        buf_append_format(reason,
                          "the new certificate is not valid before %s; wait until then, or check "
                          "this machine's clock",
                          date);
        return false;
    }
    return find_without_usage(&server->tls) != NULL || check_usage(next, fresh, reason);
}

static void warn_of_expiry(const struct tls_expiry *expiry, int64_t now_s, enum logger_level level)
{
    char date[DATE_BYTES];
    format_date(expiry->at_s, date, sizeof(date));
    logger_log(level, "%s %s on %s: replace it", expiry->what,
               expiry->at_s > now_s ? "expires" : "expired", date);
}

static bool is_near(const struct tls_expiry *expiry, int64_t now_s)
{
    return expiry->at_s - now_s <= WARNED_DAYS * DAY_S;
}

void server_tls_warn_of_expiry(const struct server_tls *tls, int64_t now_s)
{
    if (is_near(first_expiry(tls), now_s)) {
        warn_of_expiry(first_expiry(tls), now_s, LOGGER_WARNING);
    }
}

/* ---- Changed files ---- */

bool server_tls_has_refused_files(const struct server_tls *tls)
{
    return tls->refused_stamp != 0 && tls->refused_stamp == tls->seen_stamp;
}

/* A certificate that is not valid yet is taken as soon as it is, because the old one may end then.
 */
static uint64_t find_retry_delay_ms(const struct server *server)
{
    struct server_tls refused;
    struct buf reason = {0};
    int64_t wait_ms = 0;
    if (server_tls_read(server->config, &refused, &reason)) {
        wait_ms = server_tls_begins_s(&refused) * 1000 - server->loop.wall_ms;
        server_tls_free(&refused);
    }
    buf_deinit(&reason);
    return wait_ms > 0 ? min_u64((uint64_t)wait_ms, RETRY_MS) : RETRY_MS;
}

static void follow_files(struct server *server)
{
    struct server_tls *tls = &server->tls;
    if (tls->clients == NULL && tls->peers == NULL && tls->targets == NULL) {
        return;
    }
    uint64_t stamp = stamp_files(server->config);
    bool is_settled = stamp == tls->seen_stamp;
    bool was_refused = stamp == tls->refused_stamp;
    tls->seen_stamp = stamp;
    if (stamp == tls->read_stamp || !is_settled || server->stop_begun_ms != 0 ||
        (was_refused && server->loop.now_ms < tls->retry_ms)) {
        return;
    }
    struct buf reason = {0};
    if (server_listen(server, server->config, SERVER_LISTEN_READS_TLS, &reason) == NULL) {
        logger_log(LOGGER_NOTICE, "the TLS files have changed, and new connections use them");
    } else {
        tls->refused_stamp = stamp;
        tls->retry_ms = server->loop.now_ms + find_retry_delay_ms(server);
        logger_log(was_refused ? LOGGER_VERBOSE : LOGGER_WARNING,
                   "the TLS files have changed, but the previous certificates stay in use: %.*s",
                   (int)buf_size(&reason), (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
}

void server_tls_tick(struct server *server)
{
    follow_files(server);
    uint64_t *warned_ms = &server->tls.warned_ms;
    uint64_t now_ms = server->loop.now_ms;
    bool is_due = *warned_ms == 0 || now_ms - *warned_ms >= DAY_S * UINT64_C(1000);
    const struct tls_expiry *expiry = first_expiry(&server->tls);
    int64_t now_s = server->loop.wall_ms / 1000;
    if (is_due && is_near(expiry, now_s)) {
        warn_of_expiry(expiry, now_s, expiry->at_s > now_s ? LOGGER_WARNING : LOGGER_ERROR);
        *warned_ms = now_ms;
    }
}
