import { LedgerholdError, type OrUnread, readOrElse, tryRead } from '#core/errors.ts';
import { DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Vault } from '#core/vault.ts';
import { withRetry } from '#io/async/retry.ts';
import { repeatIfDropped } from '#io/postgres/absence.ts';
import { isDatabaseGone, isServerFullError } from '#io/postgres/failures.ts';
import { pause } from '#local/timers.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import type { BaseContext } from '../../shared/context.ts';
import { DatabaseUnseen } from '../../shared/logins/database-access.ts';

// How a recovery tells a fact that it could not read from a thing that is lost.

/** Whether an error says nothing about what was asked. A node or a database server that is silent does: it is down. */
export function isUnread(error: unknown): boolean {
  // A person answers for a database in RDS that this runner has never read, unless it is only full.
  if (error instanceof DatabaseUnseen) return isServerFullError(error);
  return error instanceof LedgerholdError && error.means === 'unread' && !isDatabaseGone(error);
}

/**
 * The result of a check that has found nothing wrong with the nodes that it could read. It names every other node, because
 * a person's confirmation counts for as long as the text stays the same.
 */
export function passUnlessUnread(failures: readonly LedgerholdError[]): StepCheck {
  const [unread] = failures;
  if (unread === undefined) return DONE;

  const messages = new Set(failures.map(({ message }) => message).sort());
  return { ...notDone([...messages].join('; ')), unread };
}

/** Whether a check has failed for a cause that no wait ends, such as a wrong password. */
export const isMisconfigured = ({ unread }: StepCheck): boolean =>
  unread?.kind === 'usage' || unread?.kind === 'refused';

/** Before the first change, a wrong login is a mistake in the config, and ends the run. */
export function assertLoginWorks(seen: StepCheck): void {
  if (seen.unread !== undefined && isMisconfigured(seen)) throw seen.unread;
}

/** Whether a database is gone, or is in RDS and has no route or login from here. One that refuses the login is neither. */
export const isOutOfReach = (error: unknown): boolean =>
  isDatabaseGone(error) || (error instanceof DatabaseUnseen && !isUnread(error.cause));

/** For `catch`: gives undefined if the database is out of reach, and throws any other error. */
export function ignoreOutOfReach(error: unknown): OrUnread<never> {
  if (!isOutOfReach(error)) throw error;
  return undefined;
}

/** For a read that no step repeats, as while planning: a full server often has room a moment later. */
export const retryUnread = <T>({ signal }: Partial<Pick<BaseContext, 'signal'>>, read: () => Promise<T>): Promise<T> =>
  withRetry(() => repeatIfDropped(read), {
    delays: [1],
    pause: (seconds) => pause(seconds, signal ?? AbortSignal.any([])),
    isRetryable: isUnread,
  });

/** By reporter, so that a command names each unread fact once. */
const reported = new WeakMap<object, Set<string>>();

/** Undefined if the read fails, after a warning that names the `fact` and the cause. A lost database needs no warning. */
export function readOrWarn<T>(
  ctx: Pick<BaseContext, 'report' | 'signal'>,
  fact: string,
  read: () => Promise<T>,
): Promise<OrUnread<T>> {
  const warn = (failure: LedgerholdError): undefined => {
    const facts = reported.get(ctx.report) ?? new Set();
    if (isOutOfReach(failure) || facts.has(fact)) return;
    reported.set(ctx.report, facts.add(fact));
    ctx.report({ type: 'warning', message: `not checked: ${fact} (${failure.message})` });
  };
  return readOrElse(() => retryUnread(ctx, read), warn);
}

/**
 * For what a recovery must do without if the vault was lost with the node. Undefined only if the vault does not answer at
 * all. If it does, the read is repeated, and a second failure is thrown.
 */
export async function readUnlessVaultLost<T>(
  openVault: () => Vault | Promise<Vault>,
  read: () => Promise<T>,
): Promise<T | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the second read throws it
  const first = await tryRead(read);
  if (first.failure === undefined) return first.value;

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- that the vault does not answer is the answer
  const probe = await tryRead(async () => (await openVault()).stat(FORMAT_KEY));
  return probe.failure === undefined ? read() : undefined;
}
