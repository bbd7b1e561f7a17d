import type { RestorePlan } from '#core/restore/plan.ts';
import type { OldNode, Takeover } from '#core/restore/takeover.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { GATE, withServiceStopped } from '#features/backup/capture/halts.ts';
import { createHaltPorts, restartStoppedNodesOrWarn } from '#features/backup/halted-nodes.ts';
import { withSetProtectedFromRetention } from '#features/backup/hold-set.ts';
import { createNodePorts } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { NodePorts } from '#protocols/contracts/fetched.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { recordTakeover } from '#vault/records/takeovers.ts';
import type { NodePreviewed, NodeRestored } from '../../contracts/results.ts';
import type { RestoreTarget, SetJob } from '../../contracts/target.ts';
import { verifyCurrentSet } from '../../shared/planned-set.ts';
import {
  inspectOldNode,
  preflightComponentsIfDecryptable,
  type RunningNodeOptions,
  restoreIntoNode,
} from './running-node.ts';

/** Restores a set into a running node, such as private keys into its wallet. */
export const nodeTarget: RestoreTarget<SetJob> = {
  preview: previewNode,
  apply: applyNode,
  undo: {
    whyNot: 'a restore into a running node cannot be undone',
    remedy: 'Stop the node that has the keys; a new one begins without them.',
  },
};

async function previewNode(job: SetJob): Promise<NodePreviewed> {
  const { plan } = job;
  const { options, warnings, warn } = buildSafetyChecks(job);
  const { evidence: fence } = await inspectOldNode(plan, await verifyCurrentSet(plan, options), options);
  const status = fence.state === 'active' ? 'blocked' : 'previewed';
  if (status === 'previewed' && !(await preflightComponentsIfDecryptable(plan, options))) {
    warn('without --identity, the node’s blocks and wallet are not compared with the backup');
  }
  return { kind: 'node-previewed', status, plan, fence, warnings };
}

async function applyNode(job: SetJob): Promise<NodeRestored> {
  const { ctx, plan, statement } = job;
  const { node } = job.prepared;
  const { options, ports, warnings } = buildSafetyChecks(job);
  const gate = getSetLedger(node.protocol).gate?.(node);
  // A killed restore may have left the node's gate service (stopped during imports) down, so restart it.
  if (gate !== undefined)
    await restartStoppedNodesOrWarn(ctx, ctx.clock, (message) => ctx.report({ type: 'warning', message }));
  const importComponent = async (component: string, bytes: Uint8Array) => {
    const restore = findFetchedComponent(node, component)?.restoreIntoNode;
    if (restore === undefined)
      throw new UsageError(
        `the node in the config does not accept ${component}, which the plan restores`,
        'Make a new plan.',
      );
    const work = () => restore(bytes, ports);
    if (gate === undefined) return work();
    const halted = { node: node.name, component: GATE };
    return (await withServiceStopped(halted, gate, createHaltPorts(ctx, ctx.clock), ctx.signal, work)).value;
  };
  const record = (takeover: Omit<Takeover, 'format' | 'n'>) => tryRecordTakeover(job, takeover);
  const { imports: components, fence } = await withSetProtectedFromRetention(ctx, options.vault, plan, 'restore', () =>
    restoreIntoNode(plan, { ...options, importComponent, record, ...(statement && { statement }) }),
  );
  const status = components.some(({ result }) => 'missing' in result) ? 'incomplete' : 'restored';
  return { kind: 'node-restored', status, plan, components, fence, statement, warnings };
}

/** Builds the checks that a dry run and a restore share. `warnings` collects what `warn` and the preflight report. */
function buildSafetyChecks({ ctx, plan, prepared: { node }, options }: SetJob) {
  assertNodeAddressMatchesPlan(plan, node);
  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  const warnings: string[] = [];
  const warn = (message: string) => {
    warnings.push(message);
    ctx.report({ type: 'warning', message });
  };
  const preflight = async (component: string, bytes: Uint8Array) => {
    for (const message of (await findFetchedComponent(node, component)?.preflight?.(bytes, ports)) ?? []) warn(message);
  };
  const fence = createFenceCallbacks(ctx, node, ports);
  return { options: { ...options, preflight, ...(fence && { fence }) }, ports, warnings, warn };
}

const findFetchedComponent = (node: SetNode, component: string) =>
  listNonDatabaseComponents(node).find((each) => each.component === component);

/** The takeover record names the plan's address, so the keys must not go to another one. */
function assertNodeAddressMatchesPlan({ components }: RestorePlan, node: SetNode): void {
  for (const { component, target } of components) {
    const at = findFetchedComponent(node, component)?.source.at;
    if (target.kind !== 'node' || at === undefined || at === target.at) continue;
    throw new UsageError(
      `the plan is for the node at ${target.at}, and the config has ${at}`,
      'Make a new plan, or correct the config.',
    );
  }
}

/** Creates the callbacks that check the old node and pause the new one. Undefined if the ledger has no such checks. */
function createFenceCallbacks(ctx: SetJob['ctx'], node: SetNode, ports: NodePorts): RunningNodeOptions['fence'] {
  const fence = getSetLedger(node.protocol).fence;
  if (fence === undefined) return undefined;
  const pauseNewNode = async (old: OldNode) => {
    const message = await fence.pauseNewNode(node, old, ports);
    if (message !== undefined) ctx.report({ type: 'warning', message });
  };
  return { inspect: (old) => fence.inspect(node, old, ports), pauseNewNode };
}

/** Only warns if this user may not write to the vault: the restore's result has the same evidence. */
async function tryRecordTakeover({ ctx, options }: SetJob, takeover: Omit<Takeover, 'format' | 'n'>): Promise<void> {
  try {
    await recordTakeover(options.vault, takeover);
  } catch (error) {
    if (!(error instanceof VaultUnavailable)) throw error;
    ctx.report({ type: 'warning', message: `the vault does not say which node may send now: ${error.message}` });
  }
}
