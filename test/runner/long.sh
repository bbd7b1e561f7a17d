#!/bin/sh
# More of what the gate tests: a new seed, five times the seeded runs, further PostgreSQL versions and larger sizes.
set -eu
unset SEED
export LEDGERHOLD_SEED="${LEDGERHOLD_SEED:-$(node -p 'String(crypto.randomInt(2 ** 30))')}"
export LEDGERHOLD_TIMES="${LEDGERHOLD_TIMES:-5}"
echo "To repeat this run: LEDGERHOLD_SEED=$LEDGERHOLD_SEED LEDGERHOLD_TIMES=$LEDGERHOLD_TIMES npm run test:long"
status=0
node --run jest -- --selectProjects unit smoke integration --randomize || status=$?
# Of the slow files, only those that a seed or LEDGERHOLD_TIMES changes.
seeded=$(grep -rlE --include='*.slow.test.ts' "support/seeds\.ts'|'fast-check'" test)
# shellcheck disable=SC2086
node --run jest -- '\.(model|long)\.test\.ts$' $seeded --selectProjects slow model long || status=$?
exit "$status"
