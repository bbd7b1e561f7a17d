#!/bin/sh
# Builds the files of a release into a new folder (default: release): the tarball, its SBOM and their checksums.
# Run `npm ci` first. It publishes nothing.
set -eu
out=${1:-release}
case $out in /*) ;; *) out="$PWD/$out" ;; esac
cd "$(dirname "$0")/.."

fail() { printf '%s\n  %s\n' "$1" "$2" >&2; exit 2; }

version=$(node -p "require('./package.json').version")
[ ! -e "$out" ] || fail "$out exists already." 'Remove it, or name another folder.'
[ -z "$(git status --porcelain)" ] ||
  fail 'The checkout has changes, which would be in the tarball but in no commit.' 'Commit or remove them.'
[ "$(grep -cxF -e "version: $version" -e "appVersion: $version" deploy/helm/Chart.yaml)" = 2 ] ||
  fail "The chart's version is not $version." 'Set version and appVersion in deploy/helm/Chart.yaml.'

# The folder appears whole or not at all.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/files"
name="ledgerhold-$version"
# This runs the build. An old dist/ could have files that it no longer makes.
rm -rf dist
npm pack --ignore-scripts=false --loglevel warn --pack-destination "$work/files" > /dev/null
# npm also packs files that git ignores, such as a key or a vault beside an example.
git -c core.quotePath=false ls-files > "$work/tracked"
stray=$(tar -tzf "$work/files/$name.tgz" | sed 's|^package/||' | grep -v '^dist/' | grep -vxFf "$work/tracked" || true)
[ -z "$stray" ] || fail "The tarball would have files that are in no commit: $stray" 'Move them out of the checkout.'

# `npm sbom --omit dev` also omits what both we and a development tool depend on, so it gets a copy without those tools.
mkdir "$work/ledgerhold"
node -e '
  const { writeFileSync } = require("node:fs");
  const [manifest, lock] = [require("./package.json"), require("./package-lock.json")];
  for (const each of [manifest, lock.packages[""]]) delete each.devDependencies;
  for (const [path, { dev }] of Object.entries(lock.packages)) if (dev) delete lock.packages[path];
  writeFileSync(`${process.argv[1]}/package.json`, JSON.stringify(manifest));
  writeFileSync(`${process.argv[1]}/package-lock.json`, JSON.stringify(lock));
' "$work/ledgerhold"
cd "$work/ledgerhold"
npm sbom --sbom-format cyclonedx --sbom-type application --package-lock-only > "$work/files/$name.cdx.json"

cd "$work/files"
if command -v sha256sum > /dev/null; then sum=sha256sum; else sum='shasum -a 256'; fi
$sum "$name.tgz" "$name.cdx.json" > SHA256SUMS
mkdir -p "$(dirname "$out")"
mv "$work/files" "$out"
echo "$out:"
cat "$out/SHA256SUMS"
