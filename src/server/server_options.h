/* server_options.h -- options that change while the node runs reach the parts that use them. */
#ifndef QUORUM_SERVER_SERVER_OPTIONS_H
#define QUORUM_SERVER_SERVER_OPTIONS_H

struct config;
struct server;

/* Has links with other nodes begin with a proof of the cluster's secret, as the options say. */
void server_apply_secret(struct server *server);

/* Passes max-feature-level to the replica and the links. Warns if the level is already higher. */
void server_apply_level_max(struct server *server);

/* Hands the options in force to the parts that use them. */
void server_apply_options(struct server *server);

/* SIGHUP: opens the log file anew, and reads the configuration file again. */
void server_reload(struct server *server);

#endif
