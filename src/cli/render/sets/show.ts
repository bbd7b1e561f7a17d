import { findIdentitiesAbsence, isAbsence, isAbsenceField } from '../../../core/sets/absent-identities.ts';
import { getComponentBytes, isChunked } from '../../../core/sets/chunks.ts';
import type { Verdict } from '../../../core/sets/positions.ts';
import type { Artifact, EndReceipt } from '../../../core/sets/receipts.ts';
import type { Signature } from '../../../features/backup/signatures.ts';
import { formatAge, formatBytes, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { readReceipts, StoredSet } from '../../../vault/manifests.ts';
import { identitiesRows } from './identities.ts';
import { setBrief } from './sets.ts';

type Receipts = ReadonlyMap<string, Awaited<ReturnType<typeof readReceipts>>>;

/** A set for programs: the signed manifest and the stored receipts. */
export function showNouns(set: StoredSet, receipts: Receipts, signature?: Signature): Record<string, unknown> {
  return {
    ...setBrief(set, signature),
    signed: set.manifest.value,
    receipts: Object.fromEntries(
      [...receipts].map(([component, { start, end }]) => [component, { start: start?.value, end: end?.value }]),
    ),
    ...(set.tombstone === undefined ? {} : { tombstone: set.tombstone.value }),
  };
}

export function showText(set: StoredSet, receipts: Receipts, now: Date, signature?: Signature): string[] {
  const { value, sha256 } = set.manifest;
  const isAbsent = findIdentitiesAbsence(value) !== undefined;
  return [
    ...formatTable([
      ['set', `${set.id}, sealed ${value.sealedAt} (${formatAge(value.sealedAt, now)})`],
      ['slot', `${value.slot}, attempt ${value.fence}, reason ${value.reason}`],
      ['state', set.tombstone === undefined ? 'kept' : `expired: ${set.tombstone.value.reasons.join('; ')}`],
      ['order', value.waves.map((wave) => wave.join(' + ')).join(' → ')],
      ['spread', `${formatSeconds(value.spreadSeconds)} from the first capture’s start to the last one’s`],
      ['verdict', value.verdict.status],
      ...identitiesRows(value),
      ['manifest', sha256],
      ['signer', `${value.signer}${signature === undefined ? '' : `, signature ${signature}`}`],
      ...shownFacts(value.facts, isAbsent).map(([name, fact]) => [name, fact]),
    ]),
    ...value.components.flatMap(({ component, role }) => componentText(component, role, receipts)),
    ...verdictText(value.verdict),
    '',
    'This comes from the set itself, and is not verified: `ledgerhold verify` does that.',
  ];
}

/** Skips the notes on missing identities, which are shown above. */
const shownFacts = (facts: Readonly<Record<string, string>>, isAbsent: boolean): [string, string][] =>
  Object.entries(facts).filter(([name]) => !(isAbsent && isAbsenceField(name)));

function componentText(component: string, role: string, receipts: Receipts): string[] {
  const { start, end } = receipts.get(component) ?? {};
  const cites = start?.value.predecessors.map((each) => each.component) ?? [];
  const title = ['', `${component}${role === component ? '' : ` (${role})`}`];
  if (end === undefined) return [...title, '  its receipt is missing'];
  const { startedAt, endedAt, artifacts, reading, versions, notes } = end.value;
  const took = formatSeconds((Date.parse(endedAt) - Date.parse(startedAt)) / 1000);
  return [
    ...title,
    ...formatTable([
      ['  from', start === undefined ? 'its start receipt is missing' : start.value.source.at],
      ['  taken', `${startedAt} to ${endedAt} (${took})`],
      ['  after', cites.length === 0 ? 'nothing before it' : cites.join(', ')],
      ...artifacts.map((artifact) => ['  file', fileText(artifact, notes)]),
      ...readingText(reading),
      ...shownFacts({ ...versions, ...notes }, artifacts.some(isAbsence)).map(([name, text]) => [`  ${name}`, text]),
    ]),
  ];
}

const fileText = (artifact: Artifact, notes: EndReceipt['notes']): string => {
  const stored = isChunked(artifact)
    ? getComponentBytes({ artifacts: [artifact], notes }, 'bytesStored')
    : artifact.size;
  return `${artifact.key}, ${formatBytes(stored)} of ${formatBytes(artifact.plain.size)}`;
};

function readingText(reading: EndReceipt['reading']): string[][] {
  if (reading === undefined) return [];
  if (reading.status === 'unknown') return [['  position', `unknown: ${reading.reason}`]];
  return [
    ...(reading.identity === null ? [] : [['  identity', reading.identity]]),
    ...reading.counters.map(({ name, scope, value, unit }) => [
      '  position',
      `${name} ${value} (${unit})${scope === undefined ? '' : ` on ${scope}`}`,
    ]),
  ];
}

function verdictText(verdict: Verdict): string[] {
  const why = verdict.status === 'unknown' ? verdict.reasons : verdict.status === 'violated' ? verdict.violations : [];
  return [
    ...(verdict.comparisons.length === 0 ? [] : ['']),
    ...verdict.comparisons.map(
      ({ law, lower, upper, difference }) =>
        `${law}: ${lower.component} ${lower.value} ≤ ${upper.component} ${upper.value} (difference ${difference})`,
    ),
    ...why.map((reason) => `${verdict.status}: ${reason}`),
  ];
}
