import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { defineError, LedgerholdError } from '#core/errors.ts';
import { findKeyHolders, type KeyHolder, type KeysByComponent } from '#core/rotation/compare.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { type CurrentKeys, readCurrentKeys } from './current-keys.ts';

/** No node has the new key, or several have it. */
export const KeyNotFound = defineError('KeyNotFound', 'usage');

export interface FoundKey {
  readonly node: SetNode;
  /** The key's full fingerprint, or the prefix that the user gave if the node's keys could not be read. */
  readonly key: string;
  readonly current: CurrentKeys;
}

/** Finds the node that has a private key whose fingerprint starts with the prefix. Rejects with `KeyNotFound`. */
export async function findNodeHoldingKey(
  ctx: Context,
  fingerprintPrefix: string,
  onlyNodeName: string | undefined,
): Promise<FoundKey> {
  const named = onlyNodeName === undefined ? undefined : requireNamedOrOnlyNode(ctx.config, onlyNodeName);
  const nodes = (named === undefined ? ctx.config.nodes : [named]).filter(isSetNode);
  const read = new Map<string, CurrentKeys>();
  const unread: string[] = [];
  for (const node of nodes) {
    const keys = await readCurrentKeys(ctx, node).catch((error: unknown) => {
      if (!(error instanceof LedgerholdError) || nodes.length === 1) throw error;
      ctx.report({ type: 'warning', message: `${node.name} could not be asked for its keys: ${error.message}` });
      return undefined;
    });
    if (keys === undefined || keys.unread.length > 0) unread.push(node.name);
    if (keys !== undefined) read.set(node.name, keys);
  }
  const known = new Map([...read].map(([node, { keys }]) => [node, keys]));
  const holders = findKeyHolders(fingerprintPrefix, known);
  const [first, ...others] = holders;
  if (first === undefined) {
    const [only] = nodes;
    const current = read.get(only?.name ?? '');
    // The key may be in a database in RDS that cannot be read from here.
    if (only !== undefined && current !== undefined && nodes.length === 1 && unread.length === 1)
      return { node: only, key: fingerprintPrefix, current };
    throw createKeyNotFoundError(fingerprintPrefix, known, unread);
  }
  if (others.some(({ node, key }) => node !== first.node || key !== first.key))
    throw createAmbiguousKeyError(fingerprintPrefix, holders);
  const node = nodes.find((each) => each.name === first.node);
  const current = read.get(first.node);
  if (node === undefined || current === undefined) throw new TypeError(`no node ${first.node}`);
  return { node, key: first.key, current };
}

function createKeyNotFoundError(
  fingerprintPrefix: string,
  keysByNode: ReadonlyMap<string, KeysByComponent>,
  unreadableNodeNames: readonly string[],
) {
  const places = [...keysByNode].flatMap(([node, components]) =>
    [...components.keys()].map((each) => `${node}/${each}`),
  );
  const where = places.length === 0 ? 'no database of the config has keys of Canton' : `not in ${places.join(', ')}`;
  const others =
    unreadableNodeNames.length === 0
      ? ''
      : `; ${unreadableNodeNames.join(', ')} could not be asked: name it with --node`;
  return new KeyNotFound(
    `no node has the private key ${fingerprintPrefix}: ${where}${others}`,
    'Nothing was changed. Generate the new key first, and do not revoke the old one. Then run this again.',
  );
}

function createAmbiguousKeyError(fingerprintPrefix: string, holders: readonly KeyHolder[]) {
  const places = holders.map(({ node, component, key }) => `${node}/${component} (${key})`);
  return new KeyNotFound(
    `several places have a private key ${fingerprintPrefix}: ${places.join(', ')}`,
    'Nothing was changed. Name the node with --node, or give more digits. Two running nodes must never share keys.',
  );
}
