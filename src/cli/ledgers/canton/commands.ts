import type { CommandEntry } from '../../command.ts';

export const cantonCommands: readonly CommandEntry[] = [
  {
    name: 'canton',
    summary: 'commands for Canton participants: export, prepare-import, commitments',
    load: () => import('./canton.ts'),
  },
  {
    name: 'rotation',
    summary: 'check that a Canton or Splice node’s new key is backed up before its old key is revoked',
    load: () => import('./rotation.ts'),
  },
];
