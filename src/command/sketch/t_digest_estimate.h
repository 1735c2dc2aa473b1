/* t_digest_estimate.h -- what a t-digest says about its distribution.
 *
 * The digest is compressed and not empty. Half of a centroid's weight lies on each side of its
 * mean, except that a weight of 1 is a single value. The operations have RedisBloom's order, so
 * that they round alike. Each function takes time linear in the centroids.
 */
#ifndef QUORUM_COMMAND_SKETCH_T_DIGEST_ESTIMATE_H
#define QUORUM_COMMAND_SKETCH_T_DIGEST_ESTIMATE_H

#include "command/sketch/t_digest.h"

/* The value below which a fraction, from 0 to 1, of the observations lies. */
double t_digest_quantile(const struct t_digest *digest, double fraction);

/* The fraction of observations below a value, plus half of those that equal it. */
double t_digest_cdf(const struct t_digest *digest, double value);

/* The mean of the observations between two fractions. */
double t_digest_trimmed_mean(const struct t_digest *digest, double low, double high);

#endif
