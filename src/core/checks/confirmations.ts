import {
  findKeyTest,
  findLastGoodRestore,
  getDataReadAt,
  getReadAt,
  listDamage,
  STALE_SECONDS,
} from '../evidence/queries.ts';
import type { Evidence, Extent } from '../evidence/record.ts';
import { type BackupData } from '../kinds/kinds.ts';
import { formatSetId } from '../names.ts';
import type { Manifest } from '../sets/manifest.ts';
import { getRecipients, hasAllRecipients, RECIPIENTS_CHANGED_IN } from '../sets/recipients.ts';
import { getAgeSeconds } from '../time/age.ts';
import { formatAge } from '../time/format-seconds.ts';
import type { Confirmation } from './findings.ts';

const formatAgo = (at: string, now: Date): string => `${formatAge(getAgeSeconds(at, now))} ago`;

const confirm = (what: string, at: string, now: Date, staleSeconds: number): Confirmation => ({
  state: getAgeSeconds(at, now) > staleSeconds ? 'stale' : 'good',
  text: `${what} ${formatAgo(at, now)}`,
  at,
});

const toImpossible = (text: string): Confirmation => ({ state: 'never', text, isImpossible: true });

export const KEY_OPENS_NO_DATA = toImpossible('the key opens only the reference to the data');

/** Such as `the volume snapshot of app and participant`. */
export const describeData = (data: readonly BackupData[]): string =>
  [...Map.groupBy(data, ({ kind }) => kind.title)]
    .map(([title, same]) => `the ${title} of ${same.map(({ component }) => component).join(' and ')}`)
    .join(' and ');

/** A good result for some components does not speak for those that are `left` out. */
export function limitConfirmation(
  found: Confirmation,
  all: readonly BackupData[],
  left: readonly BackupData[],
  why: string,
): Confirmation {
  if (left.length === 0 || found.state === 'bad') return found;
  const limit = `${describeData(left)} ${why}`;
  if (left.length === all.length) return toImpossible(limit);
  return found.state === 'good'
    ? toImpossible(`${limit}; the rest: ${found.text}`)
    : { ...found, text: `${found.text}; ${limit}` };
}

const getStaleSeconds = (extent: Extent): number => ('seq' in extent ? STALE_SECONDS.read : STALE_SECONDS.chainRead);

export function judgeRead(
  evidence: Evidence,
  extent: Extent,
  now: Date,
  data: readonly BackupData[] = [],
): Confirmation {
  const { readable = [], left = [] } = Object.groupBy(data, ({ kind }) =>
    kind.readBy === 'nobody' ? 'left' : 'readable',
  );
  const at = getDataReadAt(evidence, extent, readable)?.toISOString();
  const found: Confirmation =
    at === undefined
      ? { state: 'never', text: 'seq' in extent ? 'backup not verified yet' : 'not all files verified yet' }
      : confirm('verified', at, now, getStaleSeconds(extent));
  return limitConfirmation(found, data, left, 'cannot be read back');
}

/** For a config with a second vault. */
export function judgeCopy(evidence: Evidence, extent: Extent, now: Date, data: readonly BackupData[]): Confirmation {
  const [damage] =
    'seq' in extent
      ? listDamage(evidence, extent, 'second')
      : evidence.damage.filter(({ vault }) => vault === 'second');
  if (damage !== undefined) return { state: 'bad', text: 'second copy damaged', at: damage.at };
  const at = getReadAt(evidence, extent, 'second')?.toISOString();
  const found: Confirmation =
    at === undefined
      ? { state: 'never', text: 'second copy not read back from here' }
      : confirm('second copy verified', at, now, getStaleSeconds(extent));
  const { none = [], aws = [] } = Object.groupBy(data, ({ kind }) => kind.copy);
  if (none.length === 0) return limitConfirmation(found, data, aws, 'has no copy that is checked from here');

  return { ...limitConfirmation(found, data, none, 'is not copied to the second vault'), lacksData: true };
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
  // An added recipient takes nothing from the key that was confirmed.
  const test =
    findKeyTest(evidence, { seq, recipients }) ??
    evidence.keys.findLast(
      (each) => each.opened && each.recipients !== undefined && hasAllRecipients(recipients, each.recipients),
    );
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
