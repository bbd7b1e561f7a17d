import type { CliContext, CommandResult } from '../../cli/command.ts';
import { backup } from '../../cli/commands/sets/backup.ts';
import { rotationNouns, safeText, unsafeText } from '../../cli/render/rotation.ts';
import type { SetNode } from '../../config/nodes.ts';
import { isSetNode } from '../../config/order.ts';
import { defineError, LedgerholdError } from '../../core/errors.ts';
import { formatSetId, Instant, type Slot } from '../../core/names.ts';
import { findKeyHolders, type Holder, type KeysByComponent } from '../../core/rotation/compare.ts';
import { getSetKeyFingerprints } from '../../core/rotation/node-keys.ts';
import { toSlot } from '../../core/schedule.ts';
import type { Vault } from '../../core/vault.ts';
import { findSet, readManifest, type StoredManifest } from '../../vault/manifests.ts';
import { findPreviousSeenKeys, recordSeenKeys } from '../../vault/rotation/seen-keys.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { slotRunning } from '../backup/run-backup.ts';
import { DeploymentOutdated } from '../backup/source-addresses.ts';
import { standingOf } from '../backup/standing.ts';
import { getNode, type LoadedConfig, loadConfig, openSigner } from '../shared/config.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';
import { judgeSet, verdictOf } from './judge-set.ts';
import { type KeysNow, keysNow } from './keys-now.ts';

export interface BeginFlags {
  readonly key: string;
  readonly node?: string;
}

/** No node has the new key, or several have it. */
export const KeyNotFound = defineError('KeyNotFound', 'usage');

/** Makes a set with the new key, proves it in every vault, and says whether the old key may be revoked. */
export async function rotationBegin(shell: CliContext, flags: BeginFlags): Promise<CommandResult> {
  const wanted = fingerprintIn(flags.key);
  const loaded = await loadConfig(shell);
  const { node, key, now: before } = await nodeWith(shell, loaded, wanted, flags.node);
  const vault = await openVault(loaded.config.vault, loaded.path);
  const now = shell.clock.now();
  const [running] = (await standingOf(vault, node.name, now)).running;
  if (running !== undefined) throw slotRunning(running.slot, running.fence);
  const slot = toSlot(now);
  await keepSeen(shell, loaded, node, slot, before);
  const made = await backup(shell, { node: node.name, slot, reason: 'pre-revoke' }).catch((error: unknown) => {
    // The set exists, and the verdict below says what it lacks.
    if (error instanceof DeploymentOutdated) return { text: [error.message, error.remedy] };
    shell.warn(`DO NOT REVOKE the old key of ${node.name}: no set has the new one yet.`);
    throw error;
  });
  for (const line of made.text) shell.note(line);
  const { manifest } = await findSet(vault, slot, node.name);
  await warnIfOld(shell, loaded, vault, manifest, key);
  // Read again: another key may have appeared during the backup.
  const judged = await judgeSet(shell, loaded, node, manifest, await keysNow(shell, loaded, node));
  const text = judged.missing.length === 0 ? safeText(judged, key) : unsafeText(judged);
  return { ...verdictOf(judged), data: { ...rotationNouns(judged), key }, text };
}

/** Records the keys in RDS before the run takes its snapshots. If that fails, only warns: the set is of use all the same. */
async function keepSeen(
  { clock, warn }: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  slot: Slot,
  { keys, inRds }: KeysNow,
) {
  const seen = Object.fromEntries(
    [...keys].filter(([name]) => inRds.includes(name)).map(([name, each]) => [name, [...each.keys]]),
  );
  if (Object.keys(seen).length === 0) return;
  const { network, vault: location } = loaded.config;
  const at = Instant.parse(clock.now().toISOString());
  try {
    const vault = await openWritableVault(location, loaded.path);
    const record = { format: 'ledgerhold/keys-seen/1', network, node: node.name, slot, at, keys: seen } as const;
    await recordSeenKeys(vault, await openSigner(loaded), record);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`the vault has no record of the keys before the snapshots: ${error.message}. ${error.remedy}`);
  }
}

/** A person may have given the key that is to be revoked. */
async function warnIfOld(
  shell: CliContext,
  loaded: LoadedConfig,
  vault: Vault,
  set: StoredManifest,
  key: string,
): Promise<void> {
  const why = await whyOld(loaded, vault, set, key);
  if (why === undefined) return;
  shell.warn(
    `${why}. If it is the key that you want to revoke, generate its successor first, and run this again with that one.`,
  );
}

/** Undefined if the set before names its keys, and this is none of them. Sets of snapshots name none, but rotations record them. */
async function whyOld(loaded: LoadedConfig, vault: Vault, { value }: StoredManifest, key: string) {
  const { node, seq } = value;
  const before = seq === 1 ? undefined : await readManifest(vault, node, seq - 1);
  const held =
    before?.value.components.flatMap(({ component }) => getSetKeyFingerprints(before.value.facts, component) ?? []) ??
    [];
  if (before !== undefined && held.includes(key))
    return `${key} is not new: ${formatSetId(node, seq - 1)} of ${before.value.sealedAt} has it too`;
  if (held.length > 0) return undefined;
  const seen = await findPreviousSeenKeys(
    vault,
    await loadTrustedKeys(vault, await readConfigPublicKeys(loaded)),
    value,
  );
  if (seen !== undefined && Object.values(seen.keys).flat().includes(key))
    return `${key} is not new: ${node} had it at ${seen.at}, when an earlier rotation began`;
  return `it is not known whether ${key} is new: no set ${seen === undefined ? 'before this one' : `since ${seen.at}`} says which keys ${node} had`;
}

/** Canton’s console shortens fingerprints: `1220bd75452d...`. */
function fingerprintIn(text: string): string {
  const fingerprint = text
    .trim()
    .replace(/(?:\.{3}|…)$/, '')
    .toLowerCase();
  if (/^1220[0-9a-f]{8,64}$/.test(fingerprint)) return fingerprint;
  const remedy = 'Give 1220 and at least 8 more digits, as `keys.secret.list()` prints them in the node’s console.';
  throw new UsageError(`"${text}" is not the fingerprint of a Canton key`, remedy);
}

interface Found {
  readonly node: SetNode;
  /** The whole fingerprint, as far as it is known. */
  readonly key: string;
  readonly now: KeysNow;
}

async function nodeWith(
  shell: CliContext,
  loaded: LoadedConfig,
  wanted: string,
  name: string | undefined,
): Promise<Found> {
  const named = name === undefined ? undefined : getNode(loaded.config, name);
  const nodes = (named === undefined ? loaded.config.nodes : [named]).filter(isSetNode);
  const read = new Map<string, KeysNow>();
  const unread: string[] = [];
  for (const node of nodes) {
    const keys = await keysNow(shell, loaded, node).catch((error: unknown) => {
      if (!(error instanceof LedgerholdError) || nodes.length === 1) throw error;
      shell.warn(`${node.name} could not be asked for its keys: ${error.message}`);
      return undefined;
    });
    if (keys === undefined || keys.unread.length > 0) unread.push(node.name);
    if (keys !== undefined) read.set(node.name, keys);
  }
  const known = new Map([...read].map(([node, { keys }]) => [node, keys]));
  const holders = findKeyHolders(wanted, known);
  const [first, ...others] = holders;
  if (first === undefined) {
    const [only] = nodes;
    const now = read.get(only?.name ?? '');
    // It may be in a database in RDS that cannot be read from here.
    if (only !== undefined && now !== undefined && nodes.length === 1 && unread.length === 1)
      return { node: only, key: wanted, now };
    throw notThere(wanted, known, unread);
  }
  if (others.some(({ node, key }) => node !== first.node || key !== first.key)) throw severalHave(wanted, holders);
  const node = nodes.find((each) => each.name === first.node);
  const now = read.get(first.node);
  if (node === undefined || now === undefined) throw new TypeError(`no node ${first.node}`);
  return { node, key: first.key, now };
}

function notThere(wanted: string, read: ReadonlyMap<string, KeysByComponent>, unread: readonly string[]) {
  const places = [...read].flatMap(([node, components]) => [...components.keys()].map((each) => `${node}/${each}`));
  const where = places.length === 0 ? 'no database of the config has keys of Canton' : `not in ${places.join(', ')}`;
  const others = unread.length === 0 ? '' : `; ${unread.join(', ')} could not be asked: name it with --node`;
  return new KeyNotFound(
    `no node has the private key ${wanted}: ${where}${others}`,
    'Nothing was changed. Generate the new key first, and do not revoke the old one. Then run this again.',
  );
}

function severalHave(wanted: string, holders: readonly Holder[]) {
  const places = holders.map(({ node, component, key }) => `${node}/${component} (${key})`);
  return new KeyNotFound(
    `several places have a private key ${wanted}: ${places.join(', ')}`,
    'Nothing was changed. Name the node with --node, or give more digits. Two running nodes must never share keys.',
  );
}
