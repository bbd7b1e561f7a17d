import type { CliContext, CommandResult } from '../../cli/command.ts';
import { isChainNode } from '../../config/order.ts';
import { isDeliveryDue } from '../../core/members/members.ts';
import { listKnownChains } from '../../vault/manifests.ts';
import { updateMember } from '../../vault/members/members.ts';
import { loadConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import { memberOutcome } from './acts.ts';
import { deployedDelivery } from './deployed-delivery.ts';
import { memberNamed, type OpenRegistry, openRegistry } from './members.ts';

export interface SetFlags {
  readonly target?: boolean;
  readonly chains?: string[];
  readonly allChains?: boolean;
  readonly chainFiles?: boolean;
}

/** Changes the settings that a member may also change by the API. Starts a deployed delivery for the missing files. */
export async function membersSet(
  shell: CliContext,
  asked: SetFlags,
  [id = '']: readonly string[],
): Promise<CommandResult> {
  const { target, chainFiles, chains = asked.allChains === true ? null : undefined } = asked;
  if (target === undefined && chains === undefined && chainFiles === undefined) {
    const remedy = 'Give --target, --no-target, --chains, --all-chains, --chain-files or --no-chain-files.';
    throw new UsageError('no setting is given', remedy);
  }
  const registry = await openRegistry(shell, await loadConfig(shell));
  const { member } = await memberNamed(registry, id);
  await refuseUnknownChains(registry, chains ?? []);
  const act = {
    what: 'set',
    ...(target !== undefined && { environmentBackupTarget: target }),
    ...(chains !== undefined && { chains }),
    ...(chainFiles !== undefined && { chainFiles }),
  } as const;
  const set = (await updateMember(registry, member, act)).value;
  const deployed = await deployedDelivery(registry);
  if (isDeliveryDue(set, registry.clock.now()) && deployed?.serves(set) === true) await deployed.start(set);
  return memberOutcome(registry, set);
}

/** Rejects with `UsageError`. */
async function refuseUnknownChains({ vault, loaded }: OpenRegistry, wanted: readonly string[]): Promise<void> {
  const configured = loaded.config.nodes.filter(isChainNode).map(({ name }) => name);
  const known = await listKnownChains(vault, configured);
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const remedy = `Name some of: ${known.join(', ') || 'there is none'}.`;
  throw new UsageError(`the network has no chain ${unknown}`, remedy);
}
