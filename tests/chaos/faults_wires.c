/* faults_wires.c -- what happens to the network: a wire or many are bad for a while, and sometimes
 * a node has its own trouble at the same time.
 */
#include "chaos/faults_internal.h"

static void set(struct faults *faults, uint32_t from, uint32_t to, enum wire_state state)
{
    wires_set(faults->wires, faults->first_wire + from, faults->first_wire + to, state);
}

static void set_both(struct faults *faults, uint32_t a, uint32_t b, enum wire_state state)
{
    set(faults, a, b, state);
    set(faults, b, a, state);
}

/* Lets it last, and mends it. */
static bool endure(struct faults *faults)
{
    faults_maybe_another(faults);
    faults_last(faults);
    wires_heal(faults->wires);
    return true;
}

/* Of everything a node says, and of everything it hears. */
static bool endure_node(struct faults *faults, uint32_t node, enum wire_state said,
                        enum wire_state heard)
{
    for (uint32_t i = 0; i < faults->cluster->nodes_count; i++) {
        set(faults, node, i, said);
        set(faults, i, node, heard);
    }
    return endure(faults);
}

bool fault_isolate(struct faults *faults, uint32_t node)
{
    return endure_node(faults, node, WIRE_SILENT, WIRE_SILENT);
}

bool fault_one_way(struct faults *faults, uint32_t node)
{
    return endure_node(faults, node, WIRE_SILENT, WIRE_WHOLE);
}

bool fault_deaf(struct faults *faults, uint32_t node)
{
    return endure_node(faults, node, WIRE_WHOLE, WIRE_SILENT);
}

bool fault_refuse(struct faults *faults, uint32_t node)
{
    return endure_node(faults, node, WIRE_BROKEN, WIRE_BROKEN);
}

bool fault_pair(struct faults *faults, uint32_t node)
{
    set_both(faults, node, cluster_other(faults->cluster, node), WIRE_SILENT);
    return endure(faults);
}

bool fault_split(struct faults *faults, uint32_t node)
{
    uint32_t count = faults->cluster->nodes_count;
    uint32_t side = faults_below(faults, 1u << count);
    side |= 1u << node; /* a member on each side at least */
    side &= ~(1u << cluster_other(faults->cluster, node));
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (((side >> i) & 1) != ((side >> j) & 1)) {
                set_both(faults, i, j, WIRE_SILENT);
            }
        }
    }
    return endure(faults);
}

bool fault_slow(struct faults *faults, uint32_t node)
{
    (void)node;
    for (uint32_t i = 0; i < faults->cluster->nodes_count; i++) {
        for (uint32_t j = 0; j < faults->cluster->nodes_count; j++) {
            bool is_slow = faults_below(faults, 2) == 0;
            set(faults, i, j, is_slow ? WIRE_SLOW : WIRE_WHOLE);
        }
    }
    return endure(faults);
}

bool fault_break(struct faults *faults, uint32_t node)
{
    (void)node;
    wires_break_all(faults->wires);
    return endure(faults);
}

bool fault_spoil(struct faults *faults, uint32_t node)
{
    wires_spoil(faults->wires, faults->first_wire + node,
                faults->first_wire + cluster_other(faults->cluster, node));
    return endure(faults);
}
