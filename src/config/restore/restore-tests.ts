import { isDumpedInFargate } from '../aws/capture-sources.ts';
import { runsOnAws } from '../from-aws.ts';
import type { AnyNode } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';

/** The line that turns scheduled restore tests on. */
export const WEEKLY_TESTS = '{ every: 7 days }';
export const RESTORE_TESTS_LINE = `restoreTests: ${WEEKLY_TESTS}`;

/** Why this machine cannot test a new backup of the node without the operator's key. Undefined if it can. */
export function explainUntestable(config: Config, node: AnyNode): string | undefined {
  if (isChainNode(node)) {
    if (config.aws !== undefined) return 'it is backed up on AWS';
    return node.restore?.genesis === undefined ? 'its config has no `restore.genesis`' : undefined;
  }
  if (runsOnAws(config, node)) return 'it is backed up on AWS';
  if (config.encryption !== 'none' && config.encryption.recipients === undefined) return 'KMS encrypts its backups';
  const isDumped = Object.values(node.components).every(({ postgres }) => postgres && postgres.volume === undefined);
  return isDumped ? undefined : 'its databases are backed up as snapshots';
}

/** `serve` leaves a node that Fargate dumps to its stack, although a command can test it here. */
export function canServeTest(config: Config, node: AnyNode): boolean {
  return !isDumpedInFargate(config, node) && explainUntestable(config, node) === undefined;
}

/** The seconds between the restore tests that `serve` runs for the node. Undefined if it runs none. */
export const getRestoreTestSeconds = (config: Config, node: AnyNode): number | undefined =>
  canServeTest(config, node) ? config.restoreTests?.every : undefined;
