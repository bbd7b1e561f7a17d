import { toInstant } from '../core/names.ts';
import type { Clock } from '../core/ports.ts';
import type { RestoreEntry } from '../core/restore/restore-log.ts';
import type { Manifest } from '../core/sets/manifest.ts';
import { getReadingIfKnown, type Reading } from '../core/sets/positions.ts';
import { hasMigrated, listPositionDrops, Rollback } from '../core/sets/rollback.ts';
import { isInFuture } from '../core/time/future.ts';
import type { Vault } from '../core/vault.ts';
import { putDocumentIfAbsent, readDocument } from './documents.ts';
import { getManifestKey, getRollbackKey, getRollbacksPrefix } from './layout.ts';
import { readManifest, readReceipts } from './manifests.ts';
import { findNewestNumber } from './numbered.ts';
import { readRestoresNewestFirst } from './restores.ts';
import { readNewestTakeover } from './takeovers.ts';
import { readOrAddFinding } from './verify-log.ts';

/** The rollbacks of a node that nobody has accepted, oldest first. Rejects with `NotADocument`. */
export async function readOpenRollbacks(vault: Vault, node: string): Promise<Rollback[]> {
  const newestByBackup = new Map<string, Rollback>();
  for await (const { key } of vault.list(getRollbacksPrefix(node))) {
    const rollback = (await readDocument(vault, key, Rollback))?.value;
    if (rollback !== undefined) newestByBackup.set(rollback.manifest, rollback);
  }
  return [...newestByBackup.values()].filter(({ acceptedBy }) => acceptedBy === undefined);
}

interface RollbackPorts {
  readonly vault: Vault;
  readonly clock: Clock;
}

/** Ends the alarm for all of a node's open rollbacks, and lets their backups expire. Resolves to those rollbacks. */
export async function acceptOpenRollbacks(ports: RollbackPorts, node: string, by: string): Promise<Rollback[]> {
  const open = await readOpenRollbacks(ports.vault, node);
  for (const rollback of open) await appendRollback(ports, { ...rollback, acceptedBy: by });
  return open;
}

async function appendRollback({ vault, clock }: RollbackPorts, fields: Omit<Rollback, 'format' | 'n' | 'at'>) {
  const keyOf = (n: number) => getRollbackKey(fields.node, n);
  const at = toInstant(clock.now());
  for (let n = (await findNewestNumber(vault, { prefix: getRollbacksPrefix(fields.node), keyOf })) + 1; ; n += 1) {
    const record = Rollback.parse({ ...fields, format: 'ledgerhold/rollback/1', n, at });
    if ((await putDocumentIfAbsent(vault, keyOf(n), record)).won) return;
  }
}

/** A backup whose database could not be read has no position, so up to this many older ones are searched. */
const MAX_BACKUPS_SEARCHED = 50;

/**
 * Compares each component of a backup with its last known position, and records a rollback if it is lower. Call it
 * before the manifest is written, so that retention never sees the backup without the record. `newestSeqBefore` is the
 * newest backup when the captures began: a run that overlapped with them may rightly be further.
 */
export async function recordRollbackIfPositionFell(
  ports: RollbackPorts,
  backup: Pick<Manifest, 'node' | 'reason' | 'components'>,
  newestSeqBefore: number,
): Promise<void> {
  const { vault } = ports;
  const { node } = backup;
  if (backup.reason === 'config-change' || newestSeqBefore === 0) return;
  // An imported dump may be of any age, so it says nothing about the node's present position.
  const captured = (await readPositions(vault, backup.components)).filter(({ isImported }) => !isImported);
  const unchecked = new Map(captured.map(({ component, reading }) => [component, reading]));
  const oldest = Math.max(1, newestSeqBefore - MAX_BACKUPS_SEARCHED + 1);
  for (let seq = newestSeqBefore; seq >= oldest && unchecked.size > 0; seq -= 1) {
    const earlier = await readOrAddFinding([], getManifestKey(node, seq), () => readManifest(vault, node, seq));
    if (earlier === undefined) continue;
    const shared = earlier.value.components.filter(({ component }) => unchecked.has(component));
    const positions = await readPositions(vault, shared);
    if (positions.some(({ component, reading }) => hasMigrated(reading, unchecked.get(component)))) return;
    const drops = positions.flatMap(({ component, reading }) =>
      listPositionDrops(component, reading, unchecked.get(component)),
    );
    if (drops.length > 0) {
      const capturedAt = Math.min(...positions.map(({ startedAt }) => Date.parse(startedAt)));
      if (await isExplainedByRestore(ports, node, capturedAt, unchecked)) return;
      await appendRollback(ports, { node, seq: earlier.value.seq, manifest: earlier.sha256, drops });
    }
    for (const { component, isImported } of positions) if (!isImported) unchecked.delete(component);
    if (earlier.value.reason === 'config-change') return;
  }
}

/** Leaves out components without counters, and those with damaged receipts: `verify` reports these. */
async function readPositions(vault: Vault, components: Manifest['components']) {
  const positions = await Promise.all(
    components.map(async ({ component, start, end }) => {
      const keys = { start: start.key, end: end.key };
      const receipts = await readOrAddFinding([], end.key, () => readReceipts(vault, keys));
      const reading = getReadingIfKnown(receipts?.end?.value.reading);
      if (receipts?.end === undefined || reading === undefined || reading.counters.length === 0) return [];
      const isImported = receipts.start?.value.source.kind === 'import';
      return [{ component, reading, isImported, startedAt: receipts.end.value.startedAt }];
    }),
  );
  return positions.flat();
}

/**
 * Whether a restore since `time` explains the present positions. It does not if they are below those of the backup that
 * was restored: then the node has gone back afterwards.
 */
async function isExplainedByRestore(
  { vault, clock }: RollbackPorts,
  node: string,
  time: number,
  present: ReadonlyMap<string, Reading>,
): Promise<boolean> {
  const now = clock.now();
  // An entry from a clock that was ahead would explain every fall until its date.
  const isSince = (at: string) =>
    Date.parse(at) >= time && (!isInFuture(new Date(at), now) || isInFuture(new Date(time), now));
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (['restored', 'undone', 'moved'].includes(value.act) && isSince(value.at))
      return !(await isBelowRestoredBackup(vault, value, present));
  }
  const takeover = await readOrAddFinding([], node, () => readNewestTakeover(vault, node));
  return takeover !== undefined && isSince(takeover.at);
}

async function isBelowRestoredBackup(
  vault: Vault,
  { act, node, set = '', manifest, databases = [] }: RestoreEntry,
  present: ReadonlyMap<string, Reading>,
): Promise<boolean> {
  const seq = Number(set.split('/')[1]);
  if (act !== 'restored' || !(seq > 0)) return false;
  const restored = await readOrAddFinding([], set, () => readManifest(vault, node, seq));
  if (restored === undefined || restored.sha256 !== manifest) return false;
  // A restore to a point in time takes only its settings from the backup.
  const fromBackup = restored.value.components.filter(({ component }) =>
    databases.some((each) => each.component === component && each.to === undefined),
  );
  return (await readPositions(vault, fromBackup)).some(
    ({ component, reading }) => listPositionDrops(component, reading, present.get(component)).length > 0,
  );
}
