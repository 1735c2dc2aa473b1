/* ctl_info.h -- reading what INFO says. */
#ifndef QUORUM_CLI_CTL_INFO_H
#define QUORUM_CLI_CTL_INFO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/placement.h"

/* Copies the value of a "key:value" line of INFO, cut at out_bytes; "" and false when there is no
 * such line. */
bool ctl_info_value(const char *info, const char *key, char *out, size_t out_bytes);

/* The value of a line that is an unsigned number; fallback when it is missing or no number. */
uint64_t ctl_info_number(const char *info, const char *key, uint64_t fallback);

/* Whether INFO raft says that the node's disk has too little room for writes. */
bool ctl_info_disk_is_low(const char *info);

/* A member as a node lists it ("nodeN:id=...,role=..." of INFO raft); "" what it does not know. */
struct ctl_member {
    char id[LIMIT_NODE_NAME_BYTES];
    char role[16]; /* voter, learner, joining */
    char raft[LIMIT_ADDRESS_BYTES];
    char http[LIMIT_ADDRESS_BYTES];
    char https[LIMIT_ADDRESS_BYTES];
    char redis[LIMIT_ADDRESS_BYTES];
    uint64_t tls_port; /* at the host of that; 0: none, or not told */
    /* Of a leader's view of another one: "1", "0"; "" from any other node. */
    char reachable[2];
    uint64_t match; /* the index up to which its log is known to match; with reachable */
    bool is_behind; /* it cannot stand in for another member */
    char version[LIMIT_NODE_NAME_BYTES]; /* as it told that node last */
    struct placement placement;
    uint64_t round_trip_us; /* from the node that lists it; 0: not measured */
};

/* Reads the members that INFO raft lists; returns how many. */
int ctl_info_members(const char *info, struct ctl_member members[LIMIT_MEMBERS]);

#endif
