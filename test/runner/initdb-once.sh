#!/bin/sh
# TEMPLATE DATA SECRET INITDB ARGUMENT…: runs initdb the first time and keeps its result as TEMPLATE. Later calls copy
# that, and give the copy its own system identifier and password. If that fails, as on a full disk, initdb runs.
template=$1 data=$2 secret=$3 bin=${4%/*}
shift 3

copy_template() {
  cp -a "$template" "$data" &&
    # The control file starts with the identifier. pg_resetwal corrects the checksum, and writes a log that matches.
    dd if=/dev/urandom of="$data/global/pg_control" bs=5 count=1 conv=notrunc &&
    "$bin/pg_resetwal" -f "$data" &&
    echo "ALTER ROLE CURRENT_USER PASSWORD '$secret'" |
    "$bin/postgres" --single -F -D "$data" -c exit_on_error=on -c shared_buffers=1MB postgres
}

if [ -d "$template" ]; then
  copy_template > /dev/null 2>&1 && exit
  rm -rf "$data"
  exec "$@"
fi
"$@" || exit
{ cp -a "$data" "$template.$$" && rm "$template.$$"/pg_wal/0* && mv -T "$template.$$" "$template"; } 2> /dev/null || true
