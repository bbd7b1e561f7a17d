import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, jest, test } from '@jest/globals';
import { assertNothingDenied } from '../../../../scripts/demo-aws/check-permissions.ts';
import { describeWithEmulator } from '../../../support/emulators/emulator.ts';
import { createSeriesRandom } from '../../campaign/moments.ts';
import {
  BOTH,
  goBackInTime,
  loseAllButIdentities,
  loseInstances,
  loseTables,
  restoreAfterPruningWindow,
} from './disasters.ts';
import { deployAccount, onboardUsers, onboardValidator, type Site } from './site.ts';
import { startSuperValidator } from './super-validator.ts';

/** The `bin/canton` of Canton 3.5, and the `bin/splice-node` of Splice 0.7. The nodes use the ports 10301 to 10313. */
const { LEDGERHOLD_CANTON: canton, LEDGERHOLD_SPLICE_NODE: splice } = process.env;

// The first start of the four processes, or a round on a busy machine.
jest.setTimeout(40 * 60_000);

(canton === undefined || splice === undefined ? describe.skip : describe)(
  'the deployed workflows recover a real Splice validator under payments (needs LEDGERHOLD_CANTON and LEDGERHOLD_SPLICE_NODE)',
  () =>
    describeWithEmulator('ministack', 'on two RDS instances, with IAM enforced', (python) => {
      const stack = new AsyncDisposableStack();
      const random = createSeriesRandom('splice');
      let site: Site;

      beforeAll(async () => {
        const programs = { canton: canton ?? '', splice: splice ?? '' };
        const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-splice-'));
        stack.defer(() => rm(folder, { recursive: true, force: true }));

        const [example] = await Promise.all([
          deployAccount(python, stack),
          startSuperValidator(programs, folder).then((started) => stack.use(started)),
        ]);
        const validator = await onboardValidator(example, programs, folder, stack);
        site = { example, validator, ...(await onboardUsers()) };
      });
      afterAll(() => stack.disposeAsync());

      // One validator lives through these in order.
      test.each([1, 2])('from snapshots, after the loss of both databases (%i)', () => loseTables(site, random, BOTH));
      test('from snapshots, after both instances were deleted', () => loseInstances(site, random));
      test.each(BOTH)('from snapshots, after the loss of only the database of the %s', (component) =>
        loseTables(site, random, [component]),
      );
      test('to a point in time', () => goBackInTime(site, random));
      test('from a backup that is older than the pruning window', () => restoreAfterPruningWindow(site, random));
      test('from its identities alone', () => loseAllButIdentities(site, random));
      test('IAM has denied no call', () => assertNothingDenied(site.example.ministack));
    }),
);
