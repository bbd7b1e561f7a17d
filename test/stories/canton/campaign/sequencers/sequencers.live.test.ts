import { afterAll, describe, test } from '@jest/globals';
import { createSeriesRandom } from '#test/stories/campaign/moments.ts';
import { CANTON } from '../founding.ts';
import { NODES } from './config.ts';
import { createNetwork, type Network } from './network.ts';
import { type Loss, playLoss } from './rounds.ts';
import { createSite, type Layout } from './site.ts';

const TIME_LIMIT_MS = 40 * 60_000;

const ONE: Loss = { title: 'one of four', lost: ['sequencer1'] };
const TWO: Loss = { title: 'two of four', lost: ['sequencer2', 'sequencer3'] };
const THREE: Loss = { title: 'three of four', lost: ['sequencer1', 'sequencer2', 'sequencer3'] };
const ALL: Loss = { title: 'all', lost: NODES };
const APART: Loss = { title: 'all, with backups too far apart', lost: NODES, isNewestTooFar: true };

/** One of each kind comes first. */
const ROUNDS: readonly (readonly [Loss, Layout])[] = [
  [ALL, 'nodes'],
  [ONE, 'nodes'],
  [TWO, 'nodes'],
  [THREE, 'nodes'],
  [APART, 'nodes'],
  [ALL, 'volumes'],
  [ALL, 'one'],
  [ONE, 'one'],
  [TWO, 'one'],
  [ONE, 'nodes'],
  [TWO, 'nodes'],
  [ALL, 'nodes'],
  [ALL, 'one'],
  [ALL, 'nodes'],
];

(CANTON === undefined ? describe.skip : describe)(
  'a busy synchronizer with four sequencers comes back with the same blocks (needs LEDGERHOLD_CANTON)',
  () => {
    // The rounds share a network, until one of them fails.
    let network: Network | undefined;
    afterAll(async () => network?.[Symbol.asyncDispose]());

    for (const [index, [loss, layout]] of ROUNDS.entries()) {
      const title = `round ${index + 1}: ${loss.title} (${layout})`;

      const play = async () => {
        await using stack = new AsyncDisposableStack();
        const used = stack.use(network ?? (await createNetwork()));
        network = undefined;

        const random = createSeriesRandom(title);
        await using site = await createSite(used, layout, random);
        await playLoss(used, site, random, { ...loss, title });
        stack.move();
        network = used;
      };
      test(title, play, TIME_LIMIT_MS);
    }
  },
);
