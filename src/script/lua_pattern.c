/* lua_pattern.c -- see lua_pattern.h.
 *
 * The matcher goes along the pattern, item by item. It calls itself only where it may have to come
 * back and try something else: at repetitions, and where a capture opens or closes. What a pattern
 * has wrong is noticed when the matcher gets there, and not before, as in Lua.
 */
#include "script/lua_pattern.h"

#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <stdbool.h>
#include <string.h>

#include "script/budget.h"

/* Sizes of captures that are no texts. */
enum { CAPTURE_OPEN = -1, CAPTURE_POSITION = -2 };

enum { STEPS_CHARGED_AT_ONCE = 64, BYTES_A_STEP = 64, SET_BYTES_A_STEP = 4, STEPS_A_PATTERN = 2 };

static const char *match_rest(struct lua_match *match, const char *at, const char *pattern);

void lua_match_init(struct lua_match *match, lua_State *lua, const char *subject, size_t size,
                    const char *pattern)
{
    match->lua = lua;
    match->begin = subject;
    match->end = subject + size;
    match->pattern_end = pattern + strlen(pattern);
    match->steps = (uint32_t)((size_t)(match->pattern_end - pattern) / BYTES_A_STEP);
    budget_meter(STEPS_A_PATTERN + match->steps);
    match->depth = 0;
    match->captures_count = 0;
}

static void count_steps(struct lua_match *match, size_t steps)
{
    if (budget_current->is_metered) {
        budget_meter(steps);
        return;
    }
    match->steps += (uint32_t)steps;
    if (match->steps >= STEPS_CHARGED_AT_ONCE) {
        budget_charge(match->lua, match->steps);
        match->steps = 0;
    }
}

/* ---- Single characters ---- */

/* Whether a character is of the class that a letter behind % names. */
static bool is_of_class(unsigned char c, unsigned char letter)
{
    bool is;
    switch (letter | 0x20) {
    case 'a':
        is = isalpha(c);
        break;
    case 'c':
        is = iscntrl(c);
        break;
    case 'd':
        is = isdigit(c);
        break;
    case 'l':
        is = islower(c);
        break;
    case 'p':
        is = ispunct(c);
        break;
    case 's':
        is = isspace(c);
        break;
    case 'u':
        is = isupper(c);
        break;
    case 'w':
        is = isalnum(c);
        break;
    case 'x':
        is = isxdigit(c);
        break;
    case 'z':
        is = c == 0;
        break;
    default:
        return letter == c;
    }
    return is != (isupper(letter) != 0);
}

/* Behind the item for one character that begins here: a character, a %class or a [set]. */
static const char *item_end(struct lua_match *match, const char *item)
{
    const char *end = match->pattern_end;
    if (*item == '%') {
        if (item + 1 == end) {
            luaL_error(match->lua, "malformed pattern (ends with '%%')");
        }
        return item + 2;
    }
    if (*item != '[') {
        return item + 1;
    }
    /* The first character belongs to the set, also when it is a ]. */
    const char *at = item + (item[1] == '^' ? 2 : 1);
    do {
        if (at == end) {
            luaL_error(match->lua, "malformed pattern (missing ']')");
        }
        at += *at == '%' && at + 1 < end ? 2 : 1;
    } while (*at != ']');
    count_steps(match, (size_t)(at - item) / 8);
    return at + 1;
}

/* Whether the set from its [ to before end holds a character. */
static bool set_holds(struct lua_match *match, unsigned char c, const char *set, const char *end)
{
    const char *close = end - 1;
    const char *at = set + 1;
    bool found = true;
    budget_meter((size_t)(end - set) / SET_BYTES_A_STEP);
    if (*at == '^') {
        found = false;
        at++;
    }
    while (at < close) {
        if (*at == '%') {
            if (is_of_class(c, (unsigned char)at[1])) {
                return found;
            }
            at += 2;
        } else if (at[1] == '-' && at + 2 < close) {
            if ((unsigned char)at[0] <= c && c <= (unsigned char)at[2]) {
                return found;
            }
            at += 3;
        } else {
            if ((unsigned char)*at == c) {
                return found;
            }
            at++;
        }
    }
    count_steps(match, (size_t)(at - set) / 8);
    return !found;
}

/* Whether the character there is one that the item stands for. */
static bool item_matches(struct lua_match *match, const char *at, const char *item, const char *end)
{
    count_steps(match, 1);
    if (at >= match->end) {
        return false;
    }
    unsigned char c = (unsigned char)*at;
    switch (*item) {
    case '.':
        return true;
    case '%':
        return is_of_class(c, (unsigned char)item[1]);
    case '[':
        return set_holds(match, c, item, end);
    default:
        return (unsigned char)*item == c;
    }
}

/* ---- Items of their own kind ---- */

/* %bxy, from its x on: behind the y that balances the x here. */
static const char *match_balance(struct lua_match *match, const char *at, const char *pair)
{
    if (pair == match->pattern_end || pair + 1 == match->pattern_end) {
        luaL_error(match->lua, "unbalanced pattern");
    }
    if (at == match->end || *at != pair[0]) {
        return NULL;
    }
    size_t open = 1;
    for (at++; at < match->end; at++) {
        count_steps(match, 1);
        if (*at == pair[1]) {
            if (--open == 0) {
                return at + 1;
            }
        } else if (*at == pair[0]) {
            open++;
        }
    }
    return NULL;
}

/* %f[set], from its [ on: whether the set begins here. Before the begin and behind the end of the
 * subject there are zeros. */
static bool match_frontier(struct lua_match *match, const char *at, const char *set,
                           const char *end)
{
    unsigned char before = at == match->begin ? 0 : (unsigned char)at[-1];
    unsigned char here = at == match->end ? 0 : (unsigned char)*at;
    return !set_holds(match, before, set, end) && set_holds(match, here, set, end);
}

/* %1 to %9: behind the same text as that capture's. */
static const char *match_again(struct lua_match *match, const char *at, char digit)
{
    uint32_t number = (uint32_t)(digit - '1');
    if (digit == '0' || number >= match->captures_count ||
        match->captures[number].size == CAPTURE_OPEN) {
        luaL_error(match->lua, "invalid capture index");
    }
    const struct lua_capture *capture = &match->captures[number];
    if (capture->size == CAPTURE_POSITION || match->end - at < capture->size) {
        return NULL;
    }
    size_t size = (size_t)capture->size;
    count_steps(match, size / BYTES_A_STEP);
    return memcmp(capture->begin, at, size) == 0 ? at + size : NULL;
}

/* ---- Where the matcher may have to come back ---- */

static const char *match_behind(struct lua_match *match, const char *at, const char *pattern)
{
    if (match->depth == LUA_PATTERN_DEPTH_MAX) {
        luaL_error(match->lua, "pattern too complex");
    }
    match->depth++;
    count_steps(match, 1);
    const char *end = match_rest(match, at, pattern);
    match->depth--;
    return end;
}

static const char *open_capture(struct lua_match *match, const char *at, const char *pattern)
{
    bool position = pattern[1] == ')';
    if (match->captures_count == LUA_PATTERN_CAPTURES_MAX) {
        luaL_error(match->lua, "too many captures");
    }
    struct lua_capture *capture = &match->captures[match->captures_count++];
    capture->begin = at;
    capture->size = position ? CAPTURE_POSITION : CAPTURE_OPEN;
    const char *end = match_behind(match, at, pattern + (position ? 2 : 1));
    if (end == NULL) {
        match->captures_count--;
    }
    return end;
}

static const char *close_capture(struct lua_match *match, const char *at, const char *pattern)
{
    uint32_t number = match->captures_count;
    while (number > 0 && match->captures[number - 1].size != CAPTURE_OPEN) {
        number--;
    }
    if (number == 0) {
        luaL_error(match->lua, "invalid pattern capture");
    }
    struct lua_capture *capture = &match->captures[number - 1];
    capture->size = at - capture->begin;
    const char *end = match_behind(match, at, pattern + 1);
    if (end == NULL) {
        capture->size = CAPTURE_OPEN;
    }
    return end;
}

/* As many as there are, then fewer and fewer, but at least so many. */
static const char *match_longest(struct lua_match *match, const char *at, const char *item,
                                 const char *suffix)
{
    const char *least = at + (*suffix == '+' ? 1 : 0);
    while (item_matches(match, at, item, suffix)) {
        at++;
    }
    for (; at >= least; at--) {
        const char *end = match_behind(match, at, suffix + 1);
        if (end != NULL) {
            return end;
        }
    }
    return NULL;
}

static const char *match_shortest(struct lua_match *match, const char *at, const char *item,
                                  const char *suffix)
{
    for (;; at++) {
        const char *end = match_behind(match, at, suffix + 1);
        if (end != NULL || !item_matches(match, at, item, suffix)) {
            return end;
        }
    }
}

/* ---- The way along the pattern ---- */

/* Items that stand for more, or for less, than one character. Whether this is one; *at is then
 * where it ends, or NULL, and *pattern behind it. */
static bool match_special(struct lua_match *match, const char **at, const char **pattern)
{
    const char *item = *pattern;
    if (item[0] == '$' && item + 1 == match->pattern_end) {
        *at = *at == match->end ? *at : NULL;
        *pattern = match->pattern_end;
        return true;
    }
    if (item[0] != '%') {
        return false;
    }
    if (item[1] == 'b') {
        *at = match_balance(match, *at, item + 2);
        *pattern = item + 4;
        return true;
    }
    if (item[1] == 'f') {
        if (item[2] != '[') {
            luaL_error(match->lua, "missing '[' after '%%f' in pattern");
        }
        *pattern = item_end(match, item + 2);
        *at = match_frontier(match, *at, item + 2, *pattern) ? *at : NULL;
        return true;
    }
    if (isdigit((unsigned char)item[1])) {
        *at = match_again(match, *at, item[1]);
        *pattern = item + 2;
        return true;
    }
    return false;
}

static const char *match_rest(struct lua_match *match, const char *at, const char *pattern)
{
    while (at != NULL && pattern != match->pattern_end) {
        if (*pattern == '(') {
            return open_capture(match, at, pattern);
        }
        if (*pattern == ')') {
            return close_capture(match, at, pattern);
        }
        if (match_special(match, &at, &pattern)) {
            count_steps(match, 1);
            continue;
        }
        const char *suffix = item_end(match, pattern);
        if (*suffix == '*' || *suffix == '+') {
            return match_longest(match, at, pattern, suffix);
        }
        if (*suffix == '-') {
            return match_shortest(match, at, pattern, suffix);
        }
        bool matches = item_matches(match, at, pattern, suffix);
        if (*suffix == '?') {
            const char *end = matches ? match_behind(match, at + 1, suffix + 1) : NULL;
            if (end != NULL) {
                return end;
            }
            pattern = suffix + 1;
        } else {
            at = matches ? at + 1 : NULL;
            pattern = suffix;
        }
    }
    return at;
}

const char *lua_match_at(struct lua_match *match, const char *from, const char *pattern)
{
    match->captures_count = 0;
    match->depth = 0;
    budget_meter_later(1);
    count_steps(match, 1);
    return match_rest(match, from, pattern);
}

/* ---- Captures ---- */

void lua_match_push(struct lua_match *match, uint32_t capture, const char *begin, const char *end)
{
    if (capture >= match->captures_count) {
        if (capture != 0) {
            luaL_error(match->lua, "invalid capture index");
        }
        count_steps(match, (size_t)(end - begin) / BYTES_A_STEP);
        lua_pushlstring(match->lua, begin, (size_t)(end - begin));
        return;
    }
    const struct lua_capture *found = &match->captures[capture];
    if (found->size == CAPTURE_OPEN) {
        luaL_error(match->lua, "unfinished capture");
    }
    if (found->size == CAPTURE_POSITION) {
        lua_pushinteger(match->lua, found->begin - match->begin + 1);
        return;
    }
    count_steps(match, (size_t)found->size / BYTES_A_STEP);
    lua_pushlstring(match->lua, found->begin, (size_t)found->size);
}

int lua_match_push_all(struct lua_match *match, const char *begin, const char *end)
{
    uint32_t count = match->captures_count == 0 && begin != NULL ? 1 : match->captures_count;
    luaL_checkstack(match->lua, (int)count, "too many captures");
    for (uint32_t i = 0; i < count; i++) {
        lua_match_push(match, i, begin, end);
    }
    return (int)count;
}
