#!/bin/sh
# Usage: scripts/release.sh [--python | --all] [FOLDER]
# Builds the npm package, its SBOM, the Linux archive for this processor (or for ARCH), and their checksums into a new
# folder (default: release). Run `npm ci` first. It publishes nothing.
# --python also builds the wheel, which needs Python 3.
# --all builds both archives, the wheel, the chart, the manual and the image. That needs helm, and docker or the program in DOCKER.
set -eu
fail() { printf '%s\n  %s\n' "$1" "$2" >&2; exit 2; }

all=false
python=false
case ${1:-} in
  --all) all=true && python=true && shift ;;
  --python) python=true && shift ;;
esac
out=${1:-release}
usage='Usage: scripts/release.sh [--python | --all] [FOLDER]'
[ $# -le 1 ] || fail "$2 is one argument too many." "$usage"
case $out in -*) fail "$out is not an option." "$usage" ;; /*) ;; *) out="$PWD/$out" ;; esac
cd "$(dirname "$0")/.."

machine=$(node -p process.arch)
arches=${ARCH:-$machine}
case $arches in x64 | arm64) ;; *) fail "There is no archive for $arches." 'Set ARCH to x64 or arm64.' ;; esac
docker=${DOCKER:-docker}
if $all; then
  arches='x64 arm64'
  for program in "$docker" helm; do
    command -v "$program" > /dev/null || fail "--all needs $program." 'Install it, or leave out --all.'
  done
fi
! $python || command -v python3 > /dev/null || fail 'The wheel needs python3.' 'Install it, with its module venv.'

version=$(node -p "require('./package.json').version")
[ ! -e "$out" ] || fail "$out exists already." 'Remove it, or name another folder.'
git ls-files --error-unmatch package.json > /dev/null 2>&1 ||
  fail 'This folder is not a git checkout.' 'Clone the repository, or run `npm pack` for the npm package alone.'
[ -z "$(git status --porcelain)" ] ||
  fail 'The checkout has changes, which would be in the tarball but in no commit.' 'Commit or remove them.'
[ "$(grep -cxF -e "version: $version" -e "appVersion: $version" deploy/helm/Chart.yaml)" = 2 ] ||
  fail "The chart's version is not $version." 'Set version and appVersion in deploy/helm/Chart.yaml.'

# The folder appears whole or not at all.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
mkdir "$work/files"
name="ledgerhold-$version"
echo "Building $name.tgz" >&2
# This runs the build. An old dist/ could have files that it no longer makes.
rm -rf dist
npm pack --ignore-scripts=false --loglevel warn --pack-destination "$work/files" > /dev/null
# npm also packs files that git ignores, such as a key or a vault beside an example.
git -c core.quotePath=false ls-files > "$work/tracked"
stray=$(tar -tzf "$work/files/$name.tgz" | sed 's|^package/||' | grep -v '^dist/' | grep -vxFf "$work/tracked" || true)
[ -z "$stray" ] || fail "The tarball would have files that are in no commit: $stray" 'Move them out of the checkout.'

if $python; then
  echo 'Building the wheel' >&2
  sh scripts/install-python-tools.sh
  node scripts/build-wheel.ts "$work/files"
fi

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
build_archive() {
  arch=$1
  archive="$name-linux-$arch"
  echo "Building $archive.tar.gz" >&2
  home="$work/$archive/lib/ledgerhold"
  mkdir -p "$home/node" "$work/$archive/bin"
  tar -xzf "$work/files/$name.tgz" --strip-components=1 -C "$home"
  select_packages "$home" optional
  (cd "$home" && $install --os linux --cpu "$arch" --libc glibc > /dev/null)
  runtime="node-linux-$arch@$(node -p "require('./scripts/archive/package.json').dependencies.node")"
  tar -xzf "$work/$(cd "$work" && npm pack "$runtime" --prefer-offline --loglevel error)" --strip-components=1 -C "$home/node" \
    package/bin/node package/LICENSE
  for program in $(node -p "Object.keys(require('./package.json').bin).join(' ')"); do
    printf '%s\n' '#!/bin/sh' 'self=$(command -p readlink -f -- "$0")' 'home=${self%/*/*}/lib/ledgerhold' \
      "exec \"\$home/node/bin/node\" \"\$home/dist/$program.js\" \"\$@\"" > "$work/$archive/bin/$program"
    chmod 755 "$work/$archive/bin/$program"
  done
  chmod -R a+rX,go-w "$work/$archive"
  tar -czf "$work/files/$archive.tar.gz" --owner=0 --group=0 -C "$work" "$archive"
}
for each in $arches; do build_archive "$each"; done

if $all; then
  echo 'Building the chart, the manual and the image' >&2
  # Helm gives the chart the same file name as npm gives the package.
  helm package deploy/helm --destination "$work/chart" > /dev/null
  mv "$work/chart/$name.tgz" "$work/files/$name-chart.tgz"

  npm run --silent docs >&2
  cp -R site/dist "$work/$name-manual"
  tar -czf "$work/files/$name-manual.tar.gz" --owner=0 --group=0 -C "$work" "$name-manual"

  # A file for `docker load`, so that a release needs no registry.
  image="$work/files/$name-image-$machine.tar"
  "$docker" build --tag "ledgerhold:$version" . >&2
  "$docker" run --rm --network none "ledgerhold:$version" --version >&2
  "$docker" save --output "$image" "ledgerhold:$version"
  gzip "$image"
fi

cd "$work/files"
if command -v sha256sum > /dev/null; then sum=sha256sum; else sum='shasum -a 256'; fi
$sum "$name.tgz" "$name.cdx.json" "$name"-* > SHA256SUMS
mkdir -p "$(dirname "$out")"
mv "$work/files" "$out"
echo "$out:"
cat "$out/SHA256SUMS"
