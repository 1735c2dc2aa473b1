#!/bin/sh
# retire-shard.sh -- stops this machine's node of a removed shard, and moves its files aside.
#
#     sudo ./retire-shard.sh NUMBER
#
# A later shard with the same number then starts empty.
set -eu

shard=${1:?give the number of the removed shard}
target=/etc/quorum-deployment
settings=/etc/quorum/$shard.conf
[ -d /etc/quorum ] || settings=/usr/local$settings
[ "$(id -u)" = 0 ] || { echo 'retire-shard.sh: run it as root, with sudo' >&2 && exit 1; }
[ -e "$target/$shard.conf" ] || { echo "This machine has no node of shard $shard." && exit; }

# A node learns of its removal within seconds.
waited=0
while systemctl --quiet is-active "quorum@$shard" && ! systemctl show --property=StatusText "quorum@$shard" | grep -q 'shard was removed'; do
    if [ $((waited += 1)) -gt 20 ]; then
        echo "retire-shard.sh: shard $shard is still in use; first run quorumctl shard drain and quorumctl shard remove" >&2
        exit 1
    fi
    sleep 1
done
systemctl --quiet disable --now "quorum@$shard"

if [ -e "$settings" ]; then
    options=$(quorum --print-config "$settings")
    data=$(env printf %b "$(printf '%s\n' "$options" | sed -n 's/^data //p' | sed 's/^"\(.*\)"$/\1/')")
    # The directory may be a mount point, so the files move into a subdirectory.
    kept=$data/removed-$(date +%s)
    cd / && mkdir -p "$kept"
    find "$data/" -maxdepth 1 ! -type d -exec mv -t "$kept" {} +
    mv "$settings" "$kept"
    echo "The files of shard $shard are in $kept. Delete them if 'quorumctl doctor' has no complaint."
fi
rm -f "$target/$shard.conf" "/etc/systemd/system/quorum@$shard.service.d/deployment.conf"
systemctl daemon-reload
ls $target/[0-9]*.conf >/dev/null 2>&1 || systemctl --quiet disable --now quorum-archive
