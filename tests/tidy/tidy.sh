#!/bin/sh
# tidy.sh -- the house rules that a compiler cannot check: layers, purity, sizes, headers.
#
#     tests/tidy/tidy.sh build/sim            from the root; there lib{base,raft,...}.a are built
#
# Each rule is one test. Says what breaks it and where, and ends in "N passed, N failed".
# shellcheck disable=SC2086 # lists of files are split into words
set -u
export LC_ALL=C

build=${1:?the build directory is missing}
pure='base raft kv wire script search command replica health client archive'
sources=$(find src tests -name '*.c' -o -name '*.h' | sort)
headers=$(find src -name '*.h' | sort)
modules=$(find src -name '*.c' | sort)
[ -n "$sources" ] && [ -n "$headers" ] || {
    echo "tidy: there are no sources here"
    exit 1
}
# Tables of X-macro rows are included several times and say so in their first comment.
tables=$(grep -l 'no include guard on purpose' /dev/null $headers)
complaints=$(mktemp) || exit 1
trap 'rm -f "$complaints"' EXIT

# The directories that files of each directory under src/ may include from.
allowed() {
    case $1 in
    base) echo base ;;
    raft) echo base raft ;;
    kv) echo base kv ;;
    wire) echo base raft wire ;;
    script) echo base wire script ;;
    search) echo base search ;;
    command) echo base kv wire script search command ;;
    replica) echo base raft kv wire script search command replica ;;
    health) echo base health ;;
    client) echo base health raft kv wire script search command replica client ;;
    archive) echo base raft wire archive ;;
    storage) echo base raft storage ;;
    tls) echo base tls ;;
    net) echo base raft wire replica client tls net ;;
    server) echo base raft kv wire command replica client storage tls net server ;;
    console) echo console ;; # pages for browsers, which net puts into the program
    cli) echo base health raft kv wire search command replica archive storage tls cli ;; # for files of data, and to replay logs
    manual) echo base command server cli manual ;; # its own tables, and those of the programs it describes
    esac
}

# The subdirectories of a layer, lowest first; "." is the layer's own directory. A file may include
# from its own subdirectory and from lower ones. Those joined by "|" may not include each other.
# Nothing is printed for a layer whose subdirectories are groups without an order.
order() {
    case $1 in
    kv) echo '. pack stream block json types keyspace' ;;
    search) echo '. words query terms|vector index aggregate' ;;
    storage) echo 'file sqlite log state transfer offline' ;;
    net) echo '. resp|http|peer' ;;
    server) echo 'config .' ;;
    cli) echo '. cluster shard store replay archive data replace import doctor top init' ;;
    esac
}

# Prints "file included" for each project header that a file includes.
includes() { # files
    awk '/^#include "/ { split($0, part, "\""); print FILENAME, part[2] }' "$@"
}

# ---- The rules: each prints one line a violation, and nothing when it is kept ----

rule_layers_include_downwards() {
    for directory in src/*/; do
        layer=$(basename "$directory")
        includes $headers $modules | awk -v layer="$layer" -v allowed=" $(allowed "$layer") " '
            index($1, "src/" layer "/") == 1 {
                split($2, included, "/")
                if (!index(allowed, " " included[1] " ")) print $1 " may not include " $2
            }'
    done
}

rule_subdirectories_include_downwards() {
    for directory in src/*/; do
        layer=$(basename "$directory")
        [ -n "$(order "$layer")" ] || continue
        for below in "$directory"*/; do
            [ ! -d "$below" ] || order "$layer" | grep -qw "$(basename "$below")" ||
                echo "${below%/} has no position in its layer; add it to this file"
        done
        includes $headers $modules | awk -v layer="$layer" -v order="$(order "$layer")" '
            function directory_of(path, parts) { return split(path, parts, "/") > 2 ? parts[2] : "." }
            BEGIN {
                for (i = split(order, ranks, " "); i > 0; i--)
                    for (j = split(ranks[i], names, "|"); j > 0; j--) rank[names[j]] = i
            }
            $1 ~ "^src/" layer "/" && $2 ~ "^" layer "/" {
                from = directory_of(substr($1, 5)); to = directory_of($2)
                if (from != to && rank[from] <= rank[to]) print $1 " may not include " $2
            }'
    done
}

rule_every_directory_is_a_layer() {
    for directory in src/*/; do
        name=$(basename "$directory")
        [ -n "$(allowed "$name")" ] || echo "src/$name is in no layer; add it to this file"
    done
}

rule_only_raft_h_is_public() {
    includes $headers $modules | awk '
        $1 !~ "^src/raft/" && $2 ~ "^raft/" && $2 != "raft/raft.h" {
            print $1 " includes " $2 "; only raft/raft.h is public"
        }'
}

# The manual describes the tables of the programs, wherever they are.
rule_internal_headers_stay_in_their_room() {
    includes $headers $modules | awk '
        $2 ~ /_internal\.h$/ {
            split($1, file, "/"); split($2, header, "/")
            if (file[2] != header[1] && file[2] != "manual") print $1 " includes " $2 ", which is private there"
        }'
}

rule_libraries_stay_in_their_layers() {
    awk '/^#include </ {
        split(FILENAME, path, "/"); layer = path[2]
        if (/<event2?[\/.]/ && layer !~ /^(net|server)$/) bad = "libevent"
        else if (/<sqlite3/ && layer != "storage") bad = "SQLite"
        else if (/<liburing/ && layer != "net") bad = "liburing"
        else if (/<openssl\/(ssl|x509|pem|bio)/ && layer != "tls") bad = "TLS of OpenSSL"
        else if (/<hiredis/ && layer != "cli") bad = "hiredis"
        else if (/<curl\// && layer != "cli") bad = "libcurl"
        else if (/<expat/ && layer != "cli") bad = "expat"
        else if (/<zstd/ && layer != "cli") bad = "libzstd"
        else if (/<jansson/ && layer != "cli") bad = "jansson"
        else if (/<lua/ && layer != "script") bad = "Lua"
        else if (/<libstemmer/ && layer != "search") bad = "libstemmer"
        else if (/<xxhash/ && layer != "base") bad = "libxxhash"
        else bad = ""
        if (bad != "") print FILENAME ":" FNR ": " bad " does not belong in src/" layer
    }' $headers $modules
}

rule_pure_layers_call_only_audited_library_functions() {
    audited=tests/tidy/library_calls.txt
    # Not nm: of objects that gcc is to optimise at the link, it leaves out printf and its kin.
    for directory in $pure; do
        readelf -sW "$build/lib$directory.a" 2>/dev/null || echo "Unreadable: $build/lib$directory.a"
    done | awk -v audited="$audited" '
        FILENAME == audited { if ($1 !~ /^#/) for (i = 2; i <= NF; i++) allowed[$1 " " $i]; next }
        $1 == "Unreadable:" { print $2 " is not built, or readelf cannot read it" }
        $1 == "File:" { object = $2; gsub(/.*\/lib|\.o\)/, "", object); sub(/\.a\(/, "/", object) }
        $5 == "GLOBAL" || $5 == "WEAK" { if ($(NF - 1) == "UND") calls[object " " $NF]; else own[$NF] }
        END {
            for (call in calls) {
                split(call, part, " "); name = part[2]
                if (name in own || name ~ /^__(asan|ubsan|tsan|sanitizer|gcov|aarch64)_/) continue
                if (name ~ /^__.*_chk$/) name = substr(name, 3, length(name) - 6)
                if (!(("* " name) in allowed) && !((part[1] " " name) in allowed))
                    print part[1] ".o calls " name ", which " audited " does not allow there"
            }
        }' "$audited" - | sort
}

rule_headers_form_a_tree() {
    includes $headers | sed 's|^src/||' | tsort 2>&1 >/dev/null | sed 's/^tsort: //'
}

rule_modules_include_downwards() {
    python3 tests/tidy/rings.py 2>&1
}

rule_call_cycles_in_client_are_small() {
    python3 tests/tidy/call_cycles.py "$build" 2>&1
}

# One clang process compiles many files separately, four times as fast as one process per file.
rule_headers_compile_by_themselves() {
    compiler=cc prefix=''
    if command -v clang >/dev/null; then compiler=clang prefix='-Xclang '; fi
    echo "$headers" | grep -vxF "${tables:-none}" | sed "s/^/$prefix/" |
        xargs $compiler -std=c11 -D_GNU_SOURCE -Isrc -fsyntax-only -w -x c /dev/null 2>&1 | uniq
}

rule_header_guards_follow_the_path() {
    echo "$headers" | grep -vxF "${tables:-none}" | xargs awk '
        FNR == 1 { guards[FILENAME] = "QUORUM_" toupper(substr(FILENAME, 5)); gsub(/[\/.]/, "_", guards[FILENAME]) }
        $0 == "#ifndef " guards[FILENAME] || $0 == "#define " guards[FILENAME] { found[FILENAME]++ }
        END { for (file in guards) if (found[file] != 2) print file ": the guard is " guards[file] }'
}

rule_own_header_comes_first() {
    # An internal header of the same name includes the public one.
    awk 'FNR == 1 { seen = 0 }
        FILENAME ~ /\.h$/ { exists[substr(FILENAME, 5)]; nextfile }
        /^#include ["<]/ && !seen++ {
            own = substr(FILENAME, 5, length(FILENAME) - 6); split($0, part, /["<>]/)
            if ((own ".h") in exists && part[2] != own ".h" && part[2] != own "_internal.h")
                print FILENAME ": includes " part[2] " before " own ".h"
        }' $headers $modules
}

rule_files_begin_by_saying_what_they_are() {
    awk '{
        name = FILENAME; sub(/.*\//, "", name); start = "/* " name " -- "
        if (index($0, start) != 1 || $0 == start)
            print FILENAME ": the first line is not \047" start "what it is\047"
        nextfile
    }' $sources
}

rule_functions_are_short() {
    awk '/^\{/ { start = FNR }
        /^\}/ {
            if (start && FNR - start - 1 > 70)
                print FILENAME ":" start ": a function of " FNR - start - 1 " lines; 70 at most"
            start = 0
        }' $sources
}

rule_functions_take_few_parameters() {
    # A signature is what stands between the last blank line, "}" or ";" and a "{" in column 1.
    awk '
        FNR == 1 || /^$/ || /^}/ || /;$/ || /\*\/$/ || /^#/ { signature = ""; next }
        /^\{/ {
            sub(/^[^(]*\(/, "", signature); sub(/\)[^)]*$/, "", signature)
            while (sub(/\([^()]*\)/, "", signature)) { }
            if (gsub(/,/, "", signature) + 1 > 5)
                print FILENAME ":" FNR ": a function of more than 5 parameters"
            signature = ""; next
        }
        { signature = signature " " $0 }' $modules
}

rule_files_are_short() {
    wc -l $sources | awk '$2 != "total" && $1 > 600 { print $2 ": " $1 " lines; 600 at most" }'
}

rule_lines_fit_100_columns() {
    # Bytes of UTF-8 beyond the first of a character take no column.
    awk '{ line = $0; gsub(/[\200-\277]/, "", line) }
        length(line) > 100 { print FILENAME ":" FNR ": over 100 columns" }' $sources
}

rule_nothing_is_left_for_later() {
    find src tests deps conf Makefile -type f ! -path 'tests/tidy/*' -exec \
        grep -nwE 'TODO|FIXME|XXX' {} + | cut -c 1-120
}

rule_asserts_stay_on() {
    grep -nE '^#include <assert.h>|[^_a-zA-Z]assert\(' $sources | grep -v static_assert |
        sed 's/$/  (base\/assert.h has ASSERT)/'
}

rule_the_readme_names_files_that_exist() {
    [ -f README.md ] || return 0
    grep -oE '(src|(redis-)?tests|conf|deps)/[a-zA-Z0-9_./-]*[a-zA-Z0-9_]' README.md | sort -u |
        while read -r path; do
            [ -e "$path" ] || echo "README.md names $path, which does not exist"
        done
}

# src/README.md names the layers and their subdirectories, and tests/README.md the kinds of tests.
rule_the_readmes_name_every_folder() {
    for folder in src/*/ src/*/*/ tests/*/; do
        name=$(basename "$folder")
        readme=${folder%%/*}/README.md
        layer=$(basename "$(dirname "$folder")")
        case $folder in
        */__pycache__/) continue ;;
        src/*/*/) row="^| \`$layer\` |.*\`$name\`" ;;
        *) row="^|[^|]*\`$name\`" ;;
        esac
        grep -qs "$row" "$readme" || echo "$readme does not name $folder"
    done
}

# A launcher gives its node a Raft port. A port finder binds port 0, or looks for a closed port.
rule_python_starts_nodes_with_the_harness() {
    find tests redis-tests -name '*.py' ! -path tests/lib/cluster.py -exec grep -nE -e \
        '--port=\{|\.bind\(\(.*, 0\)\)|connect_ex\(.*!= 0|def [a-z_]*free_port' {} + |
        sed 's/$/  (tests\/lib\/cluster.py has Cluster and free_port)/'
}

rule_fault_codes_have_a_row_and_a_test() {
    python3 tests/tidy/faults.py 2>&1
}

# Lower the limit when the number falls. A new command gets a trait (command_traits.h) instead.
rule_few_lines_test_for_particular_commands() {
    ids=$(sed -n 's/^\(SUB\)\{0,1\}COMMAND(\([A-Z_0-9]*\),.*/\2/p' src/command/table/*.h | paste -sd '|')
    count=$(grep -rhE "((==|!=|case) |^ *)COMMAND_($ids)\b" src/client src/replica | wc -l)
    [ "$count" -le 111 ] || echo "client and replica do so on $count lines; 111 is the limit"
}

# ---- Running them ----

passed=0
failed=0
for rule in $(sed -n 's/^\(rule_[a-z0-9_]*\)() {$/\1/p' "$0"); do
    $rule >"$complaints"
    if [ -s "$complaints" ]; then
        failed=$((failed + 1))
        echo "tidy: $(echo "${rule#rule_}" | tr _ ' '): broken by"
        sed 's/^/    /' "$complaints"
    else
        passed=$((passed + 1))
    fi
done

# Not an error: a file that is getting long is split before it must be.
wc -l $sources | awk '$2 != "total" && $1 > 500 && $1 <= 600 {
    print "tidy: note: " $2 " has " $1 " lines; 600 is the limit" }'
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
