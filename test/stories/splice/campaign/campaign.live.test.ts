import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { createSeriesRandom } from '../../campaign/moments.ts';
import { OPERATOR_USER } from './config.ts';
import {
  BOTH,
  goBackInTime,
  loseAllButIdentities,
  loseInstances,
  loseLateDar,
  loseNothingWithLogs,
  loseTables,
  restoreAfterPruningWindow,
  takeAppBackInTime,
} from './disasters.ts';
import { runSpliceRecover } from './onboard-again.ts';
import { deployAccount, openRdsSite, type RdsSite } from './rds-site.ts';
import { startSuperValidator } from './super-validator.ts';
import { isAppReady } from './wallet-api.ts';

/** The `bin/canton` of Canton 3.8, and the `bin/splice-node` of Splice 0.11 with its `dars`. The nodes use the ports 10301 to 10313. */
const { LEDGERHOLD_CANTON: canton, LEDGERHOLD_SPLICE_NODE: splice } = process.env;

// The first start of the four processes, or a round on a busy machine.
jest.setTimeout(40 * 60_000);

(canton === undefined || splice === undefined ? describe.skip : describe)(
  'the deployed workflows recover a real Splice validator under payments (needs LEDGERHOLD_CANTON and LEDGERHOLD_SPLICE_NODE)',
  () =>
    describeWithEmulator('ministack', 'on two RDS instances, with IAM enforced', (python) => {
      const stack = new AsyncDisposableStack();
      const random = createSeriesRandom('splice');
      let site: RdsSite;

      beforeAll(async () => {
        const programs = { canton: canton ?? '', splice: splice ?? '' };
        const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-splice-'));
        stack.defer(() => rm(folder, { recursive: true, force: true }));

        const [example, witness] = await Promise.all([
          deployAccount(python, stack),
          startSuperValidator(programs, folder).then((started) => stack.use(started)),
        ]);
        site = await openRdsSite(example, witness, programs, folder, stack);
      });
      afterAll(() => stack.disposeAsync());

      // One validator lives through all rounds. A failed check costs only its own round.
      beforeEach(async () => {
        if (!(await isAppReady())) throw new Error('an earlier round has not brought the validator back');
        await site.example.signIn();
      });

      test('from snapshots, after the loss of both databases', () => loseTables(site, random, BOTH));
      test('from snapshots that lack a DAR', () => loseLateDar(site, random));
      test('from snapshots, after both instances were deleted', () => loseInstances(site, random));
      test.each(BOTH)('from snapshots, after the loss of only the database of the %s', (component) =>
        loseTables(site, random, [component]),
      );
      test('from the transaction logs, by the default plan', () => loseNothingWithLogs(site, random));
      test('to a point in time', () => goBackInTime(site, random));
      test('only its app to a point in time', () => takeAppBackInTime(site, random));
      test('from a backup that is older than the pruning window', () => restoreAfterPruningWindow(site, random));
      test('from its identities alone', () => loseAllButIdentities(site, random));
      test('`splice recover` reads each user’s party from an app’s database that has survived', async () => {
        const { wallets } = await runSpliceRecover(site);
        const users = site.users.filter(({ name }) => name !== OPERATOR_USER);
        expect(wallets.map(({ user, party }) => ({ name: user, party }))).toEqual(expect.arrayContaining(users));
      });
      test('IAM has denied no call', () => assertNothingDenied(site.example.ministack));
    }),
);
