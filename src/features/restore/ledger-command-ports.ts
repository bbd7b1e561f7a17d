import { readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { CliContext } from '../../cli/command.ts';
import type { SetNode } from '../../config/nodes.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { FactQuery } from '../../core/sets/facts.ts';
import type { Vault } from '../../core/vault.ts';
import { type PostgresSource, parseConnection } from '../../io/postgres/connection.ts';
import { readDatabaseRows, readDumpRows } from '../../io/postgres/dumped-rows.ts';
import { openSnapshot } from '../../io/postgres/sessions/snapshot.ts';
import type { ToolOptions } from '../../io/postgres/tools.ts';
import { readUserName } from '../../io/system/user.ts';
import type { DumpCommandPorts, LedgerCommandPorts } from '../../protocols/ledger-command.ts';
import { createLedgerRecords, type Deletion } from '../../vault/ledger-records.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { newestReadable } from '../doctor/ledgers.ts';
import { type LoadedConfig, openEncryption } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { prepareNode } from '../shared/nodes.ts';
import { ownCommand } from '../shared/own-command.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { openVaultSigner } from '../shared/signing-keys.ts';
import { decryptionMeant, publicKeysMeant } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openJanitor, openVault } from '../shared/vaults.ts';
import { openComponent, refuseTaken, writeSecretly } from './one-component.ts';

/** What the verbs of a ledger may use. Nothing is opened before a verb asks for it. */
export function verbPorts(
  shell: CliContext,
  { loaded, node, vault }: { readonly loaded: LoadedConfig; readonly node: SetNode; readonly vault: Vault },
  options: LedgerCommandPorts['options'],
): DumpCommandPorts {
  const { signal, clock, cwd } = shell;
  const { set: named, identity } = options;
  const keys = Array.isArray(options['publicKey']) ? { publicKey: options['publicKey'] as readonly string[] } : {};
  const opening = typeof identity === 'string' ? { identity } : {};
  return {
    ...createNodePorts(loaded, () => clock.now(), signal),
    options,
    person: `${readUserName()} on ${hostname()}`,
    formatCommand: (words) => ownCommand(shell, [words]),
    newestSet: () => newestReadable(vault, node.name),
    openComponent: async (component) => {
      const flags = { node: node.name, ...(typeof named === 'string' && { set: named }), ...opening, ...keys };
      const { set, bytes } = await openComponent(shell, flags, component);
      return { set: set.manifest.value, bytes };
    },
    queryFacts: (role, queries) => askDatabase(shell, loaded, node, { role, queries }),
    readDumpRows: (dump, tables) =>
      readDumpRows(typeof dump === 'string' ? resolveUserPath(cwd, dump) : dump, tables, toolOptions(shell, loaded)),
    readDatabaseRows: async function* (role, tables) {
      const source = await databaseOf(loaded, node, role);
      if (source === undefined) throw new UsageError(noAddress(role), 'Write it into the config, or give a dump.');
      yield* readDatabaseRows(source, tables, toolOptions(shell, loaded));
    },
    readUserFile: (path, maxBytes) => readGiven(resolveUserPath(cwd, path), maxBytes),
    newFile: async (path) => {
      const file = resolveUserPath(cwd, path);
      await refuseTaken(file);
      return file;
    },
    writeSecret: (path, bytes) => writeSecretly(path, bytes, signal),
    records: createLedgerRecords(node.protocol, {
      vault,
      signal,
      network: loaded.config.network,
      node: node.name,
      signer: () => openVaultSigner(loaded, vault),
      trust: async () => loadTrustedKeys(vault, await publicKeysMeant(shell, keys)),
      encryption: () => openEncryption(loaded),
      decryption: () => decryptionMeant(shell, opening.identity),
      deletion: () => deletionIn(loaded, vault),
    }),
    note: shell.note,
    warn: shell.warn,
  };
}

/** As for retention: this machine deletes nothing in the bucket of a second vault. */
async function deletionIn(
  { config: { vault: first, secondVault }, path }: LoadedConfig,
  vault: Vault,
): Promise<Deletion> {
  const place = { vault, janitor: await openJanitor(first, path) };
  const hidden = first.s3 === undefined ? [] : [`${vault.url}: hidden, until the bucket’s lifecycle rule deletes it`];
  if (secondVault === undefined) return { places: [place], remains: hidden };
  const second = await openVault(secondVault, path);
  if (secondVault.s3 !== undefined)
    return {
      places: [place],
      remains: [...hidden, `${second.url}: a copy. Only the bucket’s owner should delete there`],
    };
  return { places: [{ vault: second, janitor: await openJanitor(secondVault, path) }, place], remains: hidden };
}

async function readGiven(path: string, maxBytes: number): Promise<{ readonly path: string; readonly bytes: Buffer }> {
  const refused = (why: string, options?: ErrorOptions) =>
    new UsageError(`${path} ${why}`, 'Name another file.', options);
  try {
    const found = await stat(path);
    if (!found.isFile()) throw refused('is not a file');
    if (found.size > maxBytes) throw refused(`has more than ${maxBytes} bytes`);
    return { path, bytes: await readFile(path) };
  } catch (cause) {
    throw cause instanceof UsageError ? cause : refused('cannot be read', { cause });
  }
}

const toolOptions = ({ env }: CliContext, { config }: LoadedConfig): ToolOptions => ({
  environment: omitSecretVariables(env, config),
});

/** Undefined if the config has no address for this role, such as of one in RDS. */
async function databaseOf(loaded: LoadedConfig, node: SetNode, role: string): Promise<PostgresSource | undefined> {
  const { components, databases } = await prepareNode(loaded, node);
  const part = components.find((each) => each.role === role);
  return part && databases.get(part.component);
}

const noAddress = (role: string): string => `the config has no address of the ${role}’s database`;

async function askDatabase(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  { role, queries }: { readonly role: string; readonly queries: readonly FactQuery[] },
): ReturnType<LedgerCommandPorts['queryFacts']> {
  try {
    const source = await databaseOf(loaded, node, role);
    if (source === undefined) return { unknown: noAddress(role) };
    const snapshot = await openSnapshot(parseConnection(source), toolOptions(shell, loaded));
    try {
      return { facts: await snapshot.queryFacts(queries) };
    } finally {
      await snapshot.close();
    }
  } catch (error) {
    if (error instanceof LedgerholdError)
      return { unknown: `the ${role}’s database cannot be asked: ${error.message}` };
    throw error;
  }
}
