# quorumctl.bash -- completes the commands of quorumctl, their options, and files.
# shellcheck shell=bash

_quorumctl() {
    local current=${COMP_WORDS[COMP_CWORD]} options=''
    COMPREPLY=()
    if [ "$COMP_CWORD" -eq 1 ]; then
        mapfile -t COMPREPLY < <(compgen -W '--help --version help
@complete-commands@
        ' -- "$current")
        return
    fi
    case ${COMP_WORDS[1]} in
@complete-options@
    esac
    if [[ $current == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$options" -- "$current")
        [[ ${COMPREPLY[*]} == *= ]] && compopt -o nospace
        return
    fi
    if [ "$COMP_CWORD" -eq 2 ] && [ "${COMP_WORDS[1]}" = shard ]; then
        mapfile -t COMPREPLY < <(compgen -W 'admit drain move remove' -- "$current")
        return
    fi
    compopt -o filenames && mapfile -t COMPREPLY < <(compgen -f -- "$current")
}
complete -F _quorumctl quorumctl
