import type { DumpVerbPorts, LedgerVerb } from '../../ledger-verb.ts';
import type { SpliceNode } from '../schema.ts';
import { dataSnapshot } from './data-snapshot.ts';
import { deriveIdentities } from './derive-identities.ts';
import { placeSnapshot } from './place-snapshot.ts';
import { recover } from './recover.ts';
import { removeSnapshot } from './remove-snapshot.ts';
import { rollForward } from './roll-forward.ts';

export const spliceVerbs: readonly LedgerVerb<SpliceNode, DumpVerbPorts>[] = [
  recover,
  deriveIdentities,
  rollForward,
  dataSnapshot,
  placeSnapshot,
  removeSnapshot,
];
