import type { SetLedger } from '../ledger.ts';
import { listLightningComponents } from './captures.ts';
import { databaseCheck, secretCheck, spoolCheck } from './checks.ts';
import { lightning } from './lightning.ts';
import { LightningNode } from './schema.ts';

export const lightningLedger: SetLedger<LightningNode> = {
  name: 'lightning',
  keeps: 'sets',
  protocol: lightning,
  node: LightningNode,
  example: 'lightning',
  fetched: listLightningComponents,
  getReplicationFolder: ({ folder }) => folder,
  checks: [secretCheck, databaseCheck, spoolCheck],
  explainWhyUnsupportedOnAws: () => 'only the machine that runs lightningd can back up its files',
};
