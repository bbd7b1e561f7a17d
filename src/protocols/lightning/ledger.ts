import { warnOfMissingCopies } from '#core/sets/ledger-copies.ts';
import type { SetLedger } from '../contracts/ledger.ts';
import { warnOfUnreadFiles } from '../shared/node-files.ts';
import { warnOfUnreadSettings } from './capture-settings.ts';
import { listLightningComponents } from './captures.ts';
import { describeNewFundings } from './channel-backups.ts';
import { channelsCheck, databaseCheck, secretCheck, spoolCheck } from './checks.ts';
import { LightningSilent } from './errors.ts';
import { lightning } from './lightning.ts';
import { readChannelsCopy } from './options.ts';
import { describeReplicaChange } from './replica-facts.ts';
import { createLightningRpc } from './rpc.ts';
import { LightningNode } from './schema.ts';

export const lightningLedger: SetLedger<LightningNode> = {
  name: 'lightning',
  keeps: 'sets',
  protocol: lightning,
  node: LightningNode,
  example: 'lightning',
  fetched: listLightningComponents,
  getReplicationFolder: ({ folder }) => folder,
  readCopies: async (node, { signal }) => [await readChannelsCopy(createLightningRpc(node, signal), node.folder)],
  silenceErrors: [LightningSilent],
  describeAdditions: async (node, { facts }, { signal }) => {
    const rpc = createLightningRpc(node, signal);
    return (await describeReplicaChange(node.folder, rpc, facts)) ?? (await describeNewFundings(rpc, facts));
  },
  listAcceptedLosses: ({ acceptLoss }) => acceptLoss,
  listSetRisks: ({ name }, facts) => [
    ...warnOfMissingCopies(name, facts, lightning.outside ?? {}),
    ...warnOfUnreadFiles(facts['settings.unreadFiles']),
    ...warnOfUnreadSettings(facts['settings.unanswered']),
  ],
  listKept: (_, isEncrypted) => [
    'the passphrase of hsm_secret, if it has one',
    ...(isEncrypted ? [] : ['the config of lightningd']),
    'other plugins and their files',
    'a synchronized bitcoind; a new one can take days',
  ],
  checks: [secretCheck, databaseCheck, channelsCheck, spoolCheck],
  explainWhyUnsupportedOnAws: () => 'only the machine that runs lightningd can back up its files',
};
