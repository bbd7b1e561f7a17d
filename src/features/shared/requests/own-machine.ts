import type { AnyNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';

const roles = new WeakMap<Config, Promise<string | undefined>>();

/** The name of the caller's IAM role. Undefined if it has none, or the config names no machine. */
export async function readMachineRole(config: Config): Promise<string | undefined> {
  const { aws, nodes } = config;
  if (aws === undefined || !nodes.some(isMachineNode)) return undefined;

  const fetchRole = async () => {
    const { fetchCallerArn } = await import('#aws/account/caller.ts');
    return /:assumed-role\/([^/]+)\//.exec(await fetchCallerArn(aws.region))?.[1];
  };
  const role = roles.getOrInsertComputed(config, fetchRole);
  return role.catch((error: unknown) => {
    roles.delete(config);
    throw error;
  });
}

/** Whether another machine backs the node up, so that its folders and addresses mean nothing here. */
export const isOnOtherMachine = async (config: Config, node: AnyNode): Promise<boolean> =>
  isMachineNode(node) && node.machine.role !== (await readMachineRole(config));
