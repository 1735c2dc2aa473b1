/* test_import_files.c -- which files an import accepts, refuses or doubts before it connects. */
#include "cli/import/import_files.h"

#include <stdio.h>
#include <sys/stat.h>

#include "unit/cli/import/import_lab.h"

#define SET "<SET k v>" /* 27 bytes */
#define CUT "*3|$3|SET|$1"
#define HEX40 "0123456789abcdef0123456789abcdef01234567"
#define BASE "a.1.base.rdb"
#define FIRST "a.1.incr.aof"
#define SECOND "a.2.incr.aof"
#define LINE(name, type) "file " name " seq 1 type " type "\n"
#define NEITHER "quorumctl: f: it is neither a Redis database file nor an append-only file\n"
#define NO_DATA(name) name ": it has no keys, libraries or commands; ..."
#define ONLY_PART(name) name ": it is only a part of an append-only file; ..."

struct row {
    const char *arguments;
    const char *files[5]; /* "path=bytes"; the path - is standard input */
    enum ctl_exit status;
    const char *errors;
    const char *opened; /* the names, each with + if it has commands; NULL: not checked */
    const char *doubt;
};

static void check_opened(const struct row *row, const struct import_files *files)
{
    struct buf names = {0};
    bool has_commands = false;
    for (uint32_t i = 0; i < files->count; i++) {
        bool has_some = files->all[i].content.commands.size > 0;
        buf_append_format(&names, "%s%s ", files->all[i].name, has_some ? "+" : "");
        has_commands |= has_some;
    }
    EXPECT_TEXT(unit_text_take(&names), row->opened == NULL ? "..." : row->opened);
    CU_ASSERT(row->status != CTL_OK || files->has_commands == has_commands);
    const char *doubt = (const char *)buf_slice(&files->doubt).bytes;
    EXPECT_TEXT(doubt == NULL ? "" : doubt, row->doubt == NULL ? "" : row->doubt);
}

static void check(const struct row *row)
{
    char line[256];
    const char *arguments[4];
    uint32_t count = 0;
    struct import_files files = {.count = 0};
    for (size_t i = 0; i < COUNT_OF(row->files) && row->files[i] != NULL; i++) {
        int size = (int)strcspn(row->files[i], "=");
        (void)snprintf(line, sizeof(line), "%.*s", size, row->files[i]);
        if (strcmp(line, "-") == 0) {
            import_lab_pipe(row->files[i] + size + 1);
        } else {
            import_lab_write(line, row->files[i] + size + 1);
        }
    }
    (void)snprintf(line, sizeof(line), "%s", row->arguments);
    for (char *rest = line; rest != NULL;) {
        arguments[count++] = strsep(&rest, " ");
    }
    unit_capture_begin();
    enum ctl_exit status = import_files_open(&files, arguments, count);
    EXPECT_TEXT(unit_capture_end().errors, row->errors);
    CU_ASSERT_EQUAL(status, row->status);
    check_opened(row, &files);
    import_files_close(&files);
    for (size_t i = 0; i < COUNT_OF(row->files) && row->files[i] != NULL; i++) {
        (void)snprintf(line, sizeof(line), "%.*s", (int)strcspn(row->files[i], "="), row->files[i]);
        (void)remove(line);
    }
}

static void check_all(const struct row *rows, size_t count)
{
    import_lab_begin();
    CU_ASSERT_EQUAL(mkdir("d", 0700), 0);
    for (size_t i = 0; i < count; i++) {
        check(&rows[i]);
    }
    import_lab_end();
}

#define GOOD(...) .status = CTL_OK, .errors = "", .opened = __VA_ARGS__
#define BAD(...) .status = CTL_NO, .errors = __VA_ARGS__

static const struct row single[] = {
    {"f", {"f=" DUMP(KEY("k"))}, GOOD("f ")},
    {"f", {"f=" DUMP(LIBRARY SCRIPT)}, GOOD("f ")},
    {"f", {"f=" DUMP(SCRIPT KEY("k") SCRIPT)}, GOOD("f ")},
    {"f", {"f=" DUMP(SCRIPT)}, GOOD("f ", NO_DATA("f"))},
    {"f", {"f=" DUMP("") SET}, GOOD("f+ ")},
    {"f", {"f=" DUMP(KEY("k")) "<SELECT 0>"}, GOOD("f+ ")},
    {"f", {"f=<SELECT 0>"}, GOOD("f+ ", NO_DATA("f"))},
    {"f", {"f=#TS:1|"}, GOOD("f+ ", NO_DATA("f"))},
    {"f", {"f=" DUMP(KEY("k")) HEX40 "\n~~"}, GOOD("f ")},
    {"-", {"-=" DUMP("")}, GOOD("standard input ", NO_DATA("standard input"))},
    {"f g", {"f=" SET, "g=" DUMP("")}, GOOD("f+ g ")},
    {"f", {"f=" DUMP("") HEX40 "8"}, BAD("quorumctl: f: at byte 10: the RDB file ends, and...")},
    {"f", {"f=" DUMP("") "z"}, BAD("quorumctl: f: at byte 10: the RDB file ends, and...")},
    {"f", {"f=" DUMP("") DUMP("")}, BAD("quorumctl: f: at byte 10: a second RDB file begins...")},
    {"f", {"f=" DUMP("") "*z|"}, BAD("quorumctl: f: at byte 10: the file is damaged...")},
    {"f", {"f=" DUMP("") "#x|z"}, BAD("quorumctl: f: at byte 14: the file is damaged...")},
    {"f", {"f=" SET "z"}, BAD("quorumctl: f: at byte 27: the file is damaged...")},
    {"f", {"f=#x|" SET "z"}, BAD("quorumctl: f: at byte 31: the file is damaged...")},
    {"f", {"f=*z|"}, BAD("quorumctl: f: at byte 0: the file is damaged...")},
    {"f",
     {"f=REDIS0004~\1k"},
     BAD("...truncated or damaged...\nNothing was imported. If the file is a copy...")},
    {"f", {"f=" DUMP("\x63\1k")}, BAD("...RDB type 99 ...\nNothing was imported. Delete or...")},
    {"f", {"f="}, BAD("quorumctl: f: it is empty\n")},
    {"-", {"-="}, BAD("quorumctl: standard input: it is empty; did the program that writes...")},
    {"f", {"f=" CUT}, BAD("quorumctl: f: it has no complete command, and is not an RDB file\n")},
    {"f", {"f=abc\n"}, BAD(NEITHER)},
    {"f", {"f=BZ"}, BAD(NEITHER)},
    {"f", {"f=BZh"}, BAD("quorumctl: f: it is compressed with bzip2; ...")},
    {"f", {"f=\x1f\x8b\x08"}, BAD("quorumctl: f: it is compressed with gzip; ...")},
    {"f", {"f={257}ustar"}, BAD("quorumctl: f: it is a tar archive; ...")},
    {"f", {"f=" LINE(BASE, "b")}, BAD("quorumctl: f: it looks like a manifest; ...")},
    {"f g ./f", {"f=" SET, "g=" SET}, BAD("quorumctl: ./f: it is named twice...")},
    {"f g", {"f=z", "g=" SET}, BAD(NEITHER, "f ")},
    {"f g", {"f=" SET CUT, "g="}, BAD("quorumctl: g: it is empty\n")},
    {"f", {NULL}, CTL_FAILED, .errors = "quorumctl: cannot read f: No such file or directory\n"},
    {"a.manifest", {NULL}, CTL_FAILED, .errors = "quorumctl: cannot read a.manifest: No such..."},
    {"/dev/null", {NULL}, CTL_FAILED, .errors = "...: it is not a regular file or a pipe\n"},
};

UNIT_TEST(import_files, a_file_is_accepted_only_if_all_of_it_is_understood)
{
    check_all(single, COUNT_OF(single));
}

UNIT_TEST(import_files, a_cut_end_is_a_warning_and_a_doubt_if_it_may_hide_data)
{
    static const struct row rows[] = {
        {"f",
         {"f=" SET "*"},
         .errors = "...truncated; the 1 bytes from byte 27 on are not imported\n"},
        {"f", {"f=" DUMP(KEY("k")) "#x"}, .errors = "...the 2 bytes from byte 15 on..."},
        {"-",
         {"-=" SET CUT},
         .errors = "...truncated...",
         .doubt = "standard input: the program that writes it may have failed; ..."},
        {"-", {"-=" DUMP("") CUT}, .errors = "...truncated...", .doubt = "...and import the file"},
        {"f",
         {"f=" SET "*2|$3|DEL|$99|k|" SET},
         .errors = "...truncated...",
         .doubt =
             "f: more commands follow the truncated one, so a length field may be damaged; ..."},
        {"f",
         {"f=" SET "*2|$3|DEL|$99|k|*90|$"},
         .errors = "...",
         .doubt = "f: more commands follow..."},
        {"f", {"f=" SET "*2|$3|DEL|$99|k|*|$1|*:|$1|*/|$1|*1|x|*1|"}, .errors = "...truncated..."},
    };
    check_all(rows, COUNT_OF(rows));
}

#define BASE_FILE BASE "=" DUMP(KEY("k"))
#define MANIFEST "a.manifest=" LINE(BASE, "b") LINE(FIRST, "i")

static const struct row parts[] = {
    {BASE " " FIRST, {BASE_FILE, FIRST "="}, GOOD(BASE " " FIRST " ")},
    {BASE " " SECOND, {BASE_FILE, SECOND "=" SET}, GOOD(BASE " " SECOND "+ ")},
    {BASE " " FIRST " " SECOND " f",
     {BASE_FILE, FIRST "=" SET, SECOND "=" SET, "f=" SET},
     GOOD(BASE " " FIRST "+ " SECOND "+ f+ ")},
    {BASE " " FIRST, {BASE_FILE, FIRST "=" CUT}, .errors = "...from byte 0 on are not imported\n"},
    {BASE, {BASE_FILE}, GOOD(NULL, ONLY_PART(BASE))},
    {"a.1.base.aof", {"a.1.base.aof="}, GOOD(NULL, ONLY_PART("a.1.base.aof"))},
    {BASE " b.1.incr.aof", {BASE_FILE, "b.1.incr.aof=" SET}, GOOD(NULL, ONLY_PART(BASE))},
    {FIRST " " SECOND, {FIRST "=" SET, SECOND "=" SET}, GOOD(NULL, ONLY_PART(FIRST))},
    {".1.incr.aof", {".1.incr.aof=" SET}, GOOD(NULL)},
    {"./" BASE " ./" FIRST, {BASE_FILE, FIRST "=", MANIFEST}, GOOD(NULL)},
    {BASE, {BASE_FILE, "a.manifest=" LINE(BASE, "b")}, GOOD(NULL)},
    {BASE " " SECOND, {BASE_FILE, SECOND "=", MANIFEST}, GOOD(NULL, ONLY_PART(BASE))},
    {"a.0.base.rdb " FIRST,
     {"a.0.base.rdb=" DUMP(""), FIRST "=" SET, MANIFEST},
     GOOD(NULL, ONLY_PART("a.0.base.rdb"))},
    {BASE " " FIRST,
     {BASE_FILE, FIRST "=", MANIFEST LINE(SECOND, "i")},
     GOOD(NULL, ONLY_PART(BASE))},
    {BASE " " FIRST, {BASE "=", FIRST "=" SET}, BAD("quorumctl: " BASE ": it is empty\n")},
    {FIRST, {FIRST "=z"}, BAD("...it is neither...")},
    {BASE " " BASE, {BASE_FILE}, BAD("quorumctl: " BASE ": it does not follow " BASE "; ...")},
    {SECOND " " FIRST, {FIRST "=", SECOND "="}, BAD("...: it does not follow " SECOND "; ...")},
    {FIRST " " SECOND,
     {FIRST "=" SET "*", SECOND "=" SET},
     BAD("quorumctl: " FIRST ": it is truncated, and it is not the last part...", .doubt = "...")},
};

UNIT_TEST(import_files, the_parts_of_an_append_only_file_must_be_complete_and_in_order)
{
    check_all(parts, COUNT_OF(parts));
}

#define INVALID(number) BAD("quorumctl: a.manifest: line " number " is not valid; ...")

static const struct row manifests[] = {
    {"d",
     {"d/a.manifest=" LINE("i", "i") LINE("b", "b"), "d/b=" DUMP(""), "d/i=" SET,
      "d/._a.manifest=", "d/temp-a.manifest="},
     GOOD("d/b d/i+ ")},
    {"a.manifest",
     {"a.manifest=# it's\n\n" LINE("h", "h") "type i file \"i j\"", "i j=" SET},
     GOOD("i j+ ")},
    {"a.manifest",
     {"a.manifest=" LINE("e", "i") LINE("e", "i") LINE("i", "i"), "e=", "i=" SET},
     GOOD("e e i+ ")},
    {"a.manifest", {"a.manifest=file i type i file\n", "i=" SET}, GOOD("i+ ")},
    {"d", {"d/f=" SET}, BAD("quorumctl: d: it has no manifest of append-only files; ...in it\n")},
    {"d",
     {"d/a.manifest=", "d/b.manifest="},
     BAD("quorumctl: d: it has 2 manifests...:\n    d/a.manifest\n    d/b.manifest\n")},
    {"a.manifest", {"a.manifest=" LINE("h", "h")}, BAD("...a.manifest: it lists no files\n")},
    {"a.manifest", {"a.manifest=" LINE("b", "b") LINE("i", "i") LINE("c", "b")}, INVALID("3")},
    {"a.manifest", {"a.manifest=" LINE("d/i", "i")}, INVALID("1")},
    {"a.manifest", {"a.manifest=" LINE("i", "x")}, INVALID("1")},
    {"a.manifest", {"a.manifest=seq 1 type i\n"}, INVALID("1")},
    {"a.manifest", {"a.manifest=file \"i type i\n"}, INVALID("1")},
    {"a.manifest", {"a.manifest=file i type i file j type i\n"}, INVALID("1")},
    {"a.manifest", {MANIFEST, FIRST "=" SET}, CTL_FAILED, .errors = "...cannot read " BASE "..."},
    {"a.manifest",
     {MANIFEST, BASE "=" DUMP("") "*", FIRST "=" SET},
     BAD("...not the last part...")},
    {"a.manifest " BASE, {MANIFEST, BASE_FILE, FIRST "="}, BAD("...it is named twice...")},
};

UNIT_TEST(import_files, a_manifest_lists_the_files_with_the_base_first)
{
    check_all(manifests, COUNT_OF(manifests));
}

UNIT_TEST(import_files, an_unreadable_manifest_or_directory_is_reported_with_the_cause)
{
    char text[IMPORT_PATH_BYTES];
    struct import_manifest manifest;
    import_lab_begin();
    CU_ASSERT_FALSE(import_manifest_read(".", &manifest, text));
    EXPECT_TEXT(text, "Is a directory");
    import_manifest_free(&manifest);
    unit_capture_begin();
    CU_ASSERT_FALSE(import_manifest_find("d", text));
    EXPECT_TEXT(unit_capture_end().errors, "quorumctl: cannot read d: No such file or directory\n");
    import_lab_end();
}
