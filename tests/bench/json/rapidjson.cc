// rapidjson.cc -- the baseline of main.c: RapidJSON's DOM parser with its default options, which
// neither validate UTF-8, nor round doubles correctly, nor look for repeated names.
#include <rapidjson/document.h>

// The text ends in a NUL.
extern "C" bool rapidjson_parse(const char *text)
{
    rapidjson::Document document;
    return !document.Parse(text).HasParseError();
}
