import type { StoredObject, Vault, VaultJanitor } from '../../core/vault.ts';
import { listFolders } from '../../core/vault-folders.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { FORKS_PREFIX, FORMAT_KEY, getChainPrefix, getLeasesPrefix, parseKeyNumber } from '../layout.ts';
import { listFolderNames } from '../listing.ts';
import {
  compareLog,
  getNodeLogs,
  isBehindOrForked,
  type LogComparison,
  listMemberLogs,
  VaultOutdated,
} from '../members/compare-logs.ts';
import { findNewestNumber, toLog } from '../numbered.ts';
import { copyChainBackups, copySetBackups } from './copy-backups.ts';
import {
  CopiesDiffer,
  CopyDamaged,
  type CopyProgress,
  CopyRefused,
  copyObjects,
  type LargeCopy,
  sumSizes,
} from './copy-object.ts';
import { type BackupCopyContext, copyUnderPrefix, listMissingObjects } from './copy-pass.ts';
import { copyStates, expireCopiedStates } from './copy-states.ts';

export { CopiesDiffer, CopyDamaged, CopyRefused, type LargeCopy } from './copy-object.ts';

interface CopyOptions {
  readonly signal?: AbortSignal;
  /** Called after each copied object; `size` in bytes. */
  readonly onObject?: (key: string, size: number) => void;
  readonly progress?: CopyProgress;
  /** How to copy large objects. Default: through this process, like all others. */
  readonly large?: LargeCopy;
  /**
   * Removes from `to` a chain's older states, and what an interrupted copy of another backup has left in the way.
   * Without it, the latter is damage.
   */
  readonly janitor?: Pick<VaultJanitor, 'remove'> | undefined;
  /** Copies only these nodes, and the members' records if one is a chain. Default: all. */
  readonly nodes?: readonly string[];
  /**
   * Also goes through all that was copied before, and compares it by size, or documents by digest. Without it, only the backups
   * that are kept and a chain's newest runs are compared, and leases of failed runs are left out.
   */
  readonly recheck?: 'sizes' | 'documents';
}

export interface Copied {
  readonly objects: number;
  readonly bytes: number;
}

/**
 * Copies what `to` lacks, except files of attempts that no manifest cites. A manifest comes after all that it cites and
 * after its tombstone: a reader of the copy never sees an incomplete backup. Cited objects are hashed on the way. May
 * be repeated, interrupted or run twice at once.
 *
 * Rejects before any write with `VaultOutdated` if `to` has backups that `from` lacks, and with `CopiesDiffer` if it is
 * of another network. After copying all else, rejects with `CopiesDiffer` for a record that differs, `CopyRefused` for
 * damage in `from`, or `CopyDamaged` in `to`.
 */
export async function copyMissingVaultObjects(from: Vault, to: Vault, options: CopyOptions = {}): Promise<Copied> {
  const total = { objects: 0, bytes: 0 };
  const onObject = (key: string, size: number): void => {
    total.objects += 1;
    total.bytes += size;
    options.onObject?.(key, size);
  };
  const { signal = AbortSignal.any([]), large, janitor, progress } = options;
  const [ownFormat, format] = await Promise.all([from.get(FORMAT_KEY), to.get(FORMAT_KEY)]);
  if (format !== undefined && ownFormat !== undefined && Buffer.compare(format, ownFormat) !== 0)
    throw new CopiesDiffer(FORMAT_KEY, from, to);
  const { nodes, members } = await compareAllLogs(from, to, options.nodes);
  const all = [...nodes.flatMap(({ sets, chain, lightning }) => [sets, chain, lightning]), ...members];
  const ahead = all.find(isBehindOrForked);
  if (ahead !== undefined) throw new VaultOutdated(to.url, ahead.key);

  const listKeys = (state: LogComparison['state']) => all.filter((each) => each.state === state).map(({ key }) => key);
  const damage = { damaged: new Set(listKeys('vault-damaged')), damagedCopies: new Set(listKeys('copy-damaged')) };
  const recheck = options.recheck ?? (format === undefined ? 'sizes' : undefined);
  const differing = new Set<string>();
  const context: BackupCopyContext = {
    from,
    to,
    signal,
    onObject,
    large,
    janitor,
    progress,
    recheck,
    differing,
    ...damage,
  };
  const prefixes = ['format', ...listFolders('files').map((folder) => `${folder}/`)];
  const [formats = [], ...files] = await mapConcurrent(prefixes, (prefix) => listMissingObjects(context, prefix));
  await copyObjects(context, formats);
  await copyObjects(context, files.flat());

  // If each copy runs out of time, no node may always be the last.
  for (const { node, sets, chain, lightning } of nodes.toSorted((a, b) => countUncopied(b) - countUncopied(a))) {
    await copySetBackups(context, node, sets);
    await copyChainBackups(context, node, chain);
    await copyLogEntries(context, [lightning]);
    await copyNodeRecords(context, node);
    if (recheck !== undefined) await copyFailedRuns(context, node, [sets, chain]);
  }
  // After the chains, because receipts cite their manifests.
  await copyLogEntries(context, members);
  if (members.length > 0) await copyUnderPrefix(context, 'begun/');
  if (recheck !== undefined) await copyUnderPrefix(context, FORKS_PREFIX);
  // Last, because they are large, and no backup should wait for them.
  for (const { node } of nodes.filter(({ chain }) => chain.ours > 0)) {
    await copyStates(context, node);
    if (janitor !== undefined) await expireCopiedStates(context, janitor, node);
  }
  const [differingKey] = differing;
  if (differingKey !== undefined) throw new CopiesDiffer(differingKey, from, to);
  if (context.damaged.size > 0) throw new CopyRefused([...context.damaged]);
  if (context.damagedCopies.size > 0) throw new CopyDamaged(to, [...context.damagedCopies]);
  return total;
}

const countUncopied = ({ sets, chain }: Record<'sets' | 'chain', LogComparison>): number =>
  sets.ours - sets.theirs + (chain.ours - chain.theirs);

/** The sorted names in these top folders of any of the vaults. */
export async function listNamesInFolders(vaults: readonly Vault[], folders: readonly string[]): Promise<string[]> {
  const names = await Promise.all(vaults.flatMap((vault) => folders.map((each) => listFolderNames(vault, each))));
  return [...new Set(names.flat())].sort();
}

async function compareAllLogs(from: Vault, to: Vault, only: readonly string[] | undefined) {
  const names = only ?? (await listNamesInFolders([from], ['sets', 'chain', 'lightning', 'settings', 'leases']));
  const hasChain = await mapConcurrent(only ?? [], async (node) => from.stat(getNodeLogs(node).chain.keyOf(1)));
  const ids = only === undefined || hasChain.some(Boolean) ? await listFolderNames(from, 'members') : [];
  // Before the chains, so that every receipt that is copied finds the manifests that it cites.
  const members = await mapConcurrent(ids.flatMap(listMemberLogs), (log) => compareLog(from, to, log));
  const nodes = await mapConcurrent(new Set(names), async (node) => {
    const logs = getNodeLogs(node);
    const compare = (kind: keyof typeof logs) => compareLog(from, to, logs[kind]);
    const [sets, chain, lightning] = await Promise.all([compare('sets'), compare('chain'), compare('lightning')]);
    return { node, sets, chain, lightning };
  });
  return { nodes, members };
}

/** Copies the leases and observations that belong to no manifest. */
async function copyFailedRuns(context: BackupCopyContext, node: string, heads: readonly LogComparison[]) {
  const { from } = context;
  const leases = new Set(await Array.fromAsync(from.list(getLeasesPrefix(node)), ({ key }) => key));
  // A lease that says "sealed" must not arrive before its manifest.
  for (const { log, ours } of heads) if ((await findNewestNumber(from, log, ours)) !== ours) return;
  await copyUnderPrefix(context, getLeasesPrefix(node), (key) => leases.has(key));
  await copyUnderPrefix(context, `${getChainPrefix(node)}runs/`);
}

type LogHeads = Pick<LogComparison, 'log' | 'ours' | 'theirs'>;

async function copyNodeRecords(context: BackupCopyContext, node: string): Promise<void> {
  const logs = await mapConcurrent(listFolders('node log'), async (folder): Promise<LogHeads> => {
    const log = toLog(`${folder}/${node}/`);
    return { log, theirs: await findNewestNumber(context.to, log), ours: Number.POSITIVE_INFINITY };
  });
  await copyLogEntries(context, logs);
}

async function copyLogEntries(context: BackupCopyContext, logs: readonly LogHeads[]): Promise<void> {
  const entries = await mapConcurrent(logs, (heads) => listMissingEntries(context, heads));
  await copyObjects(context, entries.flat());
}

/** The entries after the copy's newest, up to number `ours`. A signature sorts before its document. */
async function listMissingEntries(
  context: BackupCopyContext,
  { log, ours, theirs }: LogHeads,
): Promise<StoredObject[]> {
  const isRechecked = context.recheck !== undefined && theirs > 0;
  const wasCopied = (key: string): boolean => key <= log.keyOf(Math.min(ours, theirs));
  const lost = isRechecked ? await listMissingObjects(context, log.prefix, wasCopied) : [];
  if (theirs >= ours) return lost;

  const added: StoredObject[] = [];
  for await (const object of context.from.list(log.prefix, log.keyOf(theirs))) {
    context.signal.throwIfAborted();
    added.push(object);
    if ((parseKeyNumber(object.key) ?? 0) >= ours) break;
  }
  context.progress?.expect(sumSizes(added));
  return [...lost, ...added];
}
