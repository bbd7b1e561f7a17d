import type { TestOptions } from '#features/restore/loop/run-list.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { compareWithRunningNode } from './compare-node.ts';
import { NodeUnsuited } from './errors.ts';
import { findChainNode } from './settings.ts';

/** It does not count toward the recovery time. */
export const RUNNING_NODE_STEP = 'compare the config with the running node';

/** Fails a restore test whose data would not suit the node. That says nothing against the backup. */
export async function testAgainstRunningNode(
  { network, node: name }: { readonly network: string; readonly node: string },
  { local, environment, signal = AbortSignal.any([]), report }: TestOptions & Partial<Pick<BaseContext, 'report'>>,
  runStep: RunStep,
): Promise<void> {
  const node = local?.config.network === network ? findChainNode(local.config, name) : undefined;
  if (local === undefined || node?.restore?.container === undefined) return;

  await runStep(RUNNING_NODE_STEP, async () => {
    const { differences = [], unchecked = [] } =
      (await compareWithRunningNode(local, { childEnv: environment, signal }, node)) ?? {};
    if (differences.length > 0) {
      // The record of a failed step has no remedy of its own.
      const message = differences.map(({ text, remedy }) => `${text}. ${remedy}`).join(' ');
      throw new NodeUnsuited(message, 'Correct the config, and test again.');
    }

    for (const { text, remedy } of unchecked) report?.({ type: 'warning', message: `${text}. ${remedy}` });
    const notChecked = `not checked: ${unchecked.map(({ text }) => text).join('; ')}`;
    return { value: true, text: unchecked.length === 0 ? 'the restored data suits it' : notChecked };
  });
}
