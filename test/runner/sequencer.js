// oxlint-disable import/no-default-export -- Jest loads the default export.
import Sequencer from '@jest/test-sequencer';

/** The files that take longest, in groups, longest first. The end of `.ci/run` lists the current ones. */
const LONGEST = [
  /\/test\/emulators\/|\/(own-cdk-app|python-app|pgbackrest-backups|attack|benchmarks|previous-reader)\./,
  /\/(disasters|one-backup-per-time|drill-needs|restore|state|killed|apply|demo|run)\.(slow|long)\./,
  /\/test\/acceptance\/|\.model\.|\/(deliver|disturbed-rds|seeded-runs)\.long\./,
  /\/(volumes|quiesce|members|every-version|points|disaster|backup|serve|recorded|every-check|conformance|api-server|stacks|release)\.(slow|long)\./,
  /\/test\/(cli|stories)\/.*\.(slow|long)\./,
  /\/(own-policies|canton-disturbances|lightning|workflow|in-stack)\.integration\.|\/disturbances\.test\.|\/ledgerhold\.smoke\./,
];

function getRank({ path }) {
  const index = LONGEST.findIndex((pattern) => pattern.test(path));
  return index === -1 ? LONGEST.length : index;
}

/** Starts long files first, so that none runs alone at the end. In a fresh checkout Jest only knows file sizes. */
export default class LongestFirstSequencer extends Sequencer {
  async sort(tests) {
    return (await super.sort(tests)).toSorted((a, b) => getRank(a) - getRank(b));
  }
}
