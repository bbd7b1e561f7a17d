import type { DatabaseReader } from '#core/aws/probe.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { BaseContext } from '../../shared/context.ts';
import { loadHooksOfAll } from '../../shared/ledger-table.ts';
import type { OrdererProblem } from '../shared/orderer-problems.ts';
import type { ConfiguredPart } from './parts.ts';

/** A database as a node would find it: restored, on its standby, or surviving. */
export interface StartingDatabase {
  readonly part: ConfiguredPart;
  readonly reading: Reading;
  /** False for a database that survives. */
  readonly isMoved: boolean;
  readonly reader: Pick<DatabaseReader, 'readNotes'> | StandbyReader;
}

interface StandbyReader {
  withSnapshot<T>(read: (query: QueryFacts) => Promise<T>): Promise<T>;
}

/** Asks the databases' ledgers what would keep their nodes from ordering transactions. */
export async function findOrderingProblems(
  ctx: Pick<BaseContext, 'ledgers'>,
  databases: readonly StartingDatabase[],
  { isRunning = false }: { readonly isRunning?: boolean | undefined } = {},
): Promise<OrdererProblem[]> {
  const protocols = databases.map(({ part }) => part.config.protocol);

  const problems: OrdererProblem[] = [];
  for (const { ordering } of await loadHooksOfAll(ctx.ledgers, 'restore', protocols))
    problems.push(...((await ordering?.findProblems(databases, { isRunning })) ?? []));
  return problems;
}
