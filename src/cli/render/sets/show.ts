import {
  findIdentitiesAbsence,
  isAbsentIdentitiesArtifact,
  isAbsentIdentitiesNoteName,
} from '#core/sets/absent-identities.ts';
import { getComponentBytes, isChunked } from '#core/sets/chunks.ts';
import { ORDER_WORDS } from '#core/sets/order-words.ts';
import type { Verdict } from '#core/sets/positions.ts';
import type { Artifact, EndReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatCounter, formatCounterValue } from '#core/text/format-counter.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '#features/shared/format.ts';
import type { ChainBackupDetails } from '#features/status/sets/chain-details.ts';
import type { SetDetails } from '#features/status/sets/details.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatHistoryFiles } from '../chain/history.ts';
import { buildAbsentIdentitiesRows } from './identities.ts';

/** Positions, versions, recipients and the ledger’s other facts are shown only with `isVerbose`. */
export function formatSetDetails(set: SetDetails, now: Date, isVerbose: boolean, render: RenderAdvice): string[] {
  const { receipts } = set;
  const { value } = set.manifest;
  const order = value.waves.map((wave) => wave.join(' + ')).join(' → ');
  const areIdentitiesAbsent = findIdentitiesAbsence(value) !== undefined;
  const recoveryPoint = getRecoveryPoint(
    value,
    [...receipts.values()].flatMap(({ end }) => end?.value ?? []),
  );
  return [
    ...(set.isDamaged === true
      ? [render(`${set.id} is DAMAGED: \`ledgerhold status\` says why, and what to do.`)]
      : []),
    ...formatTable([
      ...buildSealRows(set, now),
      ['data as of', `${recoveryPoint} (${formatTimeAgo(recoveryPoint, now)})`],
      ...(set.tombstone === undefined ? [] : [['expired', set.tombstone.value.reasons.join('; ')]]),
      ['database order', `${order} (${ORDER_WORDS[value.verdict.status]})`],
      ...(isVerbose ? [['time span', `all parts were started within ${formatSeconds(value.spreadSeconds)}`]] : []),
      ...buildAbsentIdentitiesRows(value, render),
      ...buildSignerRows(set),
      // The facts of a component, `component.name`, are shown with its receipt.
      ...listFactsWithoutAbsenceFields(value.facts, areIdentitiesAbsent).filter(
        ([name]) => isVerbose && receipts.get(name.split('.')[0] ?? '')?.end === undefined,
      ),
    ]),
    ...value.components.flatMap(({ component, role }) => formatComponent(component, role, receipts, isVerbose, render)),
    ...formatOrderVerdict(value.verdict, render),
    '',
    render(NOT_VERIFIED),
  ];
}

export function formatChainManifest(backup: ChainBackupDetails, now: Date, render: RenderAdvice): string[] {
  const { head, orphaned } = backup.manifest.value;
  const replaced = `${formatCount(orphaned.length, 'earlier file')}, after a reorganisation`;
  return [
    ...formatTable([
      ...buildSealRows(backup, now),
      ['ends with', head === null ? 'no block yet' : `block ${head.number}, ${head.hash}`],
      ...(orphaned.length === 0 ? [] : [['replaces', replaced]]),
      ...buildSignerRows(backup),
    ]),
    '',
    ...(backup.entries.length === 0 ? ['  no new blocks'] : formatHistoryFiles(backup.entries)),
    '',
    render(NOT_VERIFIED),
  ];
}

const NOT_VERIFIED = 'The files were not read: `ledgerhold verify` checks them.';

const buildSealRows = ({ id, manifest: { value } }: SetDetails | ChainBackupDetails, now: Date): string[][] => [
  ['backup', `${id}, finished ${value.sealedAt} (${formatTimeAgo(value.sealedAt, now)})`],
  ['scheduled', `${value.slot}, attempt ${value.fence}, reason ${value.reason}`],
];

const buildSignerRows = ({ manifest, signature }: SetDetails | ChainBackupDetails): string[][] => [
  ['manifest hash', manifest.sha256],
  ['signing key', `${manifest.value.signer}${signature === undefined ? '' : `, signature ${signature}`}`],
];

/** Leaves out the facts about absent identities, because those have their own rows. */
const listFactsWithoutAbsenceFields = (
  facts: Readonly<Record<string, string>>,
  areIdentitiesAbsent: boolean,
): [string, string][] =>
  Object.entries(facts).filter(([name]) => !(areIdentitiesAbsent && isAbsentIdentitiesNoteName(name)));

function formatComponent(
  component: string,
  role: string,
  receipts: SetDetails['receipts'],
  isVerbose: boolean,
  render: RenderAdvice,
): string[] {
  const { start, end } = receipts.get(component) ?? {};
  const predecessors = start?.value.predecessors.map((each) => each.component) ?? [];
  const title = ['', `The backup contains ${component}${role === component ? '' : ` (${role})`}:`];
  if (end === undefined) return [...title, '  its receipt is missing'];
  const { startedAt, endedAt, artifacts, reading, versions, notes } = end.value;
  const facts = listFactsWithoutAbsenceFields({ ...versions, ...notes }, artifacts.some(isAbsentIdentitiesArtifact));
  const took = formatSeconds((Date.parse(endedAt) - Date.parse(startedAt)) / 1000);
  return [
    ...title,
    ...formatTable([
      ['  from', start === undefined ? 'its start receipt is missing' : start.value.source.at],
      ['  taken', `${startedAt} to ${endedAt} (${took})`],
      ...(predecessors.length === 0 ? [] : [['  after', predecessors.join(', ')]]),
      ...artifacts.map((artifact) => ['  file', formatArtifact(artifact, notes)]),
      ...(isVerbose || reading?.status === 'unknown' ? buildReadingRows(reading, render) : []),
      ...(isVerbose ? facts.map(([name, text]) => [`  ${name}`, text]) : []),
    ]),
  ];
}

const formatArtifact = (artifact: Artifact, notes: EndReceipt['notes']): string => {
  const stored = isChunked(artifact)
    ? getComponentBytes({ artifacts: [artifact], notes }, 'bytesStored')
    : artifact.size;
  return `${artifact.key}, ${formatBytes(artifact.plain.size)}, stored as ${formatBytes(stored)}`;
};

function buildReadingRows(reading: EndReceipt['reading'], render: RenderAdvice): string[][] {
  if (reading === undefined) return [];
  if (reading.status === 'unknown') return [['  position', `unknown: ${render(reading.reason)}`]];
  return [
    ...(reading.identity === null ? [] : [['  identity', reading.identity]]),
    ...reading.counters.map(({ name, scope, value, unit }) => [
      '  position',
      `${formatCounter({ name, value, unit })}${unit === 'microseconds' ? '' : ` (${unit})`}${scope === undefined ? '' : ` on ${scope}`}`,
    ]),
  ];
}

function formatOrderVerdict(verdict: Verdict, render: RenderAdvice): string[] {
  const why = verdict.status === 'unknown' ? verdict.reasons : verdict.status === 'violated' ? verdict.violations : [];
  return [
    ...(verdict.comparisons.length === 0 ? [] : ['']),
    ...verdict.comparisons.map(
      ({ law, lower, upper, unit }) =>
        `${lower.component} (at ${formatCounterValue(lower.value, unit)}) must not be ahead of ${upper.component} (at ${formatCounterValue(upper.value, unit)}): ${law}`,
    ),
    ...why.map((reason) => `${verdict.status}: ${render(reason)}`),
  ];
}
