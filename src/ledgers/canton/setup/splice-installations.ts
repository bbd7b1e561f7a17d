import type { DatabaseReader } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { type Installations, isSpliceNode } from '#features/shared/advice/splice-page.ts';
import type { Context } from '#features/shared/context.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import { createHttpCalls, findAppProbe } from '#features/shared/ledgers/ledger-ports.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import { getBackupInstallation, type Installation } from '#protocols/canton/installation.ts';
import { readAppStatus } from '#protocols/canton/splice/app-status.ts';
import type { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { Calls } from '#protocols/contracts/fetched.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

/** Reads the settings of the Splice nodes from their newest backups. Leaves out those that cannot be read. */
export async function readBackedUpInstallations(
  vault: Vault,
  nodes: readonly { readonly name: string; readonly protocol: string }[],
): Promise<Installations> {
  const installations: Record<string, Installation> = {};
  for (const { name } of nodes.filter(isSpliceNode)) {
    const newest = await readOrElse(
      async () => findNewestManifest(vault, name),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page then has a placeholder for the setting
      () => undefined,
    );
    if (newest !== undefined) installations[name] = getBackupInstallation(newest.facts);
  }
  return installations;
}

/** Like `readBackedUpInstallations`, but asks the running node if no backup has its party hint. */
export async function readInstallations(ctx: Context): Promise<Installations> {
  const nodes = ctx.config.nodes.filter(isSpliceNode) as SpliceNode[];
  if (nodes.length === 0) return {};
  const vault = await readOrElse(
    async () => ctx.openVault(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page then has a placeholder for the setting
    () => undefined,
  );
  const installations = { ...(vault && (await readBackedUpInstallations(vault, nodes))) };
  for (const node of nodes.filter(({ name }) => installations[name]?.partyHint === undefined)) {
    const prepared = await readOrElse(
      async () => prepareSetNode(ctx, node),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page then has a placeholder for the setting
      () => undefined,
    );
    const app = prepared && openLiveDatabases(ctx, prepared).get('validator-app');
    const calls = { ...createHttpCalls(ctx.signal), probe: findAppProbe(ctx, node) };
    const live = app && (await readLiveInstallation(app, node.identities.url, calls));
    if (live !== undefined) installations[node.name] = live;
  }
  return installations;
}

/** Undefined if the validator app's database cannot be read. */
export async function readLiveInstallation(
  app: Pick<DatabaseReader, 'readNotes'>,
  url: string | undefined,
  calls: Calls,
): Promise<Installation | undefined> {
  const notes = await readOrElse(
    async () => app.readNotes(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page then has a placeholder for the setting
    () => undefined,
  );
  if (notes === undefined) return undefined;
  const { partyHint, nodeIdentifier, migrationId } = notes;
  return { partyHint, nodeIdentifier, migrationId, version: (await readAppStatus(url, calls)).version };
}
