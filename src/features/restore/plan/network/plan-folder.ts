import { lstat, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { getErrorCode } from '#core/errors.ts';
import { goesBack, NetworkPlan } from '#core/restore/network-plan.ts';
import type { Notice } from '#core/restore/notices.ts';
import { type Loss, listMessages, omitRepeats, toLosses } from '#core/restore/plan-notices.ts';
import { findEarliestRestorePoint } from '#core/restore/points.ts';
import {
  buildRestoreStepsForAllServers,
  describeServerDataLoss,
  type LoggedServer,
} from '#core/restore/server-steps.ts';
import { type ListedStep, listDirections, toListedStep } from '#core/restore/steps.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { Vault } from '#core/vault.ts';
import type { CommandOptions, Context } from '#features/shared/context.ts';
import { writeNewFile } from '#features/shared/system/new-file.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { listPostRollbackWaits } from '../../failover/follow-ups.ts';
import { mergePreflightItems } from '../../shared/foreseen.ts';
import { toDatabasePlan, writePlan } from '../../shared/plan-file.ts';
import { readUnlessVaultLost } from '../../shared/unread.ts';
import { listHostedNeighborLosses } from '../../survey/neighbors.ts';
import { prepareNodeWithNewestSetFallback } from '../../survey/parts.ts';
import { buildRecovery } from '../build-recovery.ts';
import type { PlannedComponent } from '../components.ts';
import { describeFallLosses, listStatesOfServers, type PlannedState } from '../falls.ts';
import { outlineNetworkPlan } from '../outline/network.ts';
import type { PlanOutline } from '../outline/outline.ts';
import { joinRunbookLines } from '../runbooks/markdown.ts';
import { formatRunbook } from '../runbooks/runbook.ts';
import type { SetPlan } from '../set-plan.ts';

/** The network's plan, in the folder with the plans of its nodes. */
export const NETWORK_PLAN_FILE = 'network.json';

export interface NetworkPlanResult {
  /** `servers`: everything is restored from archived WAL, so the nodes have no plans of their own. */
  readonly kind: 'network' | 'servers';
  /** `repair-needed`: no set fits for some components. */
  readonly status: 'planned' | 'repair-needed';
  readonly plan: NetworkPlan;
  readonly steps: readonly ListedStep[];
  /** What a person must know before the first change. */
  readonly notices?: readonly Notice[];
  readonly outline: PlanOutline;
  /** Null if nothing was written. */
  readonly folder: string | null;
}

interface NetworkPlanInput extends Pick<NetworkPlan, 'outside' | 'cautions'> {
  readonly now: Date;
  readonly vault: Vault;
  readonly folder: string;
  readonly parts: readonly PlannedComponent[];
  /** Undefined if only servers are restored. */
  readonly restores: readonly SetPlan[] | undefined;
  /** The servers that are restored from archived WAL. */
  readonly servers: readonly LoggedServer[] | undefined;
  /** Repeated in the command that checks the restore. */
  readonly checkOptions?: CommandOptions;
}

type ListedNetworkPlan = Pick<NetworkPlanResult, 'plan' | 'steps' | 'notices' | 'outline'>;

/** Builds the network's plan, and writes its folder if it restores anything. */
export async function writeNetworkPlan(ctx: Context, input: NetworkPlanInput): Promise<NetworkPlanResult> {
  const { folder, parts, restores, servers } = input;
  const isPlanned = (restores ?? []).length > 0 || servers !== undefined;
  const listed = await buildNetworkPlan(ctx, input, isPlanned);
  if (isPlanned) await writePlanFolder(ctx.resolvePath(folder), listed, restores);
  // With `withRepairs`, the caller has accepted that some components are not restored.
  const status = isPlanned || parts.every(({ choice }) => choice.kind !== 'repair') ? 'planned' : 'repair-needed';
  return { kind: restores ? 'network' : 'servers', status, ...listed, folder: isPlanned ? folder : null };
}

/** These schemas drop the fields that a plan does not store. */
const StoredPart = NetworkPlan.shape.parts.element.strip();
const StoredRecovery = NetworkPlan.shape.recoveries.unwrap().element.strip();

/** Builds the content of `network.json`, and its steps. */
async function buildNetworkPlan(ctx: Context, input: NetworkPlanInput, isPlanned: boolean): Promise<ListedNetworkPlan> {
  const { now, vault, folder, parts, restores, servers, outside, cautions, checkOptions } = input;
  const plans = (restores ?? []).map(({ plan }) => plan);
  const file = join(folder, NETWORK_PLAN_FILE);
  const losses = omitRepeats([...(await listServerLosses(ctx, input)), ...plans.flatMap((plan) => plan.losses)]);
  const network = NetworkPlan.parse({
    format: 'ledgerhold/network-restore-plan/1',
    createdAt: now.toISOString(),
    vault: vault.url,
    network: ctx.config.network,
    parts: parts.map((part) => StoredPart.parse(part)),
    restores: (restores ?? []).map(toRestoreEntry),
    stop: [],
    ...(restores && { foreseen: mergePreflightItems(plans) }),
    outside,
    ...(servers && {
      servers: buildRestoreStepsForAllServers(servers),
      recoveries: servers.map((server) => StoredRecovery.parse(server)),
    }),
    start: [],
    check: ctx.formatCommand(['restore', 'check', quoteShellPath(file)], checkOptions),
    waits: listPostRollbackWaits(parts.filter(goesBack)),
    loses: listMessages(losses),
    losses,
    after: [...new Set(plans.flatMap(({ after }) => after))],
    cautions,
  });
  const source = { ctx, vault, identity: checkOptions?.identity };
  const { steps, notices = [] } = isPlanned ? await buildRecovery(source, network, file, plans) : { steps: [] };
  const listed = {
    steps: steps.map(toListedStep),
    run: ctx.formatCommand(['restore', 'run', quoteShellPath(file)], checkOptions),
    facts: notices.map(({ message }) => message),
  };
  return {
    plan: { ...network, stop: listDirections(steps, 'stop'), start: listDirections(steps, 'start') },
    steps: listed.steps,
    notices,
    outline: outlineNetworkPlan(toDatabasePlan(network, file, plans), listed, restores === undefined),
  };
}

async function listServerLosses(ctx: Context, { vault, parts, servers = [] }: NetworkPlanInput): Promise<Loss[]> {
  const ids = servers.flatMap((server) => server.parts);
  const nodes = new Set(parts.filter(({ id }) => ids.includes(id)).map(({ config }) => config));
  const owners = await mapConcurrent(nodes, async (node) => ({
    prepared: await prepareNodeWithNewestSetFallback(ctx, node, vault),
  }));

  return [
    ...(await mapConcurrent(listStatesOfServers(parts, servers), (state) => listKnownFallLosses(vault, state))).flat(),
    ...toLosses('SINCE_POINT', servers.map(describeServerDataLoss)),
    ...toLosses('OTHER_DATABASES', await listHostedNeighborLosses(ctx, owners, ids)),
  ];
}

/** A log restores a server without the vault, which may have been lost with it. */
async function listKnownFallLosses(vault: Vault, state: PlannedState): Promise<Loss[]> {
  const read = () => describeFallLosses(vault, state);
  return (await readUnlessVaultLost(() => vault, read)) ?? [];
}

function toRestoreEntry({ plan, file, until, approve, apply }: SetPlan): NetworkPlan['restores'][number] {
  const to = findEarliestRestorePoint(plan);
  return {
    file: basename(file),
    node: plan.node,
    set: plan.set,
    sealedAt: plan.sealedAt,
    ...(to && { to }),
    components: plan.components.map(({ component }) => component),
    usableUntil: until,
    ...(approve !== undefined && { approve }),
    apply,
  };
}

export const getDefaultPlanFolder = ({ config }: Context, now: Date): string =>
  `restore-${config.network}-${now.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;

/** Rejects with `UsageError` if the path is taken. */
export async function assertFolderAbsent(ctx: Context, folder: string): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- creating the folder reports the failure
  const found = await lstat(ctx.resolvePath(folder)).catch(() => undefined);
  if (found !== undefined) throw createFolderExistsError(folder);
}

/** Creates the folder with `network.json`, the nodes' plans and the runbook. Removes it again if a write fails. */
async function writePlanFolder(
  path: string,
  listed: ListedNetworkPlan,
  restores: readonly SetPlan[] = [],
): Promise<void> {
  await mkdir(path, { mode: 0o700 }).catch((cause: unknown) => {
    if (getErrorCode(cause) === 'EEXIST') throw createFolderExistsError(path);
    const remedy = getWriteRemedy(cause, 'Create the folder above it, or name another one with --out.');
    throw new UsageError(`the folder ${path} cannot be created`, remedy, { cause });
  });
  try {
    for (const { file, plan } of restores) await writePlan(join(path, basename(file)), plan);
    await writePlan(join(path, NETWORK_PLAN_FILE), listed.plan);
    await writeNewFile(join(path, 'runbook.md'), joinRunbookLines(formatRunbook(listed.outline)));
  } catch (error) {
    await rm(path, { recursive: true });
    throw error;
  }
}

const createFolderExistsError = (folder: string): UsageError =>
  new UsageError(`the folder ${folder} exists; it was left as it is`, 'Name another one with --out.');
