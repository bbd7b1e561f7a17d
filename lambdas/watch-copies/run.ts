import { getMaxLossSeconds } from '#core/alarms/alarms.ts';
import { listOpenLosses } from '#core/audit/audit.ts';
import { type ChainSettings, getChainIntervalSeconds } from '#core/chain/settings.ts';
import { FILE_COPY_LAG_SECONDS, MAX_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import type { CopyStore } from '#core/copies/copy-retention.ts';
import type { Clock } from '#core/ports.ts';
import { isSnapshotReferenceKey } from '#core/snapshots/janitor.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import { describeLosses, formatNames } from '#vault/checks/loss.ts';
import { readSnapshotCopyRecord } from '#vault/copies/usable-copy.ts';
import { getTombstoneKey } from '#vault/layout/layout.ts';
import { findHeadSeq, HISTORY } from '#vault/logs/manifest-log.ts';
import { listManifestSeqsNewestFirst, readManifest } from '#vault/logs/manifests.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { CopiesLost, CopiesStopped, type watchCopies } from './contract.ts';
import { recordSnapshotCopies } from './snapshot-copies.ts';

export interface WatchCopiesPorts {
  /** The second vault. */
  readonly vault: Vault;
  readonly copies: Pick<CopyStore, 'list'>;
  readonly clock: Clock;
  /** For the command that accepts a loss. */
  readonly functionName?: string | undefined;
}

export async function run(
  { nodes, ...audit }: InputOf<typeof watchCopies>,
  { vault, copies, clock, functionName = 'NAME' }: WatchCopiesPorts,
): Promise<OutputOf<typeof watchCopies>> {
  const lost = await auditOwnVault(audit, vault, clock);
  if (lost !== undefined) throw new CopiesLost(lost, functionName);

  const incomplete = await recordSnapshotCopies(vault, copies, audit.acceptsLosses === true);
  if (incomplete.length > 0)
    throw new CopiesLost(`snapshot copies of ${formatNames(incomplete)} were deleted in this account`, functionName);

  // All nodes share one listing, which is made only if a backup has snapshots.
  let listing: ReturnType<CopyStore['list']> | undefined;
  const ports = { vault, clock, copies: { list: () => (listing ??= copies.list()) } };
  const stopped = await mapConcurrent(nodes, async ({ node, everySeconds, chain }) => {
    const isFresh = chain === undefined ? hasFreshBackup(node, everySeconds, ports) : hasFreshRun(node, chain, ports);
    return (await isFresh) ? [] : [node];
  });
  if (stopped.flat().length > 0) throw new CopiesStopped(stopped.flat());
  return {};
}

/** Of the call's 5 minutes. The next call continues an audit that takes longer. */
const AUDIT_MS = 3 * 60_000;

/** Resolves to a description of the open losses, if there are any. */
async function auditOwnVault(input: Omit<InputOf<typeof watchCopies>, 'nodes'>, vault: Vault, clock: Clock) {
  const { retention, acceptsLosses: accepts } = input;
  // The first account cannot delete here, so its keys need to vouch for nothing but its own tombstones.
  const trust = await resolveTrustedKeys(vault, await listKeyFingerprints(vault));
  const ports = { vault, role: 'own', trust, clock, retention, readsOnlyDocuments: true } as const;
  const { audit } = (await recordAudit(ports, { accepts, deadline: clock.now().getTime() + AUDIT_MS })) ?? {};
  const open = listOpenLosses(audit, 'own');
  if (open.length === 0) return undefined;
  return (await describeLosses({ ...ports, audit, address: vault.url }, open, undefined)).text;
}

const getSecondsLate = (at: string | Date, everySeconds: number, clock: Clock): number =>
  (clock.now().getTime() - new Date(at).getTime()) / 1000 - getMaxLossSeconds(everySeconds);

/** A backup counts while RDS has copies of all its snapshots. */
async function hasFreshBackup(node: string, everySeconds: number, { vault, copies, clock }: WatchCopiesPorts) {
  for await (const seq of listManifestSeqsNewestFirst(vault, node)) {
    const manifest = await readManifest(vault, node, seq);
    if (manifest === undefined) continue;
    const { sealedAt, components } = manifest.value;
    const inRds = components.filter(({ artifacts }) => artifacts.some(isSnapshotReferenceKey));
    const lagSeconds = inRds.length > 0 ? MAX_COPY_LAG_SECONDS : FILE_COPY_LAG_SECONDS;
    if (getSecondsLate(sealedAt, everySeconds, clock) > lagSeconds) return false;
    // A backup that expired before it was copied arrives without its files.
    if (inRds.length === 0 && (await vault.stat(getTombstoneKey(node, seq))) !== undefined) continue;
    const records = await mapConcurrent(inRds, ({ component }) => readSnapshotCopyRecord(vault, manifest, component));
    const present = inRds.length > 0 ? await copies.list() : [];
    if (records.every((record) => present.some(({ id }) => id === record?.id))) return true;
  }
  return false;
}

async function hasFreshRun(node: string, configured: ChainSettings, { vault, clock }: WatchCopiesPorts) {
  const settings = await readStoredOrDefaultSettings(vault, node, configured);
  if (!settings.enabled) return true;
  const newest = await vault.stat(HISTORY.getKey(node, await findHeadSeq(vault, HISTORY, node)));
  return (
    newest !== undefined &&
    getSecondsLate(newest.modifiedAt, getChainIntervalSeconds(settings), clock) <= FILE_COPY_LAG_SECONDS
  );
}
