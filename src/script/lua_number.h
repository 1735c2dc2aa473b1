/* lua_number.h -- conversions of Lua's numbers that C leaves to the processor.
 *
 * A double beyond the integers becomes the largest one on ARM and the smallest on x86-64, and the
 * sign of what is no number differs as well. Here all is as on x86-64, where most of Redis runs.
 */
#ifndef QUORUM_SCRIPT_LUA_NUMBER_H
#define QUORUM_SCRIPT_LUA_NUMBER_H

#include <lua5.1/lauxlib.h>
#include <math.h>
#include <stdint.h>

/* Without its decimals; INT64_MIN for what does not fit or is no number. */
static inline int64_t lua_number_to_int64(lua_Number number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN;
}

/* The same for unsigned ones: what is negative wraps, what is too large is 0. */
static inline uint64_t lua_number_to_uint64(lua_Number number)
{
    if (number >= 0x1p63) {
        return number < 0x1p64 ? (uint64_t)number : 0;
    }
    return (uint64_t)lua_number_to_int64(number);
}

/* An argument as luaL_checkint gives it: the lower 32 bits. */
static inline int32_t lua_number_check_int32(lua_State *lua, int argument)
{
    return (int32_t)(uint32_t)(uint64_t)lua_number_to_int64(luaL_checknumber(lua, argument));
}

/* The number itself; one that is none gets the sign that x86-64 gives to 0 / 0. */
static inline lua_Number lua_number_normalize(lua_Number number)
{
    return isnan(number) ? copysign(NAN, -1) : number;
}

enum { LUA_NUMBER_TEXT_BYTES = LUAI_MAXNUMBER2STR };

/* As "%.*g" with 14 to 17 digits, of the normalized number; and as strtod. Most numbers of scripts
 * are whole, and for those the C library takes as long as the rest of a small script. */
size_t lua_number_format(lua_Number number, int digits, char out[LUA_NUMBER_TEXT_BYTES]);
lua_Number lua_number_parse(const char *text, char **end);

/* Formats a number that a script passes to a command. */
size_t lua_number_format_argument(lua_Number number, char out[LUA_NUMBER_TEXT_BYTES]);

/* The steps that the C library takes to format a number with up to 17 digits. */
uint64_t lua_number_format_steps(lua_Number number);

#endif
