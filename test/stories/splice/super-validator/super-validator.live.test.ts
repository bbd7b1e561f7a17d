import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, jest, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { createSeriesRandom } from '../../campaign/moments.ts';
import { deployAccount } from '../campaign/rds-site.ts';
import { startSuperValidator } from '../campaign/super-validator.ts';
import {
  openSite,
  recoverCoins,
  recoverFromDumps,
  recoverFromSnapshots,
  type SuperValidatorSite,
} from './disasters.ts';
import { createMember, createOwnNode, deploySuperValidatorStack, OWN_NAME } from './network.ts';

/** As for the validator's campaign. The nodes use the ports 10301 to 10368. */
const { LEDGERHOLD_CANTON: canton, LEDGERHOLD_SPLICE_NODE: splice } = process.env;

// The onboarding of four super validators, or a round on a busy machine.
jest.setTimeout(60 * 60_000);

(canton === undefined || splice === undefined ? describe.skip : describe)(
  'one of four real super validators comes back (needs LEDGERHOLD_CANTON and LEDGERHOLD_SPLICE_NODE)',
  () =>
    describeWithEmulator('ministack', 'on two RDS instances, with IAM enforced', (python) => {
      const stack = new AsyncDisposableStack();
      const random = createSeriesRandom('super-validator');
      const programs = { canton: canton ?? '', splice: splice ?? '' };
      let site: SuperValidatorSite;

      beforeAll(async () => {
        const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-splice-'));
        stack.defer(() => rm(folder, { recursive: true, force: true }));

        const member = createMember(OWN_NAME);
        const peers = ['Peer-2', 'Peer-3'].map(createMember);
        const [example, witness] = await Promise.all([
          deployAccount(python, stack, deploySuperValidatorStack),
          startSuperValidator(programs, folder, peers, [member]).then((started) => stack.use(started)),
        ]);
        const node = await createOwnNode(example, programs, folder, member, stack);
        await node.processes.start();
        site = await openSite(example, witness, node, folder);
      });
      beforeEach(() => site.example.signIn());
      afterAll(() => stack.disposeAsync());

      test('from dumps, in a network that has gone on without it', () => recoverFromDumps(site, random));
      test('from RDS snapshots, in a network that has gone on without it', () => recoverFromSnapshots(site, random));
      test('IAM has denied no call', () => assertNothingDenied(site.example.ministack));
      test('its coins come back from its identities', () => recoverCoins(site, random, programs, stack));
    }),
);
