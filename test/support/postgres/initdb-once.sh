#!/bin/sh
# Takes the place of initdb in a folder of test-server.ts, where `real` links to PostgreSQL's programs. The first call
# with a set of options runs initdb and keeps its result as a template. Later calls copy that, and give the copy its own
# system identifier and password. If that fails, as on a full disk, initdb runs.
folder=${0%/*}
bin=$(readlink "$folder/real")

options= previous= data= password_file=
for argument in "$@"; do
  case $previous in
    -D) data=$argument ;;
    --pwfile) password_file=$argument ;;
    *) options="$options $argument" ;;
  esac
  previous=$argument
done
[ -n "$password_file" ] || exec "$bin/initdb" "$@"
template=$folder/../template-$(echo "$bin $options" | cksum | tr ' ' -)

copy_template() {
  cp -a "$template" "$data" &&
    # The control file starts with the identifier. pg_resetwal corrects the checksum, and writes a log that matches.
    dd if=/dev/urandom of="$data/global/pg_control" bs=5 count=1 conv=notrunc &&
    "$bin/pg_resetwal" -f "$data" &&
    echo "ALTER ROLE CURRENT_USER PASSWORD '$(cat "$password_file")'" |
    "$bin/postgres" --single -F -D "$data" -c exit_on_error=on -c shared_buffers=1MB postgres
}

if [ -d "$template" ]; then
  copy_template > /dev/null 2>&1 && exit
  rm -rf "$data"
  exec "$bin/initdb" "$@"
fi
"$bin/initdb" "$@" || exit
{ cp -a "$data" "$template.$$" && rm "$template.$$"/pg_wal/0* && mv -T "$template.$$" "$template"; } 2> /dev/null || true
