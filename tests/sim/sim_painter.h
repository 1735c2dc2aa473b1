/* sim_painter.h -- plain clients of a run with shards that set or delete a row of keys as a whole.
 *
 * Two painters write a row each, and all three read both rows. Their pipelines mix MSET, DEL, MGET,
 * MULTI and scripts. Every read must find one value in all keys of a row, or none of the keys. A
 * read of the painter's own row must find its last write, or one whose outcome is unknown. Painters
 * often meet on one node and send at the same moment, so that their transactions are merged.
 *
 * The third painter also probes single keys with a write that changes nothing. Once it has found a
 * value in one key of a row, it must not find an older one in another key.
 */
#ifndef QUORUM_TESTS_SIM_SIM_PAINTER_H
#define QUORUM_TESTS_SIM_SIM_PAINTER_H

#include "sim/sim_asker.h"

enum { SIM_PAINTERS = 3, SIM_VIEWER = 2 /* it only reads */, SIM_STROKES_MAX = 16 };

struct sim_row {
    uint64_t painted; /* by the last write that was answered; 0: the row is blank */
    uint64_t settled; /* the highest value whose write has been judged */
    uint64_t doubted; /* the highest value of a write of unknown outcome */
    uint64_t probed;  /* the highest value that a probe has found */
    bool has_doubted_erase;
    bool was_erased;
};

/* What the painters share. */
struct sim_canvas {
    uint32_t width;         /* keys in a row */
    uint64_t beat_ms;       /* rounds begin at its multiples */
    struct lab_node *venue; /* the node that was last used */
    struct sim_row rows[SIM_PAINTERS];
    uint64_t mixed_pipelines, blank_reads;
};

enum sim_stroke_kind { SIM_PAINT, SIM_ERASE, SIM_VIEW, SIM_PROBE };

struct sim_stroke {
    enum sim_stroke_kind kind;
    uint32_t row;
    uint64_t value;  /* that it writes; 0: none */
    uint32_t answer; /* its index */
};

struct sim_painter {
    struct sim_asker asker;
    struct sim_canvas *canvas;
    uint32_t row;
    struct sim_stroke strokes[SIM_STROKES_MAX];
    uint32_t strokes_count;
    uint64_t values; /* given out */
    bool is_probing; /* its rounds are SIM_PROBE for a while */
};

void sim_canvas_init(struct sim_canvas *canvas, struct sim *sim);
void sim_painter_init(struct sim_painter *painter, struct sim *sim, struct sim_canvas *canvas,
                      uint32_t row);

#endif
