# groups.awk -- joins C files into groups, which compile in half the time.
#
#     awk -f src/groups.awk -v build=DIR FILE.c... >DIR/groups.mk
#
# A group is a file DIR/FOLDER/FIRST.group.c that includes several sources of one folder. It is
# rewritten only if it changes. The output defines the make function 'objects' for these groups.
#
# Two sources or headers are rivals if they declare the same name at file scope. Rivals never meet
# in a group, so private names need not be unique. The sources must be formatted: the braces of a
# function are in column 1.

function declare(file, name,    others, i) {
    if ((file, name) in declared) return
    declared[file, name]
    for (i = split(owners[name], others); i > 0; i--) {
        rivals[file] = rivals[file] " " others[i]
        rivals[others[i]] = rivals[others[i]] " " file
    }
    owners[name] = owners[name] " " file
}

# Finds the names in code that has no comments, strings, directives or function bodies.
function parse(file, code,    word, count, i, braces, parens, in_enum, in_value, is_private) {
    gsub(/[^A-Za-z0-9_ ]/, " & ", code)
    count = split(code, word)
    for (i = 1; i <= count; i++) {
        if (word[i] == "{") { braces++; in_enum = word[i - 1] == "enum" || word[i - 2] == "enum" }
        else if (word[i] == "}") { braces--; in_enum = 0 }
        else if (word[i] == "(" || word[i] == "[") parens++
        else if (word[i] == ")" || word[i] == "]") parens--
        else if (word[i] ~ /^[=,;]$/ && !braces && !parens) {
            in_value = word[i] == "="
            if (word[i] == ";") is_private = 0
        }
        else if (word[i] !~ /^[A-Za-z]/ || word[i] ~ /^(alignas|static_assert)$/ || in_value) continue
        else if (word[i] == "static" || word[i] == "typedef") is_private = 1
        else if (word[i - 1] ~ /^(struct|union|enum)$/) { if (word[i + 1] == "{") declare(file, "tag " word[i]) }
        else if (in_enum) { if (!parens && word[i - 1] ~ /^[{,]$/) declare(file, word[i]) }
        else if (braces || !(is_private || file ~ /h$/)) continue
        else if (parens) { if (parens == 1 && word[i - 3] word[i - 2] word[i - 1] ~ /\(\*(const)?$/ && word[i] != "const") declare(file, word[i]) }
        else if (word[i + 1] == "(") { if (word[i + 2] != "*" && word[i] ~ /[a-z]/) declare(file, word[i]) }
        else if (word[i + 1] ~ /^([=,;[]|__attribute__)$/) declare(file, word[i])
    }
}

function scan(file,    line, part, code, in_function, in_macro, in_comment, paths, i) {
    if (file in includes) return
    includes[file] = ""
    while ((getline line < file) > 0) {
        if (in_macro || line ~ /^#/) {
            in_macro = line ~ /\\$/
            split(line, part, /[ ("]+/)
            if (line ~ /^#include "/) includes[file] = includes[file] " src/" part[2] " tests/" part[2]
            else if (line ~ /^#include </) {
                includes[file] = includes[file] " " part[2]
                # An earlier macro may configure the header, and libgen.h replaces basename.
                if (macros[file] != "" || part[2] == "<libgen.h>") is_alone[file] = 1
            } else if (line ~ /^#undef _[A-Z]/) is_alone[file] = 1 # It configures the system headers.
            else if (part[1] == "#define") {
                declare(file, part[2])
                macros[file] = macros[file] "#undef " part[2] "\n"
            }
        } else if (in_function) in_function = line !~ /^[}]/
        else if (line == "{") { in_function = 1; code = code " ;" }
        else if (!in_comment || sub(/.*\*\//, "", line)) {
            gsub(/"([^"\\]|\\.)*"|'([^'\\]|\\.)'|\/\*([^*]|\*+[^*\/])*\*+\//, " ", line)
            in_comment = sub(/\/\*.*/, "", line)
            code = code " " line
        }
    }
    close(file)
    parse(file, code)
    for (i = split(includes[file], paths); i > 0; i--) scan(paths[i])
}

# Adds a file and all that it includes to the set 'seen'.
function reach(file,    paths, i) {
    seen[file]
    for (i = split(includes[file], paths); i > 0; i--) if (!(paths[i] in seen)) reach(paths[i])
}

function admits(group,    file) {
    for (file in seen) if ((group, file) in barred) return 0
    return size[group] < FILES_MAX
}

function place(source,    folder, number, group, file, others, i) {
    split("", seen)
    reach(source)
    folder = source
    sub(/[^\/]*$/, "", folder)
    while (!admits(group = folder (number + 0))) number++
    for (file in seen)
        for (i = split(rivals[file], others); i > 0; i--) if (!(others[i] in seen)) barred[group, others[i]]
    size[group]++
    members[group] = members[group] " " source
}

function write(group,    source, name, path, text, old, line, i) {
    split(members[group], source)
    name = source[1]
    sub(/c$/, "group.c", name)
    for (i = 1; i <= size[group]; i++) {
        print "GROUP_" source[i] " := " name
        text = text "#include \"" substr(source[i], index(source[i], "/") + 1) "\"\n" macros[source[i]]
    }
    path = build "/" name
    while ((getline line < path) > 0) old = old line "\n"
    close(path)
    if (text == old) return
    system("path=" path "; mkdir -p ${path%/*}")
    printf "%s", text > path
    close(path)
}

BEGIN {
    FILES_MAX = 16 # An edit recompiles a whole group.
    # System headers are not read. These are their names that are also common words.
    parse("<unistd.h>", "static access, alarm, close, link, pause, pipe, read, sleep, sync, truncate, write;")
    parse("<stdio.h>", "static remove, rename, rewind;")
    parse("<math.h>", "static floor, log, remainder, round;")
    for (n = 1; n < ARGC; n++) scan(ARGV[n])
    for (n = 1; n < ARGC; n++) if (!is_alone[ARGV[n]]) place(ARGV[n])
    print "vpath %.group.c " build
    print "override objects = $(sort $(patsubst %.c," build "/%.o,$(foreach file,$(1),$(or $(GROUP_$(file)),$(file)))))"
    for (n in members) if (size[n] > 1) write(n)
}
