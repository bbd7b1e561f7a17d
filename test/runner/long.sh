#!/bin/sh
# [PART…]: more of what the gate tests: a new seed, five times the seeded runs, further PostgreSQL versions and larger
# sizes. Without a part it runs them all. With `--list` first, it only prints their names.
set -eu
parts='quick variants simulation models acceptance emulators servers extras'

run_jest() { node --run jest -- "$@"; }

# With Jest's own environment and runtime, to show that no test depends on what the files share in the gate.
# That and the coverage slow the tests down, so their further variants are a separate part.
run_isolated() { LEDGERHOLD_TIMES=1 LEDGERHOLD_OWN_SANDBOXES=1 node --run jest -- "$@"; }

# The quick test files that LEDGERHOLD_TIMES changes.
run_quick_variants() {
  # shellcheck disable=SC2046
  run_jest --randomize --runTestsByPath $(grep -rlE --include='*.test.ts' "support/(seeds|damage)\.ts'" test |
    grep -vE '\.(slow|model|long|live)\.')
}

# run_seeded GREP_ARGUMENT…: of the slow files, only those that a seed or LEDGERHOLD_TIMES changes.
run_seeded() {
  # shellcheck disable=SC2046
  run_jest --runTestsByPath $(grep -rlE --include='*.slow.test.ts' "support/seeds\.ts'|'fast-check'" test | grep -E "$@")
}

run_part() {
  case $1 in
    quick) run_isolated --selectProjects unit smoke integration --randomize --coverage ;;
    variants) run_quick_variants ;;
    simulation) run_jest --selectProjects model --testPathPatterns '/test/simulation/' ;;
    models) run_jest --selectProjects model --testPathIgnorePatterns '/test/simulation/' ;;
    acceptance) run_seeded '^test/acceptance/' ;;
    emulators) run_seeded '^test/(emulators|lib|stories)/' ;;
    servers) run_seeded -v '^test/(acceptance|emulators|lib|stories)/' ;;
    extras) run_jest --selectProjects long ;;
  esac
}

only_list=
[ "${1:-}" != --list ] || { only_list=1 && shift; }
for part in "$@"; do
  case " $parts " in
    *" $part "*) ;;
    *) echo "There is no part \"$part\". Choose from: $parts" >&2 && exit 2 ;;
  esac
done
[ -z "$only_list" ] || { echo "${*:-$parts}" && exit; }

unset SEED
export LEDGERHOLD_SEED="${LEDGERHOLD_SEED:-$(node -p 'String(crypto.randomInt(2 ** 30))')}"
export LEDGERHOLD_TIMES="${LEDGERHOLD_TIMES:-5}"
echo "To repeat this run: LEDGERHOLD_SEED=$LEDGERHOLD_SEED LEDGERHOLD_TIMES=$LEDGERHOLD_TIMES npm run test:long${1:+ -- $*}"
failed=
for part in ${*:-$parts}; do
  run_part "$part" || failed="$failed $part"
done
[ -z "$failed" ] || { echo "These parts failed:$failed" >&2 && exit 1; }
