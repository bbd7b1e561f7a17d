import type { Role } from 'aws-cdk-lib/aws-iam';
import type { BackupNode } from '#config/sets/backup-nodes.ts';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import { getProbeName } from '#core/aws/probe.ts';
import { mayHaveSuccessor } from '#core/sets/generations.ts';
import { formatRdsAddress, toRdsRef } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { WrittenUpgradingNodes } from '#lambdas/claim-slot/contract.ts';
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
