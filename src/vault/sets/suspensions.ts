import * as z from 'zod';
import { Instant, NodeName, Sha256, toInstant } from '#core/names.ts';
import { PRUNING_DECISION, PRUNING_PUT_BACK, type Suspension } from '#core/restore/notes/ledgers.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { readNotes } from '#core/sets/notes.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putDocumentIfAbsent } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { readRestoreLog } from './backup-guard.ts';
import { readManifestsNewestFirst } from './newest.ts';

// A suspension of a participant's pruning outlasts the run that made it. It follows from all records of the node's runs.

export interface NodeSuspension {
  readonly node: string;
  readonly component: string;
  readonly schedule: Suspension['schedule'];
  /** When pruning was suspended. A later run that finds it so continues the suspension. */
  readonly since: Instant;
  /** The newest record that has noted it. Its signature is not verified. */
  readonly entry: RestoreEntry;
  /** When a run put the schedule back, or else when the newest backup that has one was sealed. */
  readonly endedAt: Instant | undefined;
}

/** Undefined if no recovery has suspended the participant's pruning, or the operator has accepted that it stays off. */
export type FindSuspension = (node: string, component: string) => Promise<NodeSuspension | undefined>;

export function openSuspensions(vault: Vault): FindSuspension {
  const readAllLogs = memoizeFirstCall(async () => {
    const logs = await mapConcurrent(await listVaultSubfolderNames(vault), (name) => readRestoreLog(vault, name));
    return logs.flat();
  });

  return async (node, component) => {
    const own = await readRestoreLog(vault, node);
    // A recovery of several nodes is in the log of the first.
    const ownPlans = new Set(own.filter(({ run }) => run !== undefined).map(({ plan }) => plan));
    const hasSharedRun = own.some(({ act, plan }) => act === 'begun' && !ownPlans.has(plan));
    const others = hasSharedRun ? (await readAllLogs()).filter((entry) => entry.node !== node) : [];
    const entries = [...own, ...others].toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));

    const last = findLastSuspension(entries, node, component);
    if (last === undefined || (await vault.stat(getAcceptanceKey(last))) !== undefined) return undefined;
    return { ...last, endedAt: last.endedAt ?? (await findBackupWithSchedule(vault, last)) };
  };
}

/** `entries`: oldest first. */
function findLastSuspension(entries: readonly RestoreEntry[], node: string, component: string) {
  const id = `${node}/${component}`;
  let last: NodeSuspension | undefined;

  for (const entry of entries) {
    const notes = openNotes(entry.run ?? { notes: {} });
    const decision = notes.get(PRUNING_DECISION, id);
    if (decision === null || decision === undefined) continue;

    const sameRun = last?.entry.run?.startedAt === entry.run?.startedAt ? last : undefined;
    const continued = sameRun ?? (last?.endedAt === undefined ? last : undefined);
    last = {
      node,
      component,
      schedule: decision.schedule,
      since: continued?.since ?? entry.at,
      entry,
      endedAt: notes.has(PRUNING_PUT_BACK, id) ? (sameRun?.endedAt ?? entry.at) : undefined,
    };
  }
  return last;
}

async function findBackupWithSchedule(vault: Vault, { node, component, entry }: NodeSuspension) {
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (Date.parse(value.sealedAt) <= Date.parse(entry.at)) break;
    if (readNotes(value, component).pruningSeconds !== undefined) return value.sealedAt;
  }
  return undefined;
}

/** The operator's statement that a suspended pruning stays off. `plan` is that of the run that has noted it last. */
const PruningOff = z.strictObject({
  format: z.literal('ledgerhold/pruning-off/1'),
  node: NodeName,
  component: z.string(),
  plan: Sha256,
  at: Instant,
  by: z.string(),
});

const getAcceptanceKey = ({ node, component, entry }: NodeSuspension): string =>
  getLedgerRecordKey('canton', `pruning-off/${node}/${component}-${entry.plan.slice(0, 16)}.json`);

/** Ends the warning about a suspension. No recovery puts its schedule back afterwards. */
export async function acceptSuspension(ports: VaultPorts, suspension: NodeSuspension, by: string): Promise<void> {
  const { node, component, entry } = suspension;
  const at = toInstant(ports.clock.now());
  const record = PruningOff.parse({ format: 'ledgerhold/pruning-off/1', node, component, plan: entry.plan, at, by });
  await putDocumentIfAbsent(ports.vault, getAcceptanceKey(suspension), record);
}
