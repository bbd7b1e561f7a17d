import type * as z from 'zod';
import { StoredSettings } from '../../core/chain/settings.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import { RestoreEntry } from '../../core/restore/restore-log.ts';
import { Takeover } from '../../core/restore/takeover.ts';
import { Hold } from '../../core/sets/hold.ts';
import { Rollback } from '../../core/sets/rollback.ts';
import { ScheduleRecord } from '../../core/time/recorded-schedule.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { type Document, readDocument } from '../documents.ts';
import {
  getHoldKey,
  getRestoreKey,
  getRollbackKey,
  getScheduleKey,
  getSettingsKey,
  getTakeoverKey,
} from '../layout.ts';
import { listDocumentNumbers } from '../numbered.ts';
import { readOrAddFinding } from '../verify-log.ts';

/** The common fields of a node's numbered records: holds, settings, restores, rollbacks and takeovers. */
interface NumberedRecord {
  readonly node: string;
  readonly n: number;
  readonly network?: string;
  readonly previous?: string | null;
}

interface RecordKind {
  readonly folder: string;
  readonly schema: z.ZodType<NumberedRecord>;
  readonly getKey: (node: string, n: number) => string;
}

const KINDS: readonly RecordKind[] = [
  { folder: 'holds/', schema: Hold, getKey: getHoldKey },
  { folder: 'settings/', schema: StoredSettings, getKey: getSettingsKey },
  // Restore entries are also signed; `verifyRestoreLog` checks that.
  { folder: 'restores/', schema: RestoreEntry, getKey: getRestoreKey },
  { folder: 'schedules/', schema: ScheduleRecord, getKey: getScheduleKey },
  { folder: 'rollbacks/', schema: Rollback, getKey: getRollbackKey },
  { folder: 'takeovers/', schema: Takeover, getKey: getTakeoverKey },
];

/**
 * Checks that holds, takeovers, restores and chain settings are readable, stored under the right key, and numbered
 * without a gap. Most are not signed, but retention, restores and runs stop at one that is damaged.
 */
export async function verifyUnsignedRecords(vault: Vault, network: string | undefined): Promise<Finding[]> {
  const found = await Promise.all(KINDS.map((kind) => verifyRecordKind(vault, network, kind)));
  return found.flat();
}

async function verifyRecordKind(vault: Vault, network: string | undefined, kind: RecordKind): Promise<Finding[]> {
  const nodes = new Set<string>();
  for await (const { key } of vault.list(kind.folder)) nodes.add(key.split('/')[1] ?? '');
  const found = await mapConcurrent(nodes, (node) => verifyNumberedRecordsOfNode(vault, network, kind, node));
  return found.flat();
}

async function verifyNumberedRecordsOfNode(
  vault: Vault,
  network: string | undefined,
  { folder, schema, getKey }: RecordKind,
  node: string,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const numbers = await listDocumentNumbers(vault, `${folder}${node}/`);
  const read = await mapConcurrent(numbers, async (n) => {
    const own: Finding[] = [];
    const key: string = getKey(node, n);
    return { n, key, own, document: await readOrAddFinding(own, key, () => readDocument(vault, key, schema)) };
  });
  let before: Document<NumberedRecord> | undefined;
  for (const { n, key, own, document } of read) {
    findings.push(...own);
    if (document === undefined && own.length === 0) {
      findings.push(createViolation('LINK_MISSING', key, `${key} is missing, but newer versions exist`));
    }
    if (document !== undefined) findings.push(...verifyRecordPlace(document, { node, n, network }, before));
    before = document;
  }
  return findings;
}

function verifyRecordPlace(
  { key, value }: Document<NumberedRecord>,
  expected: { readonly node: string; readonly n: number; readonly network: string | undefined },
  before: Document<NumberedRecord> | undefined,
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
