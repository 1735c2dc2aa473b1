/* ctl_profile.c -- see ctl_profile.h. */
#include "cli/ctl_profile.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_server_program.h"
#include "cli/ctl_settings.h"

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
    char directory[PATH_MAX];
    struct ctl_tls tls; /* with the flags' options */
};

/* Targets borrow from these until the program ends. */
static struct profile chosen;
static struct ctl_target given; /* by flags and variables alone */
static bool is_applied;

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
    return access(room, F_OK) == 0 ? room : access(of_machine, R_OK) == 0 ? of_machine : NULL;
}

/* Tries the first address of each machine, and returns the very first if none responds. */
static const struct profile_address *find_responding(struct profile *profile)
{
    for (uint32_t i = 0; i < profile->count && profile->count > 1; i++) {
        const struct profile_address *address = &profile->addresses[i];
        const struct ctl_target target = complete(profile, address);
        if (find(profile, address->at.host, ANY_PORT) == address && responds(&target)) {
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
static const struct profile_address *choose(const struct ctl_options *options, bool may_fail_over)
{
    if (!is_host_named(options) && !options->is_port_named) {
        return may_fail_over ? find_responding(&chosen) : &chosen.addresses[0];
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

/* A file that cannot be read, or that no node would accept, yields no address. */
static void read_node(const char *path, struct profile *profile)
{
    static char *const no_variables[] = {NULL};
    struct node_reading reading = {.profile = profile};
    struct buf text = {0};
    profile->is_of_node = true;
    if (ctl_server_program_run("--print-config", path, no_variables, &text) == 0 &&
        ctl_settings_parse(buf_slice(&text), path, take_node_line, &reading)) {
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
}

/* Chooses the first node with such an address that responds, because a file may be left over from a
 * node that no longer runs. Returns whether any file has such an address. */
static bool try_nodes(struct ctl_options *options, const char *host, int port)
{
    glob_t files;
    bool is_listed = false;
    const bool has_files =
        glob("{/etc,/usr/local/etc}/quorum/*.conf", GLOB_BRACE, NULL, &files) == 0;
    for (size_t i = 0; has_files && i < files.gl_pathc && chosen.count == 0; i++) {
        read_node(files.gl_pathv[i], &chosen);
        const struct profile_address *address = find(&chosen, host, port);
        const struct ctl_target target = address == NULL ? given : complete(&chosen, address);
        is_listed |= address != NULL;
        if (address != NULL && responds(&target)) {
            options->target = target;
        } else {
            clear(&chosen);
        }
    }
    globfree(&files);
    return is_listed;
}

static void apply_node(struct ctl_options *options)
{
    if (try_nodes(options, given.host, given.port) ||
        (is_host_named(options) && options->is_port_named)) {
        return;
    }
    /* Whatever answers at the default address comes before a node at another one. */
    (void)try_nodes(options, is_host_named(options) ? given.host : NULL,
                    options->is_port_named ? given.port : ANY_PORT);
    struct ctl_target anonymous = given;
    anonymous.password = NULL;
    anonymous.tls = NULL;
    if (chosen.count > 0 && responds(&anonymous)) {
        options->target = given;
        clear(&chosen);
    }
}

/* ---- The interface ---- */

bool ctl_profile_apply(struct ctl_options *options, bool may_fail_over)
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
    const struct profile_address *address = path == NULL ? NULL : choose(options, may_fail_over);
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
