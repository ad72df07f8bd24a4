# Common development tasks. `make` without a target lists them.
# Works with GNU make 3.81, which macOS has.

VENV := .venv
PYTHON := $(VENV)/bin/python
UP := $(PYTHON) -m etcdpanel.up
PRODUCT := $(VENV)/.installed-requirements
TOOLS := $(VENV)/.installed-requirements-dev

.PHONY: help run demo stop demo-clean etcd test test-ci test-all check shell bench soak soak-panel screenshots docs lock translations

help: ## print this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s%s\n", $$1, $$2 }' Makefile

run: $(PRODUCT) ## start the panel at http://127.0.0.1:8000; Ctrl-C stops it
	@exec $(UP) run

demo: $(PRODUCT) ## start it in the background and create a cluster of three members
	@exec $(UP) demo

stop: $(PRODUCT) ## stop the panel; members keep running
	@exec $(UP) stop

demo-clean: $(PRODUCT) ## remove the cluster of `make demo`, then stop the panel
	@exec $(UP) demo-clean

etcd: $(PRODUCT) ## build the newest etcd with Go, where it cannot be downloaded
	@exec $(UP).etcd_build

# See docs/internals/testing.md. SUBJECT="backups tls" selects suites or files, and
# RESUME=yes leaves out the tests that passed in the previous such run.
# Only the command line sets them, so that an exported variable leaves out no test.
SUBJECT =
RESUME = no
BAD_RESUME = $(if $(filter-out no No NO n false 0,$(RESUME)),$(error RESUME must be yes or no))
RUN_TIER = exec $(PYTHON) -m tests.run $(if $(filter yes Yes YES y true 1,$(RESUME)),--resume,$(BAD_RESUME))
test: $(TOOLS) ## lint, the quick tests and one real cluster; needs only Python and make
	@$(RUN_TIER) quick $(SUBJECT)

test-ci: $(TOOLS) ## the other in-process tests and the real core tests; needs the test bed
	@$(RUN_TIER) ci $(SUBJECT)

test-all: $(TOOLS) ## every test; needs the test bed; all three take SUBJECT and RESUME
	@$(RUN_TIER) all $(SUBJECT)

shell: $(TOOLS) ## open a shell that, like the tests, cannot reach other machines
	@exec $(PYTHON) -m tests.isolation

# Cheapest first, so that a typo is reported within a second.
check: $(TOOLS) ## lint, types, import contracts, templates, migrations
	$(VENV)/bin/ruff check .
	$(VENV)/bin/ruff format --check .
	$(VENV)/bin/lint-imports
	$(VENV)/bin/djlint --quiet --lint templates
	$(VENV)/bin/mypy .
	$(PYTHON) manage.py makemigrations --check --dry-run

bench: $(TOOLS) ## print the figures, each beside what it is compared with
	@exec $(PYTHON) -m tests.bench

# docs/internals/sequence-test.md explains the variables.
soak: $(TOOLS) ## run 300 random operations and faults on real etcd, then some with 500 MB
	@exec $(PYTHON) -m tests.sequences $(if $(ON),--on '$(ON)') $(if $(STEPS),--steps '$(STEPS)') \
	  $(if $(SEED),--seed '$(SEED)') $(if $(MB),--mb '$(MB)') $(if $(TLS),--tls '$(TLS)') \
	  $(if $(SEQUENCE),--sequence '$(SEQUENCE)') $(if $(CHECKOUT),--checkout '$(CHECKOUT)') \
	  $(if $(DATABASE),--database '$(DATABASE)')

# DATABASE=postgres: on PostgreSQL and Redis; ETCDPANEL_SEED repeats an earlier run.
MINUTES ?= 3
soak-panel: $(TOOLS) ## kill the panel's processes at random for MINUTES=3 while users work
	@MINUTES=$(MINUTES) exec $(PYTHON) -m tests.soak

screenshots: $(TOOLS) ## take the README's pictures, of a panel made for them
	@exec $(PYTHON) -m tests.pictures

docs: $(TOOLS) ## regenerate docs/reference/command-line.md from the commands
	@exec $(PYTHON) -m tests.management.reference

# Universal: one lock for every Python and platform that is supported. Extras stay in it:
# an older pip looks for `kombu[redis]` among the pins, and not finding it takes the newest
# kombu, which no hash allows. The tools come first, since they narrow shared packages.
lock: $(TOOLS) ## lock the versions of all dependencies
	@command -v uv >/dev/null || { echo "make lock needs uv: $(PYTHON) -m pip install uv"; exit 1; }
	uv pip compile --quiet --universal --python-version 3.15 --generate-hashes --no-annotate --no-strip-extras --upgrade \
	  --custom-compile-command "make lock" --output-file requirements-dev.txt pyproject.toml requirements-dev.in
	uv pip compile --quiet --universal --python-version 3.15 --generate-hashes --no-annotate --no-strip-extras --upgrade \
	  --custom-compile-command "make lock" --output-file requirements.txt pyproject.toml requirements.in \
	  --constraint requirements-dev.txt

# Extracts from the files in clusters/locale/babel.cfg; the last line counts what is missing.
PYBABEL := PYTHONPATH=. $(VENV)/bin/pybabel --quiet
LOCALE := clusters/locale
translations: $(TOOLS) ## collect new sentences and compile the catalogues
	$(PYBABEL) extract --mapping $(LOCALE)/babel.cfg --add-location file --sort-by-file --no-wrap \
	  --project etcdpanel --output-file $(LOCALE)/django.pot .
	$(PYBABEL) update --domain django --input-file $(LOCALE)/django.pot --output-dir $(LOCALE) \
	  --no-fuzzy-matching --ignore-obsolete --ignore-pot-creation-date --no-wrap
	@rm $(LOCALE)/django.pot
	$(VENV)/bin/pybabel compile --statistics --domain django --directory $(LOCALE)

# The virtual environment. The stamps make every later start instant.

$(PRODUCT): requirements.txt
$(TOOLS): requirements-dev.txt
$(PRODUCT) $(TOOLS): $(VENV)/.installed-%: $(PYTHON)
	@echo "Installing $*.txt (once; a minute with pip, seconds with uv) ..."
	@if command -v uv >/dev/null; then \
	  uv pip install --quiet --python $(PYTHON) --require-hashes --requirement $*.txt; \
	else \
	  $(PYTHON) -m pip install --quiet --quiet --disable-pip-version-check --require-hashes --requirement $*.txt; \
	fi
	@touch $@ $(PRODUCT) # the second set contains the first

# A Python that can create an environment, or uv, which downloads one. Few distributions
# have this version as their python3.
PYTHON_VERSION := 3.15
IS_SUITABLE := import sys; sys.exit(sys.version_info < tuple(map(int, "$(PYTHON_VERSION)".split("."))))
# An environment of an older Python is replaced.
ifneq ($(shell [ ! -x $(PYTHON) ] || $(PYTHON) -c '$(IS_SUITABLE)' >/dev/null || echo outdated),)
.PHONY: $(PYTHON)
endif
$(PYTHON):
	@for python in python$(PYTHON_VERSION) python3; do \
	  if $$python -c '$(IS_SUITABLE)' 2>/dev/null; then \
	    suitable="$${suitable:-$$python}"; \
	    if $$python -c 'import ensurepip, venv' 2>/dev/null; then complete=$$python; break; fi; \
	  fi; \
	done; \
	if command -v uv >/dev/null; then \
	  exec uv venv --quiet --clear --python "$${suitable:-$(PYTHON_VERSION)}" $(VENV); \
	elif [ -n "$$complete" ]; then \
	  exec $$complete -m venv --clear $(VENV); \
	fi; \
	if [ -n "$$suitable" ]; then \
	  echo "$$suitable cannot make a virtual environment: a part of it is not installed."; \
	else \
	  echo "etcdpanel needs Python $(PYTHON_VERSION) or newer, and there is none on PATH."; \
	fi; \
	echo "This installs it:"; \
	if [ -n "$$suitable" ] && command -v apt-get >/dev/null; then echo "  sudo apt-get install $$suitable-venv"; \
	elif command -v brew >/dev/null; then echo "  brew install python@$(PYTHON_VERSION)"; \
	else echo "  uv (https://docs.astral.sh/uv/), with which make downloads Python $(PYTHON_VERSION)"; \
	fi; \
	exit 1
