import { ChainManifest } from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import {
  buildControl,
  type Control,
  OPTIONAL_CONTROLS,
  type ReportPolicy,
  type RowParts,
} from '#core/reports/report.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { formatCount } from '#core/text/format-count.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { StoredLock } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readBackupLock } from '../files/locks.ts';
import { getChainManifestKey } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { type BackupRow, withLocks } from '../sets/inventory.ts';
import {
  buildNodeRows,
  citeEnds,
  explainMissingManifests,
  listKeptRows,
  type ReportedNode,
  type ReportFacts,
} from './backups.ts';

type Locks = NonNullable<ReportPolicy['locks']>;

/** A backup's first file is locked when its run begins, which may be this long before it is sealed. */
const RUN_MS = 12 * 3_600_000;

/** Undefined unless the config has `s3.objectLock`, or renews its locks. */
export async function assessLocks(facts: ReportFacts): Promise<Control | undefined> {
  const locks = facts.policy?.locks;
  if (locks === undefined) return undefined;
  const which = locks.renew ? 'each kept backup' : `each kept backup of the last ${formatCount(locks.days, 'day')}`;
  const criterion = `When this report is made, the store says that all files of ${which} are locked. Snapshots and pgBackRest’s backups cannot be locked, and are not counted. Of a chain, it is asked about the first and the last such run.`;
  const rows = await buildNodeRows(facts.nodes, (node) => judge(facts, node, locks));
  return buildControl({ id: 'locks', title: OPTIONAL_CONTROLS.locks, criterion }, rows);
}

/** `outside`: the vault has only a reference to the data, which cannot be locked. */
interface Answer {
  readonly id: string;
  readonly lock: StoredLock | 'none' | 'missing' | 'outside' | 'unknown';
}

function toAnswer({ stored, exists, lock, components }: BackupRow): Answer {
  const { id } = stored;
  if (exists === false) return { id, lock: 'missing' };
  const ofFiles = getIfChecked(lock) ?? 'unknown';
  const isOutside = components.some(({ kind }) => kind.outside);
  return { id, lock: isOutside && typeof ofFiles === 'object' ? 'outside' : ofFiles };
}

async function askAboutBackups({ inventory }: ReportedNode, sinceMs: number): Promise<Answer[]> {
  if (inventory === undefined) return [{ id: '', lock: 'unknown' }];
  const mustBeLocked = (row: BackupRow) => row.shouldExist && Date.parse(row.manifest.sealedAt) > sinceMs;
  return (await withLocks(inventory, mustBeLocked)).rows.filter(mustBeLocked).map(toAnswer);
}

function askAboutChain({ vault, now }: ReportFacts, node: ReportedNode, sinceMs: number): Promise<Answer[]> {
  const runs = node.inPeriod.filter(({ sealedAt }) => sealedAt > sinceMs).map(({ seq }) => seq);
  const ends = sinceMs === -Infinity ? [1, node.manifests.length] : [runs[0], runs.at(-1)];
  const seqs = node.manifests.length === 0 ? [] : new Set(ends.flatMap((seq) => seq ?? []));
  return mapConcurrent(seqs, async (seq) => {
    const manifest = await readIfIntact(vault, getChainManifestKey(node.node, seq), ChainManifest);
    const lock = manifest && (await readBackupLock(vault, manifest.value, new Date(now)));
    return { id: formatSetId(node.node, seq), lock: lock ?? 'unknown' };
  });
}

async function judge(facts: ReportFacts, node: ReportedNode, { days, renew }: Locks): Promise<RowParts> {
  const sinceMs = renew ? -Infinity : facts.now - days * DAY_MS + RUN_MS;
  const answers = await (node.isChain ? askAboutChain(facts, node, sinceMs) : askAboutBackups(node, sinceMs));
  const unlisted = node.isChain ? [] : explainMissingManifests(facts, node);
  if (answers.length + unlisted.length === 0)
    return { result: 'not-applicable', basis: 'recorded', text: 'No backup is that recent.' };
  const locks = answers.flatMap(({ lock }) => (typeof lock === 'object' ? lock : []));
  const byState = Object.groupBy(answers, ({ lock }) => (typeof lock === 'object' ? 'locked' : lock));
  const { none = [], missing = [], outside = [], unknown = [] } = byState;
  const older = listKeptRows(node).length - answers.length;
  const unlocked = none.length + missing.length;
  const ifAllAnswer = locks.length === 0 ? 'not-applicable' : 'met';
  const cannot = outside.length === 0 ? '' : ` ${outside.length} cannot be locked: their data is outside the vault.`;
  return {
    result: unlocked > 0 ? 'not-met' : unknown.length + unlisted.length > 0 ? 'unknown' : ifAllAnswer,
    basis: 'recorded',
    text: `${locks.length} of ${formatCount(answers.length, node.isChain ? 'run' : 'backup')} locked${describeLocks(facts, locks)}.${cannot}`,
    details: [
      ...(unknown.length === 0
        ? []
        : [`The store gives no answer for ${unknown.length}: it may deny s3:GetObjectRetention`]),
      ...unlisted,
      ...missing.map(({ id }) => `${id} is missing in whole or in part`),
      ...none.map(({ id }) => `${id} has a file without a lock`),
      ...(older > 0 ? [`Not counted: ${older} older kept, whose locks the config does not renew`] : []),
    ],
    figures: { locked: locks.length, unlocked, unknown: unknown.length, cannotBeLocked: outside.length },
    evidence: citeEnds(node.manifests),
  };
}

/** The weakest mode, and the earliest end. */
function describeLocks({ formatTime }: ReportFacts, locks: readonly StoredLock[]): string {
  if (locks.length === 0) return '';
  const mode = locks.some((each) => each.mode === 'governance') ? 'governance' : 'compliance';
  return `, in ${mode} mode, at least until ${formatTime(Math.min(...locks.map(({ until }) => until.getTime())))}`;
}
