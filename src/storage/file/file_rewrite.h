/* file_rewrite.h -- replaces a small text file by what is made of it, in a thread of its own, for
 * the loop never waits for a disk. After a crash there is the old file or the new one, whole. */
#ifndef QUORUM_STORAGE_FILE_FILE_REWRITE_H
#define QUORUM_STORAGE_FILE_FILE_REWRITE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

struct file_rewrite;

/* Appends the new content to out. Called in the thread. */
typedef void file_rewriter(struct slice content, void *context, struct buf *out);

/* Begins; path is copied, context stays the caller's and is in use until the end. NULL when there
 * is no thread to be had (logged). */
struct file_rewrite *file_rewrite_begin(const char *path, file_rewriter *rewriter, void *context);

/* Whether it is over. If so, frees it, and error is 0 or the errno of what failed; then the file is
 * as it was. */
bool file_rewrite_end(struct file_rewrite *rewrite, int *error);

/* Waits until it is over, and frees it. NULL is allowed. */
void file_rewrite_destroy(struct file_rewrite *rewrite);

/* Becomes readable when the rewrite is over. It is closed together with the rewrite. */
int file_rewrite_descriptor(const struct file_rewrite *rewrite);

#endif
