import { LAG_SECONDS } from '#core/members/alarms.ts';
import { type DeliveryReceipt, getFullyDeliveredPosition, isSubscribedToChain } from '#core/members/delivery.ts';
import { isAwaited, MANUAL_SUSPENSION_FAULT, type Member } from '#core/members/members.ts';
import { buildControl, buildRow, type Citation, type Control, type RowParts } from '#core/reports/report.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readDeliveryReceiptsNewestFirst } from '../members/deliveries.ts';
import { readMemberVersions } from '../members/members.ts';
import { getBasis, listProblems, type ReportedBackup, type ReportFacts } from './backups.ts';

const HEADING = {
  id: 'members',
  title: 'Members are served',
  criterion: `Signed receipts show that each run of the period reached each member who wanted it within ${formatSeconds(LAG_SECONDS)}. Runs from before a member joined or resumed have no deadline.`,
} as const;

export async function assessMembers(facts: ReportFacts): Promise<Control> {
  const registered = await listVaultSubfolderNames(facts.vault, 'members');
  const ids = new Set([...registered, ...facts.verified.members.map(({ member }) => member)]);
  const rows = await mapConcurrent([...ids].toSorted(), async (id) => {
    facts.signal.throwIfAborted();
    const findings = listProblems(facts.verified.members.find(({ member }) => member === id)?.findings ?? []);
    const parts = findings.length > 0 ? undefined : await readOrAddFinding(findings, id, () => judgeMember(facts, id));
    const details = findings.map(({ text }) => text);
    return buildRow(id, parts ?? { result: 'unknown', text: 'Its records could not be verified.', details });
  });
  return buildControl(HEADING, rows);
}

type Receipt = Citation & Pick<DeliveryReceipt, 'cursors'> & { readonly at: number };

/** What became of a run that a member wanted. `waited`: milliseconds that count against the deadline. */
interface Delivery {
  readonly run: ReportedBackup;
  readonly receipt: Receipt | undefined;
  readonly waited: number;
  /** Whether the member still wants it. */
  readonly isOpen: boolean;
}

async function judgeMember(facts: ReportFacts, id: string): Promise<RowParts> {
  const { vault, period, nodes, policy } = facts;
  const chains = nodes.filter(({ isChain }) => isChain);
  const newest = chains.map(({ inPeriod, before }) => inPeriod.at(-1) ?? before);
  const notApplicable = { result: 'not-applicable', basis: 'recorded', evidence: newest } as const;
  if (policy?.disabledMembers.includes(id) === true) return { ...notApplicable, text: 'Disabled in the config.' };
  const versions = (await readMemberVersions(vault, id)).map(({ value }) => value);
  const receipts: Receipt[] = [];
  for await (const { key, sha256, value } of readDeliveryReceiptsNewestFirst(vault, id)) {
    if (Date.parse(value.at) < period.from) break;
    receipts.push({ key, sha256, cursors: value.cursors, at: Date.parse(value.at) });
  }
  receipts.reverse();
  const deliveries = chains.flatMap(({ node, inPeriod }) =>
    inPeriod.flatMap((run) => traceDelivery(node, run, versions, receipts, facts) ?? []),
  );
  if (deliveries.length === 0) return { ...notApplicable, text: 'No run of the period was due to this member.' };
  return judgeDeliveries(deliveries, versions.at(-1), facts);
}

/** A fault does not end the duty to deliver; a pause, leaving, or the operator's suspension does. */
const wantsChain = (version: Member, node: string): boolean =>
  version.environmentBackupTarget &&
  !isAwaited(version) &&
  version.destination !== null &&
  version.fault?.name !== MANUAL_SUSPENSION_FAULT &&
  isSubscribedToChain(version, node);

/** Undefined if the member did not want the run at any time of the period. */
function traceDelivery(
  node: string,
  run: ReportedBackup,
  versions: readonly Member[],
  receipts: readonly Receipt[],
  { period, now }: ReportFacts,
): Delivery | undefined {
  const current = versions.findLastIndex(({ at }) => Date.parse(at) <= run.sealedAt);
  const first = versions.findIndex((each, index) => index >= current && wantsChain(each, node));
  const version = versions[first];
  if (version === undefined || Date.parse(version.at) >= period.to) return undefined;
  const stop = versions.find((each, index) => index > first && !wantsChain(each, node));
  const receipt = receipts.find(({ cursors, at }) => {
    const wanted = versions.findLast((each) => Date.parse(each.at) <= at) ?? version;
    return (getFullyDeliveredPosition(cursors[node], wanted)?.seq ?? 0) >= run.seq;
  });
  const end = Math.min(receipt?.at ?? now, stop === undefined ? now : Date.parse(stop.at));
  const waited = first === current ? Math.max(0, end - run.sealedAt) : 0;
  return { run, receipt, waited, isOpen: receipt === undefined && stop === undefined };
}

function judgeDeliveries(deliveries: readonly Delivery[], member: Member | undefined, { now }: ReportFacts): RowParts {
  const delivered = deliveries.filter(({ receipt }) => receipt !== undefined);
  const late = deliveries.filter(({ waited }) => waited > LAG_SECONDS * 1000);
  const open = deliveries.filter((each) => each.isOpen && !late.includes(each));
  const dropped = deliveries.filter((each) => each.receipt === undefined && !each.isOpen && !late.includes(each));
  const longest = deliveries.reduce((max, { waited }) => Math.max(max, waited), 0);
  const isBackfilling = open.some(({ run }) => now - run.sealedAt > LAG_SECONDS * 1000);
  const basis = getBasis(deliveries.map(({ run }) => run));
  const wait = longest === 0 ? '' : ` The longest wait was ${formatSeconds(longest / 1000)}.`;
  const fault = member?.fault ?? null;
  return {
    result: late.length > 0 ? 'not-met' : isBackfilling || delivered.length === 0 ? 'unknown' : 'met',
    // Only the unsigned registry says that the member stopped wanting a run.
    basis: basis === 'verified' && dropped.length > 0 ? 'recorded' : basis,
    text: `${delivered.length} of ${formatCount(deliveries.length, 'run')} delivered.${wait}`,
    details: [
      ...(fault === null ? [] : [`Now ${member?.state}: ${fault.message}`]),
      ...(open.length === 0 ? [] : [`${open.length} still to be delivered`]),
      ...(dropped.length === 0 ? [] : [`${dropped.length} no longer due: the member paused, left or was suspended`]),
      ...late.map(
        ({ run, receipt, waited }) =>
          `${run.id}: ${receipt ? 'late by' : 'not delivered; overdue by'} ${formatSeconds(waited / 1000 - LAG_SECONDS)}`,
      ),
    ],
    figures: {
      due: deliveries.length,
      delivered: delivered.length,
      late: late.length,
      longestWaitSeconds: Math.round(longest / 1000),
    },
    evidence: [delivered.at(-1)?.receipt, deliveries.at(-1)?.run, ...late.map(({ run }) => run)],
  };
}
