import { buffer } from 'node:stream/consumers';
import { omitSecretVariables } from '#config/secrets.ts';
import { LedgerholdError } from '#core/errors.ts';
import { findPgBackRestReference } from '#core/sets/pgbackrest.ts';
import { type PgBackRestNeeds, parsePgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import type { Context } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { getDatabaseRepositories } from '#features/shared/inventory/pgbackrest.ts';
import { appendSettings, completeSettings, readSettings } from '#io/postgres/wal/needs.ts';
import type { RepositoryOptions } from '#io/postgres/wal/repository.ts';
import { openServerShell } from '#io/postgres/wal/server-shell.ts';
import { getProtocol } from '#protocols/registry.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';
import { openArtifactForRestore } from '../../shared/open-artifact.ts';
import type { ConfiguredPart } from '../../survey/parts.ts';

/** A database of a server. A restore test has no config of it. */
export interface ServerPart extends Partial<Pick<ConfiguredPart, 'config'>> {
  readonly id: string;
  readonly node: string;
  readonly component: string;
}

/** A server that we start must not inherit the config's secrets. */
export const getServerOptions = ({ childEnv, config, signal }: Context): RepositoryOptions => ({
  environment: omitSecretVariables(childEnv, config),
  signal,
});

/** Reads what the newest sound backup, or backup `seq`, holds of a server. Undefined for a dump, or an earlier release. */
export async function readStoredNeeds(
  ctx: Context,
  identity: string | undefined,
  { node, component }: ServerPart,
  seq?: number,
): Promise<PgBackRestNeeds | undefined> {
  const vault = await ctx.openVault();
  const trust = { vault, publicKeys: await ctx.readTrustedKeys(), lookupProtocol: getProtocol };
  const decrypt = await openDecryption(ctx, identity);
  for (const each of seq === undefined ? (await listKeptSeqs(vault, node)).toReversed() : [seq]) {
    try {
      const { manifest, proof, report } = await loadCheckedSet(node, each, trust);
      if (report.status === 'violated') continue;
      const artifact = proof.artifacts.find((part) => part.component === component)?.artifact;
      if (artifact === undefined || findPgBackRestReference(manifest.value, component) === undefined) return undefined;
      return parsePgBackRestNeeds(
        await buffer(openArtifactForRestore({ vault, ...(decrypt && { decrypt }) }, artifact)),
      );
    } catch (error) {
      if (!(error instanceof LedgerholdError) || error.kind !== 'violation') throw error;
    }
  }
  return undefined;
}

/** Gives a new server the stanza's stored settings, without which no plan can read its repository. Replaces nothing. */
export async function addMissingStanza(ctx: Context, identity: string | undefined, part: ServerPart): Promise<void> {
  const server = part.config && getDatabaseRepositories(part.config).get(part.component);
  if (server === undefined) return;
  const { stanza } = server;
  const shell = openServerShell(server, getServerOptions(ctx));
  if ((await readSettings(shell, stanza)).some(({ name }) => /^pg\d+-path$/.test(name))) return;
  const needs = await readStoredNeeds(ctx, identity, part);
  if (needs === undefined || needs.settings.length === 0) return;
  await completeSettings(shell, stanza, needs.settings);
  const file = await appendSettings(shell, stanza, needs.settings);
  ctx.report({
    type: 'warning',
    message: `${file} had no stanza ${stanza}, so its settings were added from the backup`,
  });
}
