import { Duration } from 'aws-cdk-lib';
import { type LifecycleRule, StorageClass } from 'aws-cdk-lib/aws-s3';
import { findTransition } from '#config/aws/cold-storage.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import { TRANSITION_RULE_PREFIX } from '#core/storage/storage-classes.ts';

/** The rules of `secondVault.coldStorage`. A rule's prefix takes no wildcard, so each node has its own. */
export function listTransitionRules(config: Config, vaultPrefix: string): LifecycleRule[] {
  return config.nodes.flatMap((node): LifecycleRule[] => {
    const transition = findTransition(config, node);
    if (transition === undefined) return [];

    const { storageClass, afterDays } = transition;
    const folder = isChainNode(node) ? `chain/${node.name}/` : `sets/${node.name}/runs/`;
    return [
      {
        id: TRANSITION_RULE_PREFIX + node.name,
        prefix: vaultPrefix + folder,
        // Records lie beside the data, and a rule cannot match the end of a key.
        objectSizeGreaterThan: MAX_VAULT_DOCUMENT_BYTES,
        transitions: [{ storageClass: new StorageClass(storageClass), transitionAfter: Duration.days(afterDays) }],
      },
    ];
  });
}
