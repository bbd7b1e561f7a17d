import { once } from 'node:events';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { BaseContext } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { createAgeEncryption } from '#io/crypto/age.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { computePublicKeyPin } from '../identity.ts';
import { loadOrCreateKey } from '../replica/replica-folder.ts';
import { serveReplica } from '../replica/server.ts';
import { serveVaultReplica } from '../vault/serve.ts';

const MEGABYTE = 1_000_000;
const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;

export interface ReplicaRequest {
  /** The pins of the authorized keys, by node name. */
  readonly node?: ReadonlyMap<string, readonly string[]>;
  /** Loopback ports for nodes that use the reference plugin, by node name. */
  readonly reference?: ReadonlyMap<string, number>;
  /** Without a host: every address of this machine. */
  readonly listen: { readonly host?: string; readonly port: number };
  readonly folder: string;
  /** Megabytes of changes after which a node's log is compacted into a snapshot. */
  readonly compactAt: number;
  /** Hours between rebuilds that check each database. */
  readonly verifyEvery: number;
  /** If given, a change is acknowledged only once this vault has it, too. */
  readonly vault?: string;
  /** The age recipients that can decrypt the vault's entries. */
  readonly recipient?: readonly string[];
  /** The age identity file, to recover nodes from the vault on a new machine. */
  readonly identity?: string;
}

/** Runs a replica until the signal aborts. Then rejects with the signal's reason, once the last change is stored. */
export async function runReplica(ctx: BaseContext, request: ReplicaRequest): Promise<never> {
  const { node: nodes = new Map(), reference = new Map(), listen } = request;
  if (nodes.size + reference.size === 0)
    throw new UsageError(
      'no node was given',
      'Run `ledgerhold lightning setup` on the node: it prints the option --node.',
    );
  const folder = ctx.resolvePath(request.folder);
  const key = loadOrCreateKey(folder);
  const warn = (message: string) => ctx.report({ type: 'warning', message });
  const maintenance = { compactAt: request.compactAt * MEGABYTE, verifyEvery: request.verifyEvery * HOUR_MS, warn };
  const shared = { folder, key, nodes, ...listen, ...maintenance };
  const server =
    request.vault === undefined
      ? await serveReplica({ ...shared, reference })
      : await serveVaultReplica({ ...shared, ...(await buildVaultOptions(ctx, request, folder)) });
  const host = listen.host ?? hostname();
  const address = `${host.includes(':') ? `[${host}]` : host}:${server.port}`;
  const names = new Set([...nodes.keys(), ...reference.keys()]);
  ctx.report({ type: 'progress', message: `This replica is ${address}=${computePublicKeyPin(key)}` });
  ctx.report({ type: 'progress', message: `It keeps the changes of ${[...names].join(', ')} in ${folder}` });
  if (!ctx.signal.aborted) await once(ctx.signal, 'abort');
  await server.close();
  throw ctx.signal.reason;
}

async function buildVaultOptions(
  ctx: BaseContext,
  { vault = '', recipient = [], identity, reference }: ReplicaRequest,
  folder: string,
) {
  if (recipient.length === 0)
    throw new UsageError('--vault needs --recipient', 'Give the age public key (age1…) of your backups.');
  if (reference !== undefined)
    throw new UsageError('--reference cannot wait for a vault', 'Use Ledgerhold’s plugin instead of --reference.');
  const signer = await createKeyFileSigner(join(folder, 'key.pem'));
  return {
    writer: {
      vault: await openWritableVault(parseVaultLocation(vault, ctx.resolvePath('.')), { path: ctx.resolvePath }),
      signer,
      encryption: createAgeEncryption(recipient),
      clock: ctx.clock,
    },
    signedBy: await signer.fingerprint(),
    decrypt: await openDecryption(ctx, identity),
    signal: ctx.signal,
    shipEvery: MINUTE_MS,
    checkEvery: 24 * HOUR_MS,
  };
}
