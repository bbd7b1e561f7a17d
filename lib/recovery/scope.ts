import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { isRecoveredByWorkflow, listRecoverySecretArns } from '#config/aws/recovery.ts';
import type { Config } from '#config/schema.ts';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import type { GrantContext } from '../operator/grants.ts';
import { PropsInvalid } from '../props-invalid.ts';

/** The nodes that the recovery workflow may restore, in all of a network's stacks. */
export interface RecoveryScope {
  readonly captures: CaptureSources;
  readonly nodes: readonly Pick<Config['nodes'][number], 'deployment'>[];
  readonly secretArns: readonly string[];
  /** The constructs of an app, if it has given them. */
  readonly grants?: GrantContext | undefined;
}

/** Throws `PropsInvalid` if the workflow could recover no node. */
export function buildRecoveryScope(config: Config): RecoveryScope {
  const nodes = config.nodes.filter(isRecoveredByWorkflow);
  if (nodes.length === 0)
    throw new PropsInvalid('`recoveryWorkflow` needs a node whose databases are all in RDS', 'Leave it out.');
  return {
    captures: Object.fromEntries(
      Object.entries(getCaptureSources(config)).filter(([name]) => nodes.some((node) => node.name === name)),
    ),
    nodes: nodes.flatMap(({ deployment }) => ((deployment?.ecs ?? deployment?.eks) ? [{ deployment }] : [])),
    secretArns: [...new Set(nodes.flatMap(listRecoverySecretArns))],
  };
}
