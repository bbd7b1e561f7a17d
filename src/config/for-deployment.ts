import { dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Sha256 } from '#core/names.ts';
import { NotACron, toCron } from '#core/time/cron.ts';
import { findDrillTaskProblems } from './aws/drill-tasks.ts';
import { findEksProblems } from './aws/eks.ts';
import { findProbeProblems } from './aws/probes.ts';
import { awaitsTakeOver } from './aws/second-account.ts';
import { isChainNode } from './order.ts';
import { parseConfig } from './parse.ts';
import type { Config } from './schema.ts';
import { type PathProblem, parseWithSourceMap } from './yaml/source-map.ts';

/** Placeholders for what a deployment does not need, because a stack creates its own vault and keys. */
const UNUSED_BY_STACKS = { vault: { folder: '.' }, signing: { kms: 'unread' }, encryption: 'none' };

/** Whether `parseConfigForCdkDeploy` has added this value, at a path such as `signing.kms`. */
export const isPlaceholderSetting = (path: string, value: unknown): boolean =>
  isDeepStrictEqual(
    value,
    path.split('.').reduce<unknown>((at, name) => Reflect.get(Object(at), name), UNUSED_BY_STACKS),
  );

/**
 * Like `parseConfig`, for `cdk deploy` and the steps before it: `vault`, `signing` and `encryption` may be missing.
 * Paths of genesis files and public keys are resolved against the config's folder.
 */
export function parseConfigForCdkDeploy(file: string, text: string): Config {
  const config = parseConfig(file, text, { defaults: UNUSED_BY_STACKS, validate: findDeploymentProblems });
  const nodes = config.nodes.map((node) => {
    if (!isChainNode(node) || node.restore?.genesis === undefined) return node;
    return { ...node, restore: { ...node.restore, genesis: resolve(dirname(file), node.restore.genesis) } };
  });
  const { earlier } = config.signing;
  if (earlier === undefined) return { ...config, nodes };
  const isPemOrFingerprint = (entry: string) => entry.includes('-----BEGIN') || Sha256.safeParse(entry).success;
  const keys = earlier.map((entry) => (isPemOrFingerprint(entry) ? entry : resolve(dirname(file), entry)));
  return { ...config, nodes, signing: { ...config.signing, earlier: keys } };
}

const NOT_TAKEN_OVER =
  'the deployment would create an empty vault beside this one: run `ledgerhold init --take-over` first';

function* findDeploymentProblems(config: Config): Generator<PathProblem> {
  yield* findNonCronIntervalProblems(config);
  if (awaitsTakeOver(config)) yield [['vault'], NOT_TAKEN_OVER];
  yield* findProbeProblems(config);
  yield* findEksProblems(config);
  yield* findDrillTaskProblems(config);
}

/** Finds intervals that `serve` supports but EventBridge does not. A ledger's default interval suits both. */
function* findNonCronIntervalProblems({ nodes }: Config): Generator<PathProblem> {
  for (const [index, node] of nodes.entries()) {
    if (isChainNode(node) || node.every === undefined) continue;
    try {
      toCron(node.every, node.at);
    } catch (error) {
      if (!(error instanceof NotACron)) throw error;
      const path =
        node.archiveOf === undefined ? [index] : [nodes.findIndex(({ name }) => name === node.archiveOf), 'archive'];
      yield [['nodes', ...path, 'every'], `${error.message}. ${error.remedy}`];
    }
  }
}

const PLACEHOLDER_KEY = 'a key that `cdk deploy` makes';
const PLACEHOLDERS = {
  vault: { s3: { bucket: 'to-come' } },
  signing: { kms: PLACEHOLDER_KEY },
  encryption: { kms: PLACEHOLDER_KEY },
};

/** Whether a config names no vault, because a deployment makes it. */
export function isVaultPendingDeployment(file: string, text: string): boolean {
  const { root } = parseWithSourceMap(file, text);
  return typeof root === 'object' && root !== null && 'aws' in root && !('vault' in root);
}

/** Like `parseConfig`. If the vault is not deployed yet, its location and keys are placeholders for display. */
export const parseConfigWithPlaceholderVault = (file: string, text: string): Config =>
  parseConfig(file, text, isVaultPendingDeployment(file, text) ? { defaults: PLACEHOLDERS } : {});
