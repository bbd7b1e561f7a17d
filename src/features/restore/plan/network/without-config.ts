import type { CliContext, CommandResult } from '../../../../cli/command.ts';
import { orderNodes } from '../../../../core/restore/fitting-sets.ts';
import { listVaultNodes } from '../../../../vault/manifests.ts';
import { UsageError } from '../../../shared/usage-error.ts';
import { vaultMeant } from '../../../shared/vaults.ts';
import type { PlanFlags } from '../../plan.ts';
import { listLaws, type OtherNode, readVaultParts } from './vault-nodes.ts';

/** `restore plan --lost` with only a vault: one plan for each lost node, those that others read from first. */
export async function planWithoutConfig(
  shell: CliContext,
  { lost = [], ...flags }: PlanFlags,
  planOneNode: (shell: CliContext, flags: PlanFlags, earlier: readonly string[]) => Promise<CommandResult>,
): Promise<CommandResult> {
  const vault = await vaultMeant(shell, flags);
  const known = await listVaultNodes(vault);
  const unknown = lost.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(
      `the vault has no node ${unknown}`,
      `Without a config, --lost takes entire nodes: ${known.join(', ')}.`,
    );
  }
  if (flags.out !== undefined) {
    throw new UsageError('without a config, --lost writes one plan for each node into this folder', 'Leave out --out.');
  }
  const parts = await readVaultParts(vault, lost);
  const outcomes: CommandResult[] = [];
  const sets: string[] = [];
  const misfits: string[] = [];
  for (const node of new Set([...orderNodes(parts, listLaws(parts)), ...lost])) {
    const outcome = await planOneNode(shell, { ...flags, node }, [...sets]);
    const { set, otherNodes = [] } = outcome.data as { set: string; otherNodes?: readonly OtherNode[] };
    const earlier = otherNodes.filter((other) => sets.some((each) => each.startsWith(`${other.node}/`)));
    misfits.push(...earlier.flatMap(({ conflicts }) => conflicts));
    outcomes.push(outcome);
    sets.push(set);
  }
  const nouns = { plans: outcomes.map((each) => each.data), misfits };
  const plans = outcomes.flatMap(({ text }) => [...text, '']);
  if (misfits.length === 0) {
    const text = [...plans, 'Restore all of these before you start any. Then start them in this order.'];
    return { exit: 0, code: 'PLANNED', data: nouns, text };
  }
  const text = [
    ...plans,
    'These plans do not fit together. Restore only those of the sources, or plan again with other sets:',
    ...misfits.map((each) => `  ${each}`),
  ];
  return { exit: 5, code: 'REPAIR_NEEDED', data: nouns, text };
}
