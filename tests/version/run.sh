#!/usr/bin/env bash
# run.sh -- every build knows its commit, however the sources came to where it is made, and a new
# commit costs one small compilation.
#
#     tests/version/run.sh
#
# Works on a repository that it makes from these sources, so that it may commit and change them.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
unset COMMIT MAKEFLAGS

directory=$(mktemp -d) || exit 1
trap 'rm -rf "$directory"' EXIT
trap 'exit 130' INT TERM
clone=$directory/clone
mkdir -p "$clone/build" "$directory/bin"
cp -r .gitattributes .gitignore Makefile deps src "$clone" && touch "$clone/build/deps.stamp"
# These sources may be an archive themselves.
sed -i "s/^archived=.*/archived='\$Format:%h %ct\$'/" "$clone/src/base/version.sh"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_SYSTEM=/dev/null
git_there() { git -C "$clone" -c user.name=test -c user.email=test@localhost -c gc.auto=0 "$@"; }
commit_all() { # seconds since 1970
    git_there add -A && GIT_COMMITTER_DATE="@$1 +0000" git_there commit -q --allow-empty -m "at $1"
}
git_there init -q -b main && commit_all 1700000000 || exit 1
commit=$(git_there rev-parse --short HEAD)
version=$(sed -n 's/^#define QUORUM_VERSION "\(.*\)"/\1/p' src/base/version.h)
says() { "$clone/src/base/version.sh" "$@"; }

echo '== the commit'
check 'a clone tells it' prints "$commit" says
git_there worktree add -q "$directory/worktree" HEAD
check 'a worktree, too' prints "$commit" "$directory/worktree/src/base/version.sh"
git_there archive --prefix=archive/ HEAD | tar -x -C "$directory"
check 'and an archive' prints "$commit" "$directory/archive/src/base/version.sh"
mkdir "$clone/inside" && cp -r "$clone/src" "$clone/inside"
check 'not the one of a repository around sources that have none' \
    prints unknown "$clone/inside/src/base/version.sh"
rm -r "$clone/inside"

# Everything that version.sh needs, but git.
for program in sh dirname awk sed date tr; do ln -s "$(command -v $program)" "$directory/bin"; done
check 'without git installed .git tells it' prints "$commit" env "PATH=$directory/bin" \
    "$clone/src/base/version.sh"
git_there pack-refs --all
check 'packed references as well' prints "$commit" env "PATH=$directory/bin" \
    "$clone/src/base/version.sh"
check 'who builds may say it' prints abc1234 env COMMIT=abc1234 "$clone/src/base/version.sh"
refuses_quotes() {
    local output
    ! output=$(COMMIT='a"b' says 2>&1) && [[ $output == *"COMMIT is 'a\"b'"* ]]
}
check 'but no nonsense' refuses_quotes

echo '== changed sources'
echo hello >"$clone/notes"
check 'what is not compiled does not count' prints "$commit" says
touch "$clone/src/base/new.c"
check 'a new source does' prints "$commit-dirty" says
rm "$clone/src/base/new.c" "$clone/notes"
echo >>"$clone/src/base/version.h"
check 'so does a changed one' prints "$commit-dirty" says
check "in another user's clone as well" prints "$commit-dirty" \
    env GIT_TEST_ASSUME_DIFFERENT_OWNER=1 "$clone/src/base/version.sh"
git_there checkout -q src

echo '== the version of a package'
check 'has the date of the commit' prints "$version+git20231114221320.$commit" \
    make --no-print-directory -C "$clone" print-version
check 'in an archive as well' prints "$version+git20231114221320.$commit" \
    "$directory/archive/src/base/version.sh" package
older=$(says package)
commit_all 1700000001
check 'and grows' dpkg --compare-versions "$(says package)" gt "$older"

echo '== building'
build() { make --no-print-directory -C "$clone" LTO=0 build/release/libbase.a; }
compiles() { # expected files, in one line
    touch "$clone/build/before"
    build && prints "$1" find "$clone/build/release" -name '*.o' -newer "$clone/build/before" -printf %P
}
# Not a pipeline: grep stops at its first match, and pipefail would count the writer's SIGPIPE.
knows() { grep -qx "$1" < <(strings "$clone/build/release/libbase.a"); }
check 'the sources build' build
check 'and know their commit' knows "$(git_there rev-parse --short HEAD)"
check 'nothing is compiled again for the same one' compiles ''
commit_all 1700000002
check 'and one file for the next' compiles src/base/version.o
check 'which it then has' knows "$(git_there rev-parse --short HEAD)"
checks_end
