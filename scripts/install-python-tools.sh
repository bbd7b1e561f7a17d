#!/bin/sh
# Installs what builds and tests the wheel into the machine's cache, unless it is there: jsii, and the oldest CDK that
# the construct supports, for Node.js and for Python. Needs npm and Python 3.
set -eu
home="${LEDGERHOLD_CACHE:-$HOME/.cache/ledgerhold}/python-tools"
cd "$(dirname "$0")/../python"
wanted=$(cat package-lock.json requirements.txt | cksum)
[ "$(cat "$home/installed" 2> /dev/null)" != "$wanted" ] || exit 0
command -v python3 > /dev/null || { echo 'The tools for the wheel are not installed: Python 3 is missing' >&2; exit 1; }

rm -rf "$home"
python3 -m venv "$home"
"$home/bin/pip" install --quiet --disable-pip-version-check --no-input --no-compile --requirement requirements.txt
cp package.json package-lock.json "$home"
(cd "$home" && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel error > /dev/null)
# Last, so that an installation that was cut off is never taken for one.
printf '%s' "$wanted" > "$home/installed"
