/* libc.h -- what Debian's Lua and cjson get in the place of some functions of the C library.
 *
 * The Makefile links copies of these libraries in which redirected.syms has renamed the functions:
 * pow gives another last digit on another processor, strcoll asks the locale and takes as long as
 * its texts are, and cjson's memory has to lie in the arena with the rest of a script's world.
 * Nobody else calls them. They work for the script of budget_current.
 *
 * A Lua that was compiled as C23 gets the earlier strtoul, which does not accept the prefix "0b".
 */
#ifndef QUORUM_SCRIPT_LIBC_H
#define QUORUM_SCRIPT_LIBC_H

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

double script_libc_pow(double base, double exponent);
/* Numbers as text: what is no number has one sign. */
int script_libc_sprintf(char *out, int flag, size_t size, const char *format, ...);
/* The same numbers, sooner. */
double script_libc_strtod(const char *text, char **end);
int script_libc_strcoll(const char *a, const char *b);
void *script_libc_malloc(size_t size);
void *script_libc_realloc(void *memory, size_t size);
void script_libc_free(void *memory);
/* cjson does so when it gets no memory: the script is over then. */
_Noreturn void script_libc_exit(int status);
_Noreturn void script_libc_abort(void);
/* What the libraries would print before it, nobody reads. */
int script_libc_fprintf(FILE *file, int flag, const char *format, ...);
int script_libc_vfprintf(FILE *file, int flag, const char *format, va_list arguments);
size_t script_libc_fwrite(const void *bytes, size_t size, size_t count, FILE *file);
int script_libc_fputc(int character, FILE *file);

#endif
