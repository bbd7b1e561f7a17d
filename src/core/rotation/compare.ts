import { getSetKeyFingerprints, type NodeKeys } from './node-keys.ts';

/** A node's keys by component. Components without keys are left out. */
export type KeysByComponent = ReadonlyMap<string, NodeKeys>;

export interface KeyComparison {
  /** Keys that the node has now and the set does not have. */
  readonly lacking: readonly Omit<KeyHolder, 'node'>[];
  /** Components whose keys the set does not name: they are in a snapshot, or an earlier version captured them. */
  readonly unread: readonly string[];
}

/** Compares a node's keys with those in a set, by its manifest's facts. */
export function findKeysMissingFromSet(
  currentKeys: KeysByComponent,
  facts: Readonly<Record<string, string>>,
): KeyComparison {
  const lacking: Omit<KeyHolder, 'node'>[] = [];
  const unread: string[] = [];
  for (const [component, { keys }] of currentKeys) {
    const fingerprintsInSet = getSetKeyFingerprints(facts, component);
    if (fingerprintsInSet === undefined) unread.push(component);
    else lacking.push(...keys.filter((key) => !fingerprintsInSet.includes(key)).map((key) => ({ component, key })));
  }
  return { lacking, unread };
}

export interface KeyHolder {
  readonly node: string;
  readonly component: string;
  /** The key's full fingerprint. */
  readonly key: string;
}

/** Finds the components that hold a key, given its fingerprint or a prefix of it, as Canton's console prints it. */
export const findKeyHolders = (fingerprintPrefix: string, nodes: ReadonlyMap<string, KeysByComponent>): KeyHolder[] =>
  [...nodes].flatMap(([node, components]) =>
    [...components].flatMap(([component, { keys }]) =>
      keys.filter((key) => key.startsWith(fingerprintPrefix)).map((key) => ({ node, component, key })),
    ),
  );
