import type { Role } from 'aws-cdk-lib/aws-iam';
import type { WrittenUpgradingNodes } from '../../lambdas/claim-slot/contract.ts';
import type { BackupNode } from '../../src/config/sets/backup-nodes.ts';
import type { CaptureSources } from '../../src/core/aws/capture-sources.ts';
import { getProbeName } from '../../src/core/aws/probe.ts';
import { mayHaveSuccessor } from '../../src/core/sets/generations.ts';
import { formatRdsAddress, toRdsRef } from '../../src/core/snapshots/snapshots.ts';
import { sha256 } from '../../src/io/crypto/digest.ts';
import { allowInvoking, formatArn } from '../permissions/grants.ts';
import type { Storage } from '../storage/storage.ts';
import { listProbedNodes } from './probe.ts';

/** The nodes with several sequencers whose databases a probe reads. An archive uses the probe of its node in RDS. */
export function listUpgradingNodes(
  storage: Storage,
  nodes: readonly BackupNode[],
  captures: CaptureSources,
): WrittenUpgradingNodes {
  return nodes.flatMap(({ run: { node, components } }) => {
    if (!mayHaveSuccessor(components)) return [];

    const upgrading: WrittenUpgradingNodes[number] = { node, sources: {} };
    for (const [component, source] of Object.entries(captures[node] ?? {})) {
      if ('rds' in source) {
        upgrading.sources[component] = formatRdsAddress(toRdsRef(source.rds));
      } else if ('dump' in source && source.dump.database.rds !== undefined) {
        upgrading.sources[component] = { id: source.dump.database.rds.id, at: source.dump.at };
        upgrading.probedNode = source.dump.database.rds.node;
      }
    }

    return listProbedNodes(storage).includes(upgrading.probedNode ?? node) ? upgrading : [];
  });
}

export function allowAskingProbes(role: Role, storage: Storage, upgrading: WrittenUpgradingNodes): void {
  const names = upgrading.map(({ node, probedNode = node }) => getProbeName(storage.network, probedNode, sha256));
  const arns = names.map((name) => formatArn(storage, 'lambda', `function:${name}`));
  allowInvoking(role, arns, 'It asks a node’s probe whether a successor synchronizer has started.');
}
