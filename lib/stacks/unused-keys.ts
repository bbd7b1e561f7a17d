import { isPlaceholderSetting } from '#config/for-deployment.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Remark } from '../app/remarks.ts';
import { getSecondVaultLocation } from '../storage/second-vault-location.ts';
import { buildBackupProps } from './backup-props.ts';

/** Whoever writes these expects them to work without a machine that runs `serve`. */
const MISLEADING_KEY = /^(notify\.|secondVault\.|restoreTests$)/;

/** Restore tests and the recovery workflow read these in the config that the stack stores. */
const STORED_KEY = /\.(positions\.(url|databaseName|findDatabase)|eks\.replicasIgnored)$/;

/**
 * Gives a copy of the config that notices which keys are read. Once the stacks are built from it, `listRemarks` names
 * the others, so no key is ignored in silence, and nobody keeps a list of them.
 */
export function trackUsedKeys(original: Config): { readonly config: Config; listRemarks(): Remark[] } {
  const written = new Set<string>();
  const read = new Set<string>();
  const track = (value: unknown, path: string): unknown => {
    if (Array.isArray(value)) return value.map((each) => track(each, `${path}[]`));
    if (typeof value !== 'object' || value === null) return value;
    const copy = {};
    for (const [name, each] of Object.entries(value)) {
      const key = path === '' ? name : `${path}.${name}`;
      const isEmpty = each === undefined || (Array.isArray(each) && each.length === 0);
      if (!isEmpty && !isPlaceholderSetting(key, each)) written.add(key);
      const tracked = track(each, key);
      const get = () => read.add(key) && tracked;
      Object.defineProperty(copy, name, { enumerable: true, get });
    }
    return copy;
  };
  const listRemarks = () => {
    const isParentRead = (key: string) => !key.includes('.') || read.has(key.replace(/(\[])*\.[^.]+$/, ''));
    const unused = [...written].filter((key) => !read.has(key) && isParentRead(key) && !STORED_KEY.test(key));
    return [...Map.groupBy(unused, (key) => MISLEADING_KEY.test(key))].map(([warns, keys]) => ({
      id: warns ? 'ledgerhold:keys-need-serve' : 'ledgerhold:unused-keys',
      text: `the deployment does not use ${keys.join(', ')}; only ${warns ? '`ledgerhold serve`' : 'the command line'} does`,
      warns,
    }));
  };
  return { config: track(original, '') as Config, listRemarks };
}

/** Names the unused keys for an app of parts. Each part reads the file by itself, so this reads in their place. */
export function listUnusedKeyRemarks(given: Config): Remark[] {
  const { config, listRemarks } = trackUsedKeys(given);
  const { aws, members, nodes } = config;
  const ofOtherParts = [aws, members, nodes.filter(isChainNode), getSecondVaultLocation(config) && config.secondVault];
  structuredClone([buildBackupProps(config), ofOtherParts]);
  return listRemarks();
}
