import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LedgerholdError } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openWritableVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { createAgeEncryption } from '#io/crypto/age.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { TargetAway } from '../errors.ts';
import { readAcknowledgedPosition } from '../log/acknowledged.ts';
import { readJournalEnd } from '../log/journal.ts';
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
  const isLogWhole = once !== true || (await waitForJournal(folder, node, signal));
  for (let newest: EntryLink | undefined; ;) {
    try {
      newest = await maintainVault(maintenance, newest ?? (await findShippingResumePoint(maintenance, signedBy)));
      if (!isLogWhole)
        throw new TargetAway(
          `${vault.url} lacks the newest changes of ${node}: they are only in the journal of the replica, which has not written them to its log`,
          'Start `ledgerhold lightning replica` with this folder, and run this again. If it runs, check its disk.',
        );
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

/** A running replica copies a change from its journal to the log within a tenth of a second. */
const JOURNAL_POLL_MS = 50;
const JOURNAL_POLLS = 100;

/** Whether the log, from which we ship, gets all changes that the replica has acknowledged by now. */
async function waitForJournal(folder: string, node: string, signal: AbortSignal): Promise<boolean> {
  const end = readJournalEnd(folder, node);
  if (end === undefined) return true;

  for (let polls = 0; polls < JOURNAL_POLLS; polls += 1) {
    const { number, position } = readAcknowledgedPosition(join(folder, node));
    if (number > end.number || (number === end.number && position >= end.position)) return true;
    await sleep(JOURNAL_POLL_MS, undefined, { signal });
  }
  return false;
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
