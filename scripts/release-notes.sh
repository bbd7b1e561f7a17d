#!/bin/sh
# Usage: scripts/release-notes.sh TAG
# Prints the changelog's section for a tag. Fails if there is none, or if the package has another version.
set -eu
fail() { printf '%s\n  %s\n' "$1" "$2" >&2; exit 2; }
cd "$(dirname "$0")/.."

version=$(node -p "require('./package.json').version")
[ "${1:-}" = "v$version" ] ||
  fail "The tag must be v$version, not '${1:-}'." 'Tag the commit that sets the version in package.json.'
notes=$(awk -v heading="## $version" '/^## / { inside = $0 == heading; next } inside' CHANGELOG.md)
[ -n "$notes" ] || fail "CHANGELOG.md says nothing about $version." "Add the section '## $version'."
printf '%s\n' "$notes"
