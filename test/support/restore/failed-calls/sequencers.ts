import type { SequencersWorld } from '../sequencers-world.ts';
import { interceptCanton } from './canton.ts';
import type { SweptRecovery } from './sweep.ts';

const worlds = await import('../sequencers-world.ts');

const common = { intercept: interceptCanton, hasStarted: ({ starts }: SequencersWorld) => starts.length > 0 };

export const SEQUENCERS_RECOVERIES: SweptRecovery<SequencersWorld>[] = [
  {
    ...common,
    name: 'all four sequencers',
    create: () => worlds.SequencersWorld.create(),
    dangers: {
      'the newest has blocks that no orderer has': {
        after: /^restore-s4/,
        happen: ({ data }) => Object.assign(data.s4, { decided: 4 }),
      },
      'one has other blocks': {
        after: /^restore-s4/,
        happen: ({ data }) => Object.assign(data.s4, { isForked: true }),
      },
    },
  },
  {
    ...common,
    name: 'two of four sequencers',
    create: () => worlds.SurvivorsWorld.create(),
    dangers: {
      'the survivors have other blocks': {
        happen: ({ data }) => [data.s3, data.s4].map((each) => Object.assign(each, { isForked: true })),
      },
      'the old copy runs': { happen: ({ oldCopies }) => oldCopies.add('s2') },
    },
  },
];
