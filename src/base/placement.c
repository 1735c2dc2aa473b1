/* placement.c -- see placement.h. */
#include "base/placement.h"

bool placement_is_zone(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.bytes[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && !(c >= '0' && c <= '9') && c != '-' && c != '_' && c != '.' && c != '/') {
            return false;
        }
    }
    return text.size < PLACEMENT_ZONE_BYTES;
}
