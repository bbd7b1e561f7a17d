import { LedgerholdError } from '#core/errors.ts';
import { listFolders } from '#core/storage/vault-folders.ts';
import { type StoredObject, type Vault, type VaultJanitor, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { withoutOutageWaits } from '#io/async/outages.ts';
import { toColdError } from '../access/cold.ts';
import { listFolderNames } from '../access/listing.ts';
import { FORKS_PREFIX, FORMAT_KEY, getChainPrefix, getLeasesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { readFormatBytes } from '../logs/format.ts';
import { findNewestNumber, toLog } from '../logs/numbered.ts';
import {
  compareLog,
  getNodeLogs,
  isBehindOrForked,
  type LogComparison,
  listMemberLogs,
  VaultOutdated,
} from '../members/compare-logs.ts';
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
import { recordCopiedBackups } from './copy-remaining.ts';
import { copyStates, expireCopiedStates } from './copy-states.ts';

export { CopiesDiffer, CopyDamaged, CopyRefused, type LargeCopy } from './copy-object.ts';

export type NodeFailureHandler = (node: string, error: LedgerholdError) => void;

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
  /**
   * Given if `to` is the second vault of `from`: `from` then gets a record of which backups have a copy. With `complete`,
   * the backups that `from` keeps in spite of a tombstone are copied too.
   */
  readonly tracking?: 'complete' | 'record-only';
  /** Receives the errors that concern only one node. Default: the copy rejects with the first, after all other nodes. */
  readonly onNodeFailure?: NodeFailureHandler;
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
 * Rejects before any write with `CopiesDiffer` if `to` is of another network. One node's failure stops no other node:
 * `VaultOutdated` if `to` has backups that `from` lacks, `CopiesDiffer` for a record that differs, `CopyRefused` for
 * damage in `from`, or `CopyDamaged` in `to`.
 */
export async function copyMissingVaultObjects(from: Vault, to: Vault, options: CopyOptions = {}): Promise<Copied> {
  const total = { objects: 0, bytes: 0 };
  const onObject = (key: string, size: number): void => {
    total.objects += 1;
    total.bytes += size;
    options.onObject?.(key, size);
  };
  const { signal = AbortSignal.any([]), large, janitor, progress, tracking } = options;
  const [ownFormat, format] = await Promise.all([readFormatBytes(from), readFormatBytes(to)]);
  if (format !== undefined && ownFormat !== undefined && Buffer.compare(format, ownFormat) !== 0)
    throw new CopiesDiffer(FORMAT_KEY, from, to);

  const recheck = options.recheck ?? (format === undefined ? 'sizes' : undefined);
  const failures = new Map<string, LedgerholdError>();
  await copyNodes({ from, to, signal, onObject, large, janitor, progress, recheck, failures, tracking }, options.nodes);

  for (const [node, error] of failures) {
    if (options.onNodeFailure === undefined) throw error;
    options.onNodeFailure(node, error);
  }
  return total;
}

interface VaultCopy extends Omit<BackupCopyContext, 'damaged' | 'damagedCopies' | 'differing'> {
  readonly tracking: CopyOptions['tracking'];
  /** The first error of each node. */
  readonly failures: Map<string, LedgerholdError>;
}

interface ComparedNode extends Record<'sets' | 'chain' | 'lightning', LogComparison> {
  readonly node: string;
}

async function copyNodes(copy: VaultCopy, only: readonly string[] | undefined): Promise<void> {
  const { janitor, recheck, failures, tracking } = copy;
  const { nodes, members } = await compareAllLogs(copy, only);
  // An outdated vault must write nothing.
  if (nodes.length === 0 && failures.size > 0) return;

  const shared = startPart(copy, members);
  const prefixes = ['format', ...listFolders('files').map((folder) => `${folder}/`)];
  const [formats = [], ...files] = await mapConcurrent(prefixes, (prefix) => listMissingObjects(shared, prefix));
  await copyObjects(shared, formats);
  await copyObjects(shared, files.flat());

  // If each copy runs out of time, no node may always be the last.
  const parts = nodes
    .toSorted((a, b) => countUncopied(b) - countUncopied(a))
    .map((each) => ({ ...each, context: startPart(copy, [each.sets, each.chain, each.lightning]) }));
  const whole = new Map<string, ReadonlyMap<number, boolean> | undefined>();
  for (const part of parts) whole.set(part.node, await tryForNode(copy, part.node, () => copyNode(part.context, part)));

  // After the chains, because receipts cite their manifests.
  if (members.length > 0 && !(await includesChain(copy.from, [...failures.keys()]))) {
    await copyLogEntries(shared, members);
    await copyUnderPrefix(shared, 'begun/');
  }
  if (recheck !== undefined) await copyUnderPrefix(shared, FORKS_PREFIX);

  // Old backups and states come last, because they are large, and no new backup should wait for them.
  for (const { node, sets, chain, context } of parts.filter((each) => !failures.has(each.node))) {
    await tryForNode(copy, node, async () => {
      const log = { node, heads: sets, whole: whole.get(node) ?? new Map<number, boolean>() };
      if (tracking !== undefined) await recordCopiedBackups(context, log, tracking === 'complete');
      if (chain.ours > 0) await copyStates(context, node);
      if (chain.ours > 0 && janitor !== undefined) await expireCopiedStates(context, janitor, node);
      assertNoDamage(context);
    });
  }
  assertNoDamage(shared);
}

/** Resolves like `copySetBackups`. */
async function copyNode(
  context: BackupCopyContext,
  { node, sets, chain, lightning }: ComparedNode,
): Promise<Map<number, boolean>> {
  const whole = await copySetBackups(context, node, sets);
  await copyChainBackups(context, node, chain);
  await copyLogEntries(context, [lightning]);
  await copyNodeRecords(context, node);
  if (context.recheck !== undefined) await copyFailedRuns(context, node, [sets, chain]);

  return whole;
}

/** Each node collects its own damage, and so do the records that all nodes share. */
function startPart(copy: VaultCopy, logs: readonly LogComparison[]): BackupCopyContext {
  const listKeys = (state: LogComparison['state']) => logs.filter((each) => each.state === state).map(({ key }) => key);
  const damage = { damaged: new Set(listKeys('vault-damaged')), damagedCopies: new Set(listKeys('copy-damaged')) };
  return { ...copy, ...damage, differing: new Set(), cold: [] };
}

function assertNoDamage({ from, to, differing, damaged, damagedCopies, cold = [] }: BackupCopyContext): void {
  const [differingKey] = differing;
  if (differingKey !== undefined) throw new CopiesDiffer(differingKey, from, to);
  if (damaged.size > 0) throw new CopyRefused([...damaged]);
  if (damagedCopies.size > 0) throw new CopyDamaged(to, [...damagedCopies]);

  const coldError = toColdError(from, cold);
  if (coldError !== undefined) throw coldError;
}

/** Notes the node's error, and resolves to undefined. Rejects if a whole vault is down, or each node would wait for it. */
async function tryForNode<T>(copy: VaultCopy, node: string, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (copy.signal.aborted || !(error instanceof LedgerholdError)) throw error;
    if (error instanceof VaultUnavailable && !(await doBothAnswer(copy))) throw error;

    copy.failures.set(node, error);
    return undefined;
  }
}

async function doBothAnswer({ from, to }: VaultCopy): Promise<boolean> {
  const answers = await withoutOutageWaits(() => Promise.allSettled([from.stat(FORMAT_KEY), to.stat(FORMAT_KEY)]));
  return answers.every(({ status }) => status === 'fulfilled');
}

const countUncopied = ({ sets, chain }: Record<'sets' | 'chain', LogComparison>): number =>
  sets.ours - sets.theirs + (chain.ours - chain.theirs);

/** The sorted names in these top folders of any of the vaults. */
export async function listNamesInFolders(vaults: readonly Vault[], folders: readonly string[]): Promise<string[]> {
  const names = await Promise.all(vaults.flatMap((vault) => folders.map((each) => listFolderNames(vault, each))));
  return [...new Set(names.flat())].sort();
}

async function includesChain(vault: Vault, nodes: readonly string[]): Promise<boolean> {
  const firstRuns = await mapConcurrent(nodes, (node) => vault.stat(getNodeLogs(node).chain.keyOf(1)));
  return firstRuns.some((run) => run !== undefined);
}

/** Leaves out the nodes that cannot be compared, or of which the copy has more. */
async function compareAllLogs(copy: VaultCopy, only: readonly string[] | undefined) {
  const { from, to } = copy;
  const names = only ?? (await listNamesInFolders([from], ['sets', 'chain', 'lightning', 'settings', 'leases']));
  const ids = only === undefined || (await includesChain(from, only)) ? await listFolderNames(from, 'members') : [];
  // Before the chains, so that every receipt that is copied finds the manifests that it cites.
  const members = await mapConcurrent(ids.flatMap(listMemberLogs), (log) => compareLog(from, to, log));

  const compareNode = async (node: string): Promise<ComparedNode> => {
    const logs = getNodeLogs(node);
    const compare = (kind: keyof typeof logs) => compareLog(from, to, logs[kind]);
    const [sets, chain, lightning] = await Promise.all([compare('sets'), compare('chain'), compare('lightning')]);
    assertNotOutdated(to, [sets, chain, lightning, ...(chain.ours > 0 ? members : [])]);
    return { node, sets, chain, lightning };
  };
  const nodes = await mapConcurrent(new Set(names), (node) => tryForNode(copy, node, () => compareNode(node)));

  // The members' records are the trouble of the chains, if there are any.
  if (!(await includesChain(from, [...copy.failures.keys()]))) assertNotOutdated(to, members);
  return { nodes: nodes.filter((each) => each !== undefined), members };
}

function assertNotOutdated(copy: Vault, logs: readonly LogComparison[]): void {
  const ahead = logs.find(isBehindOrForked);
  if (ahead !== undefined) throw new VaultOutdated(copy.url, ahead.key);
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
