import type { LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import type { SpliceNode } from '../schema.ts';
import type { AppRecords } from './app-records.ts';
import { parsePartyHint } from './deployment.ts';
import { PartyHintUnknown } from './errors.ts';
import type { ReservedId } from './participant-ids.ts';

export interface PartyHint {
  readonly hint: string;
  /** Where the hint came from, for messages. */
  readonly source: string;
}

interface HintInputs {
  /** Id of the lost participant, whose validator's party hint is wanted. */
  readonly id: string;
  /** The value of `--party-hint`. */
  readonly given: string | undefined;
  /** From the backup's manifest, which has it also for a snapshot. */
  readonly recorded: string | undefined;
  readonly earlier: readonly ReservedId[];
  readonly app: AppRecords;
}

/**
 * Never guesses the hint: with a wrong one, the validator becomes another party and its coins stay with the old one.
 * Throws `PartyHintUnknown` instead.
 */
export function resolvePartyHint(
  node: SpliceNode,
  { id, given, recorded, earlier, app: { hints, found } }: HintInputs,
  ports: Pick<LedgerCommandPorts, 'warn'>,
): PartyHint {
  const stated = [
    { hint: given, source: 'as given' },
    { hint: hints.length === 0 ? recorded : undefined, source: 'as recorded by the backup' },
    { hint: parsePartyHint(node.deployment?.compose?.start ?? ''), source: 'from the start command in the config' },
    { hint: earlier.find((each) => each.id === id)?.partyHint, source: 'as at the last recovery' },
  ].find((each): each is PartyHint => each.hint !== undefined);
  const [only] = hints.length === 1 ? hints : [];
  if (stated !== undefined && hints.length > 0 && !hints.includes(stated.hint)) {
    ports.warn(
      `the party hint is ${stated.hint} ${stated.source}, but ${hints.join(' or ')} in ${found}: with a wrong one, the coins do not come back`,
    );
  }
  if (only !== undefined && given === undefined) return { hint: only, source: `read from ${found}` };
  if (stated !== undefined && (given !== undefined || hints.length === 0 || hints.includes(stated.hint))) return stated;
  throw new PartyHintUnknown(hints.length > 1 ? `${found} has several: ${hints.join(', ')}` : found);
}
