import { dirname, resolve } from 'node:path';
import { cronOf, NotACron } from '../core/cron.ts';
import { Sha256 } from '../core/names.ts';
import { isChainNode } from './order.ts';
import { parseConfig } from './parse.ts';
import { type Places, readPlaces } from './places.ts';
import { type Problem, problemAt } from './problems.ts';
import type { Config } from './schema.ts';

/** What only the command line reads. A stack makes its own vault and keys. */
const UNREAD = { vault: { folder: '.' }, signing: { kms: 'unread' }, encryption: 'none' };

/**
 * Like `parseConfig`, for `cdk deploy` and what is done before it: these three may be missing. Paths of genesis files and public
 * keys, which are read then, start at the config's folder.
 */
export function parseForDeployment(file: string, text: string): Config {
  const config = parseConfig(file, text, { unless: UNREAD, refuse: scheduleProblems });
  const nodes = config.nodes.map((node) => {
    if (!isChainNode(node) || node.restore?.genesis === undefined) return node;
    return { ...node, restore: { ...node.restore, genesis: resolve(dirname(file), node.restore.genesis) } };
  });
  const { earlier } = config.signing;
  if (earlier === undefined) return { ...config, nodes };
  const isKey = (word: string) => word.includes('-----BEGIN') || Sha256.safeParse(word).success;
  const keys = earlier.map((word) => (isKey(word) ? word : resolve(dirname(file), word)));
  return { ...config, nodes, signing: { ...config.signing, earlier: keys } };
}

/** Periods that `serve` can keep and EventBridge cannot. Without `every`, a ledger's own period is one for both. */
const scheduleProblems = ({ nodes }: Config, places: Places): Problem[] =>
  nodes.flatMap((node, index) => {
    if (isChainNode(node) || node.every === undefined) return [];
    try {
      cronOf(node.every);
      return [];
    } catch (error) {
      if (!(error instanceof NotACron)) throw error;
      return [problemAt(['nodes', index, 'every'], `${error.message}. ${error.remedy}`, places)];
    }
  });

const MADE = 'a key that `cdk deploy` makes';
const TO_COME = { vault: { s3: { bucket: 'to-come' } }, signing: { kms: MADE }, encryption: { kms: MADE } };

/** Whether a config names no vault, because a deployment makes it. */
export function isVaultToCome(file: string, text: string): boolean {
  const { root } = readPlaces(file, text);
  return typeof root === 'object' && root !== null && 'aws' in root && !('vault' in root);
}

/** Like `parseConfig`. If the vault is to come, its place and keys are only words for people. */
export const parseForPlan = (file: string, text: string): Config =>
  parseConfig(file, text, isVaultToCome(file, text) ? { unless: TO_COME } : {});
