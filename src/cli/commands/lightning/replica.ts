import { once } from 'node:events';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { computePin } from '../../../features/lightning/identity.ts';
import { loadOrCreateKey } from '../../../features/lightning/replica/replica-folder.ts';
import { serveReplica } from '../../../features/lightning/replica/server.ts';
import { serveVaultReplica } from '../../../features/lightning/vault/serve.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import { decryptionMeant } from '../../../features/shared/trust.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '../../../features/shared/vaults.ts';
import { createAgeEncryption } from '../../../io/age.ts';
import { createKeyFileSigner } from '../../../local/key-file-signer.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { positive } from '../../positive.ts';

type Nodes = ReadonlyMap<string, readonly string[]>;

interface Options {
  readonly node?: Nodes;
  readonly reference?: ReadonlyMap<string, number>;
  readonly listen: { readonly host?: string; readonly port: number };
  readonly folder: string;
  readonly compactAt: number;
  readonly verifyEvery: number;
  readonly vault?: string;
  readonly recipient?: readonly string[];
  readonly identity?: string;
}

const MEGABYTE = 1_000_000;
const HOUR = 3_600_000;
const MINUTE = 60_000;

export function replicaVerb(command: Command, act: HandlerFactory): void {
  command
    .description('keep every change of nodes’ databases on this machine, until it is stopped')
    .option(
      '--node <name=pin>',
      'a node and the pin of its key, as `lightning setup` prints them; once for each node and key',
      addNode,
    )
    .option(
      '--reference <name=port>',
      'a node with the reference `backup` plugin: it finds the replica at socket:127.0.0.1:PORT, by an SSH tunnel',
      addReference,
    )
    .addOption(
      new Option('--listen <host:port>', 'the address for the nodes')
        .argParser(addressOf)
        .default({ port: 9740 }, 'port 9740 on every address'),
    )
    .option('--folder <path>', 'where the databases are kept', 'lightning-replica')
    .option('--compact-at <megabytes>', 'make a snapshot of a node’s database after so many changes', positive, 256)
    .option('--verify-every <hours>', 'rebuild and check each database so often', positive, 24)
    .option('--vault <url>', 'for a node without a second machine: each change waits until this vault has it, too')
    .option('--recipient <age1...>', 'with --vault: age recipients that can read it')
    .option(
      '--identity <file>',
      'with --vault, on a new machine: the age identity that opens what the lost one has left',
    )
    .action(act<Options>(replica));
}

/** Resolves never: it rejects when it is stopped, after the last change is stored. */
export async function replica(shell: CliContext, options: Options): Promise<CommandResult> {
  const { node: nodes = new Map(), reference = new Map(), listen } = options;
  if (nodes.size + reference.size === 0)
    throw new UsageError(
      'no node was given',
      'Run `ledgerhold lightning setup` on the node: it prints the option --node.',
    );
  const folder = resolveUserPath(shell.cwd, options.folder);
  const key = loadOrCreateKey(folder);
  const { warn } = shell;
  const upkeep = { compactAt: options.compactAt * MEGABYTE, verifyEvery: options.verifyEvery * HOUR, warn };
  const shared = { folder, key, nodes, ...listen, ...upkeep };
  const server =
    options.vault === undefined
      ? await serveReplica({ ...shared, reference })
      : await serveVaultReplica({ ...shared, ...(await inVault(shell, options, folder)) });
  const host = listen.host ?? hostname();
  shell.note(`This replica is ${host.includes(':') ? `[${host}]` : host}:${server.port}=${computePin(key)}`);
  shell.note(`It keeps ${[...new Set([...nodes.keys(), ...reference.keys()])].join(', ')} in ${folder}`);
  if (!shell.signal.aborted) await once(shell.signal, 'abort');
  await server.close();
  throw shell.signal.reason;
}

/** What the nodes' vault needs. */
async function inVault(
  shell: CliContext,
  { vault = '', recipient = [], identity, reference }: Options,
  folder: string,
) {
  if (recipient.length === 0)
    throw new UsageError('--vault needs --recipient', 'Name the age recipient of your backups.');
  if (reference !== undefined)
    throw new UsageError('--reference cannot wait for a vault', 'Let lightningd start our plugin, and leave it out.');
  const signer = await createKeyFileSigner(join(folder, 'key.pem'));
  return {
    writer: {
      vault: await openWritableVault(parseVaultLocation(vault, shell.cwd), (path) => path),
      signer,
      encryption: createAgeEncryption(recipient),
      clock: shell.clock,
    },
    signedBy: await signer.fingerprint(),
    decrypt: await decryptionMeant(shell, identity),
    signal: shell.signal,
    shipEvery: MINUTE,
    checkEvery: 24 * HOUR,
  };
}

function addNode(text: string, before: Nodes = new Map()): Nodes {
  // The name is also that of a folder.
  const [, name, pin] = /^([a-z0-9][\w.-]{0,63})=([0-9a-f]{64})$/i.exec(text) ?? [];
  if (name === undefined || pin === undefined)
    throw new InvalidArgumentError('it is NAME=PIN: letters, digits, ., - or _, and the 64 digits of the pin.');
  return new Map([...before, [name, [...(before.get(name) ?? []), pin]]]);
}

function addReference(text: string, before: ReadonlyMap<string, number> = new Map()): ReadonlyMap<string, number> {
  const [, name, port] = /^([a-z0-9][\w.-]{0,63})=(\d{1,5})$/i.exec(text) ?? [];
  if (name === undefined || Number(port) > 65535) throw new InvalidArgumentError('it is NAME=PORT.');
  return new Map([...before, [name, Number(port)]]);
}

function addressOf(text: string): Options['listen'] {
  const [, host, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(port) > 65535) throw new InvalidArgumentError('it is HOST:PORT.');
  return { host, port: Number(port) };
}
