import type { SetNode } from '../../../../config/nodes.ts';
import { formatSetId } from '../../../../core/names.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { getSetKeyFingerprints } from '../../../../core/rotation/node-keys.ts';
import type { Facts } from '../../../../core/sets/facts.ts';
import type { Vault } from '../../../../core/vault.ts';
import type { PostgresSource } from '../../../../io/postgres/connection.ts';
import { KEY_QUERIES, readPrivateAndKmsKeyIds } from '../../../../protocols/canton/keys.ts';
import { mapConcurrent } from '../../../../vault/concurrency.ts';
import { findNewestSetSeq, readManifest } from '../../../../vault/manifests.ts';
import { queryWithFallback } from '../../../backup/in-progress.ts';
import type { Context } from '../../../shared/context.ts';
import { prepareNodeWithNewestSetFallback, withDatabaseSnapshot } from '../parts.ts';

/**
 * Describes the private keys that the node's newest set or its databases have, but the planned set does not. One line
 * per component. Skips unreachable databases: they may be the reason for the restore.
 */
export async function describeMissingKeys(
  ctx: Context,
  { seq, components }: Pick<RestorePlan, 'seq' | 'components'>,
  node: SetNode,
  vault: Vault,
): Promise<string[]> {
  const planned = await readManifest(vault, node.name, seq);
  const newest = await readManifest(vault, node.name, await findNewestSetSeq(vault, node.name));
  const named = components.flatMap(({ component }) => {
    const held = getSetKeyFingerprints(planned?.value.facts ?? {}, component);
    return held === undefined ? [] : [{ component, held }];
  });
  if (named.length === 0) return [];
  const now = await queryKeysOfReachableDatabases(
    ctx,
    node,
    vault,
    named.map(({ component }) => component),
  );
  return named.flatMap(({ component, held }) => {
    const sealed = getSetKeyFingerprints(newest?.value.facts ?? {}, component) ?? [];
    const later = [...new Set([...sealed, ...(now.get(component) ?? [])])].filter((key) => !held.includes(key));
    if (later.length === 0) return [];
    const isSealed = newest !== undefined && later.every((key) => sealed.includes(key));
    const remedy = isSealed
      ? `${formatSetId(node.name, newest.value.seq)} has ${later.length === 1 ? 'it' : 'them'}`
      : `If its databases are intact, run \`ledgerhold backup --node ${node.name}\` first, and plan again`;
    return [
      `${formatSetId(node.name, seq)} lacks keys that ${component} has got since: ${later.join(', ')}. If older ones were revoked, the network does not trust the restored node. ${remedy}.`,
    ];
  });
}

async function queryKeysOfReachableDatabases(
  ctx: Context,
  node: SetNode,
  vault: Vault,
  components: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const environment = ctx.childEnv;
  const { answer: databases } = await queryWithFallback(
    async () => (await prepareNodeWithNewestSetFallback(ctx, node, vault)).databases,
    new Map<string, PostgresSource>(),
  );
  const found = new Map<string, readonly string[]>();
  await mapConcurrent(components, async (component) => {
    const source = databases.get(component);
    if (source === undefined) return;
    const queryKeyFacts = () => withDatabaseSnapshot(source, environment, (each) => each(KEY_QUERIES));
    const { answer: facts } = await queryWithFallback<Facts | undefined>(queryKeyFacts, undefined);
    const keys = facts && readPrivateAndKmsKeyIds(facts);
    if (keys !== undefined) found.set(component, keys.keys);
  });
  return found;
}
