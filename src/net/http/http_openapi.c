/* http_openapi.c -- /openapi.json: the description of this API, embedded in the program.
 *
 * openapi.json is edited by hand. tests/openapi compares it with the router, with the code
 * that writes replies, and with real replies.
 */
#include "net/http/http_internal.h"

__asm__(".pushsection .rodata\n"
        "openapi_begin: .incbin \"src/net/http/openapi.json\"\n"
        "openapi_end: .popsection\n");
extern const uint8_t openapi_begin[], openapi_end[];

void http_openapi(struct http_request *request)
{
    size_t size = (uintptr_t)openapi_end - (uintptr_t)openapi_begin;
    http_reply_content(request, 200, slice_of(openapi_begin, size));
}
