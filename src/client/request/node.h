/* node.h -- private: the transport of the commands that this node answers by itself (request.h). */
#ifndef QUORUM_CLIENT_REQUEST_NODE_H
#define QUORUM_CLIENT_REQUEST_NODE_H

#include "client/executor.h"
#include "client/request/request.h"

struct request;

/* Runs the command, or queues it after the connection's earlier requests (pipeline.h). */
enum execute_result node_execute(struct session *session, const struct admitted *admitted);

/* Runs and completes the node command at the head of the session's queue. */
void node_answer_queued(struct session *session, const struct request *request);

#endif
