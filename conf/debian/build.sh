#!/bin/sh
# build.sh -- makes a Debian package of these sources: what 'make deb' runs.
#
#     conf/debian/build.sh build/deb
#
# A copy of the sources gets the directory debian/ there. Its Build-Depends come from
# deps/packages.txt, its licence from LICENSE, its version from the commit; VERSION in the
# environment wins over that. Debian has another program called quorum, hence the package's name.
#
# DEBFULLNAME and DEBEMAIL say who made the package, as elsewhere in Debian.
set -eu
cd "$(dirname "$0")/../.."
out=${1:?the directory for the package is missing}

version=${VERSION:-$(src/base/version.sh package)}
COMMIT=$(src/base/version.sh) # the copy does not know it
export COMMIT
# debhelper has another HOME while it builds; a compiler's cache stays where it is.
export CCACHE_DIR="${CCACHE_DIR:-$HOME/.cache/ccache}"
maker="${DEBFULLNAME:-The Quorum authors} <${DEBEMAIL:-quorum@quorum.invalid}>"

rm -rf "$out"
copy=$out/quorum
mkdir -p "$copy/debian/source"
cp -a Makefile LICENSE README.md docs src conf deps "$copy"

# ---- debian/ ----

packages=$(awk '$4 == "build" && $2 ~ /^(pkg|h):/ { print $1 }' deps/packages.txt | paste -sd,)
sed -e "s/@packages@/pkg-config, $packages/" -e "s/@maker@/$maker/" conf/debian/control \
    >"$copy/debian/control"
{
    cat conf/debian/copyright
    sed -e '1,/^Copyright/d' LICENSE | sed -e 1d -e 's/^$/./' -e 's/^/ /'
    echo
    cat src/search/words/unicode_tables.license
} >"$copy/debian/copyright"
for file in rules preinst postinst prerm postrm lintian-overrides; do
    cp "conf/debian/$file" "$copy/debian/$file"
done
sed 's|@localstatedir@|/var|' conf/service/quorum.logrotate >"$copy/debian/logrotate"
echo '3.0 (native)' >"$copy/debian/source/format"
cat >"$copy/debian/changelog" <<END
quorum-server ($version) unstable; urgency=medium

  * Built from commit $COMMIT.

 -- $maker  $(date -R)
END

# ---- The package ----

log=$out/build.log
echo "== building quorum-server $version"
(cd "$copy" && dpkg-buildpackage --build=binary --no-sign) >"$log" 2>&1 || {
    tail -n 30 "$log"
    echo "make deb: the package build failed; the full output is in $log" >&2
    exit 1
}
rm -rf "$copy"
package=$(echo "$out"/quorum-server_*.deb)
lintian --fail-on error --tag-display-limit 0 "$package" || {
    echo "make deb: lintian found errors in $package" >&2
    exit 1
}
echo "$package is ready:"
echo "    sudo apt install $(realpath "$package")"
