# scratch.sh -- goes to a temporary directory, in an environment without Quorum's variables. On exit
# it kills the processes in the array pids and removes the directory. To be sourced.
# shellcheck shell=bash
for variable in $(compgen -e | grep -E '^(QUORUM_|REDISCLI_AUTH$)'); do unset "$variable"; done
directory=$(mktemp -d) || exit 1
pids=()
stop() {
    {
        kill -KILL "${pids[@]}"
        wait
    } 2>/dev/null
    rm -rf "$directory"
}
trap stop EXIT
trap 'exit 130' INT TERM
cd "$directory" || exit 1
