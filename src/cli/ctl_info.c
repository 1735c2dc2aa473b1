/* ctl_info.c -- reading what INFO says. */
#include "cli/ctl_info.h"

#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "health/info_text.h"

enum { LINE_BYTES = 2048, KEY_BYTES = 16 };

bool ctl_info_value(const char *info, const char *key, char *out, size_t out_bytes)
{
    return info_text_value(info, key, out, out_bytes);
}

uint64_t ctl_info_number(const char *info, const char *key, uint64_t fallback)
{
    return info_text_number(info, key, fallback);
}

bool ctl_info_disk_is_low(const char *info)
{
    return info_text_is(info, "raft_disk_state", "low");
}

/* Copies the value of "key=" in "key=value,key=value"; "" when it is not there. */
static void part(const char *line, const char *key, char *out, size_t out_bytes)
{
    size_t key_size = strlen(key);
    out[0] = '\0';
    while (*line != '\0') {
        size_t size = strcspn(line, ",");
        if (size > key_size && strncmp(line, key, key_size) == 0 && line[key_size] == '=') {
            (void)snprintf(out, out_bytes, "%.*s", (int)(size - key_size - 1), line + key_size + 1);
            return;
        }
        line += size + (line[size] == ',' ? 1 : 0);
    }
}

/* 0: it is missing. */
static uint64_t number(const char *line, const char *name)
{
    char text[NUMBER_INT64_BYTES + 1];
    uint64_t value = 0;
    part(line, name, text, sizeof(text));
    (void)number_parse_uint64(slice_of_string(text), &value);
    return value;
}

int ctl_info_members(const char *info, struct ctl_member members[LIMIT_MEMBERS])
{
    int count = 0;
    char line[LINE_BYTES];
    char key[KEY_BYTES];
    for (; count < LIMIT_MEMBERS; count++) {
        struct ctl_member *member = &members[count];
        (void)snprintf(key, sizeof(key), "node%d", count);
        if (!ctl_info_value(info, key, line, sizeof(line))) {
            break;
        }
        part(line, "id", member->id, sizeof(member->id));
        part(line, "role", member->role, sizeof(member->role));
        part(line, "raft", member->raft, sizeof(member->raft));
        part(line, "http", member->http, sizeof(member->http));
        part(line, "redis", member->redis, sizeof(member->redis));
        part(line, "reachable", member->reachable, sizeof(member->reachable));
        part(line, "version", member->version, sizeof(member->version));
        part(line, "https", member->https, sizeof(member->https));
        member->tls_port = number(line, "tls_port");
        member->is_behind = number(line, "behind") != 0;
        part(line, "zone", member->placement.zone, sizeof(member->placement.zone));
        part(line, "priority", key, sizeof(key));
        member->placement.priority =
            key[0] == '\0' ? PLACEMENT_PRIORITY_DEFAULT : (uint32_t)number(line, "priority");
        member->placement.is_known = member->version[0] != '\0';
        member->match = number(line, "match");
        member->round_trip_us = number(line, "round_trip_us");
    }
    return count;
}
