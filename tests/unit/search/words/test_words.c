/* test_words.c -- languages, the tokenizer, stop words, the stemmer, sounds and synonyms. */
#include "lib/unit_text.h"
#include "search/language.h"
#include "search/words/phonetic.h"
#include "search/words/stemmer.h"
#include "search/words/synonyms.h"
#include "search/words/tokenizer.h"
#include "search/words/unicode.h"

static bool splits_into(const char *text, const char *expected)
{
    struct tokenizer tokenizer = {.text = slice_of_string(text)};
    struct buf words = {0};
    struct token token;
    while (tokenizer_next(&tokenizer, &token)) {
        buf_append_slice(&words, token.word);
        buf_append_byte(&words, '|');
    }
    const bool is_equal = slice_equals(buf_slice(&words), slice_of_string(expected));
    buf_deinit(&words);
    tokenizer_deinit(&tokenizer);
    return is_equal;
}

UNIT_TEST(words, splits_unescapes_and_folds)
{
    CU_ASSERT(splits_into("", ""));
    CU_ASSERT(splits_into(" ,.\\", ""));
    CU_ASSERT(splits_into("Hello, wide_World-42!\nnext\tline", "hello|wide_world|42|next|line|"));
    CU_ASSERT(splits_into("a\\-b c\\ d e\\\\ f\\g\\", "a-b|c d|e\\|fg|"));
    CU_ASSERT(splits_into("ÄPFEL Ⱥ ПРИВЕТ 日本語", "äpfel|ⱥ|привет|日本語|"));
    CU_ASSERT(splits_into("A\xff\xc3 \xe2\x82", "a\xff\xc3|\xe2\x82|"));
}

/* The expected sums come from utf8proc 2.8, with which release 0.5.0 runs on Debian 12. */
UNIT_TEST(words, case_and_compositions_are_those_of_stored_data)
{
    static const uint32_t marks[][2] = {{0x300, 0x37f}, {0x1140, 0x11ff}, {0x3080, 0x30bf}};
    uint64_t lower = 0;
    uint64_t composed = 0;
    for (uint32_t code = 0; code <= 0x10ffff; code++) {
        lower = lower * 31 + unicode_lower(code);
        for (size_t i = 0; i < 3 && code < 0x3100; i++) {
            for (uint32_t mark = marks[i][0]; mark <= marks[i][1]; mark++) {
                const uint32_t joined = unicode_compose(code, mark);
                composed = joined == 0 ? composed : composed * 31 + joined;
            }
        }
    }
    CU_ASSERT_EQUAL(lower, UINT64_C(0x5c88cc59417a5290));
    CU_ASSERT_EQUAL(composed, UINT64_C(0xa8db04a81ac8832b));
    CU_ASSERT(splits_into("\uac00\u11a7 \uac00\u11a8 \uac01\u11a8", "\uac00|\uac01|\uac01\u11a8|"));
}

UNIT_TEST(words, splits_at_the_spaces_and_punctuation_of_any_script)
{
    CU_ASSERT(splits_into("\ufeffred\u00a0shoes\u200bnow\u2028", "red|shoes|now|"));
    CU_ASSERT(splits_into("“It’s” a—dash… «mot» ¿qué?", "it|s|a|dash|mot|qué|"));
    CU_ASSERT(splits_into("東京、大阪。\u3000京都", "東京|大阪|京都|"));
    CU_ASSERT(splits_into("a\\—b 5€ 😀 x‿y", "a—b|5€|😀|x‿y|"));
}

UNIT_TEST(words, folds_equivalent_spellings_alike)
{
    CU_ASSERT(
        splits_into("CAFE\u0301 Vie\u0323\u0302t q\u0301 \u0301", "café|việt|q\u0301|\u0301|"));
    CU_ASSERT(splits_into("\u1112\u1161\u11ab \u304b\u3099 I\u0307", "한|が|i|"));
    CU_ASSERT(splits_into("ΟΔΟΣ οδος e\xcc", "οδοσ|οδοσ|e\xcc|"));
}

UNIT_TEST(words, ends_a_word_at_each_separator_at_each_offset)
{
    for (unsigned byte = 1; byte < 256; byte++) {
        const bool separates = byte < ' ' || byte == 0x7f ||
                               strchr(" ,./(){}[]:;~!@#$%^&*-=+|'`\"<>?", (int)byte) != NULL;
        for (size_t offset = 1; offset < 20; offset++) {
            uint8_t text[24];
            memset(text, offset % 2 == 0 ? 'a' : 'z', sizeof(text));
            text[offset] = (uint8_t)byte;
            struct tokenizer tokenizer = {.text = slice_of(text, sizeof(text))};
            struct token token = {0};
            CU_ASSERT(tokenizer_next(&tokenizer, &token));
            CU_ASSERT(token.begin == 0 && token.end == (separates ? offset : sizeof(text)));
            CU_ASSERT(byte < 'A' || byte > 'Z' || token.word.bytes[offset] == byte + 32);
            tokenizer_deinit(&tokenizer);
        }
    }
}

UNIT_TEST(words, knows_stop_words)
{
    struct slice all = SLICE_LITERAL("a is the an and are as at be but by for if in into it no not "
                                     "of on or such that their then there these they this to was "
                                     "will with");
    const struct slice own[] = {SLICE_LITERAL("FÜR")};
    const struct schema usual = {0};
    const struct schema custom = {.has_own_stop_words = true, .stop_words = {own, 1}};
    for (struct slice word = slice_take_word(&all); word.size > 0; word = slice_take_word(&all)) {
        CU_ASSERT(word_is_stop_word(&usual, word) && !word_is_stop_word(&custom, word));
    }
    CU_ASSERT(!word_is_stop_word(&usual, SLICE_LITERAL("")));
    CU_ASSERT(!word_is_stop_word(&usual, SLICE_LITERAL("na")));
    CU_ASSERT(word_is_stop_word(&custom, SLICE_LITERAL("für")));
    CU_ASSERT(!word_is_stop_word(&custom, SLICE_LITERAL("fü")));
    CU_ASSERT(!word_is_stop_word(&custom, SLICE_LITERAL("fürs")));
}

static bool stems_to(const char *language, const char *word, const char *expected)
{
    uint8_t number = 0;
    struct buf stem = {0};
    CU_ASSERT(language_find(slice_of_string(language), &number, &(struct search_error){0}));
    stemmer_stem(number, slice_of_string(word), &stem);
    const bool is_equal = slice_equals(buf_slice(&stem), slice_of_string(expected));
    buf_deinit(&stem);
    return is_equal;
}

UNIT_TEST(words, stems_in_every_language)
{
    CU_ASSERT(stems_to("English", "running", "run"));
    CU_ASSERT(stems_to("english", "its", "its"));
    CU_ASSERT(stems_to("english", "\xffrunning", "\xffrunning"));
    CU_ASSERT(stems_to("greek", "ανθρωποσ", "ανθρωπ"));
    CU_ASSERT(stems_to("GERMAN", "häuser", "haus"));
    for (uint32_t i = 0; i <= LANGUAGES; i++) {
        CU_ASSERT(language_name(i) == NULL ? i == LANGUAGES
                                           : stems_to(language_name(i), "12345", "12345"));
    }
    struct search_error error = {0};
    CU_ASSERT(!language_find(SLICE_LITERAL("Klingon"), &(uint8_t){0}, &error));
    CU_ASSERT(strstr(error.text, "No such language") != NULL);
}

UNIT_TEST(words, gives_the_primary_code_of_double_metaphone)
{
    static const char *const rows[][2] = {
        {"john", "<JN"},     {"jon", "<JN"},        {"smith", "<SM0"},     {"schmidt", "<XMT"},
        {"knight", "<NT"},   {"laugh", "<LF"},      {"caesar", "<SSR"},    {"michael", "<MKL"},
        {"thomas", "<TMS"},  {"xavier", "<SF"},     {"jose", "<HS"},       {"edge", "<AJ"},
        {"island", "<ALNT"}, {"phonetic", "<FNTK"}, {"accident", "<AKST"}, {"1234", ""},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf code = {0};
        buf_append_slice(&code, phonetic_code(slice_of_string(rows[i][0]), &(struct sound){{0}}));
        EXPECT_TEXT(unit_text_take(&code), rows[i][1]);
    }
}

UNIT_TEST(words, synonyms_are_found_by_word_and_by_group)
{
    const struct slice words[] = {SLICE_LITERAL("Kid"), SLICE_LITERAL("boy"), SLICE_LITERAL("KID"),
                                  SLICE_LITERAL("goat")};
    struct buf first = {0};
    struct buf second = {0};
    struct synonyms synonyms = synonyms_of(slice_of(NULL, 0));
    synonyms_add(&synonyms, SLICE_LITERAL("people"), (struct text_list){words, 3}, &first);
    synonyms = synonyms_of(buf_slice(&first));
    synonyms_add(&synonyms, SLICE_LITERAL("animals"), (struct text_list){words + 2, 2}, &second);
    synonyms = synonyms_of(buf_slice(&second));
    CU_ASSERT_EQUAL(synonyms.count, 4);
    struct synonym_range range = synonyms_find(&synonyms, SYNONYMS_BY_WORD, SLICE_LITERAL("kid"));
    CU_ASSERT(range.first == 2 && range.end == 4);
    range = synonyms_find(&synonyms, SYNONYMS_BY_GROUP, SLICE_LITERAL("animals"));
    CU_ASSERT(range.first == 0 && range.end == 2);
    CU_ASSERT(slice_equals(synonyms_at(&synonyms, SYNONYMS_BY_GROUP, 0).word, words[3]));
    range = synonyms_find(&synonyms, SYNONYMS_BY_WORD, SLICE_LITERAL("ki"));
    CU_ASSERT_EQUAL(range.first, range.end);
    buf_deinit(&first);
    buf_deinit(&second);
}
