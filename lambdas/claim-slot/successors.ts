import type { Probe } from '#core/aws/probe.ts';
import type { Run } from '#core/sets/run.ts';
import type { Vault } from '#core/vault.ts';
import { findNotStarted, type SurveyedDatabase } from '#vault/sets/not-started.ts';
import type { UpgradingNodes } from './contract.ts';

export interface SuccessorPorts {
  readonly nodes: UpgradingNodes;
  readonly openProbe: (network: string, node: string) => Pick<Probe, 'openDatabase'>;
}

/** Takes the components of a successor that has not started out of a run. If the probe fails, the run keeps them all. */
export async function omitNotStarted(run: Run, vault: Vault, ports: SuccessorPorts | undefined): Promise<Run> {
  const upgrading = ports?.nodes.find(({ node }) => node === run.node);
  if (ports === undefined || upgrading === undefined) return run;

  const probe = ports.openProbe(run.network, upgrading.probedNode ?? run.node);
  const databases = run.components.flatMap((part): SurveyedDatabase[] => {
    const source = upgrading.sources[part.component];
    if (source === undefined) return [];
    const { readPositions } = probe.openDatabase(part.component, source.id);
    return [{ ...part, address: source.at, readPositions }];
  });

  // All at once, so that a silent probe costs only one timeout. A run has at most 32 components.
  const notStarted = await findNotStarted(async () => vault, run.node, databases, run.components.length);
  if (notStarted.length === 0) return run;

  const components = run.components.filter(({ component }) => !notStarted.includes(component));
  return { ...run, components, notStarted };
}
