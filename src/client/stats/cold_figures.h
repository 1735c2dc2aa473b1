/* cold_figures.h -- private: hot and cold data (maxdata), as INFO and the metrics show them. */
#ifndef QUORUM_CLIENT_STATS_COLD_FIGURES_H
#define QUORUM_CLIENT_STATS_COLD_FIGURES_H

struct buf;
struct metric_text;
struct replica;

void cold_figures_write_info(const struct replica *replica, struct buf *out);
void cold_figures_write_metrics(const struct replica *replica, struct metric_text *text);

#endif
