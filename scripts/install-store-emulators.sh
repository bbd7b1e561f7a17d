#!/bin/sh
# Installs the emulators of Azure Blob (Azurite) and Google Cloud Storage (fake-gcs-server) into the machine's cache,
# unless they are there. Needs npm and Go.
set -eu
azurite=3.38.0
fake_gcs=v1.56.1
cache="${LEDGERHOLD_CACHE:-$HOME/.cache/ledgerhold}"
mkdir -p "$cache/bin" "$cache/azurite"
grep -qs "\"version\": \"$azurite\"" "$cache/azurite/node_modules/azurite/package.json" ||
  npm install --prefix "$cache/azurite" --ignore-scripts --no-audit --no-fund --loglevel error "azurite@$azurite"
go_folder=$(sh "$(dirname "$0")/install-go.sh")
PATH="$go_folder:$PATH"
go version -m "$cache/bin/fake-gcs-server" 2>/dev/null | grep -q "fake-gcs-server.*$fake_gcs" ||
  GOBIN="$cache/bin" go install "github.com/fsouza/fake-gcs-server@$fake_gcs"
