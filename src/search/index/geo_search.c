/* geo_search.c -- see geo_search.h.
 *
 * The nine cells of GEOSEARCH (geo_find_ranges) follow Redis, and can miss points of a circle that
 * is large or near a pole. This search covers the exact bounding box instead.
 */
#include "search/index/geo_search.h"

#include <math.h>

/* The box of a circle is covered by at most this many columns and rows of cells. */
enum { CELLS_ACROSS_MAX = 6 };

static const double degrees_per_radian = 180.0 / M_PI;

/* The C library is much faster than the portable functions, but its last bits vary. */
static const struct geo_functions fast_functions = {.sine = sin, .cosine = cos, .arcsine = asin};

uint64_t geo_search_key(struct geo_point point)
{
    /* A point on the eastern or northern edge belongs to the last cell. */
    const double inside = 1e-9;
    return geo_encode((struct geo_point){fmin(point.longitude, GEO_LONGITUDE_MAX - inside),
                                         fmin(point.latitude, GEO_LATITUDE_MAX - inside)});
}

static bool is_in_circle(const void *context, uint64_t key)
{
    const struct geo_circle *circle = context;
    const struct geo_point point = geo_decode((double)key);
    double meters = geo_distance(&fast_functions, circle->center, point);
    /* All nodes must agree about a point on the edge. */
    if (!(fabs(meters - circle->meters) > circle->meters * 1e-7)) {
        meters = geo_distance(&geo_portable_functions, circle->center, point);
    }
    /* Rounding can make the distance to the antipode NaN. */
    return (isnan(meters) ? M_PI * GEO_EARTH_RADIUS : meters) <= circle->meters;
}

/* The number of the column or row that has a coordinate, which may be beyond the range. */
static int64_t cell_of(double coordinate, double max, uint32_t step)
{
    return (int64_t)floor((coordinate + max) / (2 * max) * (double)((uint64_t)1 << step));
}

static double middle_of(int64_t cell, double max, uint32_t step)
{
    return ((double)cell + 0.5) / (double)((uint64_t)1 << step) * (2 * max) - max;
}

/* How many degrees a circle extends from its center. */
static struct geo_point find_extent(const struct geo_circle *circle)
{
    const double margin = 1e-6;
    const double angle = fmin(circle->meters / GEO_EARTH_RADIUS, M_PI);
    const double rows = angle * degrees_per_radian + margin;
    if (fabs(circle->center.latitude) + rows >= 89) {
        return (struct geo_point){GEO_LONGITUDE_MAX, rows};
    }
    const double sine = sin(angle) / cos(circle->center.latitude / degrees_per_radian);
    return (struct geo_point){asin(sine) * degrees_per_radian + margin, rows};
}

bool geo_search_find(const struct range_index *index, const struct geo_circle *circle,
                     struct doc_set *out, struct search_work *work)
{
    if (!(circle->meters >= 0)) {
        return true;
    }
    const struct geo_point center = circle->center;
    const struct geo_point extent = find_extent(circle);
    const double share =
        fmax(extent.longitude / GEO_LONGITUDE_MAX, extent.latitude / GEO_LATITUDE_MAX);
    uint32_t step = GEO_STEPS;
    while (step > 0 && share * (double)((uint64_t)1 << step) > CELLS_ACROSS_MAX - 1) {
        step--;
    }
    const int64_t cells = (int64_t)1 << step;
    const int64_t west = cell_of(center.longitude - extent.longitude, GEO_LONGITUDE_MAX, step);
    const int64_t east = cell_of(center.longitude + extent.longitude, GEO_LONGITUDE_MAX, step);
    const int64_t south = cell_of(center.latitude - extent.latitude, GEO_LATITUDE_MAX, step);
    const int64_t north = cell_of(center.latitude + extent.latitude, GEO_LATITUDE_MAX, step);
    const uint64_t within = ((uint64_t)1 << 2 * (GEO_STEPS - step)) - 1;
    for (int64_t column = west; column <= east && column < west + cells; column++) {
        for (int64_t row = south < 0 ? 0 : south; row <= north && row < cells; row++) {
            const uint64_t key = geo_encode(
                (struct geo_point){middle_of((column + cells) % cells, GEO_LONGITUDE_MAX, step),
                                   middle_of(row, GEO_LATITUDE_MAX, step)});
            const struct range_scan scan = {key & ~within, key | within, is_in_circle, circle};
            if (!range_index_scan(index, &scan, out, work)) {
                return false;
            }
        }
    }
    return true;
}
