import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LedgerholdError } from '../../../core/errors.ts';
import { createAgeEncryption } from '../../../io/crypto/age.ts';
import { createKeyFileSigner } from '../../../local/keys/key-file-signer.ts';
import type { BaseContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '../../shared/vaults.ts';
import { readAcknowledgedPosition } from '../log/acknowledged.ts';
import { readReachedVersionIfAhead } from '../replica/newer-version.ts';
import type { EntryLink } from '../vault/entry.ts';
import { maintainVault } from '../vault/maintain.ts';
import { findShippingResumePoint } from '../vault/resume.ts';
import type { ShipResult } from './json.ts';

const HOUR_MS = 3_600_000;

export interface ShipRequest {
  readonly node: string;
  /** A path or URL. */
  readonly vault: string;
  /** The age recipients that can decrypt the vault's entries. */
  readonly recipient: readonly string[];
  /** The replica's folder. */
  readonly folder: string;
  /** Seconds between shipments. */
  readonly every: number;
  /** Hours between checks of the vault's entries. */
  readonly checkEvery: number;
  /** Stops as soon as the vault is up to date. */
  readonly once?: boolean;
}

/**
 * Copies a local replica's changes to a vault. Without `once` it retries while the vault is unreachable, and only ever
 * rejects: when the signal aborts, or if continuing could do harm.
 */
export async function shipToVault(
  ctx: BaseContext,
  { node, every, once, ...request }: ShipRequest,
): Promise<ShipResult> {
  const folder = ctx.resolvePath(request.folder);
  if (!existsSync(join(folder, node)))
    throw new UsageError(
      `${folder} has no node ${node}`,
      'Give the same --folder and node name as to `ledgerhold lightning replica`.',
    );
  const signer = await createKeyFileSigner(join(folder, 'key.pem'));
  const encryption = createAgeEncryption(request.recipient);
  const vault = await openWritableVault(parseVaultLocation(request.vault, ctx.resolvePath('.')), {
    path: ctx.resolvePath,
  });
  const writer = { vault, node, signer, encryption, clock: ctx.clock };
  const signedBy = await signer.fingerprint();
  const warn = (message: string) => ctx.report({ type: 'warning', message });
  const { signal } = ctx;
  const maintenance = {
    folder: join(folder, node),
    writer,
    signedBy,
    checkEvery: request.checkEvery * HOUR_MS,
    warn,
    signal,
  };
  for (let newest: EntryLink | undefined; ; ) {
    try {
      newest = await maintainVault(maintenance, newest ?? (await findShippingResumePoint(maintenance, signedBy)));
      if (once === true)
        return findNotRestorableResultIfBehind(node, maintenance.folder) ?? toShippedResult(node, vault.url, newest);
    } catch (error) {
      if (once === true || !(error instanceof LedgerholdError) || error.kind !== 'external') throw error;
      warn(`${error.message}. The replica continues, and shipping is retried in ${every} s.`);
      // Forgets the cached newest entry, so that it is read again: the failed upload may have been stored after all.
      newest = undefined;
    }
    await sleep(every * 1000, undefined, { signal });
  }
}

function findNotRestorableResultIfBehind(node: string, folder: string): ShipResult | undefined {
  const { version } = readAcknowledgedPosition(folder);
  if (version === undefined) return undefined;
  const newerVersion = readReachedVersionIfAhead(folder, version);
  return newerVersion === undefined ? undefined : { status: 'NOT_RESTORABLE', node, version, newerVersion };
}

function toShippedResult(node: string, vault: string, newestEntry: EntryLink | undefined): ShipResult {
  const { n: entries = 0, version = null } = newestEntry?.header ?? {};
  return { status: 'SHIPPED', node, vault, entries, version };
}
