import { getSetLedger } from '#protocols/registry.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { findSecretReferences } from '../secrets.ts';

/** The secrets in `section`, except those that a ledger reads from the node's own folder, which a restore brings back. */
export function listSecretsToRead(config: Pick<Config, 'nodes'>, section: object = config) {
  const restored = config.nodes.filter(isSetNode).map((node) => getSetLedger(node.protocol).getRestoredSecret?.(node));
  return [...findSecretReferences(section)].filter(({ secret }) => !restored.includes(secret));
}
