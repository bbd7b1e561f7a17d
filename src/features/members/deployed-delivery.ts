import { buildMemberExecutionName, getDeliveryDispatchMachineName } from '#core/aws/deployed-names.ts';
import { buildExecutionArn, buildExecutionName, ExecutionNameTaken } from '#core/aws/executions.ts';
import { dropFailure } from '#core/errors.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import type { Member } from '#core/members/members.ts';
import type { OpenRegistry } from './registry.ts';

/** The delivery workflow of a network deployed on AWS. Only it has the role that members' buckets allow. */
export interface DeployedDelivery {
  /** Whether the workflow delivers to this member. This machine delivers to folders and to other S3 servers. */
  serves(member: Pick<Member, 'destination'>): boolean;
  /**
   * Starts deliveries to all members that have none running. `changed` is a member's newest version: each version
   * starts at most one execution. Resolves to the execution's id.
   */
  start(changed?: Pick<Member, 'member' | 'n'>): Promise<string>;
}

/** Undefined if the network is not deployed. Makes no network calls. */
export async function openAwsDeliveryIfDeployed({
  ctx: { config },
  clock,
}: Pick<OpenRegistry, 'ctx' | 'clock'>): Promise<DeployedDelivery | undefined> {
  const { aws, network } = config;
  if (aws === undefined) return undefined;
  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  const machine = getDeliveryDispatchMachineName(network);
  const executions = createDeploymentExecutionsClient(aws, machine);
  return {
    serves: ({ destination }) => isAwsBucketDestination(destination),
    start: async (changed) => {
      const now = clock.now();
      if (changed === undefined) return executions.start(buildExecutionName('by', 'hand', now), {});
      const name = buildMemberExecutionName(changed.member, now, changed.n);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the execution of that name delivers this change
      const started = await executions.start(name, {}).catch(dropFailure(ExecutionNameTaken));
      return started ?? buildExecutionArn(aws, machine, name);
    },
  };
}
