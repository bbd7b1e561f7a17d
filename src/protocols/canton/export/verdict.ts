import * as z from 'zod';
import { formatCount } from '#core/text/format-count.ts';
import { DAY_MS } from '#core/time/day.ts';
import { canton } from '../canton.ts';
import type { ParticipantContents } from './contents.ts';

/** What is known about the participant, apart from the state that was read. Each list has one sentence for each fact. */
export interface History {
  /** Whether the state was read from the database that the config names for the participant. */
  readonly isOwnDatabase: boolean;
  /** The clients that may write to that database. */
  readonly writers: readonly string[];
  /** The synchronizers whose sequencer has disabled the participant. */
  readonly refusedBy: readonly string[];
  /** Records of a later state. */
  readonly later: readonly string[];
  /** Why a later state may exist without a record, including the records that could not be read. */
  readonly doubts: readonly string[];
}

export const Refusal = z.object({
  reason: z.enum(['inconsistent', 'ran-later', 'running', 'statement-needed']),
  message: z.string(),
  remedy: z.string(),
});
export type Refusal = z.infer<typeof Refusal>;

/**
 * Why no import files may be written. Canton accepts an outdated export, whose spent contracts can then be spent again.
 * `statedOffset`: the operator states that the participant never ran after it. That removes doubts, but no evidence.
 */
export function listRefusals(contents: ParticipantContents, history: History, statedOffset?: number): Refusal[] {
  const { inconsistencies, hasLaterRows, offset } = contents;
  const { isOwnDatabase, writers } = history;
  const refusals = inconsistencies.map(
    (message): Refusal => ({ reason: 'inconsistent', message, remedy: OTHER_SOURCE }),
  );

  const later = [...history.later, ...(hasLaterRows && !isOwnDatabase ? [CAPTURED_WHILE_BUSY] : [])];
  refusals.push(...later.map((message): Refusal => ({ reason: 'ran-later', message, remedy: LATER_SOURCE })));

  if (writers.length > 0 && !isRefusedEverywhere(contents, history)) {
    const message = `the participant seems to be running: its database is in use by ${writers.join(', ')}`;
    refusals.push({ reason: 'running', message, remedy: 'Stop it permanently, and run this with --from database.' });
  }

  const doubt = findDoubt(contents, history, statedOffset);
  // The statement is not offered while it would be false.
  if (doubt === undefined || refusals.length > 0) return refusals;
  const remedy = `If you are certain that the participant processed nothing after this state, and that no exported contract was spent on another participant, add --never-ran-after ${offset}.`;
  return [{ reason: 'statement-needed', message: doubt, remedy }];
}

const OTHER_SOURCE = 'Use another backup or database, or run `repair.export_acs` in the participant’s console.';
const LATER_SOURCE =
  'Export the participant’s last state. If that is lost, no export is safe: restore a backup, and let it catch up.';
const CAPTURED_WHILE_BUSY = `the participant was processing later transactions when this state was captured`;

function findDoubt(
  { offset, pendingRequests }: ParticipantContents,
  { isOwnDatabase, doubts }: History,
  statedOffset: number | undefined,
): string | undefined {
  if (statedOffset === offset) return undefined;
  if (statedOffset !== undefined) return `you stated the offset ${statedOffset}, but this state ends at ${offset}`;
  if (!isOwnDatabase) return 'a backup or copy cannot show that the participant did not run later';
  if (pendingRequests > 0)
    return 'requests were in progress when the participant stopped, and may have spent contracts';
  return doubts.length === 0 ? undefined : 'the participant’s database may not have its last state';
}

const isRefusedEverywhere = ({ synchronizers }: ParticipantContents, { refusedBy }: History): boolean =>
  synchronizers.length > 0 && synchronizers.every(({ synchronizer }) => refusedBy.includes(synchronizer));

/** Whether a synchronizer probably still has the events that the participant has missed. */
export const mayCatchUp = ({ synchronizers }: ParticipantContents, { refusedBy }: History, now: Date): boolean =>
  synchronizers.some(
    ({ synchronizer, recordTime }) =>
      !refusedBy.includes(synchronizer) && now.getTime() - Date.parse(recordTime) < canton.restore.maxAgeDays * DAY_MS,
  );

/** What an import would lack, or could get wrong although the state is the last one. */
export function listCautions(contents: ParticipantContents): string[] {
  const { leftOut, pendingRequests, hasLaterRows, missingPackages, synchronizers } = contents;
  const outdated = synchronizers.reduce((sum, each) => sum + each.possiblyOutdated, 0);
  const cautions: [count: number, text: string][] = [
    [
      outdated,
      `Possibly outdated: ${formatCount(outdated, 'contract')} that the exported parties only observe. Signatories on other participants can spend such a contract while this one is down.`,
    ],
    [
      pendingRequests,
      `The participant had no result yet for ${formatCount(pendingRequests, 'request')}. If the synchronizer approved one, its inputs are spent, although they are active here. Ask your counterparties before you spend anything.`,
    ],
    [
      Number(hasLaterRows),
      'The database has transactions beyond its ledger end. The contracts that they spend are left out, and those that they create are missing.',
    ],
    [
      leftOut.importedBySplice,
      `Left out: ${formatCount(leftOut.importedBySplice, 'contract')} of the DSO, such as Canton Coin, because a recovered validator imports these from Scan. If yours will not, add --include-coins.`,
    ],
    [leftOut.ofOtherParties, `Left out: ${formatCount(leftOut.ofOtherParties, 'contract')} without an exported party.`],
    [
      missingPackages.length,
      `No DAR in this database has ${formatCount(missingPackages.length, 'package')} that the contracts need. --json lists them.`,
    ],
  ];
  return cautions.flatMap(([count, text]) => (count === 0 ? [] : text));
}
