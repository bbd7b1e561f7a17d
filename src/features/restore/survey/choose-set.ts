import { isSetNode } from '#config/order.ts';
import { omitArchives } from '#config/sets/archives.ts';
import { getIfChecked, listFaults } from '#core/restore/faults.ts';
import {
  type Candidate,
  type ChooseSetOptions,
  listObjections,
  NoSafeSet,
  type PassedOver,
} from '#core/restore/objections.ts';
import type { Vault } from '#core/vault.ts';
import { toTesseraNodeName } from '#protocols/ethereum/payloads.ts';
import { getProtocol } from '#protocols/registry.ts';
import { describeNestedVaults } from '#vault/files/uncited.ts';
import {
  findNewestSetSeq,
  listManifestSeqsNewestFirst,
  listVaultSubfolderNames,
  NoSuchSet,
} from '#vault/logs/manifests.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import type { VerifySetOptions } from '#vault/verify/verified-set.ts';
import type { VaultContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { createSnapshotExistenceVerifier } from '../../verify/snapshots.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { assertKnownSigner } from '../shared/errors.ts';
import { type BackupWindow, openBackupWindow } from './backup-window.ts';
import { type CandidateOptions, getWantedTime, openCandidates, readEveryByte } from './candidates.ts';
import { type RecoverySurvey, readRivals, type SurveyOptions } from './stored-sets.ts';

export interface WholeNodeOptions extends SurveyOptions {
  /** Reads every byte of the chosen set, and skips damaged ones. */
  readonly full?: boolean;
  readonly note?: (line: string) => void;
  /** Compares these sets with other nodes, by set id. Only the result for `chosen` must be complete. */
  readonly compare?: (sets: readonly string[], chosen?: string) => Promise<ReadonlyMap<string, ComparedSet>>;
}

export type ComparedSet = Pick<Candidate, 'conflicts' | 'isAgeless'>;

/** Surveys a node as a network with one part, which is lost: all of it comes from one set. */
export async function surveyWholeNode(node: string, options: WholeNodeOptions): Promise<RecoverySurvey> {
  const { set, full = false, compare } = options;
  const candidates = await openCandidates(node, { ...options, rereads: (id) => full || id === set });
  const window = await openBackupWindow(candidates, { named: set, until: getWantedTime(options) });
  const policy = await readAgePolicy(window, options);

  const backups = new Map<string, readonly Backup[]>();
  const compareBackups = async (chosen?: string): Promise<void> => {
    const stored = window.list();
    const compared = await compare?.(
      stored.map(({ id }) => id),
      chosen,
    );
    backups.set(
      node,
      stored.map((each) => ({ ...each, ...compared?.get(each.id) })),
    );
  };
  await compareBackups();

  // Conflicts do not count against a named set.
  const settled = new Set([set, undefined]);
  return {
    parts: [{ id: node, node, role: 'node', states: [], policy, isOwnLimit: false }],
    backups,
    async readMore({ decisions: [decision] }) {
      const chosen = decision?.choice.kind === 'set' ? decision.choice.set : undefined;
      const { conflicts = [] } = backups.get(node)?.find(({ id }) => id === chosen) ?? {};

      if (await readRivals(window, conflicts.length === 0 ? chosen : undefined)) {
        await compareBackups();
        return true;
      }
      if (compare === undefined || settled.has(chosen)) return false;

      settled.add(chosen);
      await compareBackups(chosen);
      return true;
    },
    laws: [],
    lost: new Set([node]),
    // Hazards can be accepted only for a named set.
    options: set === undefined ? { ...options, accept: [] } : options,
    async inspect(chosen) {
      const backup = await candidates.lookOutside(chosen);
      if (!full || backup.status.archived.length > 0) return backup;
      options.note?.(`reading every byte of ${backup.id}`);
      return readEveryByte(backup, options);
    },
  };
}

/** The age policy if no set can be read. */
const NO_LIMIT: ChooseSetOptions['policy'] = { maxAgeDays: Number.POSITIVE_INFINITY, maxAgeReason: '' };

/** The policy of the protocol in the newest set without violations. */
async function readAgePolicy(
  window: BackupWindow,
  { lookupProtocol }: VerifySetOptions,
): Promise<ChooseSetOptions['policy']> {
  do {
    const valid = window.list().filter(({ findings }) => findings.every(({ level }) => level !== 'violation'));
    const manifest = valid.flatMap(({ status }) => status.manifest ?? []).at(-1);
    if (manifest !== undefined) return lookupProtocol(manifest.protocol).restore;
  } while (await window.readPreferred(undefined));
  return NO_LIMIT;
}

interface SearchOptions extends VerifySetOptions {
  readonly upTo?: number | undefined;
  readonly warn?: (message: string) => void;
}

/**
 * Finds the newest set without violations. Unlike a plan, it accepts unverified and old sets, and those that only a test
 * speaks against. `warn` gets why newer ones were skipped, and what a plan would hold against this one.
 * `upTo`: the highest set number to consider. Rejects with `NoSafeSet`, or with `SignerUnknown`.
 */
export async function findNewestUsableSet(
  requestedNodeName: string | undefined,
  now: Date,
  { upTo = Number.POSITIVE_INFINITY, warn, ...options }: SearchOptions,
): Promise<{ node: string; seq: number }> {
  const node = await resolveBackedUpNode(options.vault, requestedNodeName);
  const passedOver: PassedOver[] = [];
  const rejected: Backup[] = [];
  const candidates = await openCandidates(node, { ...options, now });
  for await (const seq of listManifestSeqsNewestFirst(options.vault, node)) {
    if (seq > upTo) continue;
    const [backup] = await candidates.read([seq]);
    if (backup === undefined) return { node, seq };
    const objections = listObjections(backup, { now, policy: NO_LIMIT });
    const why = objections.filter(({ hazard }) => hazard !== 'unproven').map((objection) => objection.why);
    const discarded = getIfChecked(backup.discarded);
    if (seq !== upTo && discarded !== undefined) why.push(discarded);
    if (why.length === 0) {
      for (const each of passedOver) warn?.(`${each.id} is skipped: ${each.why.join('; ')}`);
      for (const { cause, text } of listFaults(backup))
        if (cause === 'test-failed' || cause === 'archived') warn?.(`${backup.id}: ${text}`);
      return { node, seq };
    }
    passedOver.push({ id: backup.id, why });
    rejected.push(backup);
  }
  for (const { id, findings } of rejected) assertKnownSigner(`backup ${id}`, findings);
  throw new NoSafeSet('every backup has violations', passedOver);
}

/** How every plan reads the vault. Rejects with `UsageError` if it has no key to verify a backup with. */
export async function resolveSurveyOptions(
  ctx: VaultContext,
  { accept = [], at }: RestorePlanRequest,
  { vault, now }: Pick<CandidateOptions, 'vault' | 'now'>,
): Promise<SurveyOptions> {
  const publicKeys = await ctx.readTrustedKeys();
  if (publicKeys.length === 0 && !accept.includes('unproven'))
    throw new UsageError(
      'no backup can be verified without a public key',
      'Give it with --public-key FILE, or accept an unverified backup: --set N --accept unproven.',
    );
  // A restore by transaction logs uses no snapshot.
  const verifySnapshots = at === undefined ? createSnapshotExistenceVerifier(ctx) : async () => [];
  return { vault, now, publicKeys, accept, verifySnapshots, lookupProtocol: getProtocol, signal: ctx.signal };
}

/** The named node, or the only one with sets. Reads no manifest. Rejects with `NoSuchSet` or `UsageError`. */
export async function resolveBackedUpNode(vault: Vault, requestedNodeName: string | undefined): Promise<string> {
  const nodes: string[] = [];
  for (const node of requestedNodeName === undefined ? await listVaultSubfolderNames(vault) : [requestedNodeName]) {
    if ((await findNewestSetSeq(vault, node)) > 0) nodes.push(node);
  }
  const [only, another] = nodes;
  if (only === undefined)
    throw new NoSuchSet(
      `${requestedNodeName === undefined ? 'at all' : `of ${requestedNodeName}`}: ${vault.url}${await describeNestedVaults(vault)}`,
      [],
    );
  if (another === undefined) return only;
  throw new UsageError('the vault has backups of several nodes', `Name one with --node: ${nodes.join(', ')}.`);
}

/** Throws `UsageError` if `set` is a `NODE/NUMBER` of another node than `node`. */
export function assertSetBelongsToNode(node: string | undefined, set: string | undefined): void {
  const [owner, number] = set?.split('/') ?? [];
  if (node === undefined || number === undefined || owner === node) return;
  throw new UsageError(
    `${set} is a backup of ${owner}, not of ${node}`,
    `Leave out --node, or name a backup of ${node}.`,
  );
}

type NodeChoice = Pick<RestorePlanRequest, 'node' | 'lost' | 'set' | 'at'>;

/**
 * Fills in `node` if the request names none, so that the route and the plan are for the same node. In order: the
 * config's only node, the vault's only node with sets, its only chain. Rejects with `UsageError` if there are several.
 * `isForRun`: the node must be in the config, and may have only a transaction log.
 */
export async function applyDefaultNode<Request extends NodeChoice>(
  ctx: VaultContext,
  request: Request,
  { isForRun = false, withChains = request.set === undefined } = {},
): Promise<Request> {
  const namesNode = (request.node ?? request.lost) !== undefined || request.set?.includes('/') === true;
  if (namesNode) return request;

  const needsLog = request.at !== undefined;
  const configured = findOnlyConfiguredNode(ctx, { isForRun, needsLog });
  const needsNoBackup = isForRun || needsLog;
  if (configured !== undefined && needsNoBackup) return { ...request, node: configured };

  const vault = await ctx.openVault();
  const withSets = await listVaultSubfolderNames(vault);
  const chains = withChains ? await listVaultSubfolderNames(vault, 'chain') : [];
  if (configured !== undefined && [...withSets, ...chains].includes(configured))
    return { ...request, node: configured };

  // A selector, such as a slot, finds its node itself.
  if (request.set !== undefined) return request;

  const node = await findOnlyStoredNode(vault, withSets, chains);
  return node === undefined ? request : { ...request, node };
}

/** Undefined unless the config has exactly one node that can serve the request. */
function findOnlyConfiguredNode(
  ctx: VaultContext,
  { isForRun, needsLog }: Readonly<Record<'isForRun' | 'needsLog', boolean>>,
): string | undefined {
  // A vault that the caller has named may be of another config.
  const usesConfig = isForRun || ctx.access.vault === undefined;
  if (!usesConfig) return undefined;

  const nodes = omitArchives(ctx.findConfig()?.config.nodes ?? []);
  const candidates = needsLog
    ? nodes.filter((node) => isSetNode(node) && getProtocol(node.protocol).laws.length > 0)
    : nodes;
  return candidates.length === 1 ? candidates[0]?.name : undefined;
}

/** The vault's only node with sets, or else its only chain. Rejects with `NoSuchSet` or `UsageError`. */
async function findOnlyStoredNode(
  vault: Vault,
  withSets: readonly string[],
  chains: readonly string[],
): Promise<string | undefined> {
  // A chain's private payloads are stored as a node, but do not count as one.
  const payloads: string[] = chains.map(toTesseraNodeName);
  const hasSetNode = withSets.some((name) => !payloads.includes(name));
  if (hasSetNode) return resolveBackedUpNode(vault, undefined);

  if (chains.length > 1)
    throw new UsageError('the vault has several chains', `Name one with --node: ${chains.join(', ')}.`);
  return chains[0];
}
