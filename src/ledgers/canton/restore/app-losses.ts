import { listRestoredParts } from '#core/restore/network-plan.ts';
import type { Notice } from '#core/restore/notices.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isOrderOnly } from '#core/sets/positions.ts';
import { getObservedReading } from '#core/sets/probed.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import type { DatabaseOrFailoverPlan } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { formatPartId } from '#features/restore/shared/wording.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { listParticipantApps } from './apps.ts';
import { listOwnRecordsApps, type OwnRecordsApp } from './own-records.ts';

/** What a plan means for the records that applications have besides the ledger's. */
export async function listAppNotices(
  { vault }: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<Notice[]> {
  const notices = listOwnRecordsApps(node).flatMap((app) => describeOwnRecords(app, plan));
  if ('moves' in plan) return notices;

  const declared = listParticipantApps(node).flatMap(({ apps }) => apps.filter(({ resumes }) => resumes !== undefined));
  for (const { component, role } of node.parts) {
    if (role !== 'app' || declared.some((app) => app.component === component)) continue;
    if (await isRecognized(vault, node, component)) continue;

    const message = `${node.name}/${component} goes back, and loses what it has stored since then and cannot read again from the ledger, such as requests for withdrawals. These could then be paid twice. If it has such records, give it \`resumes: { by: record-time }\` in the config, and plan again. If not, write \`resumes: { by: offset }\`.`;
    notices.push({ code: 'APP_RECORDS_LOST', node: node.name, component, message });
  }
  return notices;
}

function describeOwnRecords(app: OwnRecordsApp, plan: DatabaseOrFailoverPlan): Notice[] {
  const { id, component } = app;
  const about = { node: app.node.name, component };
  const fate: Notice = app.isRestored
    ? {
        ...about,
        code: 'APP_RECORDS_LOST',
        message: `${id} goes back, and loses the records of its own since then. Keep its payments off until the time that the recovery gives.`,
      }
    : {
        ...about,
        code: 'APP_KEPT',
        message: `${id} has records of its own, and is kept. Stop its ingestion, because its offset changes. The recovery gives the new one.`,
      };
  if (!app.isParticipantRestored || !losesTransactions(plan)) return [fate];

  const message = `A sequencer goes back, so ${id} may have ingested transactions that the ledger loses. Reconcile its records with the active contracts before it pays again.`;
  return [fate, { ...about, code: 'APP_MUST_RECONCILE', message }];
}

function losesTransactions(plan: DatabaseOrFailoverPlan): boolean {
  if ('moves' in plan) return false;
  const helped = listPlannedPeerHelp(plan.restores.map((each) => each.plan));
  return listRestoredParts(plan).some((part) => part.role === SEQUENCER && !helped.has(formatPartId(part)));
}

/** An app with a known offset holds only what it has read. The manual says what the Wallet Gateway loses. */
async function isRecognized(vault: Vault, node: RecoveredNode, component: string): Promise<boolean> {
  if (/^(wallet-)?gateway/.test(component)) return true;

  const read = async () => {
    const backup = findSetOf(node, component)?.manifest ?? (await findNewestManifest(vault, node.name));
    return backup && readBackedUpPosition(vault, backup, component);
  };
  const reading = await readUnlessVaultLost(() => vault, read);
  // Nobody reads the snapshots of a node without a probe.
  if (reading === undefined) return /^(sv|scan|validator|pqs)\b/.test(component);
  return !isOrderOnly(reading);
}

async function readBackedUpPosition(vault: Vault, { components }: Manifest, name: string) {
  const key = components.find(({ component }) => component === name)?.end.key;
  const receipt = key === undefined ? undefined : await readDocument(vault, key, EndReceipt);
  return receipt && getObservedReading(receipt.value);
}
