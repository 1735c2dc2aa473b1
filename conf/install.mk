# install.mk -- make install, uninstall and deb; the root Makefile includes it.
#
#     make install                              under /usr/local
#     make install PREFIX=/usr DESTDIR=/tmp/x   for a package
#
# You can set each of the usual variables: prefix (or PREFIX), DESTDIR, bindir, mandir, docdir,
# sysconfdir, localstatedir, completionsdir, unitdir, generatordir.

.PHONY: install uninstall manual deb

PREFIX         ?= /usr/local
prefix         ?= $(PREFIX)
bindir         ?= $(prefix)/bin
datadir        ?= $(prefix)/share
mandir         ?= $(datadir)/man
docdir         ?= $(datadir)/doc/quorum
completionsdir ?= $(datadir)/bash-completion/completions
unitdir        ?= $(prefix)/lib/systemd/system
generatordir   ?= $(unitdir)-generators
# A system's own prefixes have these at the root.
sysconfdir     ?= $(if $(filter /usr,$(prefix)),,$(prefix))/etc
localstatedir  ?= $(if $(filter /usr /usr/local,$(prefix)),,$(prefix))/var

INSTALL         ?= install
INSTALL_PROGRAM ?= $(INSTALL)
INSTALL_DATA    ?= $(INSTALL) -m 644

# ---- Manual pages and completion, from the programs' own tables ----

LAYERS_manual := manual server cli archive net tls storage $(LAYERS_client)
MANUAL        := $(patsubst conf/manual/%,$(BUILD)/manual/%,$(wildcard conf/manual/*))
PLACES        := bindir sysconfdir localstatedir docdir
fill_places    = sed $(foreach place,$(PLACES),-e 's|@$(place)@|$($(place))|g')

$(BUILD)/make-manual: $(BUILD)/src/manual/main.o $(call archives,$(LAYERS_manual))
	$(call link,$(LDLIBS_cli))
$(BUILD)/manual/%: conf/manual/% conf/quorum.conf $(BUILD)/make-manual
	@mkdir -p $(@D)
	@$(BUILD)/make-manual conf/quorum.conf < $< > $@.new && mv -f $@.new $@
manual: $(MANUAL)                        ## manual pages and completion, in build/release/manual

# ---- What goes where ----

PROGRAMS := bin/quorum bin/quorumctl
# source=target. Paths in them are filled in on the way, for they may differ from one install to the
# next.
TEXTS = \
    $(BUILD)/manual/quorum.1=$(mandir)/man1/quorum.1 \
    $(BUILD)/manual/quorumctl.1=$(mandir)/man1/quorumctl.1 \
    $(BUILD)/manual/quorum.conf.5=$(mandir)/man5/quorum.conf.5 \
    $(BUILD)/manual/quorum.bash=$(completionsdir)/quorum \
    $(BUILD)/manual/quorumctl.bash=$(completionsdir)/quorumctl \
    conf/service/quorum.service=$(unitdir)/quorum.service \
    conf/service/quorum.service=$(unitdir)/quorum@.service \
    conf/service/quorum-archive.service=$(unitdir)/quorum-archive.service \
    conf/service/quorum-generator=$(generatordir)/quorum-generator \
    conf/quorum.conf=$(docdir)/examples/quorum.conf \
    conf/prometheus/prometheus.yml=$(docdir)/examples/prometheus.yml \
    conf/prometheus/alerts.yml=$(docdir)/examples/alerts.yml \
    conf/grafana/quorum.json=$(docdir)/examples/grafana.json \
    LICENSE=$(docdir)/LICENSE
# The manual is copied unchanged and keeps its layout, so that links between its pages work.
PAGES         = README.md $(sort $(shell find docs -type f))
# The files of conf/service that the operator edits, as name=mode. They may hold secrets.
SETTINGS      = quorum.conf=640 archive.env=600
target_of     = $(lastword $(subst =, ,$(1)))
# quorum@NAME.service is the same for NAME.conf and data of its own.
fill_unit     = $(if $(findstring quorum@,$(1)),-e 's|/quorum\.conf|/%i.conf|' \
                    -e 's|^StateDirectory=quorum$$|&/%i|' -e 's|^Description=Quorum|& node %i|')

define install_text
	@$(INSTALL) -d $(dir $(DESTDIR)$(call target_of,$(1)))
	@echo "  install $(DESTDIR)$(call target_of,$(1))"
	@$(fill_places) $(call fill_unit,$(1)) $(firstword $(subst =, ,$(1))) | \
	    $(INSTALL_DATA) /dev/stdin $(DESTDIR)$(call target_of,$(1))

endef

install: all manual                      ## PREFIX=/usr/local DESTDIR=: programs, manual, service
	@$(INSTALL) -d $(DESTDIR)$(bindir) $(DESTDIR)$(sysconfdir)/quorum
	@echo "  install $(PROGRAMS:bin/%=$(DESTDIR)$(bindir)/%)"
	@$(INSTALL_PROGRAM) $(PROGRAMS) $(DESTDIR)$(bindir)
	$(foreach text,$(TEXTS),$(call install_text,$(text)))
	@chmod 755 $(DESTDIR)$(generatordir)/quorum-generator
	@echo "  install $(DESTDIR)$(docdir)/README.md $(DESTDIR)$(docdir)/docs"
	@$(INSTALL) -d $(addprefix $(DESTDIR)$(docdir)/,$(sort $(dir $(PAGES))))
	@for page in $(PAGES); do $(INSTALL_DATA) $$page $(DESTDIR)$(docdir)/$$page || exit; done
	@for setting in $(SETTINGS); do \
	    name=$${setting%=*}; file=$(DESTDIR)$(sysconfdir)/quorum/$$name; \
	    if [ -e $$file ]; then \
	        echo "  $$file already exists and was not changed"; \
	    else \
	        echo "  install $$file"; \
	        $(fill_places) conf/service/$$name | $(INSTALL) -m $${setting#*=} /dev/stdin $$file || exit; \
	    fi; \
	done

uninstall:                               ## undo make install; keeps a modified configuration
	@rm -fv $(addprefix $(DESTDIR),$(PROGRAMS:bin/%=$(bindir)/%) \
	    $(foreach text,$(TEXTS),$(call target_of,$(text))) $(PAGES:%=$(docdir)/%))
	@find $(DESTDIR)$(docdir)/docs -type d -empty -delete 2>/dev/null || true
	@for setting in $(SETTINGS); do \
	    name=$${setting%=*}; file=$(DESTDIR)$(sysconfdir)/quorum/$$name; \
	    if $(fill_places) conf/service/$$name | cmp -s - $$file; then \
	        rm -fv $$file; \
	    elif [ -e $$file ]; then \
	        echo "$$file was modified, so it was not removed"; \
	    fi; \
	done
	@rmdir $(addprefix $(DESTDIR),$(docdir)/examples $(docdir) $(sysconfdir)/quorum) \
	    2>/dev/null || true

# ---- A Debian package ----

deb:                                     ## a Debian package in build/deb; VERSION= to choose it
	@deps/install.sh build package
	@VERSION=$(VERSION) conf/debian/build.sh build/deb
