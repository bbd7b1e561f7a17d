import { buildMemberExecutionName, getDeliveryMachineName } from '../../core/deployed-names.ts';
import { buildExecutionArn, buildExecutionName, ExecutionNameTaken } from '../../core/executions.ts';
import { isOnAws } from '../../core/members/destination.ts';
import type { Member } from '../../core/members/members.ts';
import type { OpenRegistry } from './members.ts';

/** The deliveries of a deployed network. Only they have the role that members' buckets allow. */
export interface DeployedDelivery {
  /** Does it deliver to this member? Not if the member has a folder: this machine must do that. */
  serves(member: Pick<Member, 'destination'>): boolean;
  /**
   * Starts deliveries to all members that have none running. `acted`: the newest version of the registry; it starts only one
   * execution. Resolves to the execution's id.
   */
  start(acted?: Pick<Member, 'member' | 'n'>): Promise<string>;
}

/** Undefined if the network is not deployed. Makes no calls. */
export async function deployedDelivery({
  loaded: { config },
  clock,
}: Pick<OpenRegistry, 'loaded' | 'clock'>): Promise<DeployedDelivery | undefined> {
  const { aws, network } = config;
  if (aws === undefined) return undefined;
  const { openExecutions } = await import('../../aws/executions.ts');
  const machine = getDeliveryMachineName(network);
  const looks = openExecutions(aws, machine);
  return {
    serves: ({ destination }) => isOnAws(destination),
    start: async (acted) => {
      const now = clock.now();
      if (acted === undefined) return looks.start(buildExecutionName('by', 'hand', now), {});
      const name = buildMemberExecutionName(acted.member, now, acted.n);
      try {
        return await looks.start(name, {});
      } catch (error) {
        if (!(error instanceof ExecutionNameTaken)) throw error;
        return buildExecutionArn(aws, machine, name);
      }
    },
  };
}
