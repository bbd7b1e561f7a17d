import { sortIntoWaves } from '#core/sets/waves.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { ProtocolOrdering } from '#protocols/protocol.ts';
import type { planWaves } from './contract.ts';

export interface PlanWavesPorts {
  readonly lookupProtocol: (name: string) => ProtocolOrdering;
}

export async function run(
  { run, fence }: InputOf<typeof planWaves>,
  { lookupProtocol }: PlanWavesPorts,
): Promise<OutputOf<typeof planWaves>> {
  const { network, node, protocol, slot, pollSeconds, usesPrimary } = run;
  const planned = sortIntoWaves(run.components, lookupProtocol(protocol));
  const roles = new Map(run.components.map(({ component, role }) => [component, role]));
  return {
    waves: planned.waves.map((wave) =>
      wave.map((component) => ({
        network,
        node,
        protocol,
        slot,
        fence,
        component,
        pollSeconds,
        role: roles.get(component) ?? component,
        ...(usesPrimary && { usesPrimary }),
      })),
    ),
  };
}
