import { join } from 'node:path';
import { afterAll, beforeAll, describe, jest, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import { createSeriesRandom } from '../../campaign/moments.ts';
import { CANTON, foundNetwork } from './founding.ts';
import type { Network } from './network.ts';
import { deployAccount, getInstance, openInstance } from './rds/deployment.ts';
import { createRdsSite, recoverByHand, recoverWithWorkflow } from './rds/site.ts';
import { expectNoGap, playRandomRound } from './rounds.ts';

// The deployment, or one recovery, on a busy machine.
jest.setTimeout(30 * 60_000);

(CANTON === undefined ? describe.skip : describe)(
  'RDS snapshots of a busy Canton network (needs LEDGERHOLD_CANTON)',
  () =>
    describeWithEmulator(
      'ministack',
      'with the participants apart from the synchronizer, and IAM enforced',
      (python) => {
        const stack = new AsyncDisposableStack();
        const random = createSeriesRandom('rds');
        let example: ExampleApp;
        let network: Network;

        beforeAll(async () => {
          example = await deployAccount(python, stack);
          const instances = {
            participant: await openInstance(example, 'participant', stack),
            app: await openInstance(example, 'app', stack),
          };

          const folder = join(example.ministack.home, 'canton');
          const plan = { name: 'rds', ordererDatabase: 'own' } as const;
          network = stack.use(await foundNetwork(plan, folder, (role) => instances[getInstance(role)]));
        });
        afterAll(() => stack.disposeAsync());

        const playRound = async (recover: typeof recoverByHand) =>
          expectNoGap(await playRandomRound(createRdsSite(example, network, recover(example, network, stack)), random));

        test.each([1, 2])('by the recovery workflow, round %i', () => playRound(recoverWithWorkflow));
        test('by the printed commands', () => playRound(recoverByHand));
        test('IAM has denied no call', () => assertNothingDenied(example.ministack));
      },
    ),
);
