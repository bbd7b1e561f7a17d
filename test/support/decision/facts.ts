/** Plain data for the decision. The mutation tests load this for each mutant, so it imports little. */

import type { BackupCopy } from '#core/copies/copy-retention.ts';
import { type Decision, decideBackups } from '#core/decision/decide.ts';
import type { Backup, LedgerFacts, NodeFacts } from '#core/decision/facts.ts';
import type { KeepReason } from '#core/decision/keep-reasons.ts';
import { createCalendar } from '#core/time/calendar.ts';

/** Day 1 is Thursday, 1 January 2026. */
export const toDate = (day: number): Date => new Date(Date.UTC(2026, 0, 0) + Math.round(day * 86_400_000));
export const toTime = (day: number): string => toDate(day).toISOString();

/** By default, backup N is whole, in order, and of day N. */
export interface Sample extends Partial<Backup> {
  readonly day?: number;
  /** The offsets that its participant has. */
  readonly range?: readonly [after: number | 'unknown', to: number];
  readonly participant?: Partial<LedgerFacts['components'][number]>;
  readonly ofLedger?: Partial<LedgerFacts>;
  /** In the second account: what differs for each of its copies. Default: it has one. */
  readonly copied?: readonly Partial<BackupCopy>[];
}

export const DAMAGED = { condition: 'damaged', damagedPart: 'app.dump' } as const;
export const GIVEN_UP = { ...DAMAGED, isGivenUp: true } as const;
export const UNORDERED = { verdict: 'unknown' } as const;
export const PINNED = { reason: 'pre-upgrade' } as const;

export const onDays = (...days: number[]): Sample[] => days.map((day) => ({ day }));
export const plain = (count: number): Sample[] => Array.from({ length: count }, () => ({}));

export type Terms = Partial<NodeFacts>;

function toBackup(sample: Sample, index: number, { place }: Terms): Backup {
  const { seq = index + 1, day = seq, range, copied = [{}], condition = 'whole' } = sample;
  const sealedAt = toTime(day);

  const isWhole = condition !== 'damaged' && condition !== 'missing';
  const facts = {
    'db.prunedUpTo': String(range?.[0]),
    'db.historyEnd': String(range?.[1]),
    'db.recipients': sample.recipients,
  };
  const manifest = { node: 'bank', seq, sealedAt, facts, components: [{ component: 'db', role: 'participant' }] };
  const ledger: LedgerFacts = {
    manifest: manifest as unknown as LedgerFacts['manifest'],
    opens: true,
    hasDefect: !isWhole,
    hasDamagedReceipt: false,
    components: [
      { component: 'app', isWhole, hasFailedRestore: false, isRead: true },
      { component: 'db', isWhole, hasFailedRestore: false, isRead: true, ...sample.participant },
    ],
    ...sample.ofLedger,
  };

  const times = { slot: sealedAt, takenAt: toDate(day), copiedAt: toDate(day) };
  const copy: BackupCopy = { kind: 'instance', source: 'db', node: 'bank', seq, isPinned: false, ...times };

  return {
    seq,
    sealedAt,
    reason: 'schedule',
    verdict: 'proven',
    condition,
    hasTombstone: place === 'second-vault',
    ...(range && { ledger }),
    ...(place === 'second-account' && { copies: copied.map((each) => ({ ...copy, ...each })) }),
    ...sample,
  };
}

/** By default: the first vault, `keepLast: 1`, and half a day after the last backup. */
export const toFacts = (samples: readonly Sample[], terms: Terms = {}): NodeFacts => ({
  place: 'first-vault',
  backups: samples.map((sample, index) => toBackup(sample, index, terms)),
  policy: { keepLast: 1 },
  calendar: createCalendar('UTC'),
  now: toDate((samples.at(-1)?.day ?? samples.length) + 0.5),
  ...terms,
});

export const decide = (samples: readonly Sample[], terms?: Terms): Decision<Backup> =>
  decideBackups(toFacts(samples, terms));

/** Ascending. */
export const listKept = (samples: readonly Sample[], terms?: Terms): number[] =>
  decide(samples, terms)
    .sets.flatMap(({ set, keep }) => (keep ? set.seq : []))
    .toReversed();

/** The backups that stay with this reason, ascending. */
export const keptFor = (code: KeepReason['code'], samples: readonly Sample[], terms?: Terms): number[] =>
  decide(samples, terms)
    .sets.filter(({ keep, reasons }) => keep && reasons.some((reason) => reason.code === code))
    .map(({ set }) => set.seq)
    .toReversed();

export const explainOldest = (samples: readonly Sample[], terms?: Terms): readonly KeepReason[] | undefined =>
  decide(samples, terms).sets.at(-1)?.reasons;
