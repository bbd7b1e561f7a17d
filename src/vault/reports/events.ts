import type { ZodType } from 'zod';
import { formatSetId } from '#core/names.ts';
import { type Citation, type ReportEvent, truncateText } from '#core/reports/report.ts';
import { DATABASE_COPIES_PREFIX } from '#core/restore/database-copy.ts';
import { describeRestoreSource, RestoreEntry } from '#core/restore/restore-log.ts';
import { isUndoRun } from '#core/restore/run-record.ts';
import { formatStatement, Takeover } from '#core/restore/takeover.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { getRestoresPrefix, getTakeoversPrefix } from '../layout/layout.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import { isSignedByTrustedKey } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readCopyHistory } from '../records/database-copies.ts';
import type { ReportFacts } from './backups.ts';
import { listKeyChanges } from './key-changes.ts';

export interface ReportedEvents {
  readonly events: ReportEvent[];
  /** Why events may be missing. */
  readonly limits: string[];
}

/** The recoveries, copies and key changes of the period, oldest first. */
export async function listEvents(facts: ReportFacts): Promise<ReportedEvents> {
  const unread: string[] = [];
  const events: ReportEvent[] = [];

  for (const node of facts.nodes) {
    events.push(...(await listRecoveries(facts, node.node, unread)));
    events.push(...(await listTakeovers(facts, node.node, unread)));
    events.push(...listKeyChanges(node));
  }
  events.push(...(await listCopies(facts, unread)));

  const count = formatCount(unread.length, 'record');
  const limit = `The list of recoveries and copies may be incomplete: ${count} cannot be read, such as ${unread[0]}.`;
  return {
    events: events
      .filter(({ at }) => isInPeriod(facts, at))
      .map((event) => ({ ...event, by: event.by && truncateText(event.by), text: truncateText(event.text) }))
      .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at)),
    limits: unread.length === 0 ? [] : [truncateText(limit)],
  };
}

const isInPeriod = ({ period }: ReportFacts, at: string): boolean =>
  Date.parse(at) >= period.from && Date.parse(at) < period.to;

const cite = ({ key, sha256 }: Citation): Citation[] => [{ key, sha256 }];

/** Reads a numbered log, and adds the keys of the records that it cannot read to `unread`. */
async function readRecords<T>({ vault }: ReportFacts, prefix: string, schema: ZodType<T>, unread: string[]) {
  const keys = await listNumberedKeys(vault, prefix);
  const records = await mapConcurrent(keys, (key) => readIfIntact(vault, key, schema));
  unread.push(...keys.filter((_, index) => records[index] === undefined));
  return records.filter((record) => record !== undefined);
}

async function listRecoveries(facts: ReportFacts, node: string, unread: string[]): Promise<ReportEvent[]> {
  const entries = await readRecords(facts, getRestoresPrefix(node), RestoreEntry, unread);
  const described = [...entries.flatMap(describeAct), ...describeRuns(entries), ...describeLoneStarts(entries)];

  return mapConcurrent(
    described.filter(({ entry }) => isInPeriod(facts, entry.value.at)),
    async ({ entry, text }): Promise<ReportEvent> => ({
      kind: 'recovery',
      at: entry.value.at,
      node,
      by: entry.value.by,
      text,
      basis: (await isSignedByTrustedKey(facts.vault, facts.trust, entry)) ? 'verified' : 'recorded',
      evidence: cite(entry),
    }),
  );
}

interface DescribedEntry {
  readonly entry: Document<RestoreEntry>;
  readonly text: string;
}

function describeAct(entry: Document<RestoreEntry>): DescribedEntry[] {
  const { act, plan, set = 'a backup', databases = [] } = entry.value;
  const names = databases.map(({ database }) => database).join(', ');

  if (act === 'approved') return [{ entry, text: `Approved the plan ${plan.slice(0, 12)} to restore ${set}.` }];
  if (act === 'undone') return [{ entry, text: `Undid the restore of ${names} from ${set}.` }];
  if (act !== 'restored') return [];
  return [{ entry, text: `Restored ${names} ${describeRestoreSource(entry.value)} (plan ${plan.slice(0, 12)}).` }];
}

/** A recovery that a person runs step by step may have changed a database before it failed or was given up. */
function describeLoneStarts(entries: readonly Document<RestoreEntry>[]): DescribedEntry[] {
  const listed = new Set(
    entries.flatMap(({ value: { act, plan } }) => (act === 'run' || act === 'restored' ? plan : [])),
  );

  return entries
    .filter(({ value }) => value.act === 'begun' && !listed.has(value.plan))
    .map((entry) => ({ entry, text: `Paused the backups for a recovery (plan ${entry.value.plan.slice(0, 12)}).` }));
}

const RUN_ENDS = { finished: 'Finished', abandoned: 'Abandoned' } as const;

/** A run stores a record after each step. Its first one and its end are events. */
function describeRuns(entries: readonly Document<RestoreEntry>[]): DescribedEntry[] {
  const begun = new Set<string>();
  const ended = new Set<string>();
  const described: DescribedEntry[] = [];

  for (const entry of entries) {
    const { run, plan } = entry.value;
    if (run === undefined) continue;

    const id = `${plan} ${run.startedAt}`;
    const what = `${isUndoRun(run) ? 'the undoing of a recovery' : 'a recovery'} of ${run.nodes.join(', ')} (plan ${plan.slice(0, 12)})`;
    if (!begun.has(id)) described.push({ entry, text: `Began ${what}.` });
    begun.add(id);

    if ((run.state !== 'finished' && run.state !== 'abandoned') || ended.has(id)) continue;
    described.push({ entry, text: `${RUN_ENDS[run.state]} ${what}.` });
    ended.add(id);
  }
  return described;
}

/** These records have no signature. */
async function listTakeovers(facts: ReportFacts, node: string, unread: string[]): Promise<ReportEvent[]> {
  const takeovers = await readRecords(facts, getTakeoversPrefix(node), Takeover, unread);

  return takeovers.map((takeover) => {
    const { at, to, seq, statement } = takeover.value;
    const text = `Gave the keys of ${formatSetId(node, seq)} to the node at ${to}.`;
    const by = statement === undefined ? null : formatStatement(statement);
    return { kind: 'recovery', at, node, by, text, basis: 'recorded', evidence: cite(takeover) };
  });
}

async function listCopies({ vault, trust, formatTime }: ReportFacts, unread: string[]): Promise<ReportEvent[]> {
  const findings: Finding[] = [];
  const history = await readOrAddFinding(findings, DATABASE_COPIES_PREFIX, () => readCopyHistory(vault, trust));
  unread.push(...findings.map(({ text }) => text));

  return (history ?? []).flatMap(({ copy, removal, isTrusted }) => {
    const { node, name, set, pointInTime, until, securityGroups } = copy;
    const toEvent = ({ at, by }: Pick<ReportEvent, 'at' | 'by'>, text: string): ReportEvent => {
      return { kind: 'copy', at, node, by, text, basis: isTrusted ? 'verified' : 'recorded', evidence: [] };
    };

    const source = pointInTime === undefined ? set : `the databases at ${formatTime(pointInTime)}`;
    const reach = `for ${securityGroups.join(', ')} until ${formatTime(until)}`;
    const created = toEvent(copy, `Restored ${source} beside production as ${name}, ${reach}.`);
    return removal === undefined ? [created] : [created, toEvent(removal, `Removed the copy ${name}.`)];
  });
}
