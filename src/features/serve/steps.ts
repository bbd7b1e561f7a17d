import type { CliContext } from '../../cli/command.ts';
import type { EthereumNode } from '../../config/nodes.ts';
import { isChainNode, isSetNode } from '../../config/order.ts';
import { getPayloadNode, getPayloadNodes } from '../../config/payloads.ts';
import type { VaultLocation } from '../../config/schema.ts';
import { hasReachedFileLimit } from '../../core/chain/chain.ts';
import { formatSetId, Slot } from '../../core/names.ts';
import { getIdentitiesState } from '../../core/sets/absent-identities.ts';
import type { VolumeJanitor } from '../../core/sets/volumes.ts';
import type { SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { assertEnoughSpace, DiskTooFull } from '../../local/free-space.ts';
import { createHolderId, isHolderDead } from '../../local/holder.ts';
import { isDiskFull, refillReserve, withReserve } from '../../local/reserve.ts';
import { isInHistory } from '../../vault/chain/newest-history.ts';
import { copyVault } from '../../vault/copies/copy-vault.ts';
import { recordRefusal } from '../../vault/leases.ts';
import { SETS } from '../../vault/manifest-log.ts';
import { isSealed, readNewestSetSize } from '../../vault/sets/newest.ts';
import { applyRetention, type KeepCounts, planRetention, type RetentionResult } from '../../vault/sets/retain.ts';
import { chainProgress } from '../backup/chain/backup.ts';
import { runChain } from '../backup/chain/run.ts';
import { readRunWarnings } from '../backup/chain/run-warnings.ts';
import { maxGapHours, ownVolumes, snapshotJanitorOf } from '../backup/own-snapshots.ts';
import { runBackup, SlotRunning } from '../backup/run-backup.ts';
import { keepOf } from '../backup/snapshot-budget.ts';
import { getNode, type LoadedConfig, openSigner } from '../shared/config.ts';
import { formatBytes } from '../shared/format.ts';
import { prepareNode } from '../shared/nodes.ts';
import { listKeyWarnings, readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openJanitor, openVault, openWritableVault } from '../shared/vaults.ts';
import type { RetentionEnd, RunEnd, SlotSteps } from './slot-work.ts';

export interface StepsWorld {
  readonly shell: CliContext;
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
}

/** The steps of a slot's work, for this config. */
export async function slotSteps(world: StepsWorld): Promise<SlotSteps> {
  const copy = await copier(world);
  const chainNamed = (name: string) => {
    const node = getNode(world.loaded.config, name);
    return isChainNode(node) ? node : undefined;
  };
  return {
    isSealed: async (node, slot) => {
      const chain = chainNamed(node);
      if (chain === undefined) return isSealed(world.vault, node, slot);
      const payloads = getPayloadNode(chain);
      if (!(await isInHistory(world.vault, node, slot))) return false;
      return payloads === undefined || isSealed(world.vault, payloads.name, slot);
    },
    backup: (name, slot, signal) => {
      const chain = chainNamed(name);
      return chain === undefined ? backup(world, name, slot, signal) : backupChain(world, chain, slot, signal);
    },
    // Files of a chain never expire. Payloads expire like any set.
    retain: async (name, signal) => {
      const chain = chainNamed(name);
      const node = chain === undefined ? name : getPayloadNode(chain)?.name;
      return node === undefined ? { done: [], damaged: [] } : retain(world, node, signal);
    },
    ...(copy && { copy }),
  };
}

async function backup(world: StepsWorld, name: string, slot: string, signal: AbortSignal): Promise<RunEnd> {
  const { shell, loaded } = world;
  const { clock, env } = shell;
  await makeRoom(world, name, slot, signal);
  await warnOfKeys(world, name);
  // Prepared for each run, because a secret may have changed.
  const prepared = await prepareNode(loaded, getNode(loaded.config, name));
  const onCapture = (component: string, { kind }: { readonly kind: string }) => {
    if (kind !== 'progress') shell.note(`${name}: ${component} ${kind}`);
  };
  try {
    const request = { slot: Slot.parse(slot), reason: 'schedule' } as const;
    const running = { clock, env, signal, onCapture, warn: shell.warn };
    const { outcome, set, manifest } = await runBackup(loaded, prepared, request, running);
    if (outcome === 'already-sealed') return { outcome: 'already' };
    const identities = getIdentitiesState(manifest.value);
    const verdict = manifest.value.verdict.status === 'proven' ? 'proven' : 'unknown';
    return { outcome, set, verdict, ...(identities && { identities }) };
  } catch (error) {
    if (error instanceof SlotRunning) return { outcome: 'running' };
    throw error;
  }
}

/** Exports the chain, then captures its payloads. An earlier attempt may have done only the first part. */
async function backupChain(world: StepsWorld, node: EthereumNode, slot: string, signal: AbortSignal): Promise<RunEnd> {
  const exported = await exportChain(world, node, slot, signal);
  const payloads = getPayloadNode(node);
  if (payloads === undefined || exported.outcome === 'running') return exported;
  const captured = await backup(world, payloads.name, slot, signal);
  if (exported.outcome === 'already' || captured.outcome !== 'sealed') return captured;
  return { ...exported, ...captured, set: `${exported.set} and ${captured.set}` };
}

/** Called before the run, because afterwards a new key is known. */
async function warnOfKeys({ shell, loaded }: StepsWorld, node: string): Promise<void> {
  for (const warning of await listKeyWarnings(loaded)) shell.warn(`${node}: ${warning}`);
}

async function exportChain(world: StepsWorld, node: EthereumNode, slot: string, signal: AbortSignal): Promise<RunEnd> {
  const { shell, loaded } = world;
  await warnOfKeys(world, node.name);
  const told = chainProgress({ note: (line) => shell.note(`${node.name}: ${line}`) });
  try {
    const request = { slot: Slot.parse(slot), reason: 'schedule' } as const;
    const { outcome, manifest, vault } = await runChain(loaded, node, request, {
      clock: shell.clock,
      warn: shell.warn,
      signal,
      ...told,
    });
    if (outcome === 'already-sealed') return { outcome: 'already' };
    for (const warning of (await readRunWarnings(vault, manifest.value)).warnings)
      shell.warn(`${node.name}: ${warning}`);
    // Every block of a history was agreed on and verified.
    const set = formatSetId(node.name, manifest.value.seq);
    return { outcome, set, verdict: 'proven', unfinished: hasReachedFileLimit(manifest.value) };
  } catch (error) {
    if (error instanceof SlotRunning) return { outcome: 'running' };
    throw error;
  }
}

/**
 * If the disk has no room for the next set, retention runs before the run. Rejects with `DiskTooFull`, and writes this error
 * into the slot's lease.
 */
async function makeRoom(world: StepsWorld, node: string, slot: string, signal: AbortSignal): Promise<void> {
  const { loaded, vault } = world;
  const { folder } = loaded.config.vault;
  if (folder === undefined) return;
  const path = loaded.path(folder);
  const lastBytes = await readNewestSetSize(vault, node);
  try {
    await assertEnoughSpace(path, lastBytes).catch(async (error: unknown) => {
      if (!(error instanceof DiskTooFull)) throw error;
      await retain(world, node, signal).catch((cause: unknown) => {
        throw isDiskFull(cause) ? error : cause;
      });
      await assertEnoughSpace(path, lastBytes);
    });
  } catch (error) {
    if (error instanceof DiskTooFull) await tellRefusal(world, path, { node, slot }, error);
    throw error;
  }
}

async function tellRefusal(
  { vault, shell: { clock, note } }: StepsWorld,
  folder: string,
  slotOf: { readonly node: string; readonly slot: string },
  { name, message, remedy }: DiskTooFull,
): Promise<void> {
  const ports = { vault: withReserve(vault, folder), clock, holderGone: isHolderDead };
  await recordRefusal(ports, SETS, createHolderId(), slotOf, { name, message, remedy }).catch((error: unknown) => {
    if (!isDiskFull(error)) throw error;
    note(`${slotOf.node}: the vault has no room to say why slot ${slotOf.slot} failed`);
  });
}

async function retain(world: StepsWorld, node: string, signal: AbortSignal): Promise<RetentionEnd> {
  const { config } = world.loaded;
  const named = getNode(config, node);
  const keep = isSetNode(named) ? keepOf(config, named) : {};
  const first = {
    vault: world.vault,
    location: config.vault,
    rds: await snapshotJanitorOf(config, node),
    volumes: await ownVolumes(world.shell, config, node),
  };
  const { damaged, ...result } = await expire(world, first, node, keep, signal);
  return { done: resultLines(result), damaged };
}

/** Undefined without a second vault. */
async function copier(world: StepsWorld): Promise<SlotSteps['copy']> {
  const { loaded, vault } = world;
  const { secondVault } = loaded.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, loaded.path);
  if (second.url === vault.url) {
    throw new UsageError(`vault and secondVault are both ${vault.url}`, 'Use another place for secondVault.');
  }
  let last: Promise<unknown> = Promise.resolve();
  return (signal) => {
    // All nodes share the vaults, so one copy at a time is enough.
    const copying = last.then(() => copyOnce(world, secondVault, signal));
    last = copying.catch(() => {});
    return copying;
  };
}

async function copyOnce(world: StepsWorld, location: VaultLocation, signal: AbortSignal): Promise<string[]> {
  const second = await openWritableVault(location, world.loaded.path);
  const { objects, bytes } = await copyVault(world.vault, second, { signal });
  const lines = objects === 0 ? [] : [`${objects} objects copied, ${formatBytes(bytes)}`];
  // This machine should not have the right to delete from a bucket. A lifecycle rule does that.
  if (location.folder === undefined) return lines;
  const { config } = world.loaded;
  for (const { name } of [...config.nodes.filter(isSetNode), ...getPayloadNodes(config)]) {
    // Without rules nothing new expires. This removes only what has expired in the first vault.
    lines.push(...resultLines(await expire(world, { vault: second, location }, name, {}, signal)));
  }
  return lines;
}

interface Expired {
  readonly vault: Vault;
  readonly location: VaultLocation;
  /** Only with the first vault: its sets decide about the snapshots. */
  readonly rds?: SnapshotJanitor | undefined;
  readonly volumes?: VolumeJanitor | undefined;
}

async function expire(
  { shell: { clock }, loaded }: StepsWorld,
  { vault, location, rds, volumes }: Expired,
  node: string,
  keep: KeepCounts,
  signal: AbortSignal,
): Promise<RetentionResult & { readonly damaged: string[] }> {
  const signer = await openSigner(loaded);
  const publicKeys = await readConfigPublicKeys(loaded, signer);
  const { timeZone } = loaded.config;
  const plan = await planRetention({
    vault,
    node,
    keep,
    timeZone,
    publicKeys,
    now: clock.now(),
    maxGapHours,
    ...(rds && { snapshots: await rds.list(node) }),
    ...(volumes && { volumes: await volumes.list(node) }),
  });
  const janitor = await openJanitor(location, loaded.path);
  const folder = location.folder === undefined ? undefined : loaded.path(location.folder);
  const writing = folder === undefined ? vault : withReserve(vault, folder);
  const ports = {
    vault: writing,
    janitor,
    signer,
    clock,
    ...(rds && { snapshots: rds }),
    ...(volumes && { volumes }),
  };
  const result = await applyRetention(plan, ports, signal);
  if (folder !== undefined) await refillReserve(folder);
  return {
    ...result,
    damaged: plan.damaged.map(({ set, key }) => `${set.stored.id}: ${key} is missing or incomplete`),
  };
}

const resultLines = ({ expired, bytes, swept, snapshots, busy }: RetentionResult): string[] => [
  ...(expired.length === 0 ? [] : [`${expired.join(', ')} expired`]),
  ...(bytes === 0 ? [] : [`${formatBytes(bytes)} of expired sets freed`]),
  ...(snapshots.length === 0 ? [] : [`snapshots deleted: ${snapshots.join(', ')}`]),
  ...(busy.length === 0 ? [] : [`snapshots that something still uses, so that they stay for now: ${busy.join(', ')}`]),
  ...(swept === 0 ? [] : [`${swept} objects of failed runs removed`]),
];
