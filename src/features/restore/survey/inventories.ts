import { LedgerholdError } from '#core/errors.ts';
import { type CantonInventory, getBackupInventory, isKnown } from '#core/rotation/inventory.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { queryOtherIdentity } from '#protocols/canton/inventory.ts';
import { openLiveDatabases, type ReaderContext } from '../../shared/databases/database-readers.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { retryUnread } from '../shared/unread.ts';

export interface LiveInventories {
  /** By component. */
  readonly inventories: ReadonlyMap<string, CantonInventory>;
  /** By component: why its database did not answer. */
  readonly unread: ReadonlyMap<string, LedgerholdError>;
  /** By component: its identity, if that is not the backup's. Then its inventory says nothing about that node. */
  readonly strangers: ReadonlyMap<string, string>;
}

/** Reads the inventories of those databases that can be compared with `backup`. `strangers` costs a second login each. */
export async function queryLiveInventories(
  ctx: ReaderContext,
  backup: Pick<Manifest, 'facts'>,
  prepared: PreparedNode,
  { findsStrangers = true } = {},
): Promise<LiveInventories> {
  const comparable = [...openLiveDatabases(ctx, prepared)].filter(([component]) =>
    isKnown(getBackupInventory(backup.facts, component)),
  );
  const strangers = new Map<string, string>();
  const answers = await mapConcurrent(comparable, async ([component, database]) => {
    const query = async () => {
      const identity = findsStrangers ? backup.facts[`${component}.identity`] : undefined;
      const other = await queryOtherIdentity(database.readPositions, identity);
      if (other !== undefined) strangers.set(component, other);
      return database.readInventory();
    };
    try {
      return { component, answer: await retryUnread({}, query) };
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      return { component, answer: {}, error };
    }
  });
  return {
    inventories: new Map(answers.map(({ component, answer }) => [component, answer])),
    strangers,
    unread: new Map(answers.flatMap(({ component, error }) => (error === undefined ? [] : [[component, error]]))),
  };
}
