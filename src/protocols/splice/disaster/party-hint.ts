import * as z from 'zod';
import { LedgerholdError } from '../../../core/errors.ts';
import { setId } from '../../../core/names.ts';
import type { DumpedRow } from '../../../io/postgres/dumped-rows.ts';
import type { DumpVerbPorts } from '../../ledger-verb.ts';
import type { SpliceNode } from '../schema.ts';
import { hintIn } from './deployment.ts';
import { PartyHintUnknown } from './errors.ts';
import { partsOf, type TakenId } from './participant-ids.ts';

export interface Party {
  readonly hint: string;
  /** For people. */
  readonly source: string;
}

interface Recovered {
  /** The old participant. */
  readonly id: string;
  /** The value of `--party-hint`. */
  readonly given: string | undefined;
  readonly earlier: readonly TakenId[];
}

/**
 * With another hint the validator would be another party, and its coins would stay with the old one. So it is never guessed:
 * rejects with `PartyHintUnknown`.
 */
export async function findParty(
  node: SpliceNode,
  { id, given, earlier }: Recovered,
  ports: DumpVerbPorts,
): Promise<Party> {
  const { namespace } = partsOf(id);
  const stated = [
    { hint: given, source: 'as given' },
    { hint: hintIn(node.deployment?.compose?.start ?? ''), source: 'from the start command in the config' },
    { hint: earlier.find((each) => each.id === id)?.partyHint, source: 'as at the last recovery' },
  ].find((each): each is Party => each.hint !== undefined);
  const inSet = await readHints(namespace, () => openAppDump(node, ports));
  const needsDatabase = inSet.hints.length === 0 && stated === undefined;
  const { hints, found } = needsDatabase ? await readHints(namespace, async () => openAppDatabase(ports)) : inSet;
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

interface Source {
  /** For people. */
  readonly where: string;
  readonly rows: AsyncIterable<DumpedRow>;
}

async function openAppDump({ components }: SpliceNode, ports: DumpVerbPorts): Promise<Source> {
  const [component = APP] = Object.entries(components).find(([name, { role = name }]) => role === APP) ?? [];
  const { set, bytes } = await ports.captured(component);
  const where = `${component} of ${setId(set.node, set.seq)}`;
  ports.note(`reading the party hint from ${where}`);
  return { where, rows: ports.dumped(bytes, TABLES) };
}

const openAppDatabase = (ports: DumpVerbPorts): Source => ({
  where: 'the validator app’s database',
  rows: ports.stored(APP, TABLES),
});

/** The store that belongs to the validator's own party; those of wallets have their users'. Source: `DbValidatorStore.scala`. */
const ValidatorStore = z.object({ name: z.literal('DbValidatorStore'), party: z.string() });

interface Hints {
  readonly hints: readonly string[];
  /** Where they were read. Without any: why there are none. */
  readonly found: string;
}

async function readHints(namespace: string, open: () => Promise<Source>): Promise<Hints> {
  try {
    const { where, rows } = await open();
    const hints = new Set<string>();
    for await (const { row } of rows) {
      const party = ValidatorStore.safeParse(JSON.parse(row['descriptor'] ?? 'null')).data?.party;
      if (party?.endsWith(`::${namespace}`) === true) hints.add(party.slice(0, -`::${namespace}`.length));
    }
    return { hints: [...hints], found: hints.size === 0 ? `${where} has no party of these identities` : where };
  } catch (error) {
    if (error instanceof LedgerholdError) return { hints: [], found: error.message };
    throw error;
  }
}
