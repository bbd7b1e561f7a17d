#!/bin/sh
# Usage: scripts/try-release.sh [FOLDER]
# Checks the checksums of a release (default: release), and runs the demo from the archive for this machine.
set -eu
cd "${1:-release}"
sha256sum --check SHA256SUMS

case $(uname -m) in x86_64) arch=x64 ;; aarch64) arch=arm64 ;; *) arch=$(uname -m) ;; esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
tar -xzf ledgerhold-*-linux-"$arch".tar.gz --strip-components=1 -C "$work"
cd "$work"
# Only chains load this native module, and the archive's demo has no chain.
(cd lib/ledgerhold && node/bin/node --eval "require('snappy')")
bin/ledgerhold demo
