/* write_parts.h -- the parts of a write's time, as INFO, the metrics and quorumctl name them. */
#ifndef QUORUM_BASE_WRITE_PARTS_H
#define QUORUM_BASE_WRITE_PARTS_H

enum write_part {
    WRITE_WAITING,     /* until the leader has it in its log, or a follower has forwarded it */
    WRITE_LOG,         /* this node's log write, as far as it precedes the commit */
    WRITE_REPLICATION, /* the rest of the time until the commit */
    WRITE_APPLY,       /* from the commit until it has been executed */
    WRITE_PARTS,
};

static inline const char *write_part_name(enum write_part part)
{
    static const char *const names[WRITE_PARTS] = {"waiting", "log", "replication", "apply"};
    return names[part];
}

#endif
