import type { CliContext, CommandResult } from '../../cli/command.ts';
import { putBackText, soundText } from '../../cli/render/restore/node.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import type { OldNode, Statement, Takeover } from '../../core/restore/takeover.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import type { NodePorts } from '../../protocols/fetched.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import { getSetLedger, listFetchedComponents } from '../../protocols/registry.ts';
import { recordTakeover } from '../../vault/takeovers.ts';
import { GATE, whileHalted } from '../backup/capture/halts.ts';
import { haltPorts, startStoppedFirst } from '../backup/halts.ts';
import { holding } from '../backup/holding.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { ApplyOptions } from './apply/apply.ts';
import { isIncomplete, preflightPlan, provePlan, putBackPlan, type RunningNodeOptions } from './apply/running-node.ts';

interface World {
  readonly loaded: LoadedConfig;
  readonly prepared: PreparedNode;
  readonly options: ApplyOptions;
  readonly statement: Statement | undefined;
}

/** Puts a set back into a node that runs, such as private keys into its wallet. */
export async function applyToNode(
  shell: CliContext,
  plan: RestorePlan,
  { dryRun, undo }: { readonly dryRun?: boolean; readonly undo?: boolean },
  { loaded, prepared: { node }, options, statement }: World,
): Promise<CommandResult> {
  if (undo === true) {
    const remedy = 'Stop the node that has them; a new one begins without them.';
    throw new UsageError('what a running node has taken cannot be taken back', remedy);
  }
  refuseOtherTarget(plan, node);
  const ports = createNodePorts(loaded, () => shell.clock.now(), shell.signal);
  const fence = fenceOf(shell, node, ports);
  const warnings: string[] = [];
  const warn = (line: string) => {
    warnings.push(line);
    shell.warn(line);
  };
  const preflight = async (component: string, bytes: Uint8Array) => {
    const fetched = listFetchedComponents(node).find((each) => each.component === component);
    for (const line of (await fetched?.preflight?.(bytes, ports)) ?? []) warn(line);
  };
  if (dryRun === true) {
    const { evidence } = await provePlan(plan, { ...options, ...fence });
    // As `apply` would end now.
    const exit = evidence.state === 'active' ? 5 : 0;
    if (exit === 0 && !(await preflightPlan(plan, { ...options, preflight }))) {
      warn('without --identity, the node’s blocks and wallet are not compared with the set');
    }
    return { exit, code: 'PREVIEWED', data: { plan, fence: evidence, warnings }, text: soundText(plan, evidence) };
  }
  const gate = getSetLedger(node.protocol).gate?.(node);
  // A killed restore may have left it closed.
  if (gate !== undefined) await startStoppedFirst(loaded, shell.clock, shell.warn);
  const whileClosed = async <T>(work: () => Promise<T>): Promise<T> => {
    if (gate === undefined) return await work();
    const closed = { node: node.name, component: GATE };
    return (await whileHalted(closed, gate, haltPorts(loaded, shell.clock), shell.signal, work)).value;
  };
  const putBack = async (component: string, bytes: Uint8Array) => {
    const { restoreIntoNode: put } = listFetchedComponents(node).find((each) => each.component === component) ?? {};
    if (put !== undefined) return await whileClosed(() => put(bytes, ports));
    throw new UsageError(`the node of the config takes no ${component}, which the plan restores`, 'Make a new plan.');
  };
  const record = (takeover: Omit<Takeover, 'format' | 'n'>) => keep(shell, options.vault, takeover);
  const { taken, fence: evidence } = await holding(shell, options.vault, plan, 'restore', () =>
    putBackPlan(plan, { ...options, ...fence, preflight, putBack, record, ...(statement && { statement }) }),
  );
  const { set, deployment, loses, after } = plan;
  const nouns = {
    set,
    components: taken,
    fence: { ...evidence, statement },
    start: deployment.start,
    loses,
    after,
    warnings,
  };
  const text = putBackText(plan, taken, evidence, statement);
  return isIncomplete(taken)
    ? { exit: 1, code: 'RESTORED_INCOMPLETE', data: nouns, text }
    : { exit: 0, code: 'RESTORED', data: nouns, text };
}

/** The plan names the node that gets the keys, and so does the record of who may send. */
function refuseOtherTarget({ components }: RestorePlan, node: SetNode): void {
  for (const { component, target } of components) {
    const at = listFetchedComponents(node).find((each) => each.component === component)?.source.at;
    if (target.kind !== 'node' || at === undefined || at === target.at) continue;
    throw new UsageError(
      `the plan is for the node at ${target.at}, and the config has ${at}`,
      'Make a new plan, or correct the config.',
    );
  }
}

/** Nothing for a ledger that goes by a person's word alone. */
function fenceOf({ warn }: CliContext, node: SetNode, ports: NodePorts): Pick<RunningNodeOptions, 'fence'> {
  const fence = getSetLedger(node.protocol).fence;
  if (fence === undefined) return {};
  const hold = async (old: OldNode) => {
    const held = await fence.pauseNewNode(node, old, ports);
    if (held !== undefined) warn(held);
  };
  return { fence: { look: (old) => fence.inspect(node, old, ports), hold } };
}

/** A restore must not fail because this user may not write to the vault: its output has the same. */
async function keep({ warn }: CliContext, vault: Vault, takeover: Omit<Takeover, 'format' | 'n'>): Promise<void> {
  try {
    await recordTakeover(vault, takeover);
  } catch (error) {
    if (!(error instanceof VaultUnavailable)) throw error;
    warn(`the vault does not say which node may send now: ${error.message}`);
  }
}
