/**
 * Years of a participant's backups, in two vaults, under `serve --once`. An oracle that knows what really exists judges
 * retention, the previews of `prune` and `hold`, `history`, `list`, the report and the alarms. It does not play the
 * functions on AWS, the second account, the console, chains, volume snapshots, archives or the renewal of locks.
 */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { IS_LONG_RUN, listSeeds, onlyInLongRun, testInLongRun } from '../support/seeds.ts';
import type { Variant } from '../support/simulation/inventory.ts';
import type { InventoryBugName } from '../support/simulation/inventory-bugs.ts';
import type { StoryName } from '../support/simulation/inventory-stories.ts';
import { formatFailure, type Simulator, startSimulator } from '../support/simulation/run.ts';

const TIMEOUT_MS = 3_600_000;

const isSingleSeed = process.env['SEED'] !== undefined;

let simulator: Simulator;
beforeAll(async () => {
  simulator = await startSimulator(1);
});
afterAll(() => simulator.close());

const VARIANTS = (['dumps', 'RDS snapshots', 'pgBackRest backups'] as const).flatMap((kind) =>
  (['buckets', 'folders'] as const).map((stores): Variant => ({ kind, stores })),
);

// In the gate, an event that applies to all variants is played by one with buckets and one with folders.
test.each(VARIANTS.map((variant, index) => ({ ...variant, ...(!IS_LONG_RUN && { third: index % 3 }) })))(
  'with $kind in $stores, every reader agrees with what exists, losses are reported, and no last copy is deleted',
  async (inventory) => {
    const { scenarios, failures } = await simulator.run(listSeeds(1), { inventory, isVerbose: isSingleSeed });
    expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
    expect(scenarios).toBeGreaterThan(0);
  },
  TIMEOUT_MS,
);

describe.each<[story: StoryName, bug: InventoryBugName, complaint: RegExp]>([
  ['no key opens the last backup of a month', 'a backup that no key opens stands for a period', /with 2027-01$/],
  ['the second vault has the shorter policy', 'the second vault drops what the first keeps', /the first vault keeps$/],
  ['restore tests end after two backups', 'the oldest tested backup is kept instead of the newest', /restore test$/],
  ['the only copy of some history rots in the second vault', 'the second vault deletes a damaged copy', /the remains/],
  ['a file that was given up is put back, and lost again', 'an accepted loss outlasts a repair', /^nobody was called/],
])('when %s', (story, bug, complaint) => {
  test.each<Variant['stores']>(['folders', ...onlyInLongRun('buckets')])(
    '%s keep what must stay',
    async (stores) => {
      const inventory = { kind: 'dumps', stores, story } as const;
      const { failures } = await simulator.run(listSeeds(1), { inventory, isVerbose: isSingleSeed });
      expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
    },
    TIMEOUT_MS,
  );

  // This tests the oracle and not the product.
  testInLongRun(`the oracle fails if ${bug}`, async () => {
    const { failures } = await simulator.run([1], { bug, inventory: { kind: 'dumps', stores: 'folders', story } });
    expect(failures[0]?.logLines.at(-1)).toMatch(complaint);
  });
});

const LOST_DATA = 'a snapshot or repository backup is deleted';

type Case = [bug: InventoryBugName, kind: Variant['kind'], event: string, complaint: RegExp];

test.each<Case>([
  ['history ignores what is missing', 'pgBackRest backups', LOST_DATA, /^history says/],
  ...onlyInLongRun<Case>(
    ['the report ignores what is missing', 'RDS snapshots', LOST_DATA, /^the report calls integrity met/],
    ['retention ignores holds', 'dumps', 'a backup is held and released', /which is on hold$/],
    ['list ignores what is missing', 'dumps', 'a file is deleted', /^list calls/],
    ['hold ignores what is missing', 'RDS snapshots', LOST_DATA, /^hold would protect/],
    ['retention ignores what is missing', 'RDS snapshots', LOST_DATA, /^prune --dry-run keeps/],
    ['retention ignores the earlier policy', 'dumps', 'the policy is shortened by mistake', /has lost/],
    ['no audit runs', 'dumps', 'a hold is deleted', /^nobody was called/],
  ),
])('the oracle fails if %s', async (bug, kind, event, complaint) => {
  const { failures } = await simulator.run([1, 2, 3], { bug, inventory: { kind, stores: 'folders', event } });
  expect(failures[0]?.logLines.at(-1)).toMatch(complaint);
});
