import { readFile, stat } from 'node:fs/promises';
import type { SetNode } from '#config/nodes.ts';
import type { DatabaseUsers } from '#core/aws/probe.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { FactQuery } from '#core/sets/facts.ts';
import type { Vault } from '#core/vault.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { readDatabaseRows, readDumpRows, streamDatabaseSql, streamDumpSql } from '#io/postgres/dumped-rows.ts';
import type { DumpCommandPorts, LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { createLedgerRecords, type Deletion } from '#vault/records/ledger-records.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { formatPodExec } from '../../shared/advice/setup.ts';
import { type LoadedConfig, openEncryption } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openRdsDatabase } from '../../shared/databases/database-readers.ts';
import { toRdsComponent } from '../../shared/databases/rds-database.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { prepareSetNode } from '../../shared/nodes.ts';
import { openVaultSigner } from '../../shared/signing-keys.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openJanitor, openVault } from '../../shared/vaults.ts';
import { formatActorWithHostname } from '../shared/fence-statement.ts';
import { assertPathFree, writeSecretFile } from '../shared/secret-files.ts';
import { openComponentArtifact } from '../survey/open-component.ts';
import { withDatabaseSnapshot } from '../survey/parts.ts';

/** Creates the ports that a ledger's own commands use. Each resource is opened at its first use. */
export function createLedgerCommandPorts(
  ctx: Context,
  node: SetNode,
  vault: Vault,
  options: LedgerCommandPorts['options'],
): DumpCommandPorts {
  const { signal, clock } = ctx;
  const identity = typeof options['identity'] === 'string' ? options['identity'] : undefined;
  const source = {
    node: node.name,
    ...(typeof options['set'] === 'string' && { set: options['set'] }),
    ...(identity !== undefined && { identity }),
  };
  return {
    ...createNodePorts(ctx, () => clock.now(), signal),
    options,
    person: formatActorWithHostname(ctx),
    formatCommand: (args) => ctx.formatCommand([args]),
    podExec: formatPodExec(ctx),
    findNewestSet: () => findNewestManifest(vault, node.name),
    openComponent: async (component) => {
      const { set, bytes } = await openComponentArtifact(ctx, source, component);
      return { set: set.manifest.value, bytes };
    },
    queryFacts: (role, queries) => tryQueryFactsByRole(ctx, node, { role, queries }),
    readDumpRows: (dump, tables) =>
      readDumpRows(typeof dump === 'string' ? ctx.resolvePath(dump) : dump, tables, { environment: ctx.childEnv }),
    readDatabaseRows: async function* (role, tables) {
      yield* readDatabaseRows(await requireDatabaseByRole(ctx, node, role), tables, { environment: ctx.childEnv });
    },
    streamDumpSql: (dump, tables) => streamDumpSql(dump, tables, { environment: ctx.childEnv }),
    streamDatabaseSql: async function* (role, tables) {
      yield* streamDatabaseSql(await requireDatabaseByRole(ctx, node, role), tables, { environment: ctx.childEnv });
    },
    readRdsUsers: (role) => readRdsUsers(ctx, node, role),
    readUserFile: (path, maxBytes) => readFileWithSizeLimit(ctx.resolvePath(path), maxBytes),
    resolveNewFilePath: async (path) => {
      const file = ctx.resolvePath(path);
      await assertPathFree(file);
      return file;
    },
    writeSecret: (path, bytes) => writeSecretFile(path, bytes, signal),
    records: createLedgerRecords(node.protocol, {
      vault,
      signal,
      network: ctx.config.network,
      node: node.name,
      signer: () => openVaultSigner(ctx, vault),
      trust: async () => resolveTrustedKeys(vault, await ctx.readTrustedKeys()),
      encryption: () => openEncryption(ctx),
      decryption: () => openDecryption(ctx, identity),
      deletion: () => openVaultsForRecordDeletion(ctx, vault),
    }),
    note: (message) => ctx.report({ type: 'progress', message }),
    warn: (message) => ctx.report({ type: 'warning', message }),
  };
}

/** Opens the vaults to delete records from. As with retention, nothing is deleted in a second vault's bucket. */
async function openVaultsForRecordDeletion(loaded: LoadedConfig, vault: Vault): Promise<Deletion> {
  const { vault: first, secondVault } = loaded.config;
  const place = { vault, janitor: await openJanitor(first, loaded) };
  const hidden =
    first.folder !== undefined ? [] : [`${vault.url}: hidden, until the bucket’s lifecycle rule deletes it`];
  if (secondVault === undefined) return { places: [place], remains: hidden };
  const second = await openVault(secondVault, loaded);
  if (secondVault.folder === undefined)
    return {
      places: [place],
      remains: [...hidden, `${second.url}: a copy. Only the bucket’s owner should delete there`],
    };
  return { places: [{ vault: second, janitor: await openJanitor(secondVault, loaded) }, place], remains: hidden };
}

async function readFileWithSizeLimit(
  path: string,
  maxBytes: number,
): Promise<{ readonly path: string; readonly bytes: Buffer }> {
  const createUnusableFileError = (problem: string, options?: ErrorOptions) =>
    new UsageError(`${path} ${problem}`, 'Name another file.', options);
  try {
    const found = await stat(path);
    if (!found.isFile()) throw createUnusableFileError('is not a file');
    if (found.size > maxBytes) throw createUnusableFileError(`has more than ${maxBytes} bytes`);
    return { path, bytes: await readFile(path) };
  } catch (cause) {
    throw cause instanceof UsageError ? cause : createUnusableFileError('cannot be read', { cause });
  }
}

/** Undefined if the config has no address for the database with this role, as for one in RDS. */
async function findDatabaseByRole(ctx: Context, node: SetNode, role: string): Promise<PostgresSource | undefined> {
  const { components, databases } = await prepareSetNode(ctx, node);
  const part = components.find((each) => each.role === role);
  return part && databases.get(part.component);
}

async function requireDatabaseByRole(ctx: Context, node: SetNode, role: string): Promise<PostgresSource> {
  const database = await findDatabaseByRole(ctx, node, role);
  if (database !== undefined) return database;
  throw new UsageError(describeMissingAddress(role), 'Write it into the config, or give a dump.');
}

async function readRdsUsers(ctx: Context, node: SetNode, role: string): Promise<DatabaseUsers> {
  const [component, source] =
    Object.entries(node.components).find(([name, each]) => (each.role ?? name) === role) ?? [];
  if (component === undefined || source?.positions === undefined) return {};
  return openRdsDatabase(ctx, toRdsComponent(node, component)).readUsers();
}

const describeMissingAddress = (role: string): string => `the config has no address of the ${role}’s database`;

async function tryQueryFactsByRole(
  ctx: Context,
  node: SetNode,
  { role, queries }: { readonly role: string; readonly queries: readonly FactQuery[] },
): ReturnType<LedgerCommandPorts['queryFacts']> {
  try {
    const source = await findDatabaseByRole(ctx, node, role);
    if (source === undefined) return { unknown: describeMissingAddress(role) };
    return { facts: await withDatabaseSnapshot(source, ctx.childEnv, (query) => query(queries)) };
  } catch (error) {
    if (error instanceof LedgerholdError)
      return { unknown: `the ${role}’s database cannot be queried: ${error.message}` };
    throw error;
  }
}
