#!/bin/sh
# Builds the files of a release into a new folder (default: release): the tarball, its SBOM, the archive for Linux, and their checksums.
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

# Writes a manifest and a lock file with the run-time packages and those development packages that $2 selects.
select_packages() {
  mkdir -p "$1"
  cp package-lock.json "$1"
  node -e '
    const { devDependencies, peerDependencies, peerDependenciesMeta, scripts, ...manifest } = require("./package.json");
    const optional = Object.keys(peerDependencies).filter((name) => !["aws-cdk-lib", "constructs"].includes(name));
    for (const name of process.argv[2] === "inlined" ? manifest.inlinedDependencies : optional)
      manifest.dependencies[name] = devDependencies[name];
    require("node:fs").writeFileSync(`${process.argv[1]}/package.json`, JSON.stringify(manifest, null, 2));
  ' "$1" "$2"
}
install='npm install --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel error'

select_packages "$work/ledgerhold" inlined
(cd "$work/ledgerhold" && $install --package-lock-only > /dev/null &&
  npm sbom --sbom-format cyclonedx --sbom-type application --package-lock-only > "$work/files/$name.cdx.json")

# The archive has bin/ and lib/ledgerhold/, so that it can be unpacked into /usr/local.
arch=${ARCH:-$(node -p process.arch)}
archive="$name-linux-$arch"
home="$work/$archive/lib/ledgerhold"
mkdir -p "$home/node" "$work/$archive/bin"
tar -xzf "$work/files/$name.tgz" --strip-components=1 -C "$home"
select_packages "$home" optional
(cd "$home" && $install --os linux --cpu "$arch" --libc glibc > /dev/null)
runtime="node-linux-$arch@$(node -p "require('./package.json').devDependencies.node")"
tar -xzf "$work/$(cd "$work" && npm pack "$runtime" --prefer-offline --loglevel error)" --strip-components=1 -C "$home/node" \
  package/bin/node package/LICENSE
for program in $(node -p "Object.keys(require('./package.json').bin).join(' ')"); do
  printf '%s\n' '#!/bin/sh' 'self=$(command -p readlink -f -- "$0")' 'home=${self%/*/*}/lib/ledgerhold' \
    "exec \"\$home/node/bin/node\" \"\$home/dist/$program.js\" \"\$@\"" > "$work/$archive/bin/$program"
  chmod 755 "$work/$archive/bin/$program"
done
chmod -R a+rX,go-w "$work/$archive"
tar -czf "$work/files/$archive.tar.gz" --owner=0 --group=0 -C "$work" "$archive"

cd "$work/files"
if command -v sha256sum > /dev/null; then sum=sha256sum; else sum='shasum -a 256'; fi
$sum "$name.tgz" "$name.cdx.json" "$archive.tar.gz" > SHA256SUMS
mkdir -p "$(dirname "$out")"
mv "$work/files" "$out"
echo "$out:"
cat "$out/SHA256SUMS"
