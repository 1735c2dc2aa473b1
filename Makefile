# Quorum.  `make help` lists the targets.  MODE picks the build: release, debug, asan, tsan, sim,
# coverage, fuzz; each has a tree of its own under build/, so they never mix.
MODE   ?= release
BUILD  := build/$(MODE)
CC     ?= cc
# Trying make's own rules on every header takes half a second.
MAKEFLAGS += --no-builtin-rules

ifneq ($(shell uname -s),Linux)
$(error Quorum builds only on Linux. To run it here, use: docker-compose up -d --build)
endif

# The layers, lowest first (tests/tidy checks who may include whom).
PURE   := base raft kv wire script search command replica health client archive
LAYERS_base    := base
LAYERS_raft    := raft base
LAYERS_kv      := kv base
LAYERS_wire    := wire raft base
LAYERS_script  := script $(LAYERS_wire)
LAYERS_search  := search base
LAYERS_command := command search kv $(LAYERS_script)
LAYERS_replica := replica $(LAYERS_command)
LAYERS_client  := client health $(LAYERS_replica)
LAYERS_storage := storage raft base
LAYERS_tls     := tls base
LAYERS_net     := net tls $(LAYERS_client)
LAYERS_server  := server net tls storage $(LAYERS_client)
LAYERS_archive := archive $(LAYERS_wire)
LAYERS_cli     := cli archive health tls storage $(LAYERS_replica)

IS_GCC := $(findstring gcc version,$(shell $(CC) -v 2>&1))
# gcc optimizes the layers of CORE as a whole, which saves a tenth of the server's work. The result is
# one ordinary object, which all programs share. LTO=0 leaves this step out of a new build tree.
ifneq ($(and $(filter release,$(MODE)),$(IS_GCC),$(filter-out 0,$(or $(LTO),1))),)
CORE := $(filter-out archive,$(PURE)) tls net
# A command passes through dozens of small functions. Inlining more of them saves a twentieth.
FLAGS_core := -flto -fno-plt --param max-inline-insns-auto=40 --param max-inline-insns-single=150 \
              --param inline-unit-growth=80
$(CORE:%=$(BUILD)/src/%/%.o): CFLAGS += $(if $(filter $(APART),$<),,$(FLAGS_core))
# gcc clears a struct of 100 bytes with a string instruction, which is slower to start than memset.
ifneq ($(findstring x86_64,$(shell $(CC) -dumpmachine)),)
CFLAGS += -mmemset-strategy=libcall:-1:noalign -mmemcpy-strategy=libcall:-1:noalign
endif
endif

FLAGS_release  := -O2 -g1
FLAGS_debug    := -O0 -DQUORUM_DEBUG
FLAGS_sim      := -O2 -g1 -DQUORUM_DEBUG
FLAGS_asan     := -O1 -g1 -DQUORUM_DEBUG -DQUORUM_ASAN -fsanitize=address,undefined \
                  -fno-sanitize-recover=all
FLAGS_tsan     := -O1 -g1 -DQUORUM_DEBUG -fsanitize=thread
FLAGS_coverage := -O0 -DQUORUM_DEBUG --coverage
# An empty array has no address; clang, unlike gcc, would end at its NULL + 0.
FLAGS_fuzz     := $(FLAGS_asan) -fsanitize=fuzzer-no-link -fno-sanitize=pointer-overflow
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes \
        -Wswitch-enum -Wvla -Wundef -Wpointer-arith -Wcast-qual -Wwrite-strings
# clang warns about C that we write on purpose: enumerators as integer constants, ASSERT(!"text"),
# long strings in tables, and the external definitions of inline functions.
WARN += $(if $(IS_GCC),,-Wno-enum-float-conversion -Wno-enum-enum-conversion -Wno-string-conversion \
                        -Wno-string-concatenation -Wno-static-in-inline)
# The tests set WERROR=1. A warning of a newer compiler must not stop a user's build.
WARN += $(if $(filter 1,$(WERROR)),-Werror)
CPPFLAGS += -D_GNU_SOURCE -Isrc -Itests
# No a * b + c in one step, which some processors round once and others twice.
CFLAGS   += -std=c11 -g -fno-omit-frame-pointer -ffp-contract=off $(WARN) $(FLAGS_$(MODE))
# gcc can give the stack slot of a live array to another variable (GCC bug 90348).
CFLAGS   += $(if $(IS_GCC),-fstack-reuse=none)
# libxxhash is used from its header alone and needs no linking.
LDLIBS     := -levent_extra -levent_core -luring -lsqlite3 -ljansson -lstemmer -lssl -lcrypto \
              -lpthread -lm
LDLIBS_cli := -lhiredis -lcurl -lexpat -lzstd

# The C files of a directory and of all its subdirectories.
sources   = $(sort $(if $(wildcard $(1)),$(shell find $(1) -name '*.c')))
# groups.mk overrides this function, so that it returns the objects of the files' groups.
objects   = $(sort $(1:%.c=$(BUILD)/%.o))
archives  = $(patsubst %,$(BUILD)/lib%.a,$(if $(CORE),core) $(filter-out $(CORE),$(1)))
# Links a target from its prerequisites with further libraries: $(call link,LIBRARIES).
link      = @echo "  link  $@"; $(CC) $(CFLAGS) $(LDFLAGS) $(FOUND) -Wl,--gc-sections,--start-group $^ \
            -Wl,--end-group,--as-needed $(1) $(LDLIBS) -o $@
# $(call record,TEXT) writes TEXT to the target, but leaves it untouched if the text is the same.
record    = @mkdir -p $(@D) && text="$(1)" && { echo "$$text" | cmp -s - $@ || echo "$$text" >$@; }

# Files are compiled in groups (src/groups.awk); GROUPED= compiles each alone. The files of APART stay
# out of groups and of LTO: they have their own flags, embed files, or have a function that a test wraps.
GROUPED := $(call sources,src)
APART   := %/main.c %/version.c %/hash_wide.c %/http_console.c %/http_openapi.c %/init_folders.c \
           %/t_string_parts.c
ifneq ($(if $(filter clean help print-version,$(MAKECMDGOALS)),,$(GROUPED)),)
-include $(BUILD)/groups.mk
endif
# Without MAKE_RESTARTS, a file that is dated in the future would restart make for ever.
$(BUILD)/groups.mk: $(if $(MAKE_RESTARTS),,$(shell find Makefile src \
                        $(wildcard $(addprefix tests/,tests.mk unit sim integration tidy/*.txt))))
	@mkdir -p $(@D)
	@awk -f src/groups.awk -v build=$(BUILD) $(filter-out $(APART),$(GROUPED)) >$@.$$$$ && mv -f $@.$$$$ $@
# In a group, a local variable may shadow another file's static name. Two files must not declare the same
# static variable, because they would share it.
$(BUILD)/%.group.o: CFLAGS += -Wno-shadow
$(BUILD)/src/%.group.o: CFLAGS += -Werror=redundant-decls

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.PHONY: all deps print-version first-run cluster demo clean help FORCE

all: bin/quorum bin/quorumctl            ## build bin/quorum and bin/quorumctl

deps: build/deps.stamp
# The stamp holds the compiler's flags for libraries that pkg-config finds outside /usr.
FOUND = $(file <build/deps.stamp)
build/deps.stamp: deps/install.sh deps/packages.txt
	@mkdir -p build
	@deps/install.sh build
	@deps/install.sh --flags >$@

# Compared, not dated: after a build in another MODE the older tree may hold what is wanted.
bin/%: $(BUILD)/% FORCE
	@mkdir -p bin
	@cmp -s $< $@ || { cp -f $< $@.$$$$ && mv -f $@.$$$$ $@; }

$(BUILD)/quorum: $(BUILD)/src/server/main.o $(call archives,$(LAYERS_server))
	$(call link,)
$(BUILD)/quorumctl: $(BUILD)/src/cli/main.o $(call archives,$(LAYERS_cli))
	$(call link,$(LDLIBS_cli) $(if $(CORE),$(NET_STUBS)))
# quorumctl never calls the core's layer net. With these stubs, it needs neither libevent nor liburing.
NET_STUBS = $$(nm -u $(BUILD)/core.o | sed -nE 's/.* ((event|evdns|evutil|_*io_uring)_.*)/-Wl,--defsym=\1=assert_failed/p')

# Debian's Lua and its libraries, with some of their calls redirected to src/script: those to the C
# library (libc.h), those between Lua's own files (lua_core.h), and those of cjson (lua_json.h).
lua_archive = $$($(CC) $(FOUND:-L%=-B%) -print-file-name=lib$(1).a)
OBJCOPY    ?= objcopy
$(BUILD)/lua.o: $(wildcard src/script/*.syms) | build/deps.stamp
	@mkdir -p $(@D)
	@$(OBJCOPY) --redefine-syms=src/script/cjson.syms $(call lua_archive,lua5.1-cjson) $@.cjson
	@$(CC) -r -nostdlib $$(sed 's/ .*//; s/^/-Wl,--wrap=/' src/script/wrapped.syms) -Wl,--whole-archive \
	    $(call lua_archive,lua5.1) $@.cjson $(call lua_archive,lua5.1-bitop) -o $@.all
	@sed 's/^/__wrap_/' src/script/wrapped.syms | cat - src/script/redirected.syms >$@.syms
	@$(OBJCOPY) --redefine-syms=$@.syms $@.all $@
$(BUILD)/libscript.a: $(BUILD)/lua.o

# A deleted or renamed source makes no object newer, so the core and the archives depend on this list.
$(BUILD)/objects.txt: FORCE
	$(call record,$(patsubst $(BUILD)/src/%,%,$(call objects,$(call sources,src))))

CORE_SOURCES := $(filter $(CORE:%=src/%/%),$(call sources,src))
# Without -fPIE, gcc assumes a shared library, and inlines no public function.
$(BUILD)/core.o: $(call objects,$(filter-out $(APART),$(CORE_SOURCES))) $(BUILD)/objects.txt
	@echo "  optimize the core as a whole; this is the longest step, and MODE=debug skips it"
	@$(CC) $(CFLAGS) -w -fPIE -flto=auto -ffunction-sections -fdata-sections -r -flinker-output=nolto-rel \
	    $(filter %.o,$^) -o $@
$(BUILD)/libcore.a: $(BUILD)/core.o $(BUILD)/lua.o $(call objects,$(filter $(APART),$(CORE_SOURCES)))

.SECONDEXPANSION:
$(BUILD)/lib%.a: $$(filter-out %/main.o,$$(call objects,$$(call sources,src/$$*))) $(BUILD)/objects.txt
	@rm -f $@
	@ar rcs $@ $(filter %.o,$^)
# Prints each folder once. The first build of the programs also shows a count.
FOLDERS_COUNT := $(if $(wildcard $(BUILD)/commit),,$(words $(filter-out src/manual/,$(sort $(dir $(call sources,src))))))
progress = $(if $(filter $(1),$(SHOWN)),,$(eval SHOWN += $(1))$(info $(empty)  cc    $(1)$(if \
    $(and $(FOLDERS_COUNT),$(filter all,$(or $(MAKECMDGOALS),all))), ($(words $(SHOWN)) of $(FOLDERS_COUNT)))))
$(BUILD)/%.o: %.c | build/deps.stamp $$(@D)/.made
	$(call progress,$(*D))
	@$(CC) $(CPPFLAGS) $(filter -isystem%,$(FOUND)) $(CFLAGS) -MMD -MP -c $< -o $@
$(BUILD)/%/.made:
	@mkdir -p $(@D) && touch $@
.PRECIOUS: $(BUILD)/%.o $(BUILD)/%/.made

# Called on processors that have these instructions, and on no others.
ifneq ($(filter x86_64%,$(shell $(CC) -dumpmachine 2>/dev/null)),)
$(BUILD)/src/base/hash_wide.o: CFLAGS += -mavx2
endif

# A new commit costs one small compilation and the links, the same one nothing.
$(BUILD)/commit: FORCE
	$(call record,$$(src/base/version.sh))
$(BUILD)/src/base/version.o: $(BUILD)/commit
$(BUILD)/src/base/version.o: CPPFLAGS += -DQUORUM_COMMIT=\"$$(cat $(BUILD)/commit)\"
# The package version, which grows with every commit.
print-version:
	@src/base/version.sh package

# Not in an image that only builds (conf/Dockerfile).
-include conf/install.mk tests/tests.mk

# The assembler embeds these files.
$(BUILD)/src/net/http/http_console.o: $(wildcard src/console/*)
$(BUILD)/src/net/http/http_openapi.o: src/net/http/openapi.json
$(BUILD)/src/cli/init/init_folders.o: $(wildcard src/cli/init/*.sh) conf/prometheus/alerts.yml

# The programs, built on all cores unless -j says otherwise, and the clients of the README's examples.
first-run:
	@deps/install.sh build demo
	@$(MAKE) --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc)) all
cluster: first-run                       ## run three local nodes until Ctrl-C; SHARDS=3 runs three shards of them
	@conf/local-cluster.sh bin/quorum
demo: first-run                          ## start three nodes, write, kill the leader, read again, and stop
	@tests/demo/demo.sh bin
clean:                                   ## remove everything that was built
	rm -rf build bin
help:                                    ## print this list
	@sed -n 's/^[^ ]* unit-%:/unit-DIR:/; s/^\([a-zA-Z0-9-]*\):.*## /  make \1\t/p' \
	    Makefile conf/install.mk tests/tests.mk | expand -t 26

-include $(shell test -d $(BUILD) && find $(BUILD) -name '*.d')
