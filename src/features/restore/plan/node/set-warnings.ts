import { isChainNode } from '../../../../config/order.ts';
import { createProtocolLookup, getRestorePolicy } from '../../../../config/restore-policy.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { classifySetAge, getAgeWarning } from '../../../../core/restore/set-age.ts';
import type { Vault } from '../../../../core/vault.ts';
import { readManifest } from '../../../../vault/manifests.ts';
import { getNode, type LoadedConfig } from '../../../shared/config.ts';
import type { BaseContext, Context } from '../../../shared/context.ts';
import { describeUpgradeSinceSet } from '../../../shared/network-upgrade.ts';
import { describeUsersAddedSince } from '../users/added-users.ts';
import { reportLedgerWarnings } from './ledger-warnings.ts';
import { describeMissingKeys } from './missing-keys.ts';

/**
 * Reports and returns the warnings about a planned set: its age, network upgrades, and missing keys. The result ends
 * with the users added to a participant since; `identity` decrypts the captured user lists.
 */
export async function reportSetWarnings(
  ctx: BaseContext,
  plan: RestorePlan,
  configured: Context | undefined,
  vault: Vault,
  identity?: string,
): Promise<string[]> {
  const { signal, clock } = ctx;
  const { network, node: name, seq, set, sealedAt, accepted } = plan;
  const ledgerWarnings = await reportLedgerWarnings(ctx, plan, vault);
  if (configured?.config.network !== network || !configured.config.nodes.some((each) => each.name === name))
    return ledgerWarnings;
  const node = getNode(configured.config, name);
  const manifest = await readManifest(vault, name, seq);
  const isAccepted = accepted.some(({ hazard }) => hazard === 'old');
  const old = isAccepted ? undefined : getAgeWarning(classifySetAge(sealedAt, clock.now(), getRestorePolicy(node)));
  const upgraded = manifest && (await describeUpgradeSinceSet(node, manifest.value, signal));
  const warnings = [
    ...[old, upgraded].flatMap((each) => (each === undefined ? [] : [`${set}: ${each}`])),
    ...(isChainNode(node) ? [] : await describeMissingKeys(configured, plan, node, vault)),
  ];
  for (const message of warnings) ctx.report({ type: 'warning', message });
  return [...ledgerWarnings, ...warnings, ...(await describeUsersAddedSince(configured, plan, vault, identity))];
}

/** What the config says about sets to restore: how old they may be, and where the databases are. */
export function getSetPolicy(ctx: LoadedConfig | undefined, name: string) {
  const { nodes, aws } = ctx?.config ?? {};
  return {
    lookupProtocol: createProtocolLookup(nodes?.find((each) => each.name === name)),
    ...(aws && { place: aws }),
  };
}
