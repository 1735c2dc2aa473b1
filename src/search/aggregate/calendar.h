/* calendar.h -- Unix times as Gregorian dates in UTC, without the C library's locale or time zone.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_CALENDAR_H
#define QUORUM_SEARCH_AGGREGATE_CALENDAR_H

#include "base/result.h"
#include "base/slice.h"

/* The magnitude of a time has to be less than this. */
#define CALENDAR_SECONDS_MAX 0x1p55

enum { CALENDAR_TEXT_BYTES = 1024 };

struct calendar_date {
    int64_t year;
    int64_t month;       /* from 1 */
    int64_t day;         /* from 1 */
    int64_t day_of_week; /* 0 is Sunday */
    int64_t day_of_year; /* from 0 */
};

struct calendar_date calendar_date_of(int64_t seconds);

/* As strftime in the C locale, with the flags -, _ and 0. Returns the size; 0: it is too long. */
size_t calendar_format(int64_t seconds, struct slice format, char out[CALENDAR_TEXT_BYTES]);

/* As strptime in the C locale and timegm, except that it subtracts the offset of %z. */
MUST_CHECK bool calendar_parse(struct slice text, struct slice format, int64_t *seconds);

#endif
