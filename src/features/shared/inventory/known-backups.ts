import { getChainCompanionNode } from '#config/chain/payloads.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { ignoreViolation, runBestEffort } from '#core/errors.ts';
import { getVaultId, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { findLostKnownBackups, type KnownBackup } from '#vault/audit/losses.ts';
import { getManifestLog, readHeadManifest } from '#vault/logs/manifest-log.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { LoadedConfig } from '../config.ts';
import type { Context } from '../context.ts';
import { createStateStore } from '../state.ts';

interface NotedBackup extends KnownBackup {
  /** It was noted while this config did not schedule the node, so it does not show that this machine has retired it. */
  readonly isOfAnother?: true;
}

/** A node's newest backup by `getVaultId`, so that a new address is no loss. */
export const openKnownBackups = (ctx: LoadedConfig, node: string) =>
  createStateStore<Readonly<Record<string, NotedBackup>>>(ctx, `newest-${node}.json`);

/** The state folder may be another user's, or a crash may have cut the file. */
const readStore = (ctx: LoadedConfig, node: string) =>
  openKnownBackups(ctx, node)
    .read()
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `checkStateNotes` shows the failure
    .catch(() => undefined);

/** The logs of manifests that these nodes write. */
export const listNodeLogs = (nodes: readonly AnyNode[]): NodeLog[] =>
  nodes
    .flatMap((node) => [node, getChainCompanionNode(node) ?? []].flat())
    .map((node) => ({ name: node.name, kind: isChainNode(node) ? 'chain' : 'sets' }));

/** The newest backups that this machine has stored in the vault. */
export async function readKnownBackups(ctx: LoadedConfig, vault: Vault, nodes: readonly NodeLog[]) {
  const stored = await mapConcurrent(nodes, ({ name }) => readStore(ctx, name));
  return stored.flatMap((byVault) => byVault?.[getVaultId(vault)] ?? []);
}

/**
 * Notes the nodes' newest backups in the state folder. A backup that the vault has lost stays noted, so that a new one
 * does not end the alarm, unless the vault `isCaughtUp`. A failure leaves the earlier note. `isRetiring`: a person has
 * said that the nodes are this machine's, although it does not schedule them.
 */
export async function rememberNewestBackups(
  ctx: Context,
  nodes: readonly NodeLog[],
  { isCaughtUp = false, isRetiring = false } = {},
): Promise<void> {
  const vault = await ctx.openVault();
  const readTrust = async () => resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const enabled = listNodeLogs(ctx.config.nodes.filter((node) => node.enabled));

  const remember = async ({ name, kind }: NodeLog) => {
    const known = isCaughtUp ? [] : await readKnownBackups(ctx, vault, [{ name, kind }]);
    if ((await findLostKnownBackups(vault, known, readTrust)).length > 0) return;
    const head = await readHeadManifest(vault, getManifestLog({ kind }), name).catch(ignoreViolation);
    if (head === undefined) return;

    const backup = { name, kind, seq: head.value.seq, sha256: head.sha256 };
    const isOwn = isRetiring || enabled.some((node) => node.name === name);
    const newest: NotedBackup = isOwn ? backup : { ...backup, isOfAnother: true };
    await openKnownBackups(ctx, name).write({ ...(await readStore(ctx, name)), [getVaultId(vault)]: newest });
  };
  await mapConcurrent(nodes, (node) => runBestEffort(() => remember(node)));
}
