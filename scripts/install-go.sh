#!/bin/sh
# Prints the folder of a `go` that can build versitygw and geth. Go 1.21 and later fetch the toolchain that a module
# asks for by themselves; for an older one, such as Debian 12's, this fetches it from the Go module proxy.
set -eu
version=1.27.5
command -v go >/dev/null || { echo "Go is not installed: see https://go.dev/doc/install" >&2; exit 1; }
if [ -n "$(go env GOTOOLCHAIN)" ]; then
  dirname "$(command -v go)"
  exit 0
fi
toolchain="golang.org/toolchain@v0.0.1-go$version.$(go env GOOS)-$(go env GOARCH)"
(cd / && go mod download "$toolchain") >&2
root="$(go env GOMODCACHE)/$toolchain"
# Module archives have no file modes.
chmod -R a+x "$root/bin" "$root/pkg/tool"
echo "$root/bin"
