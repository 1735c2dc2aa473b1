/* ctl_profile.c -- see ctl_profile.h. */
#include "cli/ctl_profile.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_server_program.h"
#include "cli/ctl_settings.h"
#include "cli/ctl_shards.h"

enum { ANY_PORT = -1 };

enum setting { USER, PASSWORD, CACERT, CACERTDIR, CERT, KEY, KEY_PASS, SERVER_NAME, SETTINGS };

struct profile_address {
    struct ctl_target at; /* only host and port */
    bool has_tls;
};

struct profile {
    struct profile_address *addresses;
    uint32_t count;
    uint32_t capacity;
    char *settings[SETTINGS]; /* NULL: not set */
    bool has_tls;
    bool is_of_node;
    int plain_port; /* the node's option of that name */
    char directory[PATH_MAX];
    struct ctl_tls tls; /* with the flags' options */
};

/* Targets borrow from these until the program ends. */
static struct profile chosen;
static struct ctl_target given; /* by flags and variables alone */
static bool is_applied;
static bool is_inferred;

static void clear(struct profile *profile)
{
    for (int i = 0; i < SETTINGS; i++) {
        mem_free(profile->settings[i]);
    }
    mem_free(profile->addresses);
    *profile = (struct profile){.count = 0};
}

static void set(struct profile *profile, enum setting setting, struct slice value)
{
    if (value.size > 0) {
        mem_free(profile->settings[setting]);
        profile->settings[setting] = ctl_settings_copy(value);
    }
}

static struct profile_address *add_address(struct profile *profile)
{
    profile->addresses = mem_grow(profile->addresses, profile->count, &profile->capacity,
                                  sizeof(*profile->addresses));
    profile->addresses[profile->count] = (struct profile_address){.has_tls = false};
    return &profile->addresses[profile->count++];
}

/* ---- Applying one ---- */

/* host may be NULL, and port ANY_PORT. A plain port is skipped if TLS is wanted and offered. */
static const struct profile_address *find(const struct profile *profile, const char *host, int port)
{
    for (uint32_t i = 0; i < profile->count; i++) {
        const struct profile_address *address = &profile->addresses[i];
        if ((host == NULL || strcasecmp(host, address->at.host) == 0) &&
            (port == ANY_PORT || port == address->at.port) &&
            (given.tls == NULL || address->has_tls || !profile->has_tls ||
             port == CTL_PORT_OF_SOCKET)) {
            return address;
        }
    }
    return NULL;
}

static struct ctl_target complete(struct profile *profile, const struct profile_address *address)
{
    char *const *settings = profile->settings;
    struct ctl_target target = given;
    memcpy(target.host, address->at.host, sizeof(target.host));
    target.port = address->at.port;
    target.password = given.password != NULL ? given.password : settings[PASSWORD];
    target.user = given.user != NULL || target.password == NULL ? given.user : settings[USER];
    if (address->has_tls) {
        struct ctl_tls *tls = &profile->tls;
        *tls = given.tls != NULL ? *given.tls : (struct ctl_tls){.ca_file = NULL};
        if (tls->ca_file == NULL && tls->ca_dir == NULL) {
            tls->ca_file = settings[CACERT];
            tls->ca_dir = settings[CACERTDIR];
        }
        if (tls->cert_file == NULL) {
            tls->cert_file = settings[CERT];
            tls->key_file = settings[KEY];
            tls->key_pass = settings[KEY_PASS];
        }
        tls->server_name = tls->server_name != NULL ? tls->server_name : settings[SERVER_NAME];
        tls->needs_name = !profile->is_of_node;
        target.tls = tls;
    }
    return target;
}

static bool responds(const struct ctl_target *target)
{
    char error[CTL_ERROR_BYTES];
    redisContext *context = ctl_connect(target, error, sizeof(error));
    const bool has_responded = context != NULL || ctl_error_is_denial(error);
    redisFree(context);
    return has_responded;
}

/* ---- Profiles ---- */

static const char *take_nodes(struct profile *profile, const struct config_words *words)
{
    bool is_good = true;
    for (uint32_t i = 1; i < words->count && is_good; i++) {
        char *address = ctl_settings_copy(words->items[i]);
        is_good = ctl_target_set_address(&add_address(profile)->at, address);
        mem_free(address);
    }
    return is_good ? NULL : "write each node as HOST:PORT";
}

static const char *take_profile_line(const struct config_words *words, void *context)
{
    static const char *const names[] = {"user", "password", "cacert", "cacertdir", "cert", "key"};
    struct profile *profile = context;
    const struct slice value = words->count == 2 ? words->items[1] : SLICE_LITERAL("");
    if (slice_is_word(words->items[0], "nodes")) {
        return take_nodes(profile, words);
    }
    if (slice_is_word(words->items[0], "tls") && slice_is_word(value, "yes")) {
        profile->has_tls = true;
        return NULL;
    }
    for (enum setting i = 0; i <= KEY && value.size > 0; i++) {
        if (slice_is_word(words->items[0], names[i])) {
            struct buf text = {0};
            if (i >= CACERT && value.bytes[0] != '/') {
                buf_append_format(&text, "%s/", profile->directory);
            }
            buf_append_slice(&text, value);
            set(profile, i, buf_slice(&text));
            buf_deinit(&text);
            profile->has_tls |= i >= CACERT;
            return NULL;
        }
    }
    return "expected nodes, 'tls yes', or one of user, password, cacert, cacertdir, cert and key "
           "with one value";
}

static bool read_profile(const char *path, struct profile *profile)
{
    struct buf text = {0};
    bool is_read = ctl_settings_load(path, &text);
    if (!is_read) {
        (void)fprintf(stderr,
                      "quorumctl: cannot read the profile %s: %s; it is the file 'profile' that "
                      "quorumctl init writes\n",
                      path, strerror(errno));
    } else if (realpath(path, profile->directory) != NULL) {
        *strrchr(profile->directory, '/') = '\0';
    }
    is_read = is_read && ctl_settings_parse(buf_slice(&text), path, take_profile_line, profile);
    buf_deinit(&text);
    if (is_read && (profile->count == 0 ||
                    (profile->settings[CERT] == NULL) != (profile->settings[KEY] == NULL))) {
        (void)fprintf(stderr, "quorumctl: the profile %s needs %s\n", path,
                      profile->count == 0 ? "a line 'nodes HOST:PORT...'" : "both cert and key");
        return false;
    }
    for (uint32_t i = 0; i < profile->count; i++) {
        profile->addresses[i].has_tls = profile->has_tls;
    }
    return is_read;
}

/* A broken link or an unreadable folder counts, because another source may name another cluster.
 * An unreadable home does not count: it is another user's, as after su. */
static bool may_exist(const char *path)
{
    char folder[PATH_MAX];
    struct stat status;
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(path, '/') - path), path);
    return lstat(path, &status) == 0 ||
           (lstat(folder, &status) == 0 && !S_ISREG(status.st_mode) && access(folder, X_OK) != 0);
}

/* NULL: there is none. The result may point to room. */
static const char *find_profile(const struct ctl_options *options, char room[PATH_MAX])
{
    static const char of_machine[] = CTL_DEPLOYMENT_DIRECTORY "/profile";
    const char *named = options->profile != NULL ? options->profile : getenv("QUORUMCTL_PROFILE");
    const char *base = getenv("XDG_CONFIG_HOME");
    const bool has_base = base != NULL && base[0] != '\0';
    if (named != NULL && named[0] != '\0') {
        return named;
    }
    base = has_base ? base : getenv("HOME");
    (void)snprintf(room, PATH_MAX, "%s%s/quorum/profile", base == NULL ? "" : base,
                   has_base ? "" : "/.config");
    return may_exist(room) ? room : access(of_machine, R_OK) == 0 ? of_machine : NULL;
}

/* If no shard lists the expected address, the port decides, as in a deployment of init. */
static bool shares_shard(const struct ctl_target *node, const struct ctl_target *expected)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards view;
    bool is_shared = node->port == expected->port;
    if (ctl_shards_read(node, &view, error) && view.standing == CTL_STANDING_ALONE) {
        is_shared = true;
    }
    for (uint32_t i = 0; i < view.count; i++) {
        struct ctl_target members[CTL_SHARD_TARGETS_MAX];
        for (int at = ctl_shards_targets(&view, &view.shards[i], members); at-- > 0;) {
            if (members[at].port == expected->port &&
                strcasecmp(members[at].host, expected->host) == 0) {
                is_shared = view.shards[i].number == view.own;
            }
        }
    }
    ctl_shards_release(&view);
    return is_shared;
}

/* Tries the first address of each machine, and returns the very first if none responds. */
static const struct profile_address *find_responding(struct profile *profile, enum ctl_scope scope)
{
    for (uint32_t i = 0; i < profile->count && profile->count > 1; i++) {
        const struct profile_address *address = &profile->addresses[i];
        const struct ctl_target target = complete(profile, address);
        if (find(profile, address->at.host, ANY_PORT) == address && responds(&target) &&
            (i == 0 || scope == CTL_SCOPE_CLUSTER ||
             shares_shard(&target, &profile->addresses[0].at))) {
            return address;
        }
    }
    return &profile->addresses[0];
}

static bool is_host_named(const struct ctl_options *options)
{
    return ctl_options_has(options, CTL_OPTION_HOST) || options->socket != NULL;
}

/* -p alone means this machine, as it does without a profile, unless --profile is given too. */
static const struct profile_address *choose(const struct ctl_options *options, enum ctl_scope scope)
{
    if (!is_host_named(options) && !options->is_port_named) {
        return scope == CTL_SCOPE_NODE ? &chosen.addresses[0] : find_responding(&chosen, scope);
    }
    return find(&chosen, is_host_named(options) || options->profile == NULL ? given.host : NULL,
                options->is_port_named ? given.port : ANY_PORT);
}

/* ---- The configuration of a node ---- */

/* What the lines of quorum --print-config have set so far. */
struct node_reading {
    struct profile *profile;
    struct buf hosts; /* separated by blanks */
    char socket[LIMIT_ADDRESS_BYTES];
    int ports[2]; /* without and with TLS */
};

static void take_bind(struct node_reading *reading, struct slice host)
{
    if (host.size > 0 && host.bytes[0] == '-') {
        host = slice_of(host.bytes + 1, host.size - 1);
    }
    const bool is_all = slice_is_word(host, "*") || slice_is_word(host, "0.0.0.0");
    if (is_all || slice_is_word(host, "127.0.0.1") || slice_is_word(host, "localhost")) {
        host = SLICE_LITERAL("localhost 127.0.0.1");
    } else if (slice_is_word(host, "::*") || slice_is_word(host, "::")) {
        host = SLICE_LITERAL("::1");
    }
    buf_append_format(&reading->hosts, "%.*s ", (int)host.size, (const char *)host.bytes);
}

static const char *take_node_line(const struct config_words *words, void *context)
{
    /* The client certificate is printed later, and so replaces the other. */
    static const struct {
        const char *name;
        enum setting setting;
    } options[] = {{"requirepass", PASSWORD},
                   {"tls-ca-cert-file", CACERT},
                   {"tls-ca-cert-dir", CACERTDIR},
                   {"tls-cert-file", CERT},
                   {"tls-key-file", KEY},
                   {"tls-key-file-pass", KEY_PASS},
                   {"tls-client-cert-file", CERT},
                   {"tls-client-key-file", KEY},
                   {"tls-client-key-file-pass", KEY_PASS}};
    struct node_reading *reading = context;
    const struct slice name = words->items[0];
    char *value = ctl_settings_copy(words->items[words->count - 1]);
    struct ctl_target announced;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (slice_is_word(name, options[i].name)) {
            set(reading->profile, options[i].setting, slice_of_string(value));
        }
    }
    for (uint32_t i = 1; i < words->count && slice_is_word(name, "bind"); i++) {
        take_bind(reading, words->items[i]);
    }
    if (slice_is_word(name, "redis") || slice_is_word(name, "tls-port")) {
        reading->ports[slice_is_word(name, "tls-port")] = (int)strtol(value, NULL, 10);
    } else if (slice_is_word(name, "plain-port")) {
        reading->profile->plain_port = (int)strtol(value, NULL, 10);
    } else if (slice_is_word(name, "unixsocket")) {
        (void)snprintf(reading->socket, sizeof(reading->socket), "%s", value);
    } else if (slice_is_word(name, "announce-redis") && ctl_target_set_address(&announced, value)) {
        set(reading->profile, SERVER_NAME, slice_of_string(announced.host));
    }
    mem_free(value);
    return NULL;
}

static void add_node_address(struct profile *profile, struct slice host, int port, bool has_tls)
{
    struct profile_address *address = add_address(profile);
    (void)snprintf(address->at.host, sizeof(address->at.host), "%.*s", (int)host.size,
                   (const char *)host.bytes);
    address->at.port = port;
    address->has_tls = has_tls;
    profile->has_tls |= has_tls;
}

/* False: the file cannot be read, or no node would accept it. */
static bool read_node(const char *path, struct profile *profile)
{
    static char *const no_variables[] = {NULL};
    struct node_reading reading = {.profile = profile};
    struct buf text = {0};
    profile->is_of_node = true;
    const bool is_read = ctl_server_program_run("--print-config", path, no_variables, &text) == 0 &&
                         ctl_settings_parse(buf_slice(&text), path, take_node_line, &reading);
    if (is_read) {
        for (int tls = 0; tls < 2; tls++) {
            struct slice hosts = buf_slice(&reading.hosts);
            while (reading.ports[tls] != 0 && hosts.size > 0) {
                add_node_address(profile, slice_take_word(&hosts), reading.ports[tls], tls == 1);
            }
        }
        if (reading.socket[0] != '\0') {
            add_node_address(profile, slice_of_string(reading.socket), CTL_PORT_OF_SOCKET,
                             reading.ports[0] == 0 && reading.ports[1] != 0);
        }
    }
    buf_deinit(&text);
    buf_deinit(&reading.hosts);
    return is_read;
}

/* The address of the node in chosen that has the host or the port on the command line, or NULL. */
static const struct profile_address *find_named(const struct ctl_options *options)
{
    return find(&chosen, is_host_named(options) ? given.host : NULL,
                options->is_port_named ? given.port : ANY_PORT);
}

/* Takes the rest of the address from the file at path, unless a server has the default address.
 * rival is NULL, or another file that may describe the expected node. */
static void infer_address(struct ctl_options *options, const char *path, const char *rival)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_target anonymous = given;
    anonymous.password = NULL;
    anonymous.tls = NULL;
    redisContext *context = ctl_connect(&anonymous, error, sizeof(error));
    if (context != NULL || strstr(error, "timed out") != NULL) {
        redisFree(context);
    } else if (rival != NULL) {
        (void)fprintf(
            stderr,
            "quorumctl: the node of %s is not used, because %s is invalid, is unreadable, "
            "or describes another node that may be meant\n",
            path, rival);
    } else if (read_node(path, &chosen) && find_named(options) != NULL) {
        options->target = complete(&chosen, find_named(options));
        is_inferred = !options->is_port_named;
    }
}

static const char *find_unreadable_folder(void)
{
    static const char *const folders[] = {"/etc/quorum", "/usr/local/etc/quorum",
                                          CTL_DEPLOYMENT_DIRECTORY};
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        if (access(folders[i], F_OK) == 0 && access(folders[i], R_OK | X_OK) != 0) {
            return folders[i];
        }
    }
    return NULL;
}

static bool is_main_file(const char *path)
{
    return strcmp(basename(path), "quorum.conf") == 0;
}

/* Several files may list the given address, because one may be left over from a former node. The
 * first whose settings reach the node supplies them. */
static void apply_node(struct ctl_options *options)
{
    glob_t files;
    const char *candidate = NULL;
    const char *rival = find_unreadable_folder();
    bool is_listed = false;
    const bool has_files =
        glob("{/etc,/usr/local/etc}/quorum/*.conf", GLOB_BRACE, NULL, &files) == 0;
    bool has_main_file = false;
    for (size_t i = 0; has_files && i < files.gl_pathc; i++) {
        has_main_file |= is_main_file(files.gl_pathv[i]);
    }
    for (size_t i = 0; has_files && i < files.gl_pathc; i++) {
        const char *path = files.gl_pathv[i];
        const bool is_read = read_node(path, &chosen);
        const struct profile_address *address = find(&chosen, given.host, given.port);
        const struct ctl_target target = address == NULL ? given : complete(&chosen, address);
        is_listed |= address != NULL;
        if (address != NULL && responds(&target)) {
            options->target = target;
            break;
        }
        const bool is_default = has_main_file ? is_main_file(path) : candidate == NULL;
        const bool fits = find_named(options) != NULL && (options->is_port_named || is_default);
        if (fits && candidate == NULL) {
            candidate = path;
        } else if (fits || !is_read || find(&chosen, NULL, given.port) != NULL ||
                   chosen.plain_port == given.port) {
            rival = path;
        }
        clear(&chosen);
    }
    if (!is_listed && candidate != NULL) {
        infer_address(options, candidate, rival);
    }
    globfree(&files);
}

/* ---- The interface ---- */

bool ctl_profile_apply(struct ctl_options *options, enum ctl_scope scope)
{
    char room[PATH_MAX];
    const char *path = find_profile(options, room);
    char absolute[PATH_MAX]; /* as a node's configuration has it */
    given = options->target;
    if (options->socket != NULL && realpath(options->socket, absolute) != NULL &&
        strlen(absolute) < sizeof(given.host) && options->socket[0] != '/') {
        memcpy(given.host, absolute, strlen(absolute) + 1);
    }
    is_applied = true;
    if (path != NULL && !read_profile(path, &chosen)) {
        return false;
    }
    const struct profile_address *address = path == NULL ? NULL : choose(options, scope);
    if (address != NULL) {
        options->target = complete(&chosen, address);
    } else if (options->profile != NULL) {
        (void)fprintf(stderr,
                      "quorumctl: the profile %s does not list this address, so its credentials "
                      "are not sent; add the address to it, or leave out --profile\n",
                      path);
        return false;
    } else {
        clear(&chosen);
        apply_node(options);
    }
    return true;
}

bool ctl_profile_is_inferred(void)
{
    return is_inferred;
}

bool ctl_profile_target_at(const struct ctl_options *options, const char *address,
                           struct ctl_target *out)
{
    *out = is_applied ? given : options->target;
    if (!ctl_target_set_address(out, address)) {
        return false;
    }
    const struct profile_address *listed = find(&chosen, out->host, out->port);
    *out = listed == NULL ? *out : complete(&chosen, listed);
    return true;
}
