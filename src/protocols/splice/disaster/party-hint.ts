import * as z from 'zod';
import { LedgerholdError } from '../../../core/errors.ts';
import { tryParseJson } from '../../../core/json.ts';
import { formatSetId } from '../../../core/names.ts';
import type { DumpedRow } from '../../../io/postgres/dumped-rows.ts';
import type { DumpCommandPorts } from '../../ledger-command.ts';
import type { SpliceNode } from '../schema.ts';
import { parsePartyHint } from './deployment.ts';
import { PartyHintUnknown } from './errors.ts';
import { parseParticipantId, type ReservedId } from './participant-ids.ts';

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
  readonly earlier: readonly ReservedId[];
}

/**
 * Never guesses the hint: with a wrong one, the validator becomes another party and its coins stay with the old one.
 * Rejects with `PartyHintUnknown` instead.
 */
export async function resolvePartyHint(
  node: SpliceNode,
  { id, given, earlier }: HintInputs,
  ports: DumpCommandPorts,
): Promise<PartyHint> {
  const { namespace } = parseParticipantId(id);
  const stated = [
    { hint: given, source: 'as given' },
    { hint: parsePartyHint(node.deployment?.compose?.start ?? ''), source: 'from the start command in the config' },
    { hint: earlier.find((each) => each.id === id)?.partyHint, source: 'as at the last recovery' },
  ].find((each): each is PartyHint => each.hint !== undefined);
  const inSet = await readPartyHints(namespace, () => openAppDump(node, ports));
  const needsDatabase = inSet.hints.length === 0 && stated === undefined;
  const { hints, found } = needsDatabase ? await readPartyHints(namespace, async () => openAppDatabase(ports)) : inSet;
  const [only] = hints.length === 1 ? hints : [];
  if (stated !== undefined && hints.length > 0 && !hints.includes(stated.hint)) {
    ports.warn(
      `the party hint is ${stated.hint} ${stated.source}, but ${hints.join(' or ')} in ${found}: with a wrong one, the coins do not come back`,
    );
  }
  if (only !== undefined && given === undefined) return { hint: only, source: `read from ${found}` };
  if (stated !== undefined && (given !== undefined || hints.length === 0 || hints.includes(stated.hint))) return stated;
  throw new PartyHintUnknown(
    hints.length > 1 ? `${found} has several: ${hints.join(', ')}` : `${inSet.found}; ${found}`,
  );
}

const APP = 'validator-app';
const TABLES = ['store_descriptors'];

interface StoreRowSource {
  /** Names the database or dump that the rows come from, for messages to the operator. */
  readonly where: string;
  readonly rows: AsyncIterable<DumpedRow>;
}

async function openAppDump({ components }: SpliceNode, ports: DumpCommandPorts): Promise<StoreRowSource> {
  const [component = APP] = Object.entries(components).find(([name, { role = name }]) => role === APP) ?? [];
  const { set, bytes } = await ports.openComponent(component);
  const where = `${component} of ${formatSetId(set.node, set.seq)}`;
  ports.note(`reading the party hint from ${where}`);
  return { where, rows: ports.readDumpRows(bytes, TABLES) };
}

const openAppDatabase = (ports: DumpCommandPorts): StoreRowSource => ({
  where: 'the validator app’s database',
  rows: ports.readDatabaseRows(APP, TABLES),
});

/** Matches the store of the validator's own party, not those of users' wallets. Source: `DbValidatorStore.scala`. */
const ValidatorStore = z.object({ name: z.literal('DbValidatorStore'), party: z.string() });

interface PartyHintSearchResult {
  readonly hints: readonly string[];
  /** Text for messages: where the party hints were read from, or why none were found. */
  readonly found: string;
}

async function readPartyHints(
  namespace: string,
  openRowSource: () => Promise<StoreRowSource>,
): Promise<PartyHintSearchResult> {
  try {
    const { where, rows } = await openRowSource();
    const hints = new Set<string>();
    for await (const { row } of rows) {
      const party = ValidatorStore.safeParse(tryParseJson(row['descriptor'] ?? '')).data?.party;
      if (party?.endsWith(`::${namespace}`) === true) hints.add(party.slice(0, -`::${namespace}`.length));
    }
    return { hints: [...hints], found: hints.size === 0 ? `${where} has no party of these identities` : where };
  } catch (error) {
    if (error instanceof LedgerholdError) return { hints: [], found: error.message };
    throw error;
  }
}
