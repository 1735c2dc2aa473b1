/* test_manual_tables.c -- the parts of the manual pages and of the completion that are made from
 * the tables of options and commands. */
#include <stdio.h>

#include "lib/unit_text.h"
#include "manual/manual.h"

static const char *written_by(void (*write)(struct buf *out))
{
    struct buf out = {0};
    write(&out);
    return unit_text_take(&out);
}

/* Whether each list is closed before the next begins or a section does, and has items only inside.
 */
static bool has_sound_lists(const char *mdoc)
{
    bool is_open = false;
    for (const char *line = mdoc; *line != '\0'; line = strchr(line, '\n') + 1) {
        bool is_inside = unit_begins(line, ".It") || unit_begins(line, ".El");
        bool is_outside = unit_begins(line, ".Ss") || unit_begins(line, ".Bl -tag -width Ds");
        if ((is_inside && !is_open) || (is_outside && is_open)) {
            return false;
        }
        is_open = unit_begins(line, ".Bl") || (is_open && !unit_begins(line, ".El"));
    }
    return !is_open;
}

UNIT_TEST(manual_tables, flags_have_sections_and_defaults)
{
    const char *page = written_by(manual_options);
    CU_ASSERT(has_sound_lists(page));
    EXPECT_TEXT(page, ".Ss ...\n.El\n.Ss ...");
    EXPECT_TEXT(page, "...\n.It Fl \\-slowlog\\-max\\-len Ar \"N\"\n... (default: 128)\n...");
    EXPECT_NO_TEXT(page, "...()...");
    EXPECT_NO_TEXT(page, "...\\-appendfsync ...");
}

UNIT_TEST(manual_tables, commands_have_their_usage_on_one_line)
{
    const char *page = written_by(manual_commands);
    EXPECT_TEXT(page, "...\n.Nm Cm restore\nSOURCE DIR \\-\\-id NAME [\\-\\-shard I/N] "
                      "[\\-\\-passwords FILE] [\\-\\-raft "
                      "...[\\-\\-redis ADDRESS] [\\-\\-until POINT [\\-\\-log DATA]] "
                      "[\\-\\-cluster ID] [\\-\\-encryption\\-key FILE]\n.Pp\n"
                      "...Exit status: 0 success...");
}

UNIT_TEST(manual_tables, completion_offers_flags_values_and_options)
{
    const char *text = written_by(manual_complete_flags);
    EXPECT_TEXT(text, "...\n--loglevel\n...");
    EXPECT_NO_TEXT(text, "...--appendfsync\n...");
    text = written_by(manual_complete_values);
    EXPECT_TEXT(text, "...--damaged-data) values='refetch stop' ;;\n...");
    EXPECT_TEXT(text, "...--data) values='a directory' ;;\n...");
    EXPECT_TEXT(text, "...--tls-cert-file) values='a file' ;;\n...");
    EXPECT_TEXT(text, "...--protected-mode) values='yes no' ;;\n...");
    EXPECT_TEXT(text, "...--slowlog-max-len) values='' ;;\n...");
    EXPECT_TEXT(written_by(manual_complete_commands), "init\nstatus\n...\nverify\n...");
    text = written_by(manual_complete_options);
    EXPECT_TEXT(text, "...    verify) options='--help --full --encryption-key= --cluster= "
                      "--until= --log=' ;;\n...");
    EXPECT_TEXT(text, "...    log) options='--help --full --from= --to= --count= --since= "
                      "--encryption-key= --cluster= --until= --key=' ;;\n...");
}

/* ---- quorum.conf(5) ---- */

static struct unit_printed printed;
static bool is_sound;

static const char *page_of(struct slice file)
{
    struct buf out = {0};
    unit_capture_begin();
    is_sound = manual_config(file, &out);
    printed = unit_capture_end();
    return unit_text_take(&out);
}

UNIT_TEST(manual_config, the_shipped_file_explains_every_option)
{
    static uint8_t bytes[1 << 20];
    FILE *file = fopen("conf/quorum.conf", "re");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    const char *page = page_of(slice_of(bytes, fread(bytes, 1, sizeof(bytes), file)));
    (void)fclose(file);
    CU_ASSERT(is_sound);
    EXPECT_TEXT(printed.errors, "");
    EXPECT_TEXT(page, ".Ss ...");
}

#define OPTIONS ".Bl -tag -width Ds\n"
#define SLOWLOG                                                                                    \
    ".It Ic slowlog\\-max\\-len Ar \"N\"\n0 to 1000000; default: 128; CONFIG SET; "                \
    "also called commandlog\\-slow\\-execution\\-max\\-len.\n"

UNIT_TEST(manual_config, blocks_become_sections_paragraphs_and_items)
{
    static const struct {
        const char *file;
        const char *page;
    } cases[] = {
        {"# For the file alone.\n\n### A b ###\n\n# Intro\n#\n# x\n", ".Ss A b\nIntro\n.Pp\nx\n"},
        {"# Kept.\n# Range: 0 to 1000000.\n# CONFIG\n# SET.\nslowlog-max-len 128\n\n## B\n",
         OPTIONS SLOWLOG ".Pp\nKept.\n.El\n.Ss B\n"},
        {"# Default: 129. CONFIG SET.\nslowlog-max-len 1\nslowlog-max-len 2\n",
         OPTIONS SLOWLOG ".Pp\nDefault: 129. \n.El\n"},
        {"# Both. CONFIG SET.\nslowlog-log-slower-than 1\n"
         "slowlog-max-len 1\n",
         OPTIONS ".It Ic slowlog\\-log\\-slower\\-than Ar \"US\"\nfrom \\-1; default: "
                 "10000; CONFIG SET; also called commandlog\\-execution\\-slower\\-than.\n" SLOWLOG
                 ".Pp\nBoth. \n.El\n"},
        {"# Idle.\nappendfsync always\n",
         ".Pp\nIdle.\n.Bd -literal -offset indent\nappendfsync always\n.Ed\n"},
        {"# slowlog-max-len 5 is an example.\n", ""},
        {"damaged-data stop\n", "...\nrefetch, stop; default: refetch..."},
        {"protected-mode yes\n", "...\nyes or no; default: ..."},
        {"requirepass x\n", "...\ndefault: \\(dq\\(dq; CONFIG SET.\n..."},
        {"proto-max-bulk-len 1\n", "...\n1mb to 512mb; default: ..."},
        {"maxmemory 1\n", "...\nfrom 0; default: 0; cluster\\-wide; ..."},
        {"hash-max-listpack-entries 1\n", "...; also called hash\\-max\\-ziplist\\-entries.\n..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT_TEXT(page_of(slice_of_string(cases[i].file)), cases[i].page);
    }
}

UNIT_TEST(manual_config, refuses_a_file_that_differs_from_the_table)
{
    static const struct {
        const char *file;
        const char *error;
    } cases[] = {
        {"", "...manual: slowlog-max-len is not explained in conf/quorum.conf\n..."},
        {"# Kept.\nslowlog-max-len 1\n", "manual: slowlog-max-len is set by CONFIG SET;..."},
        {"# SET.\nslowlog-max-len 1\n", "manual: slowlog-max-len is set by CONFIG SET;..."},
        {"# CONFIG SET.\ndata x\n", "manual: data is not set by CONFIG SET..."},
        {"# CONFIG SET.\nmaxmemory 1\n", "manual: maxmemory is cluster-wide;..."},
        {"# Cluster-wide.\ndata x\n", "manual: data is not cluster-wide..."},
        {"data x\n\ndata y\n", "manual: data is explained twice\n..."},
        {"data x\nid a\ndata y\n", "manual: data is explained twice\n..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)page_of(slice_of_string(cases[i].file));
        CU_ASSERT_FALSE(is_sound);
        EXPECT_TEXT(printed.errors, cases[i].error);
    }
}

/* ---- docs/reference ---- */

UNIT_TEST(manual_config, markdown_has_the_facts_of_the_table_and_the_explanation)
{
    static const struct {
        const char *file;
        const char *page;
    } cases[] = {
        {"## A\n\n# a_b *\n# (docs/tls.md).\n", "## A\n\na\\_b \\*\n([tls.md](../tls.md)).\n\n"},
        {"# Is:\n#   a   one\n#       more\n#   b   two\n#\n# End.\nid x\n",
         "### id\n...\nIs:\n\n- `a`: one more\n- `b`: two\n\nEnd.\n\n"},
        {"maxmemory 1\n", "...\n| size | 0 or more | `0` | cluster | yes |\n..."},
        {"http-max-body 1\n", "...\n| size | 1kb to 1gb | `96mb` | node | no |\n..."},
        {"data x\n", "...\n| string | | see below | node | no |\n\nAlso called `dir`.\n..."},
        {"tls-port 0\nhttps 0\n", "### tls-port\n...### https\n...See [tls-port](#tls-port).\n\n"},
        {"hz 1\n", "...\n| `hz` | integer | ... | `10` | yes |\n\n"},
        {"appendfsync always\n", "...\n| `appendfsync` | fixed | | `always` | no |\n\n"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = {0};
        unit_capture_begin();
        CU_ASSERT_FALSE(manual_config_markdown(slice_of_string(cases[i].file), &out));
        (void)unit_capture_end();
        EXPECT_TEXT(unit_text_take(&out), cases[i].page);
    }
}

UNIT_TEST(manual_tables, the_reference_lists_commands_by_group)
{
    const char *page = written_by(manual_reference_groups);
    EXPECT_TEXT(page,
                "...## Strings\n...\n| `GET key` | Reads a string. | @read @string @fast |\n...");
    EXPECT_TEXT(page, "...\n| `CLIENT REPLY (ON\\|OFF\\|SKIP)` |...");
    EXPECT_TEXT(page, "...\n| `XTRIM key ((MAXLEN\\|MINID) [=\\|~] threshold ...");
    EXPECT_TEXT(page, "...\n| `SETEX key seconds value` | ... |\n...");
    EXPECT_TEXT(page, "...\n| `HMSET ... Deprecated; use `HSET`...");
    page = written_by(manual_reference_own);
    EXPECT_TEXT(page, "...[`QUORUM ADD`](#quorum-add)...`CLIENT SESSION`...");
    EXPECT_NO_TEXT(page, "...`GET`...");
}
