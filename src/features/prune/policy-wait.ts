/** `prune` ends the weeks in the vaults from which it does not delete itself, and the day of a running `serve`. */

import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { Config } from '#config/schema.ts';
import { isSameJson } from '#core/canonical.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { findLongestSetAgeHours, getPruningWindows } from '#core/retention/node-settings.ts';
import type { Vault } from '#core/vault.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import {
  endAnnouncedWeeks,
  NO_CHANGES,
  openSettingsLogs,
  recordSettings,
  type SettingsLogs,
} from '#vault/policy/settings.ts';
import { getSettings } from '#vault/retention/gather.ts';
import { findRetentionPolicy } from '../backup/snapshot-budget.ts';
import { openSigner } from '../shared/config.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { notePrune } from '../shared/schedules/config-changes.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { openVault } from '../shared/vaults.ts';
import { type PruneContext, withReserve } from './context.ts';
import { findSecondVaultPolicy } from './second-vault.ts';

/** The settings by which this machine keeps a node's backups in each vault. */
export interface NodeSettings {
  readonly first: RetentionSettings;
  readonly second?: RetentionSettings;
}

export function getNodeSettings(config: Config, node: string): NodeSettings {
  const { nodes, timeZone, secondVault } = config;
  const first = getSettings({
    node,
    keep: findRetentionPolicy(config, node),
    timeZone,
    pruningWindows: getPruningWindows(nodes),
    maxSetAgeHours: findLongestSetAgeHours(nodes.filter(({ name }) => name === node)),
  });
  if (secondVault === undefined) return { first };

  const policy = findSecondVaultPolicy(config, secondVault, node);
  return { first, second: { ...first, role: 'second', policy } };
}

/**
 * Ends the weeks that were announced. `applied`: the settings that `prune` now applies to the first vault itself, which
 * get no week in a second vault that follows them either. A failure only leaves the week as it is.
 */
export async function endPolicyWaits(ctx: PruneContext, node: string, applied?: RetentionSettings): Promise<void> {
  const { network, vault: location } = ctx.config;
  await notePrune(ctx, node, getNodeSettings(ctx.config, node));

  try {
    const signer = await openSigner(ctx);
    const keys = {
      network,
      signer,
      trust: await resolveTrustedKeys(ctx.vault, await readConfigPublicKeys(ctx, signer)),
    };
    const vault = withReserve(ctx, ctx.vault, location);
    const first = openSettingsLogs(vault, undefined, node, keys);
    const isWaiting = Object.values(await first.state.read()).some(({ earlier }) => earlier.length > 0);

    if (applied === undefined) await endAnnouncedWeeks(first);
    await endWaitsInSecondVault(ctx, first, applied, (second) => openSettingsLogs(second, vault, node, keys));
    if (isWaiting) logProgress(ctx, `${node}: the shortened policy no longer waits for its week`);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    logWarning(ctx, `${node}: the policy was not recorded: ${error.message}. ${error.remedy}`);
  }
}

async function endWaitsInSecondVault(
  ctx: PruneContext,
  first: SettingsLogs,
  applied: RetentionSettings | undefined,
  openLogs: (second: Vault) => SettingsLogs,
): Promise<void> {
  const { config, signal } = ctx;
  const location = config.secondVault;
  if (location === undefined || isSecondVaultCopiedOnAws(config)) return;

  const state = await first.state.read();
  const { settings: before, earlier } = await first.record.read();
  const followsFirst = location.folder !== undefined && location.retention === undefined;
  const hasChanged = applied !== undefined && (earlier.length > 0 || !isSameJson(before ?? {}, applied));
  if (state.second.earlier.length === 0 && !(followsFirst && hasChanged)) return;

  const end = async (): Promise<void> => {
    const second = withReserve(ctx, await openVault(location, ctx), location);
    // Its disk may not be mounted.
    if ((await second.stat(FORMAT_KEY)) === undefined) return;

    const logs = { ...openLogs(second), state: first.state };
    const { settings: ofSecond } = await logs.record.read();
    const hadSameRules = isSameJson(state.first.rules, state.second.rules);
    const hadSameSettings = before === null || ofSecond === null || isSameJson(before, { ...ofSecond, role: 'first' });
    if (applied === undefined || !(followsFirst && hadSameRules && hadSameSettings)) return endAnnouncedWeeks(logs);

    const today: RetentionSettings = { ...applied, role: 'second' };
    await recordSettings(logs, { ...NO_CHANGES, today, awaitingCopy: [] }, ctx.clock.now());
  };
  await (location.folder === undefined ? end() : withHangingDiskGuard(ctx.path(location.folder), signal, end));
}
