import type { Confirmation } from '../findings.ts';
import { formatSetId } from '../names.ts';
import type { Manifest } from '../sets/manifest.ts';
import type { OutsidePlace } from '../snapshots/data-places.ts';
import { getAgeSeconds } from '../time/age.ts';
import { formatSeconds } from '../time/format-seconds.ts';
import { findKeyTest, findLastGoodRestore, getDataReadAt, STALE_SECONDS } from './queries.ts';
import { getRecipients, RECIPIENTS_CHANGED_IN } from './recipients.ts';
import type { Evidence, Extent } from './record.ts';

const formatAgo = (at: string, now: Date): string => `${formatSeconds(Math.floor(getAgeSeconds(at, now)))} ago`;

const confirm = (what: string, at: string, now: Date, staleSeconds: number): Confirmation => ({
  state: getAgeSeconds(at, now) > staleSeconds ? 'stale' : 'good',
  text: `${what} ${formatAgo(at, now)}`,
  at,
});

/** No command changes these two, so they are said, but are no warnings. */
export const CANNOT_BE_READ: Confirmation = { state: 'never', text: 'snapshots cannot be read back' };
export const KEY_OPENS_NO_DATA: Confirmation = { state: 'never', text: 'the key opens only the reference to the data' };

export function judgeRead(
  evidence: Evidence,
  extent: Extent,
  now: Date,
  outside: readonly OutsidePlace[] = [],
): Confirmation {
  if (outside.includes('snapshot')) return CANNOT_BE_READ;
  const at = getDataReadAt(evidence, extent, outside)?.toISOString();
  if (at === undefined)
    return { state: 'never', text: 'seq' in extent ? 'backup not verified yet' : 'not all files verified yet' };
  return confirm('read', at, now, 'seq' in extent ? STALE_SECONDS.read : STALE_SECONDS.chainRead);
}

export function judgeRestore(evidence: Evidence, node: string, now: Date, staleSeconds: number): Confirmation {
  const last = evidence.restores.at(-1);
  const test = last?.failure === undefined ? findLastGoodRestore(evidence) : last;
  if (test === undefined) return { state: 'never', text: 'restore never tested' };
  const { at, seq, failure } = test;
  const backup = formatSetId(node, seq);
  if (failure !== undefined)
    return { state: 'bad', text: `restore test failed ${formatAgo(at, now)} (${backup})`, at, backup };
  const confirmed = confirm('restore tested', at, now, staleSeconds);
  return { ...confirmed, text: `${confirmed.text} (${backup})`, backup };
}

/** For a backup that is encrypted with age. */
export function judgeKey(evidence: Evidence, manifest: Manifest, now: Date): Confirmation {
  const { node, seq, facts } = manifest;
  const recipients = getRecipients(manifest);
  const test = findKeyTest(evidence, { seq, recipients });
  if (test !== undefined) {
    const { at, opened } = test;
    const backup = formatSetId(node, test.seq);
    if (opened) return { ...confirm('key confirmed', at, now, STALE_SECONDS.key), backup };
    return { state: 'bad', text: `the key that was tried ${formatAgo(at, now)} does not open ${backup}`, at, backup };
  }
  // An older backup names no recipients, but the key that has opened it does.
  const known = evidence.keys.findLast((each) => each.opened && each.recipients !== undefined && each.seq < seq);
  const isKnownLeftOut = known?.recipients?.split(' ').every((each) => recipients?.split(' ').includes(each) === false);
  const changedIn = facts[RECIPIENTS_CHANGED_IN];
  if (changedIn === undefined && isKnownLeftOut !== true)
    return { state: 'never', text: 'decryption key never tested' };
  const when = changedIn === undefined ? `after ${formatSetId(node, known?.seq ?? 0)}` : `with ${node}/${changedIn}`;
  return { state: 'bad', text: `the recipients changed ${when}, and no key has opened a backup since` };
}
