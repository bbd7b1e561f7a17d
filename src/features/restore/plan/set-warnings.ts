import { createProtocolLookupWithNodeAgeLimit, getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import { getIfChecked, listUnchecked } from '#core/restore/faults.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { findEarliestRestorePoint } from '#core/restore/points.ts';
import { classifySetAge, getAgeWarning } from '#core/restore/set-age.ts';
import { getProbeFailures } from '#core/sets/probed.ts';
import type { Vault } from '#core/vault.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { readCopyDrillsNewestFirst } from '#vault/copies/copy-drills.ts';
import { createLedgerRecordReader } from '#vault/records/ledger-records.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { compareWithConfig } from '#vault/sets/config-facts.ts';
import { listAllSourceAddresses } from '../../backup/source-addresses.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { loadHooks } from '../../shared/ledger-table.ts';
import { describeUpgradeSinceSet } from '../../shared/ledgers/network-upgrade.ts';
import type { Planning } from '../contracts/kind.ts';
import { findSetNode } from '../deployment/node.ts';
import { getSetRecoveryPoint } from '../shared/planned-set.ts';

/**
 * Reports and returns the warnings about a planned set: earlier runs of its ledger's own commands, its age and network
 * upgrades. The result ends with the users added to a participant since; `identity` decrypts the captured user lists.
 */
export async function reportSetWarnings(
  { ctx, vault, set, configured, identity }: Planning,
  plan: RestorePlan,
): Promise<string[]> {
  const { manifest } = set;
  const checks = (getSetLedger(plan.protocol).commands ?? []).flatMap(({ checkRestore }) => checkRestore ?? []);
  const records = createLedgerRecordReader(plan.protocol, vault);
  const found = await Promise.all(checks.map((check) => check(manifest.value, records)));
  const node = findSetNode(configured, plan.network, plan.node);
  const isAccepted = plan.accepted.some(({ hazard }) => hazard === 'old');
  const age =
    node &&
    classifySetAge(
      findEarliestRestorePoint(plan) ?? getSetRecoveryPoint(set),
      ctx.clock.now(),
      getRestoreAgeLimit(node),
    );
  const old = age && !isAccepted ? getAgeWarning(age) : undefined;
  const upgraded = node && (await describeUpgradeSinceSet(node, manifest.value, ctx.signal));
  const warnings = [...found.flat(), old, upgraded].flatMap((each) =>
    each === undefined ? [] : `${plan.set}: ${each}`,
  );
  for (const message of warnings) ctx.report({ type: 'warning', message });
  if (configured === undefined || node === undefined) return warnings;

  const ledger = await loadHooks(ctx.ledgers, 'restore', plan.protocol);
  return [...warnings, ...((await ledger?.describeMissing?.(configured, plan, vault, identity)) ?? [])];
}

/**
 * A restore goes on with a backup that differs from the config, or was not checked in full, but it says so. Returns the
 * databases that will not come back. `wanted`: the components to restore; default: all.
 */
export async function reportWhatStatusHolds(
  { ctx, vault, set, configured, node }: Planning,
  backup: Backup,
  wanted: readonly string[] | undefined,
): Promise<readonly string[]> {
  let facts = backup;
  if (configured !== undefined && node !== undefined) {
    const databases = wanted ?? Object.keys(node.node.components);
    const addresses = [...listAllSourceAddresses(configured.config, node)].filter(([name]) => databases.includes(name));
    facts = { ...backup, ...(await compareWithConfig(vault, set, databases, new Map(addresses))) };
  }
  const lacking = getIfChecked(facts.lacking) ?? [];
  const missed = lacking.map((name) => `it has no ${name}, so that is not restored`);
  const failed = await describeUnsignedFailure(vault, set.manifest.value.node, backup);
  const unprobed = [...getProbeFailures(set.manifest.value)]
    .filter(([name]) => wanted?.includes(name) ?? true)
    .map(([name, why]) => `the probe did not check ${name}, so its snapshot may be of an emptied database: ${why}`);
  for (const text of [...missed, ...(getIfChecked(facts.moved) ?? []), ...failed, ...unprobed, ...listUnchecked(facts)])
    ctx.report({ type: 'warning', message: `${backup.id}: ${text}` });
  return lacking;
}

/** Nobody signs the tests of a second account, so they must not steer a plan to an older backup. */
async function describeUnsignedFailure(vault: Vault, node: string, { id, evidence }: Backup): Promise<string[]> {
  if (evidence.restores.length > 0) return [];
  const record = (await readCopyDrillsNewestFirst(vault, node).next()).value?.record;
  return record?.set === id && record.outcome === 'failed' ? ['its restore test in this account has failed'] : [];
}

/** What the config says about sets to restore: how old they may be, and where the databases are. */
export function getRestoreSettings(ctx: LoadedConfig | undefined, nodeName: string) {
  const { nodes, aws } = ctx?.config ?? {};
  return {
    lookupProtocol: createProtocolLookupWithNodeAgeLimit(nodes?.find((each) => each.name === nodeName)),
    ...(aws && { place: aws }),
  };
}
