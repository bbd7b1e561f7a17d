import { formatCount } from '../text/format-count.ts';
import { describeKeyChange, type KeyChange, parseKeyLog, selectKeyChanges } from './key-log.ts';
import { getSetKeyFingerprints } from './node-keys.ts';

/** What a Canton database has that its synchronizer cannot give back after a restore. An absent field is not known. */
export interface CantonInventory {
  /** Fingerprints of the private keys. */
  readonly keys?: readonly string[] | undefined;
  /** The first digits of each package's id. A DAR's main package is followed by `=name-version`. */
  readonly packages?: readonly string[] | undefined;
  /** The serial of the node's last own change of its announced keys. */
  readonly keySerial?: number | undefined;
  /** The highest such serial that a synchronizer has confirmed. Backups do not record it. */
  readonly confirmedKeySerial?: number | undefined;
  /** The newest changes of its announced keys, oldest first. */
  readonly keyLog?: readonly KeyChange[] | undefined;
}

const NO_PACKAGES = 'none';

/** Notes for a component's receipt, besides those of its keys. */
export const buildInventoryNotes = ({ packages, keySerial, keyLog }: CantonInventory): Record<string, string> => ({
  ...(packages !== undefined && { packages: packages.join(' ') || NO_PACKAGES }),
  ...(keySerial !== undefined && { keySerial: String(keySerial) }),
  ...(keyLog !== undefined && { keyLog: JSON.stringify(keyLog) }),
});

/** The inventory of a backup's component, from the facts of its manifest. */
export function getBackupInventory(facts: Readonly<Record<string, string>>, component: string): CantonInventory {
  const serial = facts[`${component}.keySerial`];
  return {
    keys: getSetKeyFingerprints(facts, component),
    packages: facts[`${component}.packages`]?.split(' ').filter((each) => each !== NO_PACKAGES),
    keySerial: serial === undefined ? undefined : Number(serial),
    keyLog: parseKeyLog(facts[`${component}.keyLog`]),
  };
}

export const isKnown = ({ keys, packages }: CantonInventory): boolean => keys !== undefined || packages !== undefined;

export interface Changes {
  readonly keys: readonly string[];
  readonly packages: readonly string[];
  /** How often a key was announced or revoked. */
  readonly keyChanges: number;
}

/** What any of the `later` inventories has and `saved` lacks. What either side does not know is no change. */
export function findChanges(saved: CantonInventory, ...later: readonly CantonInventory[]): Changes {
  const listAdded = (field: 'keys' | 'packages') => {
    const held = saved[field]?.map(getId);
    const all = new Map(later.flatMap((each) => each[field] ?? []).map((entry) => [getId(entry), entry]));
    return held === undefined ? [] : [...all.values()].filter((entry) => !held.includes(getId(entry)));
  };
  const serial = Math.max(0, ...later.map(({ keySerial = 0 }) => keySerial));
  return {
    keys: listAdded('keys'),
    packages: listAdded('packages'),
    keyChanges: Math.max(0, serial - (saved.keySerial ?? serial)),
  };
}

const getId = (entry: string): string => entry.replace(/=.*/, '');

/** One phrase for each kind of change. Empty if nothing has changed. */
export const describeChanges = ({ keys, packages, keyChanges }: Changes): string[] => [
  ...keys.map((key) => `the key ${key}`),
  ...(packages.length === 0 ? [] : [describePackages(packages)]),
  ...(keyChanges === 0 ? [] : [formatCount(keyChanges, 'key change')]),
];

/** What the `later` inventories, by component, have and a backup lacks. */
export const describeChangesSinceBackup = (
  { node, facts }: { readonly node: string; readonly facts: Readonly<Record<string, string>> },
  later: ReadonlyMap<string, CantonInventory>,
): string[] =>
  [...later].flatMap(([component, inventory]) =>
    describeChanges(findChanges(getBackupInventory(facts, component), inventory)).map(
      (change) => `${change} of ${node}/${component}`,
    ),
  );

/** Names the DARs, because that is what an operator uploads. Their dependencies come with them. */
export function describePackages(packages: readonly string[]): string {
  const dars = packages.flatMap((entry) => (entry.includes('=') ? entry.replace(/^(.*?)=(.*)/, '$2 with id $1') : []));
  return dars.length === 0 ? `packages ${packages.join(', ')}` : `the DAR ${dars.join(', the DAR ')}`;
}

/**
 * Describes key changes that the node has made before a restore, and then forgotten. It numbers its next change as one
 * of those, and the synchronizer rejects that without an error. Undefined if there are none.
 */
export function describeForgottenKeyChanges(
  id: string,
  { keySerial, confirmedKeySerial = 0, keyLog }: CantonInventory,
) {
  if (keySerial === undefined || keySerial >= confirmedKeySerial) return undefined;
  const forgotten = formatCount(confirmedKeySerial - keySerial, 'key change');
  const calls = selectKeyChanges([keyLog], keySerial, confirmedKeySerial - keySerial).map(describeKeyChange);
  const list = calls.length === 0 ? '' : `: ${calls.join(', then ')}`;
  return {
    what: `${id} has forgotten ${forgotten}, so its synchronizer will silently reject the next one`,
    remedy: `In its console, repeat each \`add_key\` and \`remove_key\` since the restored backup, in the same order${list}.`,
  };
}
