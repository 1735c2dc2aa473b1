#!/usr/bin/env bash
# run_all.sh -- every test, stage by stage: what 'make test' and CI run.
#
# A stage is a command that ends in a line "N passed, N failed" or "N passed, N failed, N skipped".
# Its output goes to build/test-logs/, and to the terminal when it fails. Ends in a table of all
# stages and in one such line for all; exits 0 only if nothing failed and every stage has counted.
#
#     tests/run_all.sh [STAGE]...        all stages, or those whose names begin with one of these
#     tests/run_all.sh --check           the quick stages of 'make check' instead
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

root=${BUILD_ROOT:-build}
logs=$root/test-logs
make=(make --no-print-directory "-j$(nproc)")
pytest=(pytest-3 "--build=$root/release")
selected=("$@")
# A stage that hangs fails after this time, and the others still run.
stage_seconds=900

passed=0
failed=0
skipped=0
table=''

is_selected() {
    [ ${#selected[@]} -eq 0 ] && return 0
    local prefix
    for prefix in "${selected[@]}"; do
        [[ $1 == "$prefix"* ]] && return 0
    done
    return 1
}

add_row() { # name, passed, failed, skipped, seconds, remark
    passed=$((passed + $2))
    failed=$((failed + $3))
    skipped=$((skipped + $4))
    table+=$(printf '%-28s %8d %8d %8d %6d s  %s' "$@")$'\n'
}

log_of() { # name
    printf '%s/%s.log' "$logs" "$(tr -cs "a-z0-9\n" - <<<"$1" | sed "s/-$//")"
}

# Runs a stage and leaves its counts in a file beside its log. Its own last count line is believed;
# without one, with nothing but zeros in it, or with an exit status that says otherwise, the stage
# itself is one failure.
run_stage() { # name, command...
    local log started=$SECONDS status=0 line remark=''
    log=$(log_of "$1")
    shift
    timeout --foreground --kill-after=10 "$stage_seconds" "$@" >"$log" 2>&1 </dev/null || status=$?
    line=$(grep -E '^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$' "$log" | tail -n 1)
    local counts=(0 0 0)
    read -ra counts <<<"$(tr -c '0-9\n' ' ' <<<"$line") 0"
    if [ $((SECONDS - started)) -ge "$stage_seconds" ] && [ "$status" -ne 0 ]; then
        counts=(0 1 0)
        remark="stopped after $stage_seconds s"
    elif [ -z "$line" ]; then
        counts=(0 1 0)
        remark="no counts, exit status $status"
    elif [ "$status" -ne 0 ] && [ "${counts[1]}" -eq 0 ]; then
        counts[1]=1
        remark="exit status $status"
    elif [ $((counts[0] + counts[1] + counts[2])) -eq 0 ]; then
        counts[1]=1
        remark='nothing was tested'
    fi
    printf '%s\n' "${counts[0]} ${counts[1]} ${counts[2]} $((SECONDS - started)) $remark" >"$log.counts"
}

count_stage() { # name
    local log good bad skips seconds remark
    log=$(log_of "$1")
    read -r good bad skips seconds remark <"$log.counts"
    rm "$log.counts"
    if [ "$bad" -ne 0 ]; then
        tail -n 100 "$log"
        remark="$remark  $log"
    elif [ "$skips" -ne 0 ]; then
        remark=$(grep -i 'skip' "$log" | grep -v ' passed, ' | tail -n 1)
    fi
    add_row "$1" "$good" "$bad" "$skips" "$seconds" "$remark"
}

stage() { # name, command...
    is_selected "$1" || return 0
    printf '== %s\n' "$1"
    run_stage "$@"
    count_stage "$1"
}

# Stages that keep one processor busy at most, as many at a time as there are; 'together' counts them.
started=()
started_jobs=()
lanes=$(nproc)
beside() { # name, command...
    is_selected "$1" || return 0
    while [ "$(jobs -rp | wc -l)" -ge "$lanes" ]; do
        wait -n
    done
    printf '== %s\n' "$1"
    started+=("$1")
    run_stage "$@" &
    started_jobs+=($!)
}

# The same of something to make. What it runs is built before it starts, as two makes must not build
# the same.
make_beside() { # name, mode, what to build, what to make of it...
    local build=("${make[@]}" "MODE=$2" "BUILD=$root/$2")
    is_selected "$1" || return 0
    "${build[@]}" "$3" >>"$logs/build.log" 2>&1 # if that fails, so does the stage
    beside "$1" "${build[@]}" "${@:4}"
}

together() {
    local name
    # By process ID, because a bare 'wait' would also wait for lint. Some have been waited for.
    [ ${#started_jobs[@]} -eq 0 ] || wait "${started_jobs[@]}" 2>/dev/null
    started_jobs=()
    for name in "${started[@]}"; do
        count_stage "$name"
    done
    started=()
}

# All unit tests, a stage for each directory; with the sanitizers, which notice all that a build
# without them does.
unit_stages() {
    local directory name
    for directory in tests/unit/*/; do
        name=$(basename "$directory")
        make_beside "unit $name (asan)" asan "$root/asan/unit-$name" "unit-$name"
    done
}

# The unit test suites that start threads, under ThreadSanitizer.
threaded_stages() {
    local list name suites
    list=$(tests/threaded.py) || { stage "unit list (tsan)" tests/threaded.py; return; }
    while read -r -u 3 name suites; do
        make_beside "unit $name (tsan)" tsan "$root/tsan/unit-$name" "unit-$name" "TESTS=$suites"
    done 3<<<"$list"
}

# The stages of 'make check'. They need only the packages of the build, and CUnit.
check_stages() {
    local release=$root/release name
    local units=(net storage replica) # the slowest start first
    for name in tests/unit/*; do
        [[ " ${units[*]} " == *" ${name##*/} "* ]] || units+=("${name##*/}")
    done
    "${make[@]}" "BUILD=$release" "${units[@]/#/$release/unit-}" integration-programs \
        "$release/sim-storage" || exit 1
    "${make[@]}" MODE=sim "BUILD=$root/sim" "$root/sim/simulator" || exit 1
    lanes=$((lanes + 2)) # several stages mostly wait
    beside integration "$release/integration" "$release/quorum" 'every node answers' \
        'http: the documented' 'MULTI, EXEC' 'O1 C7' 'O6 backup and restore' 'M9 --join'
    if command -v python3 >/dev/null; then
        beside tidy tests/tidy/tidy.sh "$release"
    else
        add_row tidy 0 0 1 0 'skipped: needs python3'
    fi
    beside sim env SEED=1 SEEDS=300 "$root/sim/simulator"
    for name in "${units[@]}"; do
        beside "unit $name" "$release/unit-$name"
    done
    make_beside "docs of commands and options" release "$release/make-manual" test-reference
    beside "sim storage" "$release/sim-storage" --seed 1 --seeds 20 --exhaustive 0
    together
}

# Prints the table and the total. Succeeds if tests ran and none failed.
summarize() {
    printf '\n%-28s %8s %8s %8s %8s\n%s\n' stage passed failed skipped time "$table"
    if [ "$skipped" -gt 0 ]; then
        echo "$passed passed, $failed failed, $skipped skipped"
    else
        echo "$passed passed, $failed failed"
    fi
    [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}

mkdir -p "$logs"
# Asked once: a commit that is made meanwhile must not have stages link everything anew.
COMMIT=$(src/base/version.sh) && export COMMIT

if [ "${1:-}" = --check ]; then
    selected=("${@:2}")
    check_stages
    summarize
    exit
fi

stage format tests/tidy/format.sh
# Lint's packages are installed while tidy builds, and before any other stage installs its own: two
# installations cannot run at once.
if is_selected lint; then
    "${make[@]}" deps
    deps/install.sh lint && deps/install.sh lint-c &
fi
stage tidy "${make[@]}" "BUILD=$root/release" tidy
stage "tidy sees subdirectories" tests/tidy/subdirectories.py
wait
# Lint uses the CPU time that other stages leave, and is counted at the end.
if is_selected lint; then
    idle=(chrt --idle 0)
    "${idle[@]}" true 2>/dev/null || idle=(nice -n 19)
    exec {lint_done}< <(stage_seconds=3600 run_stage lint "${idle[@]}" tests/tidy/lint.py)
fi
stage version tests/version/run.sh
threaded_stages
unit_stages
make_beside "fuzz corpora" asan fuzz-targets fuzz-replay
make_beside "sim storage" release "$root/release/sim-storage" \
    sim-storage SEEDS=250 EXHAUSTIVE=71 SIM_FLAGS=--floors
together
stage sim "${make[@]}" "BUILD=$root/release" sim SEED=1 SEEDS=1000 "JOBS=$(nproc)"
stage "sim (shards)" "${make[@]}" "BUILD=$root/release" sim-shards SEED=1 SEEDS=160 "JOBS=$(nproc)"
stage "sim (leases)" "${make[@]}" "BUILD=$root/release" sim CLOCKS=wild SEED=1 SEEDS=100
stage "sim (asan)" "${make[@]}" MODE=asan "BUILD=$root/asan" sim SEED=1 SEEDS=300 "JOBS=$(nproc)"
stage "sim (shards, asan)" "${make[@]}" MODE=asan "BUILD=$root/asan" sim-shards SEED=1 SEEDS=16 \
    "JOBS=$(nproc)"
# All of them take an hour ('make mutants'); what is built by now notices a few.
stage "mutants (sample)" tests/mutants/run.py --sample 2 --mode asan
for part in 1/2 2/2; do # they wait most of the time
    make_beside "integration $part" release integration-programs test-integration "PART=$part"
done
lanes=$((lanes + 1)) # compose and kubernetes wait for one image, and then for containers
# The image would otherwise repeat the optimized build, which takes minutes.
export IMAGE_MAKEFLAGS='FLAGS_release=-O0 FLAGS_whole= LINK_FLAGS='
make_beside compose release "$root/release/quorum" test-compose
make_beside upgrade release upgrade-programs test-upgrade
make_beside metrics release metrics-programs test-metrics
make_beside kubernetes release "$root/release/quorum" test-kubernetes
make_beside chaos release "$root/release/chaos" chaos RUNS=2 SECONDS=15
make_beside redis release "$root/release/quorum" test-redis
make_beside console release "$root/release/quorum" test-console
make_beside "console of shards" release "$root/release/quorum" test-console-shards
make_beside "backup of shards" release "$root/release/wall_clock_preload.so" test-backup-shards
make_beside proxies release "$root/release/quorum" test-proxies
make_beside contract release "$root/release/quorum" test-contract
make_beside quarantine release quarantine-programs test-quarantine
make_beside programs release "$root/release/quorum" test-programs
make_beside finding release "$root/release/quorum" test-finding
make_beside manual release "$root/release/make-manual" test-manual
make_beside "docs of commands and options" release "$root/release/make-manual" test-reference
make_beside quorumctl release "$root/release/quorumctl" test-quorumctl
together
stage "integration alone" "${make[@]}" "BUILD=$root/release" test-integration PART=alone
stage "sharded upgrade" tests/shards/upgrade_sharded.py "$root/release"
stage "redis suite (sample)" redis-tests/suite/quick.sh "$root/release" "$root/redis-suite"
beside "export and import" tests/export/run.sh "$root/release"
beside "docs examples" tests/docs/examples.py "$root/release"
beside "docs runner" "${pytest[@]}" tests/docs/test_examples.py
beside "docs links" tests/docs/links.py
beside "docs of INFO and metrics" tests/docs/reference.py "$root/release"
beside reload tests/reload/run.sh "$root/release"
beside careless "${pytest[@]}" tests/careless
beside files "${pytest[@]}" tests/files
beside "import of files" "${pytest[@]}" tests/import
beside "memory estimates" "${pytest[@]}" tests/estimates
beside "quorumctl rebalance" "${pytest[@]}" tests/shards/test_control.py
beside openapi "${pytest[@]}" tests/openapi
beside "cluster clients" redis-tests/shards/clients.py "$root/release"
beside users "${pytest[@]}" tests/users
beside "live import" "${pytest[@]}" tests/import_live
beside "copied disks" "${pytest[@]}" tests/shards/test_copies.py
beside clients "${pytest[@]}" tests/clients
beside "import into shards" "${pytest[@]}" tests/shards/test_shard_import.py
beside "tls clients" tests/tls/run.sh "$root/release"
beside "tls hardened" tests/tls/hardened.sh "$root/release"
beside "tls beside plain" tests/tls/beside.sh "$root/release"
beside "check-config" tests/tls/check_config.sh "$root/release"
beside "tls links" tests/tls/links.sh "$root/release"
beside "cluster secret" tests/tls/secret.sh "$root/release"
together
stage install tests/package/install.sh "$root/release"
stage demo "${make[@]}" "BUILD=$root/release" demo
if is_selected lint; then
    read -r -u "$lint_done" # until the end of the pipe
    count_stage lint
fi

summarize
