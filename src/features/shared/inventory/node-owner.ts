/** Whose scheduled retention a node's backups fall under. Several configs may share a vault, each with its own policy. */

import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { readHeadManifest, SETS } from '#vault/logs/manifest-log.ts';
import { findNewestSetSeq, listManifestSeqs, listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { handOverToStack, isRetiredByStack } from '#vault/retention/retired-by-stack.ts';
import { readKeptSetsNewestFirst } from '#vault/sets/kept.ts';
import type { Context } from '../context.ts';
import { listNodeLogs, readKnownBackups, rememberNewestBackups } from './known-backups.ts';
import { createStandingReader, hasRunningSchedule, isInConfig, listScheduledLogs } from './retired-nodes.ts';

/**
 * - `config`: this config schedules the node.
 * - `stack`, `machine`: a record shows that this config's stack, or this machine, has retired it.
 */
export type NodeOwner = 'config' | 'stack' | 'machine';

const listScheduledNames = (config: Config): string[] => listScheduledLogs(config).map(({ name }) => name);

/** The deployment that would prune a retired node of this name. */
function findStack(config: Config, node: string): Config['aws'] {
  const onAws = listNodeLogs(config.nodes.filter((each) => isBackedUpOnAws(config, each) || isMachineNode(each)));
  return !isInConfig(config, node) || onAws.some(({ name }) => name === node) ? config.aws : undefined;
}

/** Undefined if no pass of this config may prune the node. Makes no request for a scheduled node. */
export async function readNodeOwner(ctx: Context, vault: Vault, node: string): Promise<NodeOwner | undefined> {
  if (listScheduledNames(ctx.config).includes(node)) return 'config';

  const stack = findStack(ctx.config, node);
  if (stack !== undefined && (await isRetiredByStack(vault, stack, readKeptManifests(vault, node)))) return 'stack';

  // The state folder identifies a machine's scheduler. Machines may share a host name, and a container's changes.
  const [known] = await readKnownBackups(ctx, vault, [{ name: node, kind: 'sets' }]);
  if (known === undefined || known.isOfAnother === true) return undefined;

  return (await listManifestSeqs(vault, node, known.seq)).length === 0 ? 'machine' : undefined;
}

async function* readKeptManifests(vault: Vault, node: string): AsyncGenerator<Manifest> {
  for await (const { manifest } of readKeptSetsNewestFirst(vault, node)) yield manifest.value;
}

/** The nodes with backups of databases in the vault that this config does not schedule. */
export async function listUnscheduledNodes(config: Config, vault: Vault): Promise<string[]> {
  const scheduled = listScheduledNames(config);
  return (await listVaultSubfolderNames(vault)).filter((node) => !scheduled.includes(node));
}

/** Whether another scheduler still seems to back up a node that has no owner here. */
export async function isBackedUpElsewhere(ctx: Context, vault: Vault, name: string): Promise<boolean> {
  if ((await createStandingReader(ctx, vault)({ name, kind: 'sets' })) === 'elsewhere') return true;

  // Nobody can add to a damaged log, and a cold manifest is not recent.
  const head = await readHeadManifest(vault, SETS, name).catch(ignoreViolation).catch(ignoreError(ColdObject));
  return head !== undefined && hasRunningSchedule(ctx, vault, head.value);
}

/** Records that this config has retired a node. Any later backup of the node voids the record. */
export async function recordRetirement(ctx: Context, vault: Vault, node: string): Promise<void> {
  const stack = findStack(ctx.config, node);
  if (stack === undefined) return rememberNewestBackups(ctx, [{ name: node, kind: 'sets' }], { isRetiring: true });

  await handOverToStack(vault, stack, node, await findNewestSetSeq(vault, node));
}
