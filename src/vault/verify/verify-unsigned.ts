import type * as z from 'zod';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import type { Document } from '../documents.ts';
import { listKeys } from '../listing.ts';
import { NODE_RECORD_SCHEMAS, type NodeRecord } from '../node-records.ts';
import { toLog } from '../numbered.ts';
import { readLogEntries } from '../verify-log.ts';

/**
 * Checks that the numbered records of each node are readable, stored under the right key, and numbered
 * without a gap. Most are not signed, but retention, restores and runs stop at one that is damaged.
 */
export async function verifyUnsignedRecords(vault: Vault, network: string | undefined): Promise<Finding[]> {
  const found = await Promise.all(
    Object.entries(NODE_RECORD_SCHEMAS).map(([folder, schema]) => verifyFolder(vault, network, folder, schema)),
  );
  return found.flat();
}

async function verifyFolder(vault: Vault, network: string | undefined, folder: string, schema: z.ZodType<NodeRecord>) {
  const nodes = new Set((await listKeys(vault, `${folder}/`)).map((key) => key.split('/')[1] ?? ''));
  const found = await mapConcurrent(nodes, async (node) => {
    const entries = await readLogEntries(vault, toLog(`${folder}/${node}/`), schema, 'versions');
    return entries.flatMap(({ n, findings, document, before }) => [
      ...findings,
      ...(document === undefined ? [] : verifyRecordPlace(document, { node, n, network }, before)),
    ]);
  });
  return found.flat();
}

function verifyRecordPlace(
  { key, value }: Document<NodeRecord>,
  expected: { readonly node: string; readonly n: number; readonly network: string | undefined },
  before: Document<NodeRecord> | undefined,
): Finding[] {
  const isOfNetwork = value.network === undefined || (expected.network ?? value.network) === value.network;
  if (value.node !== expected.node || value.n !== expected.n || !isOfNetwork) {
    return [
      createViolation('LINK_FOREIGN', key, `${key} holds version ${value.n} of ${value.node}: moved or replayed`),
    ];
  }
  const cited = expected.n === 1 ? null : before?.sha256;
  if (value.previous === undefined || cited === undefined || value.previous === cited) return [];
  return [createViolation('LINK_BROKEN', key, `${key} does not refer to the version before it`)];
}
