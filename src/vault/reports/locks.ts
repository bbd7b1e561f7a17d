import { ChainManifest } from '../../core/chain/chain.ts';
import { formatCount } from '../../core/format-count.ts';
import { formatSetId } from '../../core/names.ts';
import {
  buildControl,
  buildRow,
  type Control,
  OPTIONAL_CONTROLS,
  type ReportPolicy,
  type RowParts,
} from '../../core/report/report.ts';
import { Manifest } from '../../core/sets/manifest.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { readIfIntact } from '../documents.ts';
import { getChainManifestKey, getManifestKey } from '../layout.ts';
import { readBackupLock } from '../locks.ts';
import { citeEnds, listStoredSets, type ReportedNode, type ReportFacts } from './backups.ts';

type Locks = NonNullable<ReportPolicy['locks']>;

/** Each backup takes a request for each of its files, and these are made together. */
const BACKUP_CONCURRENCY = 4;

/** A backup's first file is locked when its run begins, which may be this long before it is sealed. */
const RUN_MS = 12 * 3_600_000;

/** Undefined unless the config has `s3.objectLock`, or renews its locks. */
export async function assessLocks(facts: ReportFacts): Promise<Control | undefined> {
  const locks = facts.policy?.locks;
  if (locks === undefined) return undefined;
  const which = locks.renew ? 'each kept backup' : `each kept backup of the last ${formatCount(locks.days, 'day')}`;
  const criterion = `When this report is made, the store says that all files of ${which} are locked. Of a chain, it is asked about the first and the last such run.`;
  const rows = await mapConcurrent(
    facts.nodes,
    async (node) => buildRow(node.node, await judge(facts, node, locks)),
    1,
  );
  return buildControl({ id: 'locks', title: OPTIONAL_CONTROLS.locks, criterion }, rows);
}

/** The numbers of the backups that must be locked now. */
function listLockedSeqs(facts: ReportFacts, node: ReportedNode, { days, renew }: Locks): number[] {
  const since = renew ? -Infinity : facts.now - days * 86_400_000 + RUN_MS;
  if (!node.isChain)
    return listStoredSets(facts, node).flatMap(({ seq, sealedAt, isExpired }) =>
      !isExpired && Date.parse(sealedAt) > since ? seq : [],
    );
  const runs = node.inPeriod.filter(({ sealedAt }) => sealedAt > since).map(({ seq }) => seq);
  const ends = renew ? [1, node.manifests.length] : [runs[0], runs.at(-1)];
  return node.manifests.length === 0 ? [] : [...new Set(ends.flatMap((seq) => seq ?? []))];
}

async function judge(facts: ReportFacts, node: ReportedNode, policy: Locks): Promise<RowParts> {
  const { vault, now, formatTime } = facts;
  const readLock = async (seq: number) => {
    const manifest = node.isChain
      ? await readIfIntact(vault, getChainManifestKey(node.node, seq), ChainManifest)
      : await readIfIntact(vault, getManifestKey(node.node, seq), Manifest);
    const lock = manifest && (await readBackupLock(vault, manifest.value, new Date(now)));
    return { id: formatSetId(node.node, seq), lock };
  };
  const backups = await mapConcurrent(listLockedSeqs(facts, node, policy), readLock, BACKUP_CONCURRENCY);
  if (backups.length === 0) return { result: 'not-applicable', basis: 'recorded', text: 'No backup is that recent.' };
  const locks = backups.flatMap(({ lock }) => (typeof lock === 'object' ? lock : []));
  const unlocked = backups.filter(({ lock }) => lock === 'none');
  const unknown = backups.length - locks.length - unlocked.length;
  const mode = locks.some((each) => each.mode === 'governance') ? 'governance' : 'compliance';
  const first = Math.min(...locks.map(({ until }) => until.getTime()));
  const how = locks.length === 0 ? '' : `, in ${mode} mode, at least until ${formatTime(first)}`;
  return {
    result: unlocked.length > 0 ? 'not-met' : unknown > 0 ? 'unknown' : 'met',
    basis: 'recorded',
    text: `${locks.length} of ${formatCount(backups.length, node.isChain ? 'run' : 'backup')} locked${how}.`,
    details: [
      ...(unknown === 0 ? [] : [`The store gives no answer for ${unknown}: it may deny s3:GetObjectRetention`]),
      ...unlocked.map(({ id }) => `${id} has a file without a lock`),
    ],
    figures: { locked: locks.length, unlocked: unlocked.length, unknown },
    evidence: citeEnds(node.manifests),
  };
}
