import { getBackupInventory, type Inventory, isKnown } from '../../../core/rotation/inventory.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { queryInventory, queryOtherIdentity } from '../../../protocols/canton/inventory.ts';
import { queryWithFallback } from '../../backup/in-progress.ts';
import type { BaseContext } from '../../shared/context.ts';
import { withDatabaseSnapshot } from './parts.ts';

export interface LiveInventories {
  /** By component. */
  readonly inventories: ReadonlyMap<string, Inventory>;
  /** By component: why its database did not answer. */
  readonly unread: ReadonlyMap<string, string>;
  /** By component: its identity, if that is not the backup's. Then its inventory says nothing about that node. */
  readonly strangers: ReadonlyMap<string, string>;
}

/** Reads the inventories of those databases that can be compared with `backup`. */
export async function queryLiveInventories(
  { childEnv }: Pick<BaseContext, 'childEnv'>,
  backup: Pick<Manifest, 'facts'>,
  databases: ReadonlyMap<string, PostgresSource>,
): Promise<LiveInventories> {
  const comparable = [...databases].filter(([component]) => isKnown(getBackupInventory(backup.facts, component)));
  const strangers = new Map<string, string>();
  const answers = await mapConcurrent(comparable, async ([component, source]) => {
    const query = () =>
      withDatabaseSnapshot(source, childEnv, async (queryFacts) => {
        const other = await queryOtherIdentity(queryFacts, backup.facts[`${component}.identity`]);
        if (other !== undefined) strangers.set(component, other);
        return queryInventory(queryFacts);
      });
    return { component, ...(await queryWithFallback<Inventory>(query, {})) };
  });
  return {
    inventories: new Map(answers.map(({ component, answer }) => [component, answer])),
    strangers,
    unread: new Map(answers.flatMap(({ component, unasked }) => (unasked === undefined ? [] : [[component, unasked]]))),
  };
}
