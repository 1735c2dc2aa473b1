/* lab_image.h -- the contents of a simulated state file. */
#ifndef QUORUM_TESTS_SIM_LAB_IMAGE_H
#define QUORUM_TESTS_SIM_LAB_IMAGE_H

#include "base/buf.h"
#include "base/state_row.h"
#include "replica/replica.h"

/* How a node's state differs from the others', by a fault of the test. */
enum lab_alteration {
    LAB_SOUND,
    LAB_ALTERED, /* so that its hash differed at once: if that is the others', it is sound again */
    LAB_FLIPPED, /* in memory: perhaps no hash shows it yet */
};

/* What a state file holds. */
struct lab_image {
    struct replica_state_meta meta; /* index 0: nothing */
    struct blob *replica_state;     /* what its slice points into */
    uint64_t content_hash;
    enum lab_alteration alteration; /* of the node by then */
    struct blob **rows;             /* encoded, in their order */
    uint32_t rows_count;
    uint32_t rows_capacity;
};

void lab_image_copy(const struct lab_image *image, struct lab_image *out);
void lab_image_deinit(struct lab_image *image);

void lab_image_set_meta(struct lab_image *image, const struct replica_state_meta *meta);

/* Borrowed until the image changes. */
struct state_row lab_image_row(const struct lab_image *image, uint32_t at);

/* Completes a row by its slot and key, if the image has it. */
bool lab_image_find(const struct lab_image *image, struct state_row *row);

/* Appends the encoded rows of parts. Older rows are left out, as a node skips older files. */
void lab_image_read_slot(const struct lab_image *image, const struct row_name *name,
                         struct buf *out);

/* Loads an image whose index is not 0. The second leaves values in it, as a node may. */
struct replica_restore *lab_image_restore(const struct lab_image *image);
struct replica_restore *lab_image_restore_cold(const struct lab_image *image);

/* Applies a sequence of encoded rows. */
void lab_image_put_all(struct lab_image *image, struct slice bytes);

/* Drops the rows of slots that no database has, nor the library of scripts. */
void lab_image_sweep(struct lab_image *image);

/* The salt makes the files of two nodes differ although their states are equal. */
void lab_image_encode(const struct lab_image *image, uint64_t salt, uint64_t padding_bytes,
                      struct buf *out);
enum result lab_image_decode(struct slice bytes, struct lab_image *out);

#endif
