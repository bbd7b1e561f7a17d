import type { CliContext } from '../../../cli/command.ts';
import type { SetNode } from '../../../config/nodes.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { formatSetId } from '../../../core/names.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { getSetKeyFingerprints } from '../../../core/rotation/node-keys.ts';
import type { Facts } from '../../../core/sets/facts.ts';
import type { Vault } from '../../../core/vault.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { KEY_QUERIES, readNodeKeys } from '../../../protocols/canton/keys.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { findNewestSetSeq, readManifest } from '../../../vault/manifests.ts';
import { askedOr } from '../../backup/in-progress.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { preparedNode, withSnapshot } from './parts.ts';

/**
 * The private keys that a planned set lacks, and that the node's newest set or its databases have. One line for each
 * component. Databases that do not answer are left out: they may be the reason for the restore.
 */
export async function keysSince(
  shell: CliContext,
  { seq, components }: Pick<RestorePlan, 'seq' | 'components'>,
  loaded: LoadedConfig,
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
  const now = await keysInDatabases(
    shell,
    loaded,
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
      : `If its databases are sound, run \`ledgerhold backup --node ${node.name}\` first, and plan again`;
    return [
      `${formatSetId(node.name, seq)} lacks keys that ${component} has got since: ${later.join(', ')}. If older ones were revoked, the network does not trust the restored node. ${remedy}.`,
    ];
  });
}

async function keysInDatabases(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  vault: Vault,
  components: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const environment = omitSecretVariables(shell.env, loaded.config);
  const { answer: databases } = await askedOr(
    async () => (await preparedNode(loaded, node, vault)).databases,
    new Map<string, PostgresSource>(),
  );
  const found = new Map<string, readonly string[]>();
  await mapConcurrent(components, async (component) => {
    const source = databases.get(component);
    if (source === undefined) return;
    const ask = () => withSnapshot(source, environment, (each) => each(KEY_QUERIES));
    const { answer: facts } = await askedOr<Facts | undefined>(ask, undefined);
    const keys = facts && readNodeKeys(facts);
    if (keys !== undefined) found.set(component, keys.keys);
  });
  return found;
}
