import { tmpdir } from 'node:os';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { findPgBackRestReference } from '#core/sets/pgbackrest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { removeAbandonedTestFolders, withTestFolder } from '#local/disk/test-folder.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import type { VaultContext } from '../../shared/context.ts';
import { findValidConfig } from '../../shared/vaults.ts';

/** Runs a restore test, scheduled or manual, in a guarded folder below `dir` or the config's. Rejects like `withTestFolder`. */
export async function withDrillFolder<T>(
  ctx: VaultContext,
  {
    dir: parent = getTestParentFolder(ctx),
    neededBytes,
  }: { readonly dir?: string | undefined; readonly neededBytes: number },
  work: (folder: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  await removeInterruptedTests(ctx, parent);
  return withTestFolder({ parent, vaultUrl: (await ctx.openVault()).url, neededBytes, signal: ctx.signal }, work);
}

/** The config says which disk has room on this machine, so it also counts for a vault that is named with `--vault`. */
export function getTestParentFolder(ctx: VaultContext): string {
  // A test with `--vault` needs no valid config.
  const loaded = findValidConfig(ctx);
  return loaded?.path(loaded.config.restoreTests?.dir ?? tmpdir()) ?? tmpdir();
}

/** Deletes the decrypted data that the tests of a killed process have left. A test without the config uses the system's folder. */
export async function removeInterruptedTests(ctx: VaultContext, parent = getTestParentFolder(ctx)): Promise<void> {
  for (const each of new Set([parent, tmpdir()]))
    for (const folder of await removeAbandonedTestFolders(each))
      ctx.report({ type: 'warning', message: `a restore test was interrupted; its folder ${folder} was deleted` });
}

/** Tables, indexes and the server's log take more room than their dump. */
const GROWTH = 2;

export async function estimateRestoredBytes(vault: Vault, node: string, seq: number): Promise<number> {
  const manifest = await readManifest(vault, node, seq);
  const receipts = await Promise.all(
    (manifest?.value.components ?? []).map(({ end }) => readIfIntact(vault, end.key, EndReceipt)),
  );
  const fileBytes = receipts
    .flatMap((each) => each?.value.artifacts ?? [])
    .map((each) => each.plain.size * (getKindOfArtifact(each).test === 'load' ? GROWTH : 1));
  const servers = manifest?.value.components.flatMap(
    ({ component }) => findPgBackRestReference(manifest.value, component) ?? [],
  );
  const serverBytes = [...new Map(servers?.map(({ label, bytes }) => [label, bytes])).values()];
  return [...fileBytes, ...serverBytes].reduce((sum, each) => sum + each, 0);
}
