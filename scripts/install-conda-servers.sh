#!/bin/sh
# Installs Kubernetes' API server with etcd and kubectl, and MinIO, from conda-forge into the machine's cache, unless they
# are there. Needs micromamba.
set -eu
home="${LEDGERHOLD_CACHE:-$HOME/.cache/ledgerhold}/conda-servers"
packages='kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 minio-server=2025.01.20.14.49.07'
[ "$(cat "$home/installed" 2>/dev/null)" = "$packages" ] && exit 0
command -v micromamba >/dev/null || { echo 'micromamba is not on the PATH: install it first' >&2; exit 1; }

rm -rf "$home"
# shellcheck disable=SC2086
micromamba create --quiet --yes --prefix "$home" --override-channels --channel conda-forge $packages

# Written last, so that an installation that was cut off is never taken for a whole one.
printf '%s' "$packages" > "$home/installed"
