/* commands_connection.h -- the commands about connections.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(AUTH, "auth", NODE, ON_NODE(node_auth), -2, 0, 0, 0, NOSCRIPT | ANYTIME | FAST | OPEN,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "[username] password",
        .summary = "Authenticates this connection with a password.")
COMMAND(CLIENT, "client", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.4.0", .group = "connection", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that inspect and control connections.")
SUBCOMMAND(CLIENT_CACHING, "client", "caching", NODE, ON_NODE(node_client_caching), 3, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_AHEAD,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "(mode=YES|NO)",
        .summary = "Turns key tracking on or off for the next command.")
SUBCOMMAND(CLIENT_GETNAME, "client", "getname", NODE, ON_NODE(node_client_getname), 2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.6.9", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Returns the name of this connection.")
SUBCOMMAND(CLIENT_GETREDIR, "client", "getredir", NODE, ON_NODE(node_client_getredir), 2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Returns the ID of the connection that receives this one's invalidations.")
SUBCOMMAND(CLIENT_HELP, "client", "help", NODE, ON_NODE_OR(node_client_help, handle_help), 2, 0, 0,
        0, ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "5.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Lists the subcommands of CLIENT.")
SUBCOMMAND(CLIENT_ID, "client", "id", NODE, ON_NODE(node_client_id), 2, 0, 0, 0, NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "5.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Returns the ID of this connection.")
SUBCOMMAND(CLIENT_INDEX, "client", "index", NODE, ON_NODE(node_client_index), -2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "[index:integer]",
        .summary = "Returns the log index that the last reply reflects, or makes reads wait for an "
                   "index.")
SUBCOMMAND(CLIENT_INFO, "client", "info", NODE, ON_NODE(node_client_info), 2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "6.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .tips = "nondeterministic_output",
        .summary = "Describes this connection in one line.")
SUBCOMMAND(CLIENT_KILL, "client", "kill", NODE, ON_NODE(node_client_kill), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "2.4.0", .group = "connection",
        .complexity = "O(N), N being the open connections.",
        .categories = "connection",
        .syntax = "(filter=old-ip-port|(new-format=[ID client-id:integer] [type=TYPE (NORMAL|"
                  "MASTER|SLAVE|REPLICA|PUBSUB)] [USER username] [ADDR ip-port] [LADDR ip-port] "
                  "[SKIPME yes-no] [MAXAGE maxage:integer])...)",
        .summary = "Closes the connections that match a filter.")
SUBCOMMAND(CLIENT_LIST, "client", "list", NODE, ON_NODE(node_client_list), -2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.4.0", .group = "connection",
        .complexity = "O(N), N being the open connections.",
        .categories = "connection",
        .tips = "nondeterministic_output",
        .syntax = "[type=TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [id=ID client-id:integer...]",
        .summary = "Describes the open connections, one per line.")
SUBCOMMAND(CLIENT_NO_EVICT, "client", "no-evict", NODE, ON_NODE(node_client_no_evict), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "(enabled=ON|OFF)",
        .summary = "Exempts this connection from being closed to free memory.")
SUBCOMMAND(CLIENT_NO_TOUCH, "client", "no-touch", NODE, ON_NODE(node_client_no_touch), 3, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "(enabled=ON|OFF)",
        .summary = "Stops this connection's reads from updating the LRU and LFU data of keys.")
SUBCOMMAND(CLIENT_PAUSE, "client", "pause", NODE, ON_NODE(node_client_pause), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "2.9.50", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "timeout:integer [mode=WRITE|ALL]",
        .summary = "Delays the commands of clients for the given time.")
SUBCOMMAND(CLIENT_REPLY, "client", "reply", NODE, ON_NODE(node_client_reply), 3, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_AHEAD,
        .since = "3.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "(on_off_skip=ON|OFF|SKIP)",
        .summary = "Turns replies to this connection off or on.")
SUBCOMMAND(CLIENT_ROUTING, "client", "routing", NODE, ON_NODE(node_client_routing), -2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "[(mode=ORDERED|UNORDERED|SHARD)]",
        .summary = "Sets or returns how this connection's commands reach the shards of a cluster.")
SUBCOMMAND(CLIENT_SESSION, "client", "session", READ, handle_client_session, -3, 0, 0, 0,
        NOSCRIPT | NO_MULTI,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_SESSION,
        .level = LEVEL_RETRIES, .since = "7.0.15", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "id [number:integer]",
        .summary = "Numbers this connection's writes, so that a retried write is applied only "
                   "once.")
SUBCOMMAND(CLIENT_SETINFO, "client", "setinfo", NODE, ON_NODE(node_client_setinfo), 4, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .tips = "request_policy:all_nodes,response_policy:all_succeeded",
        .syntax = "(attr=LIB-NAME libname|LIB-VER libver)",
        .summary = "Records the name or version of the client library.")
SUBCOMMAND(CLIENT_SETNAME, "client", "setname", NODE, ON_NODE(node_client_setname), 3, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.6.9", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "connection-name",
        .summary = "Gives this connection a name.")
SUBCOMMAND(CLIENT_TRACKING, "client", "tracking", NODE, ON_NODE(node_client_tracking), -3, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .since = "6.0.0", .group = "connection",
        .complexity = "O(1). With BCAST, O(N), N being the prefixes.",
        .categories = "connection",
        .syntax = "(status=ON|OFF) [REDIRECT client-id:integer] [PREFIX prefix]... [BCAST] "
                  "[OPTIN] [OPTOUT] [NOLOOP]",
        .summary = "Turns invalidation messages for client-side caching on or off.")
SUBCOMMAND(CLIENT_TRACKINGINFO, "client", "trackinginfo", NODE, ON_NODE(node_client_trackinginfo),
        2, 0, 0, 0, NOSCRIPT | ANYTIME,
        .since = "6.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Reports this connection's key tracking settings.")
SUBCOMMAND(CLIENT_UNBLOCK, "client", "unblock", NODE, ON_NODE(node_client_unblock), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "5.0.0", .group = "connection",
        .complexity = "O(N), N being the connections.",
        .categories = "connection",
        .syntax = "client-id:integer [timeout-error=TIMEOUT|ERROR]",
        .summary = "Wakes a blocked connection on this node.")
SUBCOMMAND(CLIENT_UNPAUSE, "client", "unpause", NODE, ON_NODE(node_client_unpause), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "6.2.0", .group = "connection",
        .complexity = "O(N), N being the paused connections.",
        .categories = "connection",
        .summary = "Cancels CLIENT PAUSE.")
COMMAND(ECHO, "echo", NODE, handle_echo, 2, 0, 0, 0, ANYTIME | FAST,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "message",
        .summary = "Replies with the given message.")
COMMAND(HELLO, "hello", NODE, ON_NODE(node_hello), -1, 0, 0, 0, NOSCRIPT | ANYTIME | FAST | OPEN,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "[arguments=protover:integer [credentials=AUTH username password] [SETNAME "
                  "clientname]]",
        .summary = "Selects the protocol version, and can authenticate and name the connection.")
COMMAND(PING, "ping", NODE, ON_NODE(node_ping), -1, 0, 0, 0, FAST,
        .pipeline = PIPELINE_IN_TURN,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .tips = "request_policy:all_shards,response_policy:all_succeeded",
        .syntax = "[message]",
        .summary = "Replies with PONG, or with the given message.")
COMMAND(QUIT, "quit", NODE, ON_NODE(node_quit), -1, 0, 0, 0, NOSCRIPT | ANYTIME | FAST | OPEN,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Replies OK and closes the connection.")
COMMAND(RESET, "reset", NODE, ON_NODE(node_reset), 1, 0, 0, 0, NOSCRIPT | ANYTIME | FAST | OPEN,
        .since = "6.2.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Restores this connection to its initial state.")
COMMAND(SELECT, "select", NODE, ON_NODE(node_select), 2, 0, 0, 0, ANYTIME | FAST,
        .pipeline = PIPELINE_AHEAD,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .categories = "connection",
        .syntax = "index:integer",
        .summary = "Switches this connection to another database.")
/* clang-format on */
