import type { CommandEntry } from '../../command.ts';

export const lightningCommands: readonly CommandEntry[] = [
  {
    name: 'lightning',
    summary: 'replicate and restore the database of a Core Lightning node',
    load: () => import('./lightning.ts'),
  },
];
