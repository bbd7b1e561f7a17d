import { formatLightningdArgs } from '../../../features/lightning/commands/node.ts';
import { formatRestoreFile } from './secret-steps.ts';

/** What is left if nobody has the newest state: the peers close the channels. `folder`: of the new node’s network. */
export function closeOnly(node: string, why: string, folder: string, args: readonly string[]): string[] {
  const get = (component: string, name: string) => `       ${formatRestoreFile(component, folder, name)}`;
  return [
    `The channels of ${node} cannot go on: ${why}.`,
    'An older database would lose their funds, so nothing was restored. Their peers can still close them:',
    '  1. See that the old node never starts again. If its disk can be read, stop here: its own database is the newest.',
    `     Move it here, with its -journal file if it has one, and with hsm_secret. Then run \`ledgerhold lightning snapshot${formatLightningdArgs(args)}\`.`,
    '     If that says that the node was restored on another machine, move its ledgerhold-lightning.json here, too.',
    '  2. Get the secret and the recovery file from the newest set, into a folder without any database. Move files of these names away first:',
    get('hsm-secret', 'hsm_secret'),
    get('emergency-recover', 'emergency.recover'),
    '  3. Start lightningd without the line `important-plugin=`, and run `lightning-cli emergencyrecover`.',
    '  4. Ask the operator of each peer to close the channel: a peer that answers need not do so by itself.',
    '  5. Keep the node running until every channel is closed, and `lightning-cli listfunds` shows the funds.',
    'What this means for the funds:',
    '  - When a peer closes its channel, your part of it arrives on chain, less the fees.',
    '  - A peer that never closes keeps your part locked.',
    '  - Payments that were under way may be lost, and so may be what a dishonest peer takes with an old state.',
    '  - Invoices and the list of payments are gone: take them from the shop’s own copy.',
  ];
}
