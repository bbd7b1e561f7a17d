import { ignoreError, ignoreViolation, type LedgerholdError, readOrElse } from '#core/errors.ts';
import { deriveBackupRestrictions, RestoreUnfinished } from '#core/restore/backup-guard.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { getStuckCalls } from '#io/threads/stuck-calls.ts';
import type { AnyManifest } from '#vault/catch-up/branches.ts';
import { type ManifestLog, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { toLog } from '#vault/logs/numbered.ts';
import { compareLog, isBehindOrForked, VaultOutdated } from '#vault/members/compare-logs.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { openVault } from '../shared/vaults.ts';

/** What recoveries have recorded about a node in the second vault, and the first does not know. */
export interface SecondVaultRecords {
  /** Absent if it could not be read. */
  readonly second?: Vault;
  /** Oldest first. */
  readonly entries: readonly RestoreEntry[];
  readonly pause: Pick<RestoreEntry, 'at' | 'by'> | undefined;
  /** Why it could not be read. A recovery may then be recorded there. */
  readonly failure?: LedgerholdError;
}

interface RecoveryGuardPorts {
  readonly vault: Vault;
  readonly signal: AbortSignal;
  readonly warn?: (message: string) => void;
}

const ANSWER_SECONDS = 10;

/** Undefined without a second vault. One that does not answer must not stop the backups, so that is a result. */
export async function readSecondVaultRecords(
  ctx: LoadedConfig,
  vault: Vault,
  node: string,
  signal: AbortSignal,
): Promise<SecondVaultRecords | undefined> {
  const { secondVault, aws } = ctx.config;
  if (secondVault === undefined || aws !== undefined) return undefined;
  const read = async (limit: AbortSignal) => {
    const second = await openVault(secondVault, ctx);
    // On a dead mount, each further read would block another thread.
    const stuck = getStuckCalls(second.url);
    if (stuck.size > 0) throw new CheckTimedOut(ANSWER_SECONDS);
    const reading = readRestoreLog(second, node);
    const markStuck = () => void stuck.add(reading);
    limit.addEventListener('abort', markStuck);
    const theirs = await reading.finally(() => {
      limit.removeEventListener('abort', markStuck);
      stuck.delete(reading);
    });
    // A catch-up changes the numbers.
    const identify = ({ act, at, plan, run }: RestoreEntry) => `${act} ${at} ${plan} ${run?.turn}`;
    const known = new Set(theirs.length === 0 ? [] : (await readRestoreLog(vault, node)).map(identify));
    const entries = theirs.filter((each) => !known.has(identify(each)));
    return { second, entries, pause: deriveBackupRestrictions(entries).unfinished };
  };
  return readOrElse(
    () => withTimeLimit(ANSWER_SECONDS, signal, read),
    (failure) => ({ entries: [], pause: undefined, failure }),
  );
}

/**
 * Rejects with `RestoreUnfinished` during a recovery in the second vault, and with `VaultOutdated` until the first has
 * its closing backup. A vault that is older for any other reason goes on taking backups.
 */
export async function assertNoRecoveryInSecondVault(
  ctx: LoadedConfig,
  { vault, signal, warn }: RecoveryGuardPorts,
  log: ManifestLog<AnyManifest>,
  node: string,
): Promise<void> {
  const { second, entries = [], pause, failure } = (await readSecondVaultRecords(ctx, vault, node, signal)) ?? {};
  if (failure !== undefined)
    warn?.(`not checked whether the second vault has an open recovery of ${node}: ${failure.message}`);
  if (pause !== undefined) throw new RestoreUnfinished(node, pause);
  // A chain's backups are not paused, and a network's run is only in the log of its first node.
  const begun = entries.flatMap(({ act, at, run }) => (act === 'begun' ? at : (run?.startedAt ?? []))).at(-1);
  if (second === undefined || begun === undefined) return;
  const isLater = async (seq: number) =>
    seq > 0 && Date.parse((await readSealedManifest(second, log, node, seq))?.value.sealedAt ?? '') > Date.parse(begun);
  const findClosingBackup = async () => {
    const found = await compareLog(vault, second, toLog(log.getPrefix(node)));
    const isClosing = isBehindOrForked(found) && (await isLater(found.theirs)) && !(await isLater(found.theirs - 1));
    return isClosing ? found.key : undefined;
  };
  const key = await findClosingBackup().catch(ignoreError(ColdObject)).catch(ignoreViolation);
  if (key !== undefined) throw new VaultOutdated(second.url, key);
}
