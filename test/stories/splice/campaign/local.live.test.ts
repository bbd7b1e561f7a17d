import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, jest, test } from '@jest/globals';
import { createSeriesRandom } from '../../campaign/moments.ts';
import { type LocalSite, openLocalSite } from './local-site.ts';
import { expectToSurvive } from './rounds.ts';
import { backUpUnderPayments } from './site.ts';
import { startSuperValidator } from './super-validator.ts';

const { LEDGERHOLD_CANTON: canton, LEDGERHOLD_SPLICE_NODE: splice } = process.env;

// The first start of the four processes, or a round on a busy machine.
jest.setTimeout(40 * 60_000);

(canton === undefined || splice === undefined ? describe.skip : describe)(
  'the default plan recovers a real Splice validator on one machine (needs LEDGERHOLD_CANTON and LEDGERHOLD_SPLICE_NODE)',
  () => {
    const stack = new AsyncDisposableStack();
    const random = createSeriesRandom('splice-local');
    let site: LocalSite;

    beforeAll(async () => {
      const programs = { canton: canton ?? '', splice: splice ?? '' };
      const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-splice-'));
      stack.defer(() => rm(folder, { recursive: true, force: true }));
      site = await openLocalSite(stack.use(await startSuperValidator(programs, folder)), programs, stack);
    });
    afterAll(() => stack.disposeAsync());

    // A restored volume writes its log again on the same timeline, so pgBackRest cannot follow it.
    test.each(['pgbackrest', 'volumes', 'dumps'] as const)('from %s', async (kind) => {
      await site.use(kind);
      await expectToSurvive(site, await backUpUnderPayments(site, random), {
        name: kind,
        destroy: () => site.loseData(),
        recover: () => site.recover(),
      });
    });
  },
);
