# compose.sh -- sets the array compose to the Compose command, or skips the test. To be sourced by bash.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the tests use compose

# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
# shellcheck source=tests/lib/debian_image.sh
. tests/lib/debian_image.sh
# shellcheck source=tests/lib/archived.sh
. tests/lib/archived.sh

docker info >/dev/null 2>&1 || skip 'no Docker engine runs here; deps/install.sh tool installs one'
if docker compose version >/dev/null 2>&1; then
    compose=(docker compose)
elif command -v docker-compose >/dev/null 2>&1; then
    compose=(docker-compose)
else
    skip 'neither docker compose nor docker-compose is here; deps/install.sh tool installs it'
fi

# Prints a Compose file that gives these services no resolver. Docker would otherwise pass the name
# of a container that is not running on to the host's resolver.
without_resolver() { echo 'services:' && printf '  %s: {dns: 127.0.0.1}\n' "$@"; }
