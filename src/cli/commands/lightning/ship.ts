import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, InvalidArgumentError } from 'commander';
import { LedgerholdError } from '../../../core/errors.ts';
import { readAcknowledged } from '../../../features/lightning/log/acknowledged.ts';
import { readNewerVersion } from '../../../features/lightning/replica/newer-version.ts';
import type { Link } from '../../../features/lightning/vault/entry.ts';
import { maintainVault } from '../../../features/lightning/vault/maintain.ts';
import { findResumePoint } from '../../../features/lightning/vault/resume.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '../../../features/shared/vaults.ts';
import { createAgeEncryption } from '../../../io/age.ts';
import { createKeyFileSigner } from '../../../local/key-file-signer.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { positive } from '../../positive.ts';

interface Options {
  readonly node: string;
  readonly vault: string;
  readonly recipient: readonly string[];
  readonly folder: string;
  readonly every: number;
  readonly once?: boolean;
  readonly checkEvery: number;
}

const HOUR = 3_600_000;

export function shipVerb(command: Command, act: HandlerFactory): void {
  command
    .description('bring what a replica on this machine keeps to a vault, too, until it is stopped')
    .requiredOption('--node <name>', 'the node, as the replica names it')
    .requiredOption('--vault <url>', 'a path, file:///… or s3://bucket/prefix')
    .requiredOption('--recipient <age1...>', 'age recipients that can read it')
    .option('--folder <path>', 'that of the replica', 'lightning-replica')
    .option('--every <seconds>', 'how often', seconds, 60)
    .option(
      '--check-every <hours>',
      'read again what is in the vault so often: what is new, and a part of the rest',
      positive,
      24,
    )
    .option('--once', 'end as soon as the vault has everything')
    .action(act<Options>(ship));
}

/** Rejects when it is stopped, or if going on could do harm. While the vault is away it waits. */
async function ship(shell: CliContext, { node, every, once, ...options }: Options): Promise<CommandResult> {
  const folder = resolveUserPath(shell.cwd, options.folder);
  if (!existsSync(join(folder, node)))
    throw new UsageError(
      `${folder} has no node ${node}`,
      'Give the --folder of the replica, and a node that it keeps.',
    );
  const signer = await createKeyFileSigner(join(folder, 'key.pem'));
  const encryption = createAgeEncryption(options.recipient);
  const vault = await openWritableVault(parseVaultLocation(options.vault, shell.cwd), (path) => path);
  const writer = { vault, node, signer, encryption, clock: shell.clock };
  const signedBy = await signer.fingerprint();
  const { warn, signal } = shell;
  const upkeep = { folder: join(folder, node), writer, signedBy, checkEvery: options.checkEvery * HOUR, warn, signal };
  for (let newest: Link | undefined; ; ) {
    try {
      newest = await maintainVault(upkeep, newest ?? (await findResumePoint(upkeep, signedBy)));
      if (once === true) return findLag(node, upkeep.folder) ?? shipped(node, vault.url, newest);
    } catch (error) {
      if (once === true || !(error instanceof LedgerholdError) || error.kind !== 'external') throw error;
      shell.warn(`${error.message}. The replica goes on, and this is tried again in ${every} s.`);
      // An entry may have arrived without an answer.
      newest = undefined;
    }
    await sleep(every * 1000, undefined, { signal: shell.signal });
  }
}

/** The vault cannot have what the replica lacks. */
function findLag(node: string, folder: string): CommandResult | undefined {
  const { version } = readAcknowledged(folder);
  const newerVersion = version === undefined ? undefined : readNewerVersion(folder, version);
  if (newerVersion === undefined) return undefined;
  const text = [
    `ALARM: ${node} has reached version ${newerVersion}, and the replica has only version ${version}`,
    '  → Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
  ];
  return { exit: 1, code: 'NOT_RESTORABLE', data: { node, version, newerVersion }, text };
}

function shipped(node: string, vault: string, newest: Link | undefined): CommandResult {
  const { n = 0, version = null } = newest?.header ?? {};
  const text =
    version === null ? `The replica has no change of ${node} yet` : `${vault} has version ${version} of ${node}`;
  return { exit: 0, code: 'SHIPPED', data: { node, vault, entries: n, version }, text: [text] };
}

function seconds(text: string): number {
  const number = Number(text);
  if (!(number >= 1 && number <= 86_400)) throw new InvalidArgumentError('it is a number of seconds, from 1 to 86400.');
  return number;
}
