/**
 * Whether a node that a stack does not schedule is still that stack's to prune. Machines and other stacks may share the
 * vault, even with the same signing key.
 */

import { type AwsEnvironment, isExecutionIn } from '#core/aws/executions.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getLeaseKey } from '../layout/layout.ts';
import { readLatestLease, readLease } from '../records/leases.ts';
import { appendMarker, readNewestMarker } from '../records/markers.ts';

const getHandOverPrefix = (node: string): string => `evidence/${node}.retired/`;

/** A network has one deployment in an account and a Region. */
const formatHandOver = ({ account, region }: AwsEnvironment, head: number): string => `${head}.${account}.${region}`;

/**
 * True if the stack took the node's last backups, or a person has handed the node over since. `newestFirst`: the
 * backups that the vault still has.
 */
export async function isRetiredByStack(
  vault: Vault,
  stack: AwsEnvironment,
  newestFirst: Iterable<Manifest> | AsyncIterable<Manifest>,
): Promise<boolean> {
  const last = await selectLastBackups(newestFirst);
  const [newest] = last;
  if (newest === undefined) return false;

  for (const manifest of last) {
    const holder = await readHolder(vault, manifest);
    if (holder === undefined || !isExecutionIn(stack, holder)) return isHandedOver(vault, stack, newest);
  }
  return true;
}

/** The newest backup, and the newest scheduled one: a run that a person starts does not move a node's schedule. */
async function selectLastBackups(newestFirst: Iterable<Manifest> | AsyncIterable<Manifest>): Promise<Manifest[]> {
  const last: Manifest[] = [];

  for await (const manifest of newestFirst) {
    if (manifest.reason === 'schedule') return [...last, manifest];
    if (last.length === 0) last.push(manifest);
  }
  return last;
}

/** Who took a backup. Undefined if its lease is gone, damaged or cold. */
async function readHolder(vault: Vault, { node, slot, fence }: Manifest): Promise<string | undefined> {
  // The first attempt has the first version, which saves a listing.
  const reading = fence === 1 ? readLease(vault, getLeaseKey(node, slot, 1)) : readLatestLease(vault, node, slot);
  const lease = await reading.catch(ignoreViolation).catch(ignoreError(ColdObject));

  return lease?.value.fence === fence ? lease.value.holder : undefined;
}

async function isHandedOver(vault: Vault, stack: AwsEnvironment, { node, seq }: Manifest): Promise<boolean> {
  const marker = await readNewestMarker(vault, getHandOverPrefix(node));
  if (marker === undefined) return false;

  const head = Number.parseInt(marker.text, 10);
  return marker.text === formatHandOver(stack, head) && seq <= head;
}

/** Lets the stack apply its policy to a node, until the node has a backup after the number `head`. */
export async function handOverToStack(vault: Vault, stack: AwsEnvironment, node: string, head: number): Promise<void> {
  const prefix = getHandOverPrefix(node);
  await appendMarker(vault, prefix, await readNewestMarker(vault, prefix), formatHandOver(stack, head));
}
