import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { EMPTIED } from '#core/members/check-reports.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Faults that the search below misses: an error's class name, and a constant in a file of its own. */
const OTHER_FAULTS = ['MemberUnavailable', EMPTIED];

/** Words of the same form in those files that are no faults: alarms, findings, an HTTP method, an error code and statuses. */
const NO_FAULTS = [
  'BACKFILL_STALLED',
  'CHECKED',
  'CHECK_ASKED',
  'CHECK_FAILED',
  'DELETE',
  'DELIVERED',
  'DELIVERY_BEHIND',
  'ENOTFOUND',
  'INVITATION_OPEN',
  'MEMBER_LAGS',
  'MEMBER_SUSPENDED',
  'MEMBER_UNREADABLE',
  'NOBODY_TO_DELIVER_TO',
  'STARTED',
];

/** Names of faults, as the source writes them: in files that know what a fault is, in capital letters. */
function names(): string[] {
  const sources = globSync('{lambdas,src/{aws,cli,core,features,local,vault}}/**/*.ts', { cwd: ROOT })
    .map((file) => readFileSync(join(ROOT, file), 'utf8'))
    .filter((source) => source.includes('MemberFault') || source.includes('CheckReport'));
  const found = sources.flatMap((source) =>
    [...source.matchAll(/'([A-Z]+(?:_[A-Z]+)*)'/g)].map(([, name = '']) => name),
  );
  return [
    ...new Set([...found.filter((name) => name.length > 5 && !NO_FAULTS.includes(name)), ...OTHER_FAULTS]),
  ].sort();
}

/** One without a meaning, or with nothing to do, is none. */
const rows = (): string[] =>
  [...readFileSync(join(ROOT, 'docs/members.md'), 'utf8').matchAll(/^\| `(\w+)` \| [^|]*\w[^|]* \| [^|]*\w[^|]* \|$/gm)]
    .map(([, name = '']) => name)
    .sort();

test('docs/members.md lists every error that a consortium member can see, exactly once', () => {
  expect(names().length).toBeGreaterThan(20);
  expect(rows()).toEqual(names());
});
