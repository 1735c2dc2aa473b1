/* category.c -- see category.h. */
#include "search/words/category.h"

#include <string.h>
#include <utf8proc.h>

uint32_t category_of(uint32_t character)
{
    /* Debian 13 has Unicode 15.1, which added these characters. */
    const bool is_later = (character >= 0x2ffc && character <= 0x2fff) || character == 0x31ef ||
                          (character >= 0x2ebf0 && character <= 0x2ee5d);
    return 1u << (is_later ? UTF8PROC_CATEGORY_CN : utf8proc_category((utf8proc_int32_t)character));
}

uint32_t category_find(struct slice name)
{
    /* In the order of utf8proc_category_t. */
    static const char NAMES[] = "CnLuLlLtLmLoMnMcMeNdNlNoPcPdPsPePiPfPoSmScSkSoZsZlZpCcCfCsCo";
    uint32_t bits = 0;
    for (size_t i = 0; (name.size == 1 || name.size == 2) && i <= UTF8PROC_CATEGORY_CO; i++) {
        bits |= (uint32_t)(memcmp(NAMES + 2 * i, name.bytes, name.size) == 0) << i;
    }
    return bits;
}
