import type { CliContext, CommandResult } from '../../cli/command.ts';
import { appliedText } from '../../cli/render/restore/apply.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { holding } from '../backup/holding.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { ApplyOptions } from './apply/apply.ts';
import { lookAtVolumes, proveVolumes, type VolumeDatabase } from './apply/volumes.ts';
import { keepRestore } from './plan/record.ts';

interface World {
  readonly loaded: LoadedConfig;
  readonly options: ApplyOptions;
}

/**
 * Proves the databases whose volumes a person has made from snapshots. Resolves to their readings if the plan also restores
 * dumps.
 */
export async function applyVolumes(
  shell: CliContext,
  plan: RestorePlan,
  { dryRun, undo }: { readonly dryRun?: boolean; readonly undo?: boolean },
  { loaded, options }: World,
): Promise<CommandResult | Required<Pick<ApplyOptions, 'readings'>>> {
  if (undo === true) {
    throw new UsageError(
      'the plan brings volumes back, which only a person can undo',
      'Stop the node, and give its server the old volume again: the plan has kept it, and docs/volumes.md says how.',
    );
  }
  const isWhole = plan.components.every(({ target }) => target.kind === 'volume' || target.kind === 'file');
  if (dryRun === true) {
    const databases = await lookAtVolumes(plan, options);
    const text = databases.map(stateText);
    if (isWhole) {
      const lines = [`${plan.set} is sound. Nothing has been changed.`, ...text];
      return { exit: 0, code: 'PREVIEWED', data: { plan, databases: [], volumes: databases }, text: lines };
    }
    for (const line of text) shell.note(line);
    return readingsOf(databases);
  }
  const databases = await holding(shell, options.vault, plan, 'restore', () => proveVolumes(plan, options));
  if (!isWhole) {
    for (const each of databases) shell.note(stateText(each));
    return readingsOf(databases);
  }
  const applied = databases.map(({ component, database }) => ({ component, database, keptAs: null }));
  await keepRestore(shell, loaded, options.vault, plan, { act: 'restored', databases: applied, by: options.fencedBy });
  const { set, loses, after, deployment } = plan;
  const nouns = { set, databases: applied, start: deployment.start, loses, after };
  const text = appliedText(
    plan,
    applied.map((each) => ({ ...each, lost: [], leftOut: [] })),
    {},
  );
  return { exit: 0, code: 'RESTORED', data: nouns, text };
}

const readingsOf = (databases: readonly VolumeDatabase[]) => ({
  readings: new Map(databases.map(({ component, reading }) => [component, reading])),
});

const stateText = ({ component, differs }: VolumeDatabase): string =>
  differs === undefined
    ? `  ${component}: it has the positions of the set`
    : `  ${component}: it does not have the positions of the set yet: ${differs}`;
