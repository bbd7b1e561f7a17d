#!/bin/sh
# Builds versitygw, the real S3 server of the longer suites, into the machine's cache, unless it is there. Needs Go.
set -eu
version=v1.12.0
bin="${LEDGERHOLD_CACHE:-$HOME/.cache/ledgerhold}/bin"
go_folder=$(sh "$(dirname "$0")/install-go.sh")
PATH="$go_folder:$PATH"
go version -m "$bin/versitygw" 2>/dev/null | grep -q "versitygw.*$version" && exit 0
mkdir -p "$bin"
GOBIN="$bin" go install "github.com/versity/versitygw/cmd/versitygw@$version"
