import { stringify } from 'yaml';
import * as z from 'zod';
import { omitArchives } from '#config/sets/archives.ts';
import { type ClusterWorkloads, formatBlockCommand, toWorkloadScope } from '#core/restore/deployments.ts';
import { type BlockSubject, buildBlockManifest, getRecoveryGroup } from '#core/restore/start-block.ts';
import { formatWorkload, isClusterFailure, ReleasedWorkload } from '#core/restore/workloads.ts';
import { DeploymentName, NamespaceName, WorkloadName } from '#protocols/schema/deployment-schema.ts';
import { type LoadedConfig, requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { DeploymentUnreadable } from '../deployment/deployment.ts';
import { openWorkloads, resolveDeployment } from '../deployment/open.ts';
import { isOpenRun, listLastRuns, type RunEntry } from '../records/journal.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { readOrWarn } from '../shared/unread.ts';

export const BlockManifestJson = z.object({
  node: z.string(),
  namespace: z.string(),
  deployments: z.array(z.string()),
  /** YAML documents for `kubectl apply`. */
  manifest: z.string(),
});

export const BlockReleaseJson = z.object({
  node: z.string(),
  namespace: z.string(),
  released: z.array(ReleasedWorkload),
});

/** Undefined unless the node runs on Kubernetes or EKS. */
export function findClusterWorkloads(loaded: LoadedConfig, name: string): ClusterWorkloads | undefined {
  const node = loaded.config.nodes.find((each) => each.name === name);
  const { kubernetes, eks } = resolveDeployment(loaded, node?.deployment);
  return kubernetes ?? eks;
}

function chooseNode(loaded: LoadedConfig, given: string | undefined): [node: string, ClusterWorkloads] {
  const all = omitArchives(loaded.config.nodes).filter(({ name }) => findClusterWorkloads(loaded, name) !== undefined);
  const onlyName = all.length === 1 ? all[0]?.name : undefined;
  const { name } = requireNamedOrOnlyNode(loaded.config, given ?? onlyName);

  const workloads = findClusterWorkloads(loaded, name);
  if (workloads !== undefined) return [name, workloads];
  throw new UsageError(
    `${name} has no \`deployment\` on Kubernetes`,
    'Give it `deployment.eks` or `deployment.kubernetes`: see docs/stop-and-start.md.',
  );
}

function parseServiceAccount(text: string): BlockSubject {
  const [, namespace = '', name = ''] = /^(?:system:serviceaccount:)?([^:/]+)[:/]([^:/]+)$/.exec(text.trim()) ?? [];
  if (NamespaceName.safeParse(namespace).success && DeploymentName.safeParse(name).success)
    return { kind: 'ServiceAccount', namespace, name };
  throw new UsageError(`${text} does not name a ServiceAccount`, 'Write NAMESPACE/NAME, such as validator/ledgerhold.');
}

export interface BlockManifestRequest {
  readonly node?: string | undefined;
  /** For `deployment.kubernetes`: the account that runs recoveries. */
  readonly serviceAccount?: string | undefined;
}

/** Needs only the config. */
export function formatBlockManifest(
  loaded: LoadedConfig,
  request: BlockManifestRequest,
): z.infer<typeof BlockManifestJson> {
  const [node, workloads] = chooseNode(loaded, request.node);
  const { network } = loaded.config;
  const { namespace, deployments } = toWorkloadScope(workloads);

  const invalid = NamespaceName.safeParse(namespace).success
    ? deployments.find((name) => !WorkloadName.safeParse(name).success)
    : namespace;
  if (invalid !== undefined)
    throw new UsageError(
      `the start block cannot cover ${invalid}`,
      'In `deployment`, write names of at most 63 lower-case letters, digits and hyphens.',
    );

  let subject = request.serviceAccount === undefined ? undefined : parseServiceAccount(request.serviceAccount);
  if ('cluster' in workloads) {
    if (subject !== undefined)
      throw new UsageError(`a function of the stack stops and starts ${node}`, 'Leave out --service-account.');
    subject = { kind: 'Group', name: getRecoveryGroup(workloads.network, workloads.node) };
  }

  const objects = buildBlockManifest({ network, node, namespace, deployments }, subject);
  const documents = objects.map((each) =>
    stringify(each, { lineWidth: 0, aliasDuplicateObjects: false, version: '1.1' }),
  );
  const heading = `# Lets a Ledgerhold recovery keep ${node} from starting. Needs Kubernetes 1.30 or later.\n`;
  return { node, namespace, deployments: [...deployments], manifest: [heading, ...documents].join('---\n') };
}

/** The last run of each recovery that has included the node, or its archive. */
export async function listRunsOfWorkloads(ctx: Context, node: string): Promise<RunEntry[]> {
  const sharing = ctx.config.nodes.filter((each) => each.name === node || Object(each).archiveOf === node);
  const runs = await listLastRuns(ctx);
  return runs.filter(({ run }) => sharing.some(({ name }) => run.nodes.includes(name)));
}

/** Lifts the node's blocks, and leaves each Deployment at the replicas that it wants. */
export async function releaseStartBlock(
  ctx: Context,
  request: { readonly node?: string | undefined },
): Promise<z.infer<typeof BlockReleaseJson>> {
  const [node, workloads] = chooseNode(ctx, request.node);
  const { namespace, deployments } = toWorkloadScope(workloads);

  if ((await listRunsOfWorkloads(ctx, node)).some(isOpenRun))
    throw new RecoveryConflict(
      `a recovery of ${node} is unfinished, and lifts the block when its databases are ready`,
      'run `ledgerhold restore run`',
    );

  try {
    return { node, namespace, released: await (await openWorkloads(ctx, workloads)).release() };
  } catch (cause) {
    if (!isClusterFailure(cause)) throw cause;
    const remedy = `${cause.remedy} Or run \`${formatBlockCommand(workloads, 'lift', deployments)}\`.`;
    throw new DeploymentUnreadable(`the block of ${node} was not lifted: ${cause.message}`, remedy, { cause });
  }
}

export const listStartBlocks = async (ctx: Context, workloads: ClusterWorkloads): Promise<string[]> =>
  (await openWorkloads(ctx, workloads)).listBlocks();

export const describeStartBlock = (node: string, names: readonly string[]): string =>
  `a recovery has left the start of ${node} blocked, so ${names.map(formatWorkload).join(', ')} can get no pod`;

export function adviseOnStartBlock(ctx: Context, node: string, workloads: ClusterWorkloads, names: readonly string[]) {
  const release = ctx.formatCommand(['start-block', 'release', '--node', node]);
  return `If its databases are ready for a start, run \`${release}\`, or \`${formatBlockCommand(workloads, 'lift', names)}\`.`;
}

/** An abandoned recovery keeps its blocks, because the databases may be half restored. */
export async function warnOfStartBlocks(ctx: Context, nodes: readonly string[]): Promise<void> {
  for (const node of nodes) {
    const workloads = findClusterWorkloads(ctx, node);
    if (workloads === undefined) continue;

    const names = await readOrWarn(ctx, `whether the start of ${node} is blocked`, () =>
      listStartBlocks(ctx, workloads),
    );
    if (names === undefined || names.length === 0) continue;
    const message = `${describeStartBlock(node, names)}. ${adviseOnStartBlock(ctx, node, workloads, names)}`;
    ctx.report({ type: 'warning', message });
  }
}
