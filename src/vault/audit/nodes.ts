import type { Audit } from '#core/audit/audit.ts';
import { createFirstOccurrenceFilter } from '#core/checks/results.ts';
import type { Vault } from '#core/vault.ts';
import { getManifestLog } from '../logs/manifest-log.ts';
import { listStoredNodes, parseNodeLog } from './audit.ts';
import type { NodeLog } from './backups.ts';

/** What names a node. A caller that must stay cheap gives no vaults: listing takes a request for each node. */
export interface NodeSources {
  readonly configured?: readonly NodeLog[];
  readonly vaults?: readonly Vault[];
  /** The last audits, that of the first vault first. */
  readonly audits?: readonly (Audit | undefined)[];
}

/** A node exists if the config, either vault or the last audit names it, until its loss is accepted. */
export async function listExistingNodes({
  configured = [],
  vaults = [],
  audits = [],
}: NodeSources): Promise<NodeLog[]> {
  const [inFirst = [], inSecond = []] = await Promise.all(vaults.map(listStoredNodes));
  const audited = audits.flatMap((audit) =>
    Object.keys(audit?.nodes ?? {})
      .map(parseNodeLog)
      .filter((node) => !isAbsentWithoutLoss(audit, node)),
  );

  const remembered = [...inSecond, ...audited].filter((node) => !isAbsentWithoutLoss(audits[0], node));
  return [...configured, ...inFirst, ...remembered].filter(createFirstOccurrenceFilter(getLogPrefix));
}

export const getLogPrefix = (node: NodeLog): string => getManifestLog(node).getPrefix(node.name);

/** Whether an audit has found no manifest of a node that it knows, and expects none. */
function isAbsentWithoutLoss(audit: Audit | undefined, node: NodeLog): boolean {
  const found = audit?.nodes[getLogPrefix(node)];
  return found?.head === 0 && found.stored.length === 0;
}
