import { type CheckFinding, toFailFinding } from '#core/checks/results.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { Store } from '#stores/kind.ts';
import type { CheckContext } from '../check.ts';

/** As much as a backup may be dated in the future before that raises CLOCK_WRONG. */
const MAX_SKEW_MS = 5 * 60_000;

/** Compares this machine's clock with that of a bucket's server. Finds nothing if the server does not tell its time. */
export async function checkStoreClock(
  { clock, convertFileTime = (time) => time }: Pick<CheckContext, 'clock' | 'convertFileTime'>,
  store: Store,
): Promise<CheckFinding[]> {
  const sentAt = clock.now().getTime();
  const header = await store.readDateHeader?.();
  const receivedAt = clock.now().getTime();
  const storeTime = convertFileTime(new Date(header ?? Number.NaN)).getTime();

  // The server has read its clock between the two times, so a slow answer is no skew.
  const aheadMs = sentAt - storeTime;
  const skewMs = Math.max(aheadMs, storeTime - receivedAt);
  if (header === undefined || Number.isNaN(skewMs) || skewMs <= MAX_SKEW_MS) return [];

  const direction = aheadMs > 0 ? 'ahead of' : 'behind';
  const skew = formatSeconds(Math.round(skewMs / 60_000) * 60);
  const text = `this machine’s clock is ${skew} ${direction} that of ${store.vault.url}, so the dates and ages of backups may be wrong`;
  return [toFailFinding('CLOCK_SKEW', text, 'Correct the clock that is wrong, and enable NTP there.')];
}
