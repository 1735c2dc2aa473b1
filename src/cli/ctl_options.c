/* ctl_options.c -- reads a command line by a table: what each option is called and takes. */
#include "cli/ctl_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/number.h"
#include "base/slot_set.h"
#include "cli/import_address.h"

enum { PORT_DEFAULT = 6379, PORT_MAX = 65535, SECONDS_MAX = INT32_MAX };

enum value_kind { NOTHING, TEXT, LIST, NUMBER, COUNT, DURATION, SHARDS, ADDRESS, HOST, PORT };

static const struct row {
    const char *name;
    char letter; /* 0: there is only the long name */
    enum value_kind kind;
    size_t offset; /* of its value in struct ctl_options; of HOST and PORT that is target */
} rows[CTL_OPTIONS_COUNT] = {
    [CTL_OPTION_HELP] = {"--help", 0, NOTHING, 0},
    [CTL_OPTION_HOST] = {"--host", 'h', HOST, 0},
    [CTL_OPTION_PORT] = {"--port", 'p', PORT, 0},
    [CTL_OPTION_SOCKET] = {"--socket", 's', TEXT, offsetof(struct ctl_options, socket)},
    [CTL_OPTION_PROFILE] = {"--profile", 0, TEXT, offsetof(struct ctl_options, profile)},
    [CTL_OPTION_PASSWORD] = {"--password", 'a', TEXT,
                             offsetof(struct ctl_options, target.password)},
    [CTL_OPTION_USER] = {"--user", 0, TEXT, offsetof(struct ctl_options, target.user)},
    [CTL_OPTION_READY] = {"--ready", 0, NOTHING, 0},
    [CTL_OPTION_JSON] = {"--json", 0, NOTHING, 0},
    [CTL_OPTION_YES] = {"--yes", 'y', NOTHING, 0},
    [CTL_OPTION_FORCE] = {"--force", 'f', NOTHING, 0},
    [CTL_OPTION_LEARNER] = {"--learner", 0, NOTHING, 0},
    [CTL_OPTION_FULL] = {"--full", 0, NOTHING, 0},
    [CTL_OPTION_BRIEF] = {"--brief", 0, NOTHING, 0},
    [CTL_OPTION_DRY_RUN] = {"--dry-run", 0, NOTHING, 0},
    [CTL_OPTION_WAIT_FOR_SHARDS] = {"--wait-for-shards", 0, COUNT,
                                    offsetof(struct ctl_options, awaited_shards)},
    [CTL_OPTION_EXCLUDE] = {"--exclude", 0, SHARDS, offsetof(struct ctl_options, excluded_shards)},
    [CTL_OPTION_BY] = {"--by", 0, TEXT, offsetof(struct ctl_options, by)},
    [CTL_OPTION_ID] = {"--id", 0, TEXT, offsetof(struct ctl_options, id)},
    [CTL_OPTION_RAFT] = {"--raft", 0, ADDRESS, offsetof(struct ctl_options, raft)},
    [CTL_OPTION_HTTP] = {"--http", 0, ADDRESS, offsetof(struct ctl_options, http)},
    [CTL_OPTION_REDIS] = {"--redis", 0, ADDRESS, offsetof(struct ctl_options, redis)},
    [CTL_OPTION_FROM] = {"--from", 0, NUMBER, offsetof(struct ctl_options, from)},
    [CTL_OPTION_TO] = {"--to", 0, NUMBER, offsetof(struct ctl_options, to)},
    [CTL_OPTION_COUNT] = {"--count", 'n', NUMBER, offsetof(struct ctl_options, count)},
    [CTL_OPTION_TO_DIRECTORY] = {"--to", 0, TEXT, offsetof(struct ctl_options, directory)},
    [CTL_OPTION_EVERY] = {"--every", 0, DURATION, offsetof(struct ctl_options, every_seconds)},
    [CTL_OPTION_KEEP] = {"--keep", 0, COUNT, offsetof(struct ctl_options, keep)},
    [CTL_OPTION_FOLLOW] = {"--follow", 0, NOTHING, 0},
    [CTL_OPTION_UPLOAD_EVERY] = {"--upload-every", 0, DURATION,
                                 offsetof(struct ctl_options, upload_seconds)},
    [CTL_OPTION_SINCE] = {"--since", 0, TEXT, offsetof(struct ctl_options, since)},
    [CTL_OPTION_FORGET] = {"--forget", 0, NOTHING, 0},
    [CTL_OPTION_ENCRYPTION_KEY] = {"--encryption-key", 0, TEXT,
                                   offsetof(struct ctl_options, encryption_key)},
    [CTL_OPTION_CLUSTER] = {"--cluster", 0, TEXT, offsetof(struct ctl_options, cluster)},
    [CTL_OPTION_WITH] = {"--with", 0, ADDRESS, offsetof(struct ctl_options, with)},
    [CTL_OPTION_EMPTY] = {"--empty", 0, NOTHING, 0},
    [CTL_OPTION_UNTIL] = {"--until", 0, TEXT, offsetof(struct ctl_options, until)},
    [CTL_OPTION_LOG] = {"--log", 0, TEXT, offsetof(struct ctl_options, log)},
    [CTL_OPTION_NEW_SHARD] = {"--shard", 0, TEXT, offsetof(struct ctl_options, new_shard)},
    [CTL_OPTION_PASSWORDS] = {"--passwords", 0, TEXT, offsetof(struct ctl_options, passwords)},
    [CTL_OPTION_FROM_BACKUP] = {"--from", 0, TEXT, offsetof(struct ctl_options, backup)},
    [CTL_OPTION_RDB_VERSION] = {"--rdb-version", 0, NUMBER,
                                offsetof(struct ctl_options, rdb_version)},
    [CTL_OPTION_OMIT] = {"--omit", 0, LIST, offsetof(struct ctl_options, omit)},
    [CTL_OPTION_OF_KEY] = {"--key", 0, TEXT, offsetof(struct ctl_options, key)},
    [CTL_OPTION_CUT_OVER] = {"--cut-over", 0, NOTHING, 0},
    [CTL_OPTION_VERIFY] = {"--verify", 0, TEXT, offsetof(struct ctl_options, verify)},
    [CTL_OPTION_IGNORE_MEMORY] = {"--ignore-memory", 0, NOTHING, 0},
    [CTL_OPTION_SINGLE_NODE] = {"--single-node", 0, NOTHING, 0},
    [CTL_OPTION_JSON_VERSION] = {"--json-version", 0, TEXT,
                                 offsetof(struct ctl_options, json_version)},
    [CTL_OPTION_DATA] = {"--data", 0, TEXT, offsetof(struct ctl_options, data)},
    [CTL_OPTION_CONF] = {"--conf", 0, TEXT, offsetof(struct ctl_options, conf)},
    [CTL_OPTION_SHARDS] = {"--shards", 0, COUNT, offsetof(struct ctl_options, shards)},
    [CTL_OPTION_ZONES] = {"--zones", 0, LIST, offsetof(struct ctl_options, zones)},
    [CTL_OPTION_MEMORY] = {"--memory", 0, TEXT, offsetof(struct ctl_options, memory)},
    [CTL_OPTION_ARCHIVE] = {"--archive", 0, TEXT, offsetof(struct ctl_options, archive)},
    [CTL_OPTION_LOAD_BALANCER] = {"--load-balancer", 0, TEXT,
                                  offsetof(struct ctl_options, balancer)},
    [CTL_OPTION_CLIENTS] = {"--clients", 0, TEXT, offsetof(struct ctl_options, clients)},
    [CTL_OPTION_REDIS_COMPAT] = {"--redis-compat", 0, TEXT,
                                 offsetof(struct ctl_options, redis_compat)},
    [CTL_OPTION_TLS] = {"--tls", 0, NOTHING, 0},
    [CTL_OPTION_CACERT] = {"--cacert", 0, TEXT, offsetof(struct ctl_options, tls.ca_file)},
    [CTL_OPTION_CACERTDIR] = {"--cacertdir", 0, TEXT, offsetof(struct ctl_options, tls.ca_dir)},
    [CTL_OPTION_CERT] = {"--cert", 0, TEXT, offsetof(struct ctl_options, tls.cert_file)},
    [CTL_OPTION_KEY] = {"--key", 0, TEXT, offsetof(struct ctl_options, tls.key_file)},
    [CTL_OPTION_SNI] = {"--sni", 0, TEXT, offsetof(struct ctl_options, tls.server_name)},
    [CTL_OPTION_INSECURE] = {"--insecure", 0, NOTHING, 0},
};

/* A command line that is being read. */
struct reading {
    const struct ctl_command *command;
    int argc;
    const char *const *argv;
    int at;
    struct ctl_options *out;
    char *error;
};

static bool fail(struct reading *reading, const char *why, const char *argument)
{
    (void)snprintf(reading->error, CTL_ERROR_BYTES, "%s '%s'", why, argument);
    return false;
}

/* NULL if the variable is missing or empty. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static const char *password_of_environment(void)
{
    const char *password = variable("REDISCLI_AUTH");
    return password != NULL ? password : variable("QUORUM_REQUIREPASS");
}

static bool set_host(struct ctl_target *target, const char *text)
{
    int size = snprintf(target->host, sizeof(target->host), "%s", text);
    return size > 0 && (size_t)size < sizeof(target->host);
}

static bool set_port(struct ctl_target *target, const char *text)
{
    uint64_t port;
    if (!number_parse_uint64(slice_of_string(text), &port) || port < 1 || port > PORT_MAX) {
        return false;
    }
    target->port = (int)port;
    return true;
}

static bool is_address(const char *text)
{
    struct ctl_target unused;
    return ctl_target_set_address(&unused, text);
}

/* In seconds: of a number without a unit, too, as the node's options take it. */
static bool set_duration(uint64_t *place, const char *text)
{
    static const struct number_unit units[] = {{"", 1},     {"s", 1},     {"m", 60},
                                               {"h", 3600}, {"d", 86400}, {NULL, 0}};
    return number_parse_with_unit(slice_of_string(text), units, place) && *place > 0 &&
           *place <= SECONDS_MAX;
}

static bool set_count(uint64_t *place, const char *text)
{
    return number_parse_uint64(slice_of_string(text), place) && *place > 0;
}

/* A list of shards is written like one of slots. Repeating the option adds to the list. */
static bool add_shards(uint64_t *place, const char *text)
{
    _Static_assert(LIMIT_SHARDS == 64, "the first word of a set has a bit for each shard");
    struct slot_set numbers = {{0}};
    struct slot_range beyond;
    bool is_list = slot_set_parse(slice_of_string(text), &numbers) &&
                   !slot_set_next_range(&numbers, LIMIT_SHARDS, &beyond);
    *place |= numbers.words[0];
    return is_list;
}

/* Repeating the option adds to the list. False: there is no room. */
static bool add_to_list(char *list, const char *text)
{
    const size_t used = strlen(list);
    const int size =
        snprintf(list + used, CTL_LIST_BYTES - used, "%s%s", used > 0 ? "," : "", text);
    return (size_t)size < CTL_LIST_BYTES - used;
}

static bool set_value(const struct row *row, const char *text, struct ctl_options *out)
{
    void *place = (char *)out + row->offset;
    switch (row->kind) {
    case NOTHING:
        return true;
    case TEXT:
        *(const char **)place = text;
        return text[0] != '\0';
    case LIST:
        return text[0] != '\0' && add_to_list(place, text);
    case ADDRESS:
        *(const char **)place = text;
        return is_address(text);
    case NUMBER:
        return number_parse_uint64(slice_of_string(text), place);
    case COUNT:
        return set_count(place, text);
    case DURATION:
        return set_duration(place, text);
    case SHARDS:
        return add_shards(place, text);
    case HOST:
        return !is_address(text) && set_host(&out->target, text);
    case PORT:
        return set_port(&out->target, text);
    }
    return false;
}

static bool takes(const struct ctl_command *command, unsigned option)
{
    return ((command->options | CTL_BIT(CTL_OPTION_HELP)) & CTL_BIT(option)) != 0;
}

static bool is_called(const struct row *row, const char *argument)
{
    size_t size = strcspn(argument, "=");
    bool is_letter = argument[1] == row->letter && argument[1] != '\0' && argument[2] == '\0';
    return is_letter || (argument[1] == '-' && strncmp(row->name, argument, size) == 0 &&
                         row->name[size] == '\0');
}

/* The option of an argument that begins with '-': that of the command, if several have the name. */
static const struct row *find_row(const struct ctl_command *command, const char *argument)
{
    const struct row *found = NULL;
    for (unsigned i = 0; i < CTL_OPTIONS_COUNT; i++) {
        if (is_called(&rows[i], argument) && (found == NULL || takes(command, i))) {
            found = &rows[i];
        }
    }
    return found;
}

static bool refuse_value(struct reading *reading, const struct row *row, const char *value)
{
    static const char *const forms[] = {[TEXT] = "a text that is not empty",
                                        [LIST] = "a list of up to 255 bytes",
                                        [NUMBER] = "an integer",
                                        [COUNT] = "an integer above 0",
                                        [DURATION] = "a time such as 30s, 5m, 1h or 1d",
                                        [SHARDS] = "numbers of shards, such as 1,3",
                                        [ADDRESS] = "HOST:PORT",
                                        [HOST] = "a host without a port; give the port with -p",
                                        [PORT] = "a number from 1 to 65535"};
    if (row->kind == LIST && value[0] != '\0') {
        return fail(reading, "too many values for", row->name);
    }
    (void)snprintf(reading->error, CTL_ERROR_BYTES, "invalid option value '%.64s': %s takes %s",
                   value, row->name, forms[row->kind]);
    return false;
}

static bool read_option(struct reading *reading)
{
    const char *argument = reading->argv[reading->at];
    const char *equals = argument[1] == '-' ? strchr(argument, '=') : NULL;
    const char *value = equals == NULL ? NULL : equals + 1;
    const struct row *row = find_row(reading->command, argument);
    if (row == NULL) {
        return fail(reading, "there is no option", argument);
    }
    unsigned option = (unsigned)(row - rows);
    if (!takes(reading->command, option)) {
        return fail(reading, "this command does not take", argument);
    }
    reading->out->given |= CTL_BIT(option);
    if (row->kind == NOTHING) {
        return value == NULL || fail(reading, "a value is not allowed for", row->name);
    }
    if (value == NULL && reading->at + 1 == reading->argc) {
        return fail(reading, "a value is missing after", argument);
    }
    value = value == NULL ? reading->argv[++reading->at] : value;
    return set_value(row, value, reading->out) || refuse_value(reading, row, value);
}

static bool read_argument(struct reading *reading)
{
    struct ctl_options *out = reading->out;
    const char *argument = reading->argv[reading->at];
    if (out->arguments_count == reading->command->arguments_max) {
        return fail(reading, "unexpected extra argument", argument);
    }
    out->arguments[out->arguments_count++] = argument;
    return true;
}

static bool wants_help(int argc, const char *const *argv)
{
    for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            return true;
        }
    }
    return false;
}

static bool read_all(struct reading *reading)
{
    bool are_options_over = false;
    for (; reading->at < reading->argc; reading->at++) {
        const char *argument = reading->argv[reading->at];
        bool is_option = !are_options_over && argument[0] == '-' && argument[1] != '\0';
        if (is_option && strcmp(argument, "--") == 0) {
            are_options_over = true;
        } else if (!(is_option ? read_option(reading) : read_argument(reading))) {
            return false;
        }
    }
    if (reading->out->arguments_count < reading->command->arguments_min) {
        (void)snprintf(reading->error, CTL_ERROR_BYTES, "an argument is missing");
        return false;
    }
    return true;
}

/* Whether an argument is the address of a server that speaks TLS, whatever the nodes do. */
static bool names_tls(const struct ctl_options *out)
{
    struct import_address address;
    return out->arguments_count > 0 && import_address_read(out->arguments[0], &address) == NULL &&
           address.speaks_tls;
}

/* The options for TLS make sense together. */
static bool settle_tls(struct reading *reading)
{
    struct ctl_options *out = reading->out;
    bool has_tls = ctl_options_has(out, CTL_OPTION_TLS);
    if (!has_tls && !names_tls(out)) {
        return (out->given & CTL_OPTIONS_TLS) == 0 || fail(reading, "TLS options require", "--tls");
    }
    if ((out->tls.cert_file == NULL) != (out->tls.key_file == NULL)) {
        return fail(reading, "--cert and --key must be used together; missing",
                    out->tls.cert_file == NULL ? "--cert" : "--key");
    }
    out->tls.is_insecure = ctl_options_has(out, CTL_OPTION_INSECURE);
    out->target.tls = has_tls ? &out->tls : NULL;
    return true;
}

/* Without a password there is no AUTH, and the command would run as the default user. */
static bool settle_user(struct reading *reading)
{
    struct ctl_target *target = &reading->out->target;
    bool is_given = target->user != NULL;
    if (!is_given && takes(reading->command, CTL_OPTION_USER)) {
        target->user = variable("QUORUM_USER");
    }
    return target->user == NULL || target->password != NULL ||
           fail(reading,
                is_given ? "--user needs a password, from REDISCLI_AUTH or"
                         : "QUORUM_USER needs a password, from REDISCLI_AUTH or",
                "-a");
}

/* Connects with the files that the node itself uses to connect to other nodes. */
static void take_node_certificate(struct ctl_options *out)
{
    bool has_client = variable("QUORUM_TLS_CLIENT_CERT_FILE") != NULL;
    out->tls = (struct ctl_tls){
        .ca_file = variable("QUORUM_TLS_CA_CERT_FILE"),
        .ca_dir = variable("QUORUM_TLS_CA_CERT_DIR"),
        .cert_file = variable(has_client ? "QUORUM_TLS_CLIENT_CERT_FILE" : "QUORUM_TLS_CERT_FILE"),
        .key_file = variable(has_client ? "QUORUM_TLS_CLIENT_KEY_FILE" : "QUORUM_TLS_KEY_FILE"),
        .key_pass =
            variable(has_client ? "QUORUM_TLS_CLIENT_KEY_FILE_PASS" : "QUORUM_TLS_KEY_FILE_PASS"),
    };
    out->target.tls = &out->tls;
}

/* In a container, the environment has the node's options, and the health check has no flags. */
static bool settle_port(struct reading *reading)
{
    struct ctl_options *out = reading->out;
    if (out->socket != NULL) { /* it wins over -h and -p, as in redis-cli */
        out->target.port = CTL_PORT_OF_SOCKET;
        out->is_port_named = true;
        return set_host(&out->target, out->socket) ||
               fail(reading, "too long a path:", out->socket);
    }
    const char *port = variable("QUORUM_REDIS");
    out->is_port_named = port != NULL || ctl_options_has(out, CTL_OPTION_PORT);
    if (!takes(reading->command, CTL_OPTION_PORT) || ctl_options_has(out, CTL_OPTION_PORT)) {
        return true;
    }
    const char *tls_port = variable("QUORUM_TLS_PORT");
    bool is_tls_only = port != NULL && strcmp(port, "0") == 0;
    /* For a service named quorum-tls, Kubernetes sets QUORUM_TLS_PORT to a URL. */
    if (tls_port == NULL || strcmp(tls_port, "0") == 0 || strstr(tls_port, "://") != NULL ||
        (!is_tls_only && out->target.tls == NULL)) {
        return port == NULL || set_port(&out->target, port) ||
               fail(reading, "the environment variable QUORUM_REDIS is not a valid port:", port);
    }
    if ((out->given & CTL_OPTIONS_TLS) == 0) {
        take_node_certificate(out);
    }
    out->target.tls = &out->tls;
    out->is_port_named = true;
    return set_port(&out->target, tls_port) ||
           fail(reading, "the environment variable QUORUM_TLS_PORT is not a valid port:", tls_port);
}

bool ctl_options_parse(const struct ctl_command *command, int argc, const char *const *argv,
                       struct ctl_options *out, char *error)
{
    *out = (struct ctl_options){
        .target = {"localhost", PORT_DEFAULT, password_of_environment(), NULL, NULL}};
    struct reading reading = {command, argc, argv, 0, out, error};
    if (wants_help(argc, argv)) {
        out->given = CTL_BIT(CTL_OPTION_HELP);
        return true;
    }
    return read_all(&reading) && settle_user(&reading) && settle_tls(&reading) &&
           settle_port(&reading);
}

bool ctl_options_want_brief(const struct ctl_options *options)
{
    return !ctl_options_has(options, CTL_OPTION_JSON) &&
           !ctl_options_has(options, CTL_OPTION_FULL) &&
           (ctl_options_has(options, CTL_OPTION_BRIEF) || isatty(STDOUT_FILENO) == 1);
}

const char *ctl_option_name(enum ctl_option option, bool *takes_value)
{
    *takes_value = rows[option].kind != NOTHING;
    return rows[option].name;
}

const char ctl_node_help[] =
    "  --profile FILE   addresses, TLS files and credentials, as quorumctl init\n"
    "                   writes them. The default is the first that exists of\n"
    "                   $QUORUMCTL_PROFILE, ~/.config/quorum/profile and\n"
    "                   /etc/quorum-deployment/profile, or else the configuration of\n"
    "                   a node in /etc/quorum. Each applies only to the addresses in\n"
    "                   it, and the options and variables below override it\n"
    "  -h HOST          host of the node to connect to; default: localhost\n"
    "  -p PORT          Redis port of the node; default: $QUORUM_REDIS, or 6379. With\n"
    "                   --tls, or if $QUORUM_REDIS is 0, the default is\n"
    "                   $QUORUM_TLS_PORT. In the second case, without --tls, the\n"
    "                   node's own certificate files ($QUORUM_TLS_...) are used\n"
    "  -s PATH          Unix socket of the node, instead of -h and -p\n"
    "  -a PASSWORD      password; default: $REDISCLI_AUTH, or $QUORUM_REQUIREPASS.\n"
    "                   Unlike -a, these variables are hidden from other users of\n"
    "                   this machine\n"
    "  --user NAME      ACL user to log in as; default: $QUORUM_USER, or 'default'\n"
    "  --tls            connect with TLS; the TLS options are those of redis-cli\n"
    "  --cacert FILE    file of trusted CA certificates; default: the system's trust\n"
    "                   store, in which case the node's certificate must name the\n"
    "                   host\n"
    "  --cacertdir DIR  directory of trusted CA certificates\n"
    "  --cert FILE      client certificate to present to the node\n"
    "  --key FILE       private key of the client certificate\n"
    "  --sni NAME       TLS server name to request; the node's certificate may have\n"
    "                   this name instead of the host's\n"
    "  --insecure       do not verify the node's certificate\n";

void ctl_help_write(const struct ctl_command *command, struct buf *out)
{
    bool asks_a_node = (command->options & CTL_OPTIONS_NODE) != 0;
    buf_append_format(out, "Usage: quorumctl %s %s\n\n%s%s%s\nExit status: %s\n", command->name,
                      command->usage, command->help, asks_a_node ? "\n" : "",
                      asks_a_node ? ctl_node_help : "", command->exits);
}

enum ctl_exit ctl_usage(const char *command, const char *why)
{
    (void)fprintf(stderr, "quorumctl %s: %s; see quorumctl %s --help\n", command, why, command);
    return CTL_USAGE;
}
