/** Asks `src/core/decision` about one node: under today's settings, under earlier ones, and for the second vault. */

import { hasNumber } from '#core/audit/audit.ts';
import { listAwaited, MAX_AWAITING_COPY, mayAwaitCopy } from '#core/decision/awaited.ts';
import { type Decision, decideBackups, type KeptSet } from '#core/decision/decide.ts';
import type { Backup, NodeFacts } from '#core/decision/facts.ts';
import type { KeepReason } from '#core/decision/keep-reasons.ts';
import {
  compareWithEarlier,
  type EarlierEffect,
  listLongTerm,
  listSelectedByLongRules,
  type Today,
} from '#core/decision/long-term.ts';
import {
  describeEarlierSettings,
  mayEndWaitForCopy,
  pickLongTermPolicy,
  type RetentionSettings,
} from '#core/decision/settings.ts';
import { isDamaged, type Kept } from '#core/decision/view.ts';
import type { Instant } from '#core/names.ts';
import type { MachineSchedule } from '#core/retention/machine-schedule.ts';
import type { EarlierSettings } from '#core/retention/settings-record.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { type CopiedBackups, isCopied } from '../copies/copied-backups.ts';

/** The facts of one node in one vault, and the reads that the decision may ask for. */
export interface GatheredNode<B extends Backup> {
  readonly node: string;
  readonly settings: RetentionSettings;
  readonly facts: NodeFacts<B>;
  /** The same backups under other settings. */
  restate(settings: RetentionSettings): Promise<NodeFacts>;
  readChosenByRestore(): Promise<number | undefined>;
  readonly hasSecondVault: boolean;
  /** The copies in the second vault. Without one, those in the last that this vault had. */
  readCopied(): Promise<CopiedBackups | undefined>;
}

/** What may postpone an expiry. */
export interface Waits {
  readonly earlier?: readonly EarlierSettings[] | undefined;
  /** The earlier settings are compared, but keep nothing. */
  readonly isImmediate?: boolean | undefined;
  /** Lowered when the disk is full. Default: `MAX_AWAITING_COPY`. */
  readonly maxAwaitingCopy?: number | undefined;
  /** Given if a machine of a stack backs up the node, or did. */
  readonly machine?: MachineSchedule | undefined;
}

export interface ChangeEffect extends EarlierEffect {
  /** Names the earlier settings. */
  readonly change: string;
}

export interface NodeDecision<B extends Backup> extends Decision<B> {
  /** For each entry of `Waits.earlier`. */
  readonly changes: readonly ChangeEffect[];
  /** The backups that stay only because they have no copy, ascending. */
  readonly awaitingCopy: readonly number[];
}

export async function decideNode<B extends Backup>(given: GatheredNode<B>, waits: Waits): Promise<NodeDecision<B>> {
  const gathered = { ...given, readCopied: memoizeFirstCall(() => readPlausibleCopies(given)) };

  const unchecked = decideBackups(gathered.facts);
  if (unchecked.needs === undefined) return applyWaits(gathered, unchecked, waits);

  // While announced changes keep every backup, the choice of a restore decides nothing, and costs no request.
  const { earlier = [] } = waits;
  if (earlier.length > 0 && earlier.every(({ announcedAt }) => announcedAt !== null)) {
    const decided = await applyWaits(gathered, unchecked, waits);
    if (decided.awaitingCopy.length === 0 && decided.sets.every(({ keep }) => keep)) return decided;
  }

  const chosenByRestore = await gathered.readChosenByRestore();
  return applyWaits(gathered, decideBackups({ ...gathered.facts, chosenByRestore }), waits);
}

async function applyWaits<B extends Backup>(
  gathered: GatheredNode<B>,
  decision: Decision<B>,
  waits: Waits,
): Promise<NodeDecision<B>> {
  if (gathered.facts.forgotten !== undefined) return { ...decision, changes: [], awaitingCopy: [] };

  const changes = await compareSettings(gathered, decision, waits.earlier ?? []);
  const afterChanges = waits.isImmediate === true ? decision.sets : changes.reduce(keepForChange, decision.sets);

  const awaited = await findAwaited(gathered, afterChanges);
  const awaitingCopy = awaited.slice(0, waits.maxAwaitingCopy ?? MAX_AWAITING_COPY).sort((a, b) => a - b);
  const sets = keepAlso(afterChanges, awaitingCopy, { code: 'awaits-copy' }).map((each): KeptSet<B> => {
    const goesUncopied = !each.keep && awaited.includes(each.set.seq);
    return goesUncopied ? { ...each, reasons: [...each.reasons, { code: 'uncopied' }] } : each;
  });

  return { ...decision, sets, changes, awaitingCopy };
}

/** A record that is ahead of the vault's own backups says nothing about them. */
async function readPlausibleCopies({ readCopied, facts }: GatheredNode<Backup>): Promise<CopiedBackups | undefined> {
  const copied = await readCopied();
  return facts.backups.some(({ seq }) => seq >= (copied?.head ?? 0)) ? copied : undefined;
}

function keepAlso<B extends Backup>(sets: readonly KeptSet<B>[], seqs: readonly number[], reason: KeepReason) {
  const kept = new Set(seqs);
  return sets.map((each): KeptSet<B> => {
    const isGivenUp = isDamaged(each.set) && each.set.isGivenUp === true;
    return !each.keep && kept.has(each.set.seq) && !isGivenUp ? { ...each, keep: true, reasons: [reason] } : each;
  });
}

const keepForChange = <B extends Backup>(sets: readonly KeptSet<B>[], { kept, change }: ChangeEffect) =>
  keepAlso(sets, kept, { code: 'earlier-settings', change });

const restateLongTerm = ({ restate }: GatheredNode<Backup>, settings: RetentionSettings): Promise<NodeFacts> =>
  restate({ ...settings, policy: pickLongTermPolicy(settings.policy) });

const ASSUMED_CHANGES = {
  unreadable: 'the record of the earlier settings cannot be read',
  inherited: 'this was a second vault, whose settings are not on record',
};

async function compareSettings(
  gathered: GatheredNode<Backup>,
  decision: Decision<Backup>,
  earlier: readonly EarlierSettings[],
): Promise<ChangeEffect[]> {
  const { node, settings, facts, hasSecondVault, readCopied } = gathered;
  const readLongTerm = async (each: RetentionSettings) =>
    listLongTerm(await restateLongTerm(gathered, each), each.policy);
  const readToday = memoizeFirstCall(
    async (): Promise<Today> => ({ decision, longTerm: await readLongTerm(settings) }),
  );

  return Array.fromAsync(earlier, async (entry): Promise<ChangeEffect> => {
    const { origin, announcedAt } = entry;
    const change = origin === 'recorded' ? describeEarlierSettings(entry.settings, settings) : ASSUMED_CHANGES[origin];

    const covered = await listCovered(gathered, entry);
    if (covered.size === 0) return { change, kept: [], endangered: [], due: [] };

    const wanted = [...(await readLongTerm(entry.settings)), ...(await listNoLongerAwaited(gathered, entry))];
    const longTerm = wanted.filter(({ seq }) => covered.has(seq));
    const named = facts.backups.map(({ seq }) => seq).filter((seq) => hasNumber(entry.backups[node], seq));
    const effect = compareWithEarlier(await readToday(), longTerm, announcedAt === null ? [] : named);

    // After a fill, the second vault has these backups. The first copy shows that, so nobody is told before it.
    const awaitsFirstCopy = origin === 'inherited' && hasSecondVault && (await readCopied()) === undefined;
    return { ...effect, change, ...(awaitsFirstCopy && { due: [] }) };
  });
}

/** The backups to which earlier settings apply. */
async function listCovered(
  { node, facts, hasSecondVault, readCopied }: GatheredNode<Backup>,
  entry: EarlierSettings,
): Promise<Set<number>> {
  const all = facts.backups.map(({ seq }) => seq);
  const named = entry.backups[node];

  if (entry.origin === 'inherited') {
    const inherited = facts.backups.filter((backup) => backup.hasTombstone === true && !isDamaged(backup));
    const copied = inherited.length > 0 && hasSecondVault ? await readCopied() : undefined;
    return new Set(inherited.map(({ seq }) => seq).filter((seq) => !isCopied(copied, seq)));
  }

  // After the loss of a signing key, the newest backup is the only trusted one, and no earlier pass has kept it.
  if (entry.origin === 'unreadable' && named === undefined) return new Set(all.sort((a, b) => a - b).slice(0, -1));

  const { since, settings } = entry;
  if (since === null) return new Set(all.filter((seq) => hasNumber(named, seq)));
  if (!keepsAll(settings.policy)) return new Set(all);

  // Keeping every new snapshot for a week would use up the quota, and then no backup could be taken.
  const covered = facts.backups.filter((backup) => !isSnapshotAfter(backup, since));
  return new Set(covered.map(({ seq }) => seq));
}

const isSnapshotAfter = ({ readers, sealedAt }: Backup, time: Instant): boolean =>
  readers?.includes('nobody') === true && Date.parse(sealedAt) > Date.parse(time);

const restateForSecondVault = (gathered: GatheredNode<Backup>, settings: RetentionSettings): Promise<NodeFacts> =>
  restateLongTerm(gathered, { ...settings, role: 'second', policy: settings.secondRules ?? {} });

/** The backups from before a change that have no copy, and would wait for one only under the earlier settings. */
async function listNoLongerAwaited(gathered: GatheredNode<Backup>, entry: EarlierSettings): Promise<Kept[]> {
  const { settings, facts, hasSecondVault } = gathered;
  const { since, awaitingCopy = [] } = entry;
  if (!mayEndWaitForCopy(entry.settings, settings)) return [];

  const copied = await gathered.readCopied();
  // The last copy may have gone to another vault than the removed one, for which these backups waited.
  const isUncopied = ({ seq }: Backup): boolean =>
    !isCopied(copied, seq) || (!hasSecondVault && awaitingCopy.includes(seq));
  const isFromBefore = ({ sealedAt }: Backup): boolean => since === null || Date.parse(sealedAt) <= Date.parse(since);
  const candidates = facts.backups.filter(mayAwaitCopy).filter(isFromBefore).filter(isUncopied);
  if (candidates.length === 0) return [];

  const select = async (under: RetentionSettings): Promise<Kept[]> =>
    under.secondRules === undefined ? [] : listSelectedByLongRules(await restateForSecondVault(gathered, under));
  const unwanted = new Set(candidates.map(({ seq }) => seq));
  for (const { seq } of await select(settings)) unwanted.delete(seq);

  return (await select(entry.settings)).filter(({ seq }) => unwanted.has(seq));
}

/** The backups that would go without a copy, although the second vault would keep them. The most important first. */
async function findAwaited(gathered: GatheredNode<Backup>, sets: readonly KeptSet<Backup>[]): Promise<number[]> {
  const { settings, readCopied } = gathered;
  const going = sets.flatMap(({ set, keep }) => (!keep && mayAwaitCopy(set) ? set.seq : []));
  if (settings.secondRules === undefined || going.length === 0) return [];

  const copied = await readCopied();
  const uncopied = new Set(going.filter((seq) => !isCopied(copied, seq)));
  if (uncopied.size === 0) return [];

  return listAwaited(await restateForSecondVault(gathered, settings), uncopied);
}
