import type * as z from 'zod';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import type { Document } from '../documents.ts';
import { NODE_RECORD_SCHEMAS, type NodeRecord } from '../node-records.ts';
import { listDocumentNumbers, toLog } from '../numbered.ts';
import { readLogEntry } from '../verify-log.ts';

type RecordKind = readonly [folder: string, schema: z.ZodType<NodeRecord>];

/**
 * Checks that the numbered records of each node are readable, stored under the right key, and numbered
 * without a gap. Most are not signed, but retention, restores and runs stop at one that is damaged.
 */
export async function verifyUnsignedRecords(vault: Vault, network: string | undefined): Promise<Finding[]> {
  const found = await Promise.all(
    Object.entries(NODE_RECORD_SCHEMAS).map((kind) => verifyRecordKind(vault, network, kind)),
  );
  return found.flat();
}

async function verifyRecordKind(vault: Vault, network: string | undefined, kind: RecordKind): Promise<Finding[]> {
  const nodes = new Set<string>();
  for await (const { key } of vault.list(`${kind[0]}/`)) nodes.add(key.split('/')[1] ?? '');
  const found = await mapConcurrent(nodes, (node) => verifyNumberedRecordsOfNode(vault, network, kind, node));
  return found.flat();
}

async function verifyNumberedRecordsOfNode(
  vault: Vault,
  network: string | undefined,
  [folder, schema]: RecordKind,
  node: string,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const log = toLog(`${folder}/${node}/`);
  const numbers = await listDocumentNumbers(vault, log.prefix);
  const read = await mapConcurrent(numbers, async (n) => ({
    n,
    ...(await readLogEntry(vault, log.keyOf(n), schema, 'LINK_MISSING', 'versions')),
  }));
  let before: Document<NodeRecord> | undefined;
  for (const { n, findings: own, document } of read) {
    findings.push(...own);
    if (document !== undefined) findings.push(...verifyRecordPlace(document, { node, n, network }, before));
    before = document;
  }
  return findings;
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
