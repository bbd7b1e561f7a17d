import type { Shell } from '../../cli/shell.ts';
import type { SetNode } from '../../config/nodes.ts';
import { withoutSecrets } from '../../config/secrets.ts';
import { setId } from '../../core/names.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { keysInSet } from '../../core/rotation/node-keys.ts';
import type { Facts } from '../../core/sets/facts.ts';
import type { Vault } from '../../core/vault.ts';
import type { PostgresSource } from '../../io/postgres/connection.ts';
import { KEY_QUERIES, nodeKeys } from '../../protocols/canton/keys.ts';
import { headSeq, readManifest } from '../../vault/manifests.ts';
import { sideBySide } from '../../vault/side-by-side.ts';
import { askedOr } from '../backup/in-progress.ts';
import { preparedNode, withSnapshot } from '../restore/plan/parts.ts';
import type { Loaded } from '../shared/context.ts';

/**
 * The private keys that a planned set lacks, and that the node's newest set or its databases have. One line for each
 * component. Databases that do not answer are left out: they may be the reason for the restore.
 */
export async function keysSince(
  shell: Shell,
  { seq, components }: Pick<RestorePlan, 'seq' | 'components'>,
  loaded: Loaded,
  node: SetNode,
  vault: Vault,
): Promise<string[]> {
  const planned = await readManifest(vault, node.name, seq);
  const newest = await readManifest(vault, node.name, await headSeq(vault, node.name));
  const named = components.flatMap(({ component }) => {
    const held = keysInSet(planned?.value.facts ?? {}, component);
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
    const sealed = keysInSet(newest?.value.facts ?? {}, component) ?? [];
    const later = [...new Set([...sealed, ...(now.get(component) ?? [])])].filter((key) => !held.includes(key));
    if (later.length === 0) return [];
    const isSealed = newest !== undefined && later.every((key) => sealed.includes(key));
    const remedy = isSealed
      ? `${setId(node.name, newest.value.seq)} has ${later.length === 1 ? 'it' : 'them'}`
      : `If its databases are sound, run \`ledgerhold backup --node ${node.name}\` first, and plan again`;
    return [
      `${setId(node.name, seq)} lacks keys that ${component} has got since: ${later.join(', ')}. If older ones were revoked, the network does not trust the restored node. ${remedy}.`,
    ];
  });
}

async function keysInDatabases(
  shell: Shell,
  loaded: Loaded,
  node: SetNode,
  vault: Vault,
  components: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const environment = withoutSecrets(shell.env, loaded.config);
  const { answer: databases } = await askedOr(
    async () => (await preparedNode(loaded, node, vault)).databases,
    new Map<string, PostgresSource>(),
  );
  const found = new Map<string, readonly string[]>();
  await sideBySide(components, async (component) => {
    const source = databases.get(component);
    if (source === undefined) return;
    const ask = () => withSnapshot(source, environment, (each) => each(KEY_QUERIES));
    const { answer: facts } = await askedOr<Facts | undefined>(ask, undefined);
    const keys = facts && nodeKeys(facts);
    if (keys !== undefined) found.set(component, keys.keys);
  });
  return found;
}
