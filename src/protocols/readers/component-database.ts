import type { Facts } from '#core/sets/facts.ts';
import type { Protocol } from '../protocol.ts';
import type { ReadingResult } from '../shared/tables.ts';

export interface SearchedComponent {
  readonly component: string;
  readonly role: string;
}

/** A component's positions, and the database that they came from. */
export interface DatabaseReading {
  readonly component: string;
  readonly database: string;
  readonly reading: ReadingResult;
}

export const isNamedLike = (database: string, component: string): boolean =>
  database.toLowerCase().replaceAll('_', '-').includes(component);

/** Whether `name` is the database of a later migration, as `participant_4` is for `participant_3`. */
function isSuccessor(name: string, of: string): boolean {
  const split = (text: string) => /^(.*?)(\d+)$/.exec(text)?.slice(1) ?? [];
  const [stem, number] = split(name);
  const [ownStem, ownNumber] = split(of);
  return stem === ownStem && Number(number) > Number(ownNumber);
}

/** Chooses among the facts of a server's databases. The ledger's reader rejects unrelated or empty ones. */
export function findComponentDatabase(
  { component, role }: SearchedComponent,
  { positions }: Pick<Protocol, 'positions'>,
  databases: Readonly<Record<string, Facts>>,
): DatabaseReading {
  const isNamed = (database: string) => role === 'app' && isNamedLike(database, component);
  const all = Object.entries(databases).map(([database, facts]): DatabaseReading => {
    const reading = positions.read(role, facts);
    // Any database could be that of an app without a position, so only its name tells.
    if (reading.status !== 'known' || !reading.orderOnly || isNamed(database)) return { component, database, reading };
    const reason = `no database has the position of an app, or is named like ${component}`;
    return { component, database, reading: { status: 'unknown', reason } };
  });
  const known = all.filter(({ reading }) => reading.status === 'known');
  const named = known.filter(({ database }) => isNamed(database));
  const [first, ...others] = named.length > 0 ? named : known;
  // The node may use a successor that is empty, and then the earlier database proves nothing.
  const rivals = all.filter((each) => others.includes(each) || (first && isSuccessor(each.database, first.database)));
  if (first !== undefined && rivals.length > 0) {
    const names = [first, ...rivals].map(({ database }) => database).join(', ');
    const reason = `it has several databases of this role: ${names}. Name the one in use as \`positions.databaseName\``;
    return { component, database: names, reading: { status: 'unknown', reason } };
  }
  const unknownReading = all.find(({ reading }) => reading.status === 'unknown');
  const none = { component, database: 'none', reading: { status: 'refused', reason: 'it has no database' } } as const;
  return first ?? unknownReading ?? all[0] ?? none;
}
