# tests.mk -- everything about tests, searches, benchmarks and checks; the root Makefile includes it.

.PHONY: check test test-ci syntax test-long test-list tested-programs threaded-units unit \
        integration-programs test-integration test-redis test-redis-suite test-programs side-by-side test-console test-compose \
        test-cgroup test-upgrade contract-list test-arm64 sim sim-storage mutants chaos fuzz fuzz-targets \
        fuzz-replay coverage bench bench-all bench-quick bench-growth bench-snapshots tidy check-format \
        bench-release mutants-sample lint format

# Files that several programs link are not grouped.
GROUPED += $(shell find $(wildcard tests/unit tests/integration) -name 'test_*.c' | LC_ALL=C sort) \
           $(sort $(wildcard tests/sim/sim_*.c))
APART   += %/sim_client.c %/sim_liveness.c %/sim_route.c %/sim_store.c %/test_listed.c %/shard_owners.c
# tidy.sh reads the simulator's objects, and needs a separate object for each of these files.
ifeq ($(MODE),sim)
APART   += src/client/% $(shell sed -n 's|^[a-z]*\(/[a-z_]*\) .*|%\1.c|p' tests/tidy/library_calls.txt)
endif
# Unless MODE names another build, 'make sim' and 'make unit-DIR' use the one with all assertions and no LTO.
SIM_MODE  := $(if $(filter release,$(MODE)),sim,$(MODE))
SIM_BUILD := $(dir $(BUILD))$(SIM_MODE)
MAKE_SIM   = mkdir -p $(SIM_BUILD) && flock $(SIM_BUILD)/make.lock \
             $(MAKE) --no-print-directory MODE=$(SIM_MODE) BUILD=$(SIM_BUILD)

# ---- The tiers: tests/runner lists and runs their tests ----

# A commit that is made during the run must not have the tests link everything again.
RUNNER  = COMMIT=$$(src/base/version.sh) pytest-3 tests -q --build=$(BUILD)
WORKERS = $(if $(T),0,auto)
# $(call run_tier,TIER). T reaches the shell as a variable, because names have quotes and spaces.
run_tier = $(RUNNER) --tier=$(1) --only="$$T" -n $(WORKERS)
export T
test test-ci test-long mutants mutants-sample: export WERROR ?= 1
# A whole run builds these first, on all cores. The runner builds the rest while the tests wait.
prebuild = $(if $(T),,MAKEFLAGS= $(MAKE) -s -j$$(nproc) MODE=$(MODE) $(1) && )

check: test
test:                                    ## run the tests that need no large packages; T=name runs one test of any kind
	@deps/install.sh build test
	@$(call prebuild,tested-programs) $(call run_tier,test) $(if $(T),,--prebuilt)
test-ci:                                 ## run CI's further tests, with a browser, client libraries and sanitizers
test-long:                               ## run all other tests, for hours, or continue them; T=name runs a part
# No test runs the benchmarks, so these tiers at least link those that need no further packages.
test-ci test-long:
	$(if $(word 2,$(CURDIR)),$(warning Tests that use LD_PRELOAD fail in a directory whose path has a space))
	@deps/install.sh build ci
	@for scope in $(if $(T),,format lint lint-c suite); do deps/install.sh $$scope || true; done
	@$(call prebuild,tested-programs last-release $(BUILD)/bench $(BUILD)/bench-text) \
	    $(call run_tier,$(@:test-%=%)) $(if $(T),,--prebuilt)
test-list:                               ## print the names of all tests
	@deps/install.sh build test
	@for tier in test ci long; do echo "== $$tier"; $(RUNNER) --tier=$$tier --collect-only || exit; done
# tests/runner/programs.py and tests/lib/released.sh read this line.
LAST_RELEASE := 680aa60e
last-release:
	@tests/lib/released.sh $(LAST_RELEASE) >/dev/null || [ $$? -eq 3 ]

# Names of earlier versions for parts of the tiers.
PART_archive           := archive/
PART_backup-shards     := shards/test_backup.py|shards/test_survivors.py
PART_careless          := careless/
PART_contract          := contract
PART_finding           := finding
PART_hardened          := tls/hardened
PART_helm              := containers/helm
PART_import-live       := import_live/test_import_live.py
PART_import-shards     := shards/test_shard_import.py
PART_kubernetes        := containers/kubernetes
PART_links             := upgrade/tls-
PART_manual            := tools/test_manual.py
PART_metrics           := upgrade/metrics
PART_moving            := export/
PART_package           := package
PART_proxies           := proxies
PART_quarantine        := quarantine/test_
PART_quorumctl         := tools/test_quorumctl.py
PART_reference         := docs/commands-and-options
PART_shard-definitions := clients/test_shared_definitions.py
PART_shard-events      := clients/test_events.py
PART_shards-control    := shards/test_control.py
PART_store             := store/test_
PART_whole-cluster     := clients/test_whole_cluster.py
PARTS := $(patsubst PART_%,test-%,$(filter PART_%,$(.VARIABLES)))
.PHONY: $(PARTS) last-release
$(PARTS): test-%:
	@$(MAKE) --no-print-directory test T='$(PART_$*)'

# SHARDS=3 runs these targets on three shards, and so does TARGET-shards.
SHARDABLE := sim chaos side-by-side test-redis test-redis-suite test-programs test-upgrade test-console \
             test-compose test-go-redis
.PHONY: $(SHARDABLE:%=%-shards)
$(SHARDABLE:%=%-shards):
	@$(MAKE) --no-print-directory $(@:%-shards=%) SHARDS=3
# $(call by_shards,TEXT FOR THREE SHARDS,TEXT FOR ONE), for recipes.
by_shards = $(if $(filter-out 1 3,$(SHARDS)),$(error SHARDS must be 1 or 3),$(if $(filter 3,$(SHARDS)),$(1),$(2)))

# ---- Unit tests: one binary a directory, linked against the layers below it and nothing else ----

UNIT_DIRS     := $(notdir $(wildcard tests/unit/*))
LAYERS_linear := base
# What the tests of a directory need besides: a cluster of nodes in one thread, with clients.
WITH_replica  := $(wildcard tests/sim/lab*.c) tests/sim/sim_client.c tests/sim/sim_route.c
WITH_client   := $(WITH_replica) $(addprefix tests/unit/replica/,shard_lab.c snapshot_lab.c three_nodes.c)
WITH_cli      := $(addprefix tests/unit/storage/,fixture.c call_faults.c state/state_fixture.c) \
                 tests/unit/replica/replay/made_log.c
WITH_command  := tests/unit/kv/keyspace/snapshot_store.c $(wildcard tests/sim/lab_search*.c)
WITH_archive  := tests/sim/sim_store.c
WITH_server   := tests/lib/port.c
LDLIBS_manual := $(LDLIBS_cli)
UNIT_replica  := $(LAYERS_client)
$(BUILD)/unit-%: $$(call objects,$$(call sources,tests/unit/$$*) $$(wildcard tests/lib/unit*.c) \
                   $$(filter-out tests/$$*/main.c,$$(wildcard tests/$$*/*.c)) $$(WITH_$$*)) \
                 $$(call archives,$$(or $$(UNIT_$$*),$$(LAYERS_$$*)))
	$(call link,$(LDLIBS_$*) -lcunit)
# Most unit tests take longer to compile than to run. test_listed.c also tests the compiler's flags.
$(BUILD)/tests/unit/%.o: CFLAGS += $(if $(filter %/test_listed.o,$@),,-O0 -g1)
# The suites for ThreadSanitizer spend their time in base and storage. The rest takes longer to compile.
$(BUILD)/src/%.o: CFLAGS += $(if $(filter tsan,$(MODE)),$(if $(filter $(BUILD)/src/base/% $(BUILD)/src/storage/%,$@),,-O0))
# Run all unit tests
unit: $(UNIT_DIRS:%=unit-%)
$(UNIT_DIRS:%=unit-%): unit-%:           ## run the unit tests of src/DIR; TESTS="SUITE SUITE.NAME" selects some
	+@$(MAKE_SIM) $(SIM_BUILD)/$@
	$(SIM_BUILD)/$@ $(TESTS)
threaded-units:
	@$(MAKE) --no-print-directory $$(printf '$(BUILD)/unit-%s ' $$(tests/threaded.py))

COVERED := raft wire kv replica client
coverage:                                ## report the line coverage of the pure layers by unit tests
	@deps/install.sh build test coverage
	@$(MAKE) --no-print-directory MODE=coverage $(COVERED:%=build/coverage/unit-%)
	@tests/coverage.sh build/coverage $(COVERED)

# ---- Simulators ----

CHECKER  := $(filter-out %/main.c,$(wildcard tests/linear/*.c))
$(BUILD)/simulator: $(call objects,$(wildcard tests/sim/lab*.c tests/sim/sim_*.c) $(CHECKER) \
                      src/cli/data/shard_owners.c) \
                    $(call archives,archive $(LAYERS_client))
	$(call link,)
sim:                                     ## simulate clusters under faults: SEED=n, or SEEDS=count [SEED=first] [JOBS=n] [SHARDS=3] [COLD=1 or LIVENESS=1]
	+@$(MAKE_SIM) $(SIM_BUILD)/simulator
	@SEED=$(SEED) SEEDS=$(SEEDS) JOBS=$(JOBS) HISTORY=$(HISTORY) CLOCKS=$(CLOCKS) COLD=$(COLD) $(call by_shards,WITH_SHARDS=1) \
	    LIVENESS=$(LIVENESS) ARCHIVES=$(ARCHIVES) $(SIM_BUILD)/simulator

# The storage code on a simulated disk: its own file calls and waits are wrapped by the linker.
comma := ,
SIM_WRAPPED := open close read write pread pwrite fsync fdatasync ftruncate posix_fallocate rename link \
               unlink unlinkat mkdir access stat lstat fstat fcntl statvfs opendir readdir closedir dirfd \
               _exit clock_gettime pthread_create pthread_join pthread_cond_wait pthread_cond_timedwait \
               pthread_cond_signal pthread_cond_broadcast pthread_cond_destroy
$(BUILD)/sim-storage: $(call objects,$(wildcard tests/sim/simvfs*.c tests/sim/storage_*.c) tests/sim/lab_floor.c) \
                      $(call archives,$(LAYERS_storage))
	$(call link,$(SIM_WRAPPED:%=-Wl$(comma)--wrap=%))
# Simulate storage on a faulty disk: SEED=1 SEEDS=1000 EXHAUSTIVE=0
sim-storage: $(BUILD)/sim-storage
	$(BUILD)/sim-storage --seed $(or $(SEED),1) --seeds $(or $(SEEDS),1000) \
	    --exhaustive $(or $(EXHAUSTIVE),0) $(SIM_FLAGS)

mutants: build/deps.stamp                ## check that the tests notice each known bug; ONLY=name selects one
	@deps/install.sh build ci
	@MAKEFLAGS= tests/mutants/run.py $(if $(ONLY),--only $(ONLY))
mutants-sample: build/deps.stamp         ## check that the tests notice random code changes: SEED=n COUNT=30 FOLDERS=kv/json
	@deps/install.sh build ci
	@MAKEFLAGS= tests/mutants/sample.py $(if $(SEED),--seed $(SEED)) $(if $(COUNT),--count $(COUNT)) \
	    $(if $(FOLDERS),--folders $(FOLDERS))

# ---- Fuzz targets: replayed with any compiler, searching with clang's libFuzzer (MODE=fuzz) ----

FUZZ_TARGETS   := $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZ_DRIVER    := $(if $(filter fuzz,$(MODE)),,tests/fuzz/replay.c)
WITH_fuzz_exec := $(wildcard tests/sim/lab*.c)
WITH_fuzz_shard := $(WITH_fuzz_exec)
WITH_fuzz_raft := $(addprefix tests/unit/raft/,cluster.c cluster_disk.c oracle.c)
TARGET         ?= resp
SECONDS        ?= 60
$(BUILD)/fuzz-%: $$(call objects,tests/fuzz/fuzz_$$*.c $$(WITH_fuzz_$$*) tests/fuzz/fuzz.c \
                   $(FUZZ_DRIVER)) $(call archives,$(LAYERS_server))
	$(call link,$(if $(FUZZ_DRIVER),,-fsanitize=fuzzer))
fuzz-targets: $(FUZZ_TARGETS:%=$(BUILD)/fuzz-%)
# Run every fuzz target on its corpus
fuzz-replay: fuzz-targets
	@tests/fuzz/replay_all.sh $(BUILD) $(FUZZ_TARGETS)
fuzz:                                    ## fuzz one target with clang: TARGET=resp SECONDS=60
	$(if $(filter $(TARGET),$(FUZZ_TARGETS)),,$(error TARGET must be one of: $(FUZZ_TARGETS)))
	@deps/install.sh build fuzz
	@$(MAKE) --no-print-directory CC=clang MODE=fuzz build/fuzz/fuzz-$(TARGET)
	@mkdir -p build/fuzz/found/$(TARGET)
	build/fuzz/fuzz-$(TARGET) -max_total_time=$(SECONDS) -rss_limit_mb=2048 -malloc_limit_mb=256 \
	    -timeout=20 -artifact_prefix=build/fuzz/found/$(TARGET)- \
	    build/fuzz/found/$(TARGET) tests/fuzz/corpus/$(TARGET)

# ---- Real processes ----

HARNESS := $(filter-out tests/lib/unit% %_preload.c,$(wildcard tests/lib/*.c))
# Loaded before libc into nodes that tests start.
$(BUILD)/%_preload.so: tests/lib/%_preload.c | build/deps.stamp
	@mkdir -p $(@D)
	@echo "  link  $@"
	@$(CC) -D_GNU_SOURCE -std=c11 -O1 $(WARN) -shared -fPIC $< -o $@
PRELOADED := $(patsubst tests/lib/%.c,$(BUILD)/%.so,$(wildcard tests/lib/*_preload.c))
$(BUILD)/integration: $(call objects,$(wildcard tests/integration/*.c) $(HARNESS)) \
                      | $(PRELOADED)
	$(call link,-lhiredis)
integration-programs: $(BUILD)/quorum $(BUILD)/quorumctl $(BUILD)/integration
tested-programs: integration-programs $(PRELOADED) \
                 $(addprefix $(BUILD)/,chaos rolling quorum-fatal store-driver make-manual delay-proxy)
# Kill, pause, restart and add real nodes; TEST="start of a name" SHARDS=3
test-integration: integration-programs
	$(BUILD)/integration $(BUILD)/quorum $(if $(TEST),"$(TEST)")
# With gcc's shared libraries, UBSan ignores log_path, and no test can preload a library of its own.
build/asan/quorum build/asan/quorumctl: LDFLAGS += $(if $(IS_GCC),-static-libasan -static-libubsan)
# The server with commands that kill it.
FATAL_WRAPPED := handle_append replica_note_disk replica_note_disk_hangs
$(BUILD)/quorum-fatal: $(BUILD)/src/server/main.o $(BUILD)/tests/quarantine/fatal_commands.o \
                       $(call archives,$(LAYERS_server))
	$(call link,$(FATAL_WRAPPED:%=-Wl$(comma)--wrap=%))
# The pages of docs/reference that make-manual generates from the tables in the code.
REFERENCE := $(patsubst src/manual/%.in,$(BUILD)/reference/%,$(wildcard src/manual/*.md.in))
$(BUILD)/reference/%: src/manual/%.in conf/quorum.conf $(BUILD)/make-manual
	@mkdir -p $(@D)
	@$(BUILD)/make-manual conf/quorum.conf < $< > $@.new && mv -f $@.new $@
.PHONY: reference reference-pages
reference-pages: $(REFERENCE)
reference: $(REFERENCE) $(BUILD)/quorum $(BUILD)/quorumctl ## regenerate the pages in docs/reference
	cp $(REFERENCE) docs/reference/
	tests/docs/reference.py $(BUILD) --write
# Compare replies with a real redis-server, and test client libraries: SHARDS=3
test-redis: $(BUILD)/quorum $(BUILD)/quorumctl
	redis-tests/run.sh $(BUILD)
side-by-side: $(BUILD)/quorum $(BUILD)/quorumctl    ## compare random commands with redis-server: COMMANDS=100000 SEED=1 SHARDS=3
	@deps/install.sh build ci
	COUNT=$$(($(or $(COMMANDS),100000) / $(call by_shards,2,4))) SEED=$(or $(SEED),1) \
	    redis-tests/run.sh $(BUILD) side-by-side
# Run locks and job queues while the leader is killed: SHARDS=3 PROGRAM=rq
test-programs: $(BUILD)/quorum
	@deps/install.sh ci
	redis-tests/programs/programs.py $(BUILD) $(call by_shards,--shards) $(PROGRAM)
# Run Redis's own test suite: TARGETS=one,leader,follower UNITS= INSIDE=1 OWN=1 SHARDS=3
test-redis-suite: $(BUILD)/quorum
	@deps/install.sh suite
	redis-tests/suite/fetch.sh build/redis-suite
	PATH="$$(redis-tests/reference.sh build/redis-reference)" \
	    redis-tests/suite/suite.py $(BUILD) build/redis-suite $(if $(TARGETS),--targets $(TARGETS)) \
	    $(if $(UNITS),--units $(UNITS)) $(if $(INSIDE),--debug) $(if $(OWN),--own) $(call by_shards,--shards)
.PHONY: test-redis-cluster test-cluster-clients
# Run Redis's own cluster tests against shards: UNITS="00 25"
test-redis-cluster: $(BUILD)/quorum
	@deps/install.sh build ci suite
	redis-tests/suite/fetch.sh build/redis-suite
	redis-tests/suite/cluster.py $(BUILD) build/redis-suite $(UNITS)
# Run cluster clients against three shards; LONG=1 adds constant moves and kills
test-cluster-clients: $(BUILD)/quorum
	@deps/install.sh build ci
	redis-tests/shards/clients.py $(BUILD) $(if $(LONG),--long)
$(BUILD)/rolling: $(call objects,tests/upgrade/rolling.c $(filter-out %/main.c tests/chaos/faults% \
                    tests/chaos/wires.c,$(wildcard tests/chaos/*.c)) $(CHECKER) $(HARNESS) \
                    tests/integration/writers.c) $(call archives,base) | $(PRELOADED)
	$(call link,-lhiredis)
# Test upgrades from each release: UPGRADES=1 RELEASES=commit SHARDS=3
test-upgrade: $(addprefix $(BUILD)/,quorum quorumctl chaos rolling)
	$(call by_shards,tests/shards/upgrade.py $(BUILD) && tests/shards/upgrade_sharded.py, \
	    UPGRADES=$(UPGRADES) tests/upgrade/run.sh) $(BUILD)
# Test the web console in a browser; PICTURES=all saves every screenshot; SHARDS=3
test-console: $(BUILD)/quorum $(BUILD)/quorumctl
	PICTURES=$(PICTURES) tests/console/$(call by_shards,shards,console).py $(BUILD) build/console
.PHONY: test-estimates
# Compare MEMORY USAGE and the import's estimate with used_memory: SIZES="1 20 5000"
test-estimates: $(BUILD)/quorum $(BUILD)/quorumctl
	pytest-3 --build=$(BUILD) -s tests/estimates
.PHONY: import-search
# Run live imports under random commands and faults: SEED=1 RUNS=50
import-search: $(BUILD)/quorum $(BUILD)/quorumctl
	SEED=$(SEED) RUNS=$(or $(RUNS),50) pytest-3 --build=$(BUILD) -s tests/import_live/test_import_search.py
.PHONY: test-clients
# Test what clients see, on one shard and on three: TEST=name
test-clients: $(BUILD)/quorum $(PRELOADED) $(BUILD)/quorumctl
	pytest-3 --build=$(BUILD) tests/clients -k "$(TEST)"
.PHONY: test-backlog
# Have gocraft/work drain a queue on three shards while leaders are killed; needs Go: BACKLOG=100000
test-backlog: $(BUILD)/quorum
	cd redis-tests/gocraft && test -z "$$(gofmt -l .)" && go vet . && go build -o $(abspath $(BUILD))/gocraft .
	redis-tests/gocraft/backlog.py $(BUILD) $(BUILD)/gocraft $(BACKLOG)
$(BUILD)/go-redis.test: redis-tests/go_redis/go.sum
	cd $(<D) && CGO_ENABLED=0 go test -c -vet=off -o $(abspath $@) github.com/redis/go-redis/v9
.PHONY: test-go-redis
# Run go-redis's specs through a follower; needs Go: SHARDS=3
test-go-redis: $(BUILD)/quorum $(BUILD)/go-redis.test
	redis-tests/go_redis/run.py $(BUILD) $(BUILD)/go-redis.test --target=$(call by_shards,shards,follower)
$(BUILD)/store-driver: $(BUILD)/tests/store/driver.o $(call archives,$(LAYERS_cli))
	$(call link,$(LDLIBS_cli))
# Regenerate the list of what a release offered: RELEASE=commit
contract-list:
	sources=$$(tests/lib/released.sh $(or $(RELEASE),$(LAST_RELEASE))) && \
	    version=$$(sed -n 's/^#define QUORUM_VERSION "\(.*\)"$$/\1/p' "$$sources/src/base/version.h") && \
	    tests/contract/contract.py list "$$sources/build/release" "$$sources" >build/released.txt && \
	    mv build/released.txt "tests/contract/released-$$version.txt"
# Run an arm64 node under qemu with amd64 nodes: COMMANDS=20000 SEED=1
test-arm64: $(BUILD)/quorum
	@deps/install.sh build ci arm64
	COUNT=$$(($(or $(COMMANDS),20000) / 4)) SEED=$(or $(SEED),1) tests/arm64/run.sh $(BUILD) build/arm64
# Test the compose files, if a container engine is available: SHARDS=3
test-compose: $(if $(filter 3,$(SHARDS)),$(BUILD)/quorumctl)
	tests/compose/$(call by_shards,shards.sh $(BUILD),run.sh)
# Run nodes in Docker at 70 % of a memory limit: LIMIT=512 (MB)
test-cgroup: $(BUILD)/quorum $(BUILD)/quorumctl
	@deps/install.sh build ci
	tests/bench/peaks.py $(BUILD)/quorum --limit $(or $(LIMIT),512)

# Campaigns of faults, judged by the checker; and the checker by itself, for histories in files.
$(BUILD)/chaos: $(call objects,$(wildcard tests/chaos/*.c tests/chaos/shards/*.c) $(CHECKER) $(HARNESS) \
                  tests/integration/membership.c) $(call archives,base) | $(PRELOADED)
	$(call link,-lhiredis)
chaos: $(BUILD)/quorum $(BUILD)/chaos    ## inject faults into real nodes and check linearizability: RUNS=1 SECONDS=20 SEED=n SHARDS=3
	$(BUILD)/chaos $(BUILD)/quorum $(call by_shards,--shards)
$(BUILD)/linear: $(call objects,$(wildcard tests/linear/*.c)) $(call archives,base)
	$(call link,)

# ---- Benchmarks ----

$(BUILD)/bench: $(call objects,$(filter-out tests/bench/bare_% %/delay_proxy.c,$(wildcard tests/bench/*.c)) \
                $(HARNESS) tests/integration/membership.c tests/integration/writers.c) \
                $(call archives,base)
	$(call link,-lhiredis)
$(BUILD)/delay-proxy: $(BUILD)/tests/bench/delay_proxy.o
	$(call link,)
$(BUILD)/bare-http: $(BUILD)/tests/bench/bare_http.o
	$(call link,)
$(BUILD)/bare-majority: $(BUILD)/tests/bench/bare_majority.o
	$(call link,)
$(BUILD)/tests/bench/json/rapidjson.o: tests/bench/json/rapidjson.cc
	@deps/install.sh bench
	@mkdir -p $(@D)
	@$(CXX) -O2 -DNDEBUG -c $< -o $@
$(BUILD)/tests/bench/vectors/reference.o: $(addprefix tests/bench/vectors/reference,.cc .h)
	@deps/install.sh bench
	@mkdir -p $(@D)
	@$(CXX) -O3 -march=native -DNDEBUG -c $< -o $@
$(BUILD)/bench-vectors: $(addprefix $(BUILD)/tests/bench/vectors/,main.o reference.o) $(call archives,search base)
	$(call link,-lstdc++)
$(BUILD)/bench-json: $(call objects,tests/bench/json/main.c tests/unit/kv/json/json_samples.c) \
                     $(BUILD)/tests/bench/json/rapidjson.o $(call archives,kv base)
	$(call link,-lstdc++)
$(BUILD)/bench-text: $(call objects,tests/bench/text/main.c) $(call archives,search base)
	$(call link,)
$(BUILD)/bench-chunkenc: $(wildcard tests/bench/chunkenc/*)
	cd $(<D) && CGO_ENABLED=0 go build -o $(abspath $@) .
BENCHED := $(addprefix $(BUILD)/,quorum quorumctl bench bench-json bench-text bench-vectors \
             bare-http bare-majority delay-proxy disk_faults_preload.so disk_rate_preload.so)
WITH_BASELINE = BASELINE="$(or $(BASELINE),$$(tests/bench/valkey.sh build/valkey))" && export BASELINE &&
bench: bench-$(or $(PHASE),all)          ## benchmark against Valkey or BASELINE=program, and etcd (an hour); PHASE=quick runs a part
bench-all: $(BENCHED) $(BUILD)/bench-chunkenc
	@deps/install.sh build ci bench
	@$(WITH_BASELINE) tests/bench/run.py $(BUILD) build/bench
# Run only the main benchmarks (about 3 minutes)
bench-quick: $(BENCHED)
	@deps/install.sh build ci bench
	@$(WITH_BASELINE) tests/bench/run.py $(BUILD) build/bench --quick
.PHONY: bench-forwarding
# Measure the plain port and transactions across shards (3 minutes)
bench-forwarding: $(BUILD)/quorum $(BUILD)/bench
	@deps/install.sh build ci
	@tests/bench/run.py $(BUILD) build/bench --only forwarding
.PHONY: bench-spanning
# Measure scripts and large values across shards (3 minutes)
bench-spanning: $(BUILD)/quorum $(BUILD)/delay-proxy
	@deps/install.sh build ci
	@cd build && ../tests/bench/spanning.py $(abspath $(BUILD))
.PHONY: bench-untagged
# Compare scripts without a hash tag on three shards with one shard
bench-untagged: $(BUILD)/quorum
	@deps/install.sh build ci
	@cd build && ../tests/bench/untagged.py $(abspath $(BUILD))
.PHONY: bench-scaling
# Measure round trips and capacity with more shards (4 minutes)
bench-scaling: $(addprefix $(BUILD)/,quorum delay-proxy)
	@deps/install.sh build ci
	@cd build && ../tests/bench/scaling.py $(abspath $(BUILD))
.PHONY: bench-search
# Measure text and vector indexes (3 minutes)
bench-search: $(addprefix $(BUILD)/,quorum bench-text bench-vectors)
	@deps/install.sh build ci bench
	@cd build && ../tests/bench/search.py $(abspath $(BUILD))
.PHONY: bench-modules
# Measure JSON documents and Bloom filters (2 minutes)
bench-modules: $(addprefix $(BUILD)/,quorum bench-json)
	@deps/install.sh build ci
	@cd build && ../tests/bench/modules.py $(abspath $(BUILD))
.PHONY: bench-series
# Measure time series; RDB=file adds the size of the series in that file (a minute)
bench-series: $(addprefix $(BUILD)/,quorum quorumctl bench-chunkenc)
	@deps/install.sh build ci
	@cd build && ../tests/bench/series.py $(abspath $(BUILD)) $(if $(RDB),--rdb $(abspath $(RDB)))
.PHONY: bench-cold
# Measure three nodes with ten times as much data as memory
bench-cold: $(addprefix $(BUILD)/,quorum bench disk_faults_preload.so)
	@deps/install.sh build ci bench
	@cd build && ../tests/bench/cold.py $(abspath $(BUILD)) && ../tests/bench/cold_streams.py $(abspath $(BUILD))
.PHONY: bench-saturation
# Measure overload, queues with many workers, and waiting clients (4 minutes)
bench-saturation: $(addprefix $(BUILD)/,quorum bench disk_faults_preload.so disk_rate_preload.so)
	@deps/install.sh build ci
	@tests/bench/saturation.py $(BUILD) build/bench
.PHONY: bench-steps
# Compare the prices of metered operations with CPU time, beside Redis
bench-steps: $(BUILD)/quorum
	@deps/install.sh build ci
	@cd build && ../tests/bench/steps.py $(abspath $(BUILD)/quorum)
# Measure a command's cost as nodes, keys and values grow
bench-growth: $(BUILD)/quorum $(BUILD)/bench
	@deps/install.sh build ci
	@tests/bench/growth.py $(BUILD) build/bench
# Check that the memory of removed data returns to the system
bench-release: $(BUILD)/quorum
	@deps/install.sh build ci
	@cd build && ../tests/bench/release.py $(abspath $(BUILD)/quorum)
# Measure the cost of snapshots and membership changes
bench-snapshots: $(BUILD)/quorum $(BUILD)/bench
	$(BUILD)/bench snapshots $(BUILD)/quorum

# ---- The sources themselves ----

# Check the rules for layers, purity and sizes
tidy: override SIM_MODE := sim
tidy: override SIM_BUILD := build/sim
tidy:
	+@$(MAKE_SIM) $(PURE:%=build/sim/lib%.a)
	tests/tidy/tidy.sh build/sim
# Check the syntax of the programs without building them, as distributions harden them: CC=clang
syntax: $(patsubst $(BUILD)/%.o,%.c,$(call objects,$(call sources,src))) | build/deps.stamp
	@$(CC) $(CPPFLAGS) -DQUORUM_COMMIT='""' -std=c11 -O1 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 \
	    $(WARN) -Wno-shadow -Werror -fsyntax-only $^
# Fail if clang-format would change a file
check-format:
	@tests/tidy/format.sh
lint:                                    ## run clang-tidy, shellcheck, pyflakes, mypy, gofmt and tsc on files changed since the release
	@tests/tidy/lint.py
format:                                  ## format every C file with clang-format
	clang-format-14 -i $$(git ls-files -co --exclude-standard '*.[ch]')
