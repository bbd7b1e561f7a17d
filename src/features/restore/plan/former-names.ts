import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { omitArchives, toArchiveName } from '#config/sets/archives.ts';
import { type CurrentNames, getFormerName, mapFormerNames, toFormerConfig } from '#config/sets/former-names.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { CURRENT_NAME } from '#core/restore/notes/run.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findNewestChainManifest } from '#vault/chain/newest-history.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { UnknownNode } from '../../shared/config.ts';
import { type Context, findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import { isInConfig, listScheduledLogs } from '../../shared/inventory/retired-nodes.ts';
import { loadHooks } from '../../shared/ledger-table.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { RunnablePlan } from '../contracts/recovery.ts';
import { listRequestedNodes, type NodeChoice, type RestorePlanRequest } from '../contracts/request.ts';
import { isOwnPlan } from '../ledgers/own-restore.ts';
import { isOpenRun, listLastRuns } from '../records/journal.ts';
import { readOrWarn, readUnlessVaultLost } from '../shared/unread.ts';
import { isSameSetNode } from '../survey/same-node.ts';

// A renamed node is recovered under the name of its backups, with a config in which it has that name again. So plans and
// steps need no special case. The run's record, the pause and the closing backup belong to its current name.

type Backup = Manifest | ChainManifest;

interface Renaming {
  readonly node: AnyNode;
  /** The newest backup under the former name. */
  readonly former: Backup;
  /** The newest backup under the current name. */
  readonly newest: Backup | undefined;
  readonly names: CurrentNames;
}

/** What is known about a request before its plan is made. */
interface NameOptions {
  /** The nodes must be in the config. A plan can do without. */
  readonly isRun?: boolean;
  /** The request is about a node's last recovery, even if that has ended. */
  readonly undo?: boolean | undefined;
}

/**
 * The context and the request for a new plan or a run. A node gets a former name if the request has that name, or if
 * its newest backup has.
 */
export async function resolveFormerNames<Ctx extends VaultContext, Request extends RestorePlanRequest>(
  given: Ctx,
  request: Request,
  { isRun = false, undo = false }: NameOptions = {},
): Promise<[Ctx, Request]> {
  const ctx = findConfiguredContext(given);
  const formers = ctx && (await readUnlessVaultLost(ctx.openVault, () => listFormerBackups(ctx)));
  if (ctx === undefined || formers === undefined || formers.length === 0) return [given, request];

  const named = listNamedNodes(request);
  const names = await readNotedNames(ctx, undo);
  for (const renaming of undo ? [] : await findRenamings(ctx, formers, request, names)) {
    assertNoNewerBackup(ctx, renaming, request);
    for (const [former, current] of renaming.names) names.set(former, current);
  }

  // A chain, and a vault that is named by its address, are planned without the config.
  const needsEntry = (backup: Backup) => isRun || ('components' in backup && ctx.access.vault === undefined);
  assertConfigured(ctx, formers.filter(needsEntry), named, names);
  if (!undo) await assertNoUnprovenName(ctx, formers, request, names);
  return [withFormerNames(given, names), renameRequest(request, names)];
}

/** The context for a plan that exists. `mayLackNodes`: the caller itself reports a node that the config lacks. */
export async function resolveNamesOfPlan<Ctx extends VaultContext>(
  given: Ctx,
  plan: RunnablePlan,
  { mayLackNodes = false } = {},
): Promise<Ctx> {
  const ctx = findConfiguredContext(given);
  const planned = 'node' in plan ? [plan.node] : 'parts' in plan ? plan.parts.map(({ node }) => node) : [];
  if (ctx?.config.network !== plan.network || planned.every((name) => isScheduled(ctx, name))) return given;

  const all = (await readUnlessVaultLost(ctx.openVault, () => listFormerBackups(ctx))) ?? [];
  // The name of an archive or a companion starts with that of its node.
  const formers = all.filter(({ node }) => planned.some((name) => name.startsWith(node)));
  if (formers.length === 0) return given;

  const names = await readNotedNames(ctx, false);
  for (const renaming of await findRenamings(ctx, formers, { lost: planned }, names))
    if (planned.some((name) => renaming.names.has(name)))
      for (const [former, current] of renaming.names) names.set(former, current);

  if (!isOwnPlan(plan) && !mayLackNodes) assertConfigured(ctx, formers, planned, names);
  return withFormerNames(given, names);
}

const listNamedNodes = ({ node, lost, set }: NodeChoice): string[] =>
  [{ node }, { lost }, { set }].flatMap((choice) => listRequestedNodes(choice) ?? []);

const isScheduled = ({ config }: Context, name: string): boolean =>
  listScheduledLogs(config).some((node) => node.name === name);

const findNewestBackup = (vault: Vault, name: string, isChain: boolean): Promise<Backup | undefined> =>
  isChain ? findNewestChainManifest(vault, name) : findNewestManifest(vault, name);

/** The newest backup of each name that the config lacks or disables, newest first. */
async function listFormerBackups(ctx: Context): Promise<Backup[]> {
  const vault = await ctx.openVault();
  const [sets, chains] = await Promise.all([listVaultSubfolderNames(vault), listVaultSubfolderNames(vault, 'chain')]);
  const names = [...new Set([...sets, ...chains])].filter((name) => !isScheduled(ctx, name));

  const backups = await mapConcurrent(names, (name) => findNewestBackup(vault, name, chains.includes(name)));
  return backups
    .flatMap((backup) => (backup?.network === ctx.config.network ? backup : []))
    .toSorted((one, other) => Date.parse(other.sealedAt) - Date.parse(one.sealedAt));
}

/** A run keeps its names, because it changes the databases and addresses that have shown them. */
async function readNotedNames(ctx: Context, withEnded: boolean): Promise<Map<string, string>> {
  const names = new Map<string, string>();
  for (const { run } of (await listLastRuns(ctx)).filter((entry) => withEnded || isOpenRun(entry))) {
    const notes = openNotes(run);
    for (const former of notes.listSubjects(CURRENT_NAME)) names.set(former, notes.get(CURRENT_NAME, former) ?? former);
  }
  return names;
}

/** At most one for each node: that with a name of the request, or else the last. `known`: the names that are settled. */
async function findRenamings(
  ctx: Context,
  formers: readonly Backup[],
  request: RestorePlanRequest,
  known: CurrentNames,
): Promise<Renaming[]> {
  const archives = formers.map(({ node }) => toArchiveName(node));
  const candidates = formers.filter(({ node }) => !known.has(node) && !archives.includes(node));
  const nodes = omitArchives(ctx.config.nodes).filter(({ name }) => getFormerName(known, name) === name);

  const found = await mapConcurrent(nodes, async (node) => {
    for (const renaming of await listCandidates(ctx, node, candidates, request)) {
      const fact = `whether ${node.name} was called ${renaming.former.node}`;
      if ((await readOrWarn(ctx, fact, () => isSameNode(ctx, renaming))) === true) return [renaming];
    }
    return [];
  });

  // Backups that fit two nodes are restored into neither.
  const byFormer = Map.groupBy(found.flat(), ({ former }) => former.node);
  return [...byFormer.values()].filter((fitting) => fitting.length === 1).flat();
}

/** The former names that this node would need for the request, if it had had them. */
async function listCandidates(
  ctx: Context,
  node: AnyNode,
  formers: readonly Backup[],
  request: RestorePlanRequest,
): Promise<Renaming[]> {
  const named = listNamedNodes(request);
  const all = formers
    .filter((former) => former.protocol === node.protocol && former.node !== node.name)
    .map((former) => ({ node, former, names: mapFormerNames(ctx.config, node, former.node) }));
  const asked = all.filter(({ names }) => named.some((name) => names.has(name)));

  // The recovery of a network may also take back nodes that the request does not name.
  const isAboutAll = named.length === 0 || request.lost !== undefined;
  const isWanted = all.some(({ names }) => isAboutAll || names.values().some((name) => named.includes(name)));
  if (asked.length === 0 && !isWanted) return [];

  const newest = await findNewestBackup(await ctx.openVault(), node.name, isChainNode(node));
  const candidates = (asked.length > 0 ? asked : all).map((each) => ({ ...each, newest }));
  if (newest === undefined) return candidates;

  // A disabled entry with older backups is itself the former name.
  if (asked.length > 0) return candidates.filter((each) => isScheduled(ctx, node.name) || hasNewerBackup(each));
  return isScheduled(ctx, node.name) && !namesBackup(request) ? candidates.filter((each) => !hasNewerBackup(each)) : [];
}

const hasNewerBackup = ({ former, newest }: Renaming): boolean =>
  newest !== undefined && Date.parse(newest.sealedAt) >= Date.parse(former.sealedAt);

const namesBackup = ({ set, to }: RestorePlanRequest): boolean => (set ?? to ?? 'latest') !== 'latest';

async function isSameNode(ctx: Context, { node, former, newest }: Renaming): Promise<boolean> {
  if (isChainNode(node)) {
    const hooks = await loadHooks(ctx.ledgers, 'restore', node.protocol);
    return 'head' in former && (await hooks?.isSameChain?.(ctx, node, former)) === true;
  }

  const own = newest !== undefined && 'components' in newest ? newest : undefined;
  return 'components' in former && isSameSetNode(ctx, node, former, own);
}

/** Only a database has a reason to go back, and only if the request says how far. */
function assertNoNewerBackup(ctx: Context, renaming: Renaming, request: RestorePlanRequest): void {
  const { node, former, newest } = renaming;
  const renamed = `${former.node} was renamed to ${node.name}`;
  if (newest === undefined || !hasNewerBackup(renaming))
    return ctx.report({ type: 'warning', message: `${renamed}, and its newest backup has the former name` });

  const newer = `${renamed}, whose newest backup is ${formatSetId(node.name, newest.seq)}, of ${newest.sealedAt}`;
  const hasDatabases = !isChainNode(node) && Object.keys(node.components).length > 0;
  if (hasDatabases && namesBackup(request))
    return ctx.report({ type: 'warning', message: `${newer}. A backup of ${former.node} lacks what came later` });

  const earlier = hasDatabases
    ? `To go back further, name a backup, such as --set ${formatSetId(former.node, former.seq)}.`
    : `Only if those backups are unusable, call the node ${former.node} in the config until it is recovered.`;
  throw new UsageError(newer, `Use --node ${node.name}. ${earlier}`);
}

function assertConfigured(
  ctx: Context,
  formers: readonly Backup[],
  named: readonly string[],
  names: CurrentNames,
): void {
  const isUnknown = (name: string) => named.includes(name) && !names.has(name) && !isInConfig(ctx.config, name);
  const unknown = formers.find(({ node }) => isUnknown(node))?.node;
  if (unknown === undefined) return;

  throw new UnknownNode(
    `${unknown} has backups, but no node of the config is known to have its identity`,
    `Add ${unknown} to the config again, with the places to restore it to. If it is there under a new name, call it ${unknown} until it is recovered.`,
  );
}

/** A node without a database or a backup has nothing that shows its identity, so only a person knows its former name. */
async function assertNoUnprovenName(
  ctx: Context,
  formers: readonly Backup[],
  request: RestorePlanRequest,
  names: CurrentNames,
): Promise<void> {
  const { nodes } = ctx.config;
  const node =
    nodes.find(({ name }) => name === request.node) ??
    (listNamedNodes(request).length === 0 && nodes.length === 1 ? nodes[0] : undefined);
  if (node === undefined || isChainNode(node) || Object.keys(node.components).length > 0) return;

  const vault = await ctx.openVault();
  if (getFormerName(names, node.name) !== node.name || (await findNewestManifest(vault, node.name)) !== undefined)
    return;

  const mayBeFormer = ({ node: name, protocol }: Backup) =>
    protocol === node.protocol && !names.has(name) && !isInConfig(ctx.config, name);
  if (!formers.some(mayBeFormer)) return;

  // No name is suggested, because it may be that of another machine's live node.
  throw new UsageError(
    `${node.name} has no backup, and nothing shows whether it was backed up under another name`,
    `Only if ${node.name} was renamed, give it its former name in the config until it is recovered. \`ledgerhold list\` lists all backups.`,
  );
}

function withFormerNames<Ctx extends VaultContext>(ctx: Ctx, currentNames: CurrentNames): Ctx {
  const found = ctx.findConfig();
  if (found === undefined || currentNames.size === 0) return ctx;

  const loaded = { ...found, config: toFormerConfig(found.config, currentNames) };
  // Only these commands know a former name.
  const formatCommand: Ctx['formatCommand'] = (argv, options) => {
    const isRecovery = argv[0] === 'restore' && ['plan', 'run'].includes(argv[1] ?? '');
    const current = argv.map((arg, at) => (argv[at - 1] === '--node' ? (currentNames.get(arg) ?? arg) : arg));
    return ctx.formatCommand(isRecovery ? argv : current, options);
  };
  const view = { ...ctx, currentNames, formatCommand, findConfig: () => loaded };
  return 'config' in ctx ? { ...view, config: loaded.config } : view;
}

export function renameRequest<Request extends RestorePlanRequest>(
  request: Request,
  names: CurrentNames | undefined,
): Request {
  const rename = (id: string) => id.replace(/^[^/]+/, (name) => getFormerName(names, name));
  const { node, lost } = request;
  return { ...request, ...(node !== undefined && { node: rename(node) }), ...(lost && { lost: lost.map(rename) }) };
}
