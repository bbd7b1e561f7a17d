import { selectByDataTime, selectByPolicy } from '#core/decision/periods.ts';
import { ignoreError } from '#core/errors.ts';
import { parseSetSeq } from '#core/names.ts';
import { buildControl, type Control, OPTIONAL_CONTROLS, type RowParts } from '#core/reports/report.ts';
import { isExtraBackup } from '#core/sets/extra-backup.ts';
import {
  describePolicyReason,
  formatRetention,
  type PolicyReason,
  type RetentionPolicy,
} from '#core/sets/retention-policy.ts';
import { formatCount } from '#core/text/format-count.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { readDataTime } from '../retention/receipts.ts';
import { isGivenUp, listGivenUpSince, tryReadTombstone } from '../sets/given-up.ts';
import type { BackupRow } from '../sets/inventory.ts';
import {
  buildNodeRows,
  citeEnds,
  explainMissingManifests,
  explainUncheckedRows,
  findPolicyNode,
  isIntact,
  listKeptRows,
  type ReportedNode,
  type ReportFacts,
} from './backups.ts';

const HEADING = {
  id: 'retention',
  title: OPTIONAL_CONTROLS.retention,
  criterion:
    'Each backup that the config’s retention keeps is in the vault and intact, unless it had expired before the period. Holds are listed.',
} as const;

/** Undefined unless the policy asks for this control. */
export async function assessRetention(facts: ReportFacts): Promise<Control | undefined> {
  if (facts.policy?.assessesRetention !== true) return undefined;
  const nodes = facts.nodes.filter(({ isChain }) => !isChain);
  const judge = async (node: ReportedNode): Promise<RowParts> => {
    const keep = findPolicyNode(facts, node)?.retention;
    if (keep !== undefined) return judgeRetention(facts, node, keep);
    return { result: 'not-applicable', basis: 'recorded', text: 'The config has no retention for it.' };
  };
  return buildControl(HEADING, await buildNodeRows(nodes, judge));
}

/** A backup that a signed manifest shows. Without a row, it has expired. */
interface MadeBackup {
  readonly id: string;
  readonly sealedAt: string;
  readonly row: BackupRow | undefined;
}

const mayBeIntact = ({ row }: MadeBackup): boolean => row !== undefined && isIntact(row) !== false;

/** Applies the policy to all backups that were ever made, and looks for those that it chooses in the inventory. */
async function judgeRetention(facts: ReportFacts, node: ReportedNode, keep: RetentionPolicy): Promise<RowParts> {
  const { trust, verified, formatTime } = facts;
  if (node.inventory === undefined) return { result: 'unknown', text: 'Its records cannot be read.' };
  const rows = listKeptRows(node);
  const rowsById = new Map(rows.map((row) => [row.stored.id, row]));
  const made = verified.sets.flatMap(({ set: id, sealedAt }): MadeBackup[] =>
    sealedAt !== undefined && id.startsWith(`${node.node}/`) ? [{ id, sealedAt, row: rowsById.get(id) }] : [],
  );
  if (made.length === 0) return { result: 'unknown', text: 'There is no backup.' };
  const chosen = await chooseBackups(facts, node, keep, made);
  const lacking = [...chosen].filter(([backup]) => !mayBeIntact(backup));
  const absent = await mapConcurrent(lacking, ([backup, reason]) =>
    explainAbsence(facts, node, backup, describePolicyReason(reason)),
  );
  const breaches = absent.flat().filter(({ isBreach }) => isBreach);
  const earlier = absent.flat().length - breaches.length;
  const unknown = [...explainUncheckedRows(rows), ...explainMissingManifests(facts, node)];
  const intact = rows.filter((row) => isIntact(row) === true);
  const since = intact[0] === undefined ? '' : `, the oldest of ${formatTime(intact[0].manifest.sealedAt)}`;
  return {
    result: breaches.length > 0 ? 'not-met' : unknown.length > 0 ? 'unknown' : 'met',
    basis: trust.size > 0 ? 'verified' : 'unknown',
    text: `${formatCount(intact.length, 'intact backup is', 'intact backups are')} kept${since}. The policy is { ${formatRetention(keep)} }.`,
    details: [
      ...unknown,
      ...breaches.map(({ text }) => text),
      ...(earlier === 0 ? [] : [`${earlier} that it would keep had expired before the period`]),
    ],
    figures: { kept: intact.length, lacking: breaches.length, expiredEarlier: earlier },
    evidence: citeEnds(node.manifests),
  };
}

/** By the time of the manifests, and by that of the data for the backups that are kept or were given up in the period. */
async function chooseBackups(facts: ReportFacts, node: ReportedNode, keep: RetentionPolicy, made: MadeBackup[]) {
  const { vault, policy, period } = facts;
  const calendar = createCalendar(policy?.timeZone ?? 'UTC');
  const best = selectByPolicy(made.toReversed(), keep, calendar, mayBeIntact);

  // In a period without an intact backup, one that expired long ago must not hide the loss of the one that is kept.
  const served = new Set(best.flatMap(([backup, reason]) => (mayBeIntact(backup) ? describePolicyReason(reason) : [])));
  const kept = selectByPolicy(made.toReversed(), keep, calendar, ({ row }) => row !== undefined);
  const lost = kept.filter(([, reason]) => !served.has(describePolicyReason(reason)));

  const chosen = new Map([...lost, ...best]);
  if (keep.monthly === undefined && keep.yearly === undefined) return chosen;
  const givenUp = await mapConcurrent(await listGivenUpSince(vault, node.node, period.from), ({ seq }) =>
    readManifestIfIntact(vault, node.node, seq).catch(ignoreError(ColdObject)),
  );
  const newestFirst = [
    ...listKeptRows(node).map((row) => ({ manifest: row.manifest, isSound: isIntact(row) !== false })),
    ...givenUp.flatMap((each) => (each ? { manifest: each.value, isSound: false } : [])),
  ].sort((a, b) => b.manifest.seq - a.manifest.seq);

  const scheduled = newestFirst.filter(({ manifest }) => !isExtraBackup(manifest));
  const dated = await mapConcurrent(scheduled, async ({ manifest, isSound }) => ({
    ...manifest,
    isSound,
    dataTime: await readDataTime({ vault, keep, calendar }, manifest).catch(ignoreError(ColdObject)),
  }));
  const selected = selectByDataTime(
    dated,
    { policy: keep, calendar, now: new Date(facts.now) },
    ({ isSound }) => isSound,
  );

  const byData = new Map<number, PolicyReason>(selected.map(([{ seq }, reason]) => [seq, reason]));
  for (const backup of made) {
    const reason = byData.get(parseSetSeq(backup.id));
    if (reason !== undefined) chosen.set(backup, reason);
  }
  return chosen;
}

async function explainAbsence(
  { vault, period, formatTime }: ReportFacts,
  { node }: ReportedNode,
  backup: MadeBackup,
  reason: string,
) {
  const { id, row } = backup;
  if (row !== undefined)
    return [
      { isBreach: true, text: `${id}, ${reason}, ${row.opens === false ? 'opens with no known key' : 'is damaged'}` },
    ];
  const manifest = await readManifestIfIntact(vault, node, parseSetSeq(id)).catch(ignoreError(ColdObject));
  // No rule counts the backups that the scheduler has added.
  if (manifest !== undefined && isExtraBackup(manifest.value)) return [];
  const tombstone = await tryReadTombstone(vault, node, parseSetSeq(id));
  if (tombstone === undefined) return [{ isBreach: true, text: `${id}, ${reason}, is gone` }];
  const { expiredAt } = tombstone;
  const text = `${id}, ${reason}, ${isGivenUp(tombstone) ? 'was given up as damaged' : 'expired'} on ${formatTime(expiredAt)}`;
  return [{ isBreach: Date.parse(expiredAt) >= period.from, text }];
}
