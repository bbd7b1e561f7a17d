import { tryRead } from '#core/errors.ts';
import { formatUnitCommand } from '#core/restore/deployments.ts';
import { findConfiguredContext } from '../../shared/context.ts';
import type { Recovery, Step, StepSource } from '../contracts/recovery.ts';
import { listDependentUnits } from '../deployment/systemd.ts';

/** Adds the start of the units that systemd stops with a node, for the time when the node is back. */
export async function withDependentUnits(source: StepSource, recovery: Recovery): Promise<Recovery> {
  const ctx = findConfiguredContext(source.ctx);
  if (ctx === undefined) return recovery;
  const nodes = ctx.config.nodes.flatMap(({ name, deployment }) =>
    deployment?.systemd ? { name, ...deployment.systemd } : [],
  );
  const own = nodes.filter(({ name }) => recovery.nodes.some((each) => each === name));
  const ownUnits = own.flatMap(({ units }) => units);
  const others = nodes.filter((node) => !own.includes(node)).flatMap(({ units }) => units);
  const at = recovery.steps.findIndex(({ id }) => id === 'resume-backups');
  // Such a unit pulls the node up with it, so the node must be fit to run.
  const requires = recovery.steps[at]?.requires?.map((each) => ({ ...each, mustLast: false })) ?? [];
  const added: Step[] = [];
  const after = [...recovery.after];
  for (const node of own) {
    const read = await tryRead(async () => {
      const units = await listDependentUnits(ctx, node, [...ownUnits, ...others]);
      // Another node may be ahead of the restored one, so its start is a person's decision.
      const all = others.length === 0 ? [] : await listDependentUnits(ctx, node, ownUnits);
      return { units, left: all.filter((unit) => !units.includes(unit)) };
    });
    if (read.failure !== undefined) {
      after.push(
        `Start the units that systemd stops with ${node.name}. They were not checked: ${read.failure.message}`,
      );
      continue;
    }

    const { units, left } = read.value;
    if (left.length > 0) after.push(`systemd stops ${left.join(', ')} with ${node.name}. Start them again.`);
    if (units.length === 0) continue;
    added.push({
      id: `dependents-${node.name}`,
      title: `Start the units that depend on ${node.name}`,
      phase: 'start',
      action: 'commands',
      directions: [{ run: formatUnitCommand(node, 'start', units), why: 'systemd has stopped them with the node' }],
      requires,
      isSkippable: true,
    });
  }
  return { ...recovery, after, steps: recovery.steps.toSpliced(at < 0 ? recovery.steps.length : at, 0, ...added) };
}
