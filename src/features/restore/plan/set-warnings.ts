import type { CliContext } from '../../../cli/command.ts';
import { isChainNode } from '../../../config/order.ts';
import { createProtocolLookup, getRestorePolicy } from '../../../config/restore-policy.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { classifySetAge, getAgeWarning } from '../../../core/restore/set-age.ts';
import type { Vault } from '../../../core/vault.ts';
import { readManifest } from '../../../vault/manifests.ts';
import { upgradeSinceSet } from '../../backup/synchronizer.ts';
import { getNode, type LoadedConfig } from '../../shared/config.ts';
import { keysSince } from './keys-since.ts';
import { warnOfEarlierVerbs } from './ledger-warnings.ts';
import { usersSince } from './users/since.ts';

/**
 * Warnings about a planned set: its age, upgrades of the network, and keys that it lacks. Prints them too. After them, who
 * has been added to a participant since; `identity` opens the captured lists.
 */
export async function setWarnings(
  shell: CliContext,
  plan: RestorePlan,
  loaded: LoadedConfig | undefined,
  vault: Vault,
  identity?: string,
): Promise<string[]> {
  const { warn, signal, clock } = shell;
  const { network, node: name, seq, set, sealedAt, accepted } = plan;
  const ofVerbs = await warnOfEarlierVerbs(shell, plan, vault);
  if (loaded?.config.network !== network || !loaded.config.nodes.some((each) => each.name === name)) return ofVerbs;
  const node = getNode(loaded.config, name);
  const manifest = await readManifest(vault, name, seq);
  const isAccepted = accepted.some(({ hazard }) => hazard === 'old');
  const old = isAccepted ? undefined : getAgeWarning(classifySetAge(sealedAt, clock.now(), getRestorePolicy(node)));
  const upgraded = manifest && (await upgradeSinceSet(node, manifest.value, signal));
  const warnings = [
    ...[old, upgraded].flatMap((each) => (each === undefined ? [] : [`${set}: ${each}`])),
    ...(isChainNode(node) ? [] : await keysSince(shell, plan, loaded, node, vault)),
  ];
  for (const warning of warnings) warn(warning);
  return [...ofVerbs, ...warnings, ...(await usersSince(shell, plan, loaded, vault, identity))];
}

/** What the config says about sets to restore: how old they may be, and where the databases are. */
export function policyOf(loaded: LoadedConfig | undefined, name: string) {
  const { nodes, aws } = loaded?.config ?? {};
  return { protocolNamed: createProtocolLookup(nodes?.find((each) => each.name === name)), ...(aws && { place: aws }) };
}
