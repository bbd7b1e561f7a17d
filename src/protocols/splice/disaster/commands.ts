import type { DumpCommandPorts, LedgerCommand } from '../../ledger-command.ts';
import type { SpliceNode } from '../schema.ts';
import { dataSnapshot } from './data-snapshot.ts';
import { deriveIdentities } from './derive-identities.ts';
import { placeSnapshot } from './place-snapshot.ts';
import { recover } from './recover.ts';
import { removeSnapshot } from './remove-snapshot.ts';
import { rollForward } from './roll-forward.ts';

export const spliceCommands: readonly LedgerCommand<SpliceNode, DumpCommandPorts>[] = [
  recover,
  deriveIdentities,
  rollForward,
  dataSnapshot,
  placeSnapshot,
  removeSnapshot,
];
