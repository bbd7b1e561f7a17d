import pLimit from 'p-limit';
import * as z from 'zod';
import { NodeFileAccess } from '#core/chain/identity.ts';
import type { Sha256 } from '#core/names.ts';
import { CopyRecord, DATABASE_COPIES_PREFIX } from '#core/restore/database-copy.ts';
import { SeenKeys } from '#core/rotation/seen-keys.ts';
import { HOLD_STATEMENTS_PREFIX, HoldStatement } from '#core/sets/hold.ts';
import { Artifact } from '#core/sets/receipts.ts';
import { createNote, createViolation, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import {
  getIdentityRecordName,
  listMissingVersions,
  NODE_FILE_MODES,
  NODE_FILES,
  NODE_IDS,
} from '../chain/identity.ts';
import { getNodeFileAccessName, NODE_FILE_ACCESS_PREFIX } from '../chain/node-file-access.ts';
import { type BytesOptions, listObjectSizes, resumeFileCheck, verifySize } from '../files/verify-files.ts';
import { getFolder, ledgersPrefix } from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import type { EvidenceReader } from '../logs/trust.ts';
import { readOrAddFinding, verifyDocumentSignature } from '../logs/verify-log.ts';
import { getCopyRecordName } from '../records/database-copies.ts';
import { getHoldStatementName } from '../sets/hold-statements.ts';
import { verifyArtifactWithoutDecrypting } from './verify-artifacts.ts';

/** The verified fields of a record from `LedgerRecords`. A record with an artifact is signed. */
interface LedgerRecord {
  readonly format: string;
  readonly network?: string | undefined;
  readonly dump?: Artifact | undefined;
}

interface Kind {
  readonly schema: z.ZodType<LedgerRecord>;
  /** Where a signed record belongs below its folder, if that does not follow from its artifact. */
  readonly getName?: (record: unknown, digest: Sha256) => string;
}

const ANY: Kind = { schema: z.looseObject({ format: z.string(), dump: Artifact.optional() }) };

/** Keyed by folder, not by the record's `format`: a forged record could claim a format that needs no signature. */
const KINDS: Readonly<Record<string, Kind>> = {
  'ledgers/canton/rotations/': {
    schema: SeenKeys,
    getName: (record) => {
      const { node, slot } = SeenKeys.parse(record);
      return `${node}/${slot}.json`;
    },
  },
  ...Object.fromEntries(
    [NODE_IDS, NODE_FILES, NODE_FILE_MODES].map(({ folder, schema }): [string, Kind] => [
      folder,
      { schema, getName: (record, digest) => getIdentityRecordName(schema.parse(record), digest) },
    ]),
  ),
  [NODE_FILE_ACCESS_PREFIX]: {
    schema: NodeFileAccess,
    getName: (record, digest) => getNodeFileAccessName(NodeFileAccess.parse(record), digest),
  },
  [HOLD_STATEMENTS_PREFIX]: {
    schema: HoldStatement,
    getName: (record, digest) => getHoldStatementName(HoldStatement.parse(record), digest),
  },
  [DATABASE_COPIES_PREFIX]: { schema: CopyRecord, getName: (record) => getCopyRecordName(CopyRecord.parse(record)) },
  'ledgers/splice/data-snapshots/': {
    schema: z.looseObject({ format: z.literal('ledgerhold/splice-data-snapshot/1'), dump: Artifact }),
  },
  'ledgers/splice/participants/': {
    schema: z.looseObject({ format: z.literal('ledgerhold/splice-participant-id/1') }),
  },
};

interface Options extends EvidenceReader, BytesOptions {
  /** Whether the bytes of the artifacts are to be read. */
  readonly isRead: boolean;
}

/**
 * Verifies the records under `ledgers/` and the artifacts that they name, and notes artifacts that no record names.
 * `unread` counts the artifacts whose bytes were skipped.
 */
export async function verifyLedgerRecords(options: Options): Promise<{ findings: Finding[]; unread: number }> {
  const sizes = await listObjectSizes(options.vault, ledgersPrefix);
  const named = new Set<string>();
  // Records are small, but an artifact may be a whole database.
  const oneAtATime = pLimit(1);

  const verifyRecord = async (key: string): Promise<Finding[]> => {
    const unreadable: Finding[] = [];
    const [folder = '', { schema, getName } = ANY] = Object.entries(KINDS).find(([each]) => key.startsWith(each)) ?? [];
    const record = await readOrAddFinding(unreadable, key, () => readDocument(options.vault, key, schema));
    if (record === undefined) return unreadable;
    const { dump } = record.value;
    const expectedKey = getName
      ? `${folder}${getName(record.value, record.sha256)}`
      : dump?.key.replace(/\.dump$/, '.json');
    if (expectedKey === undefined) return [];
    const recordFindings = [
      ...(await verifyAnyTrustedSigner(options, record)),
      ...verifyRecordLocation(record, expectedKey, options.network),
    ];
    if (dump !== undefined) {
      named.add(dump.key);
      recordFindings.push(...verifySize(dump, sizes));
      if (getWorstFindingStatus(recordFindings) !== 'violated' && options.isRead)
        recordFindings.push(
          ...(await oneAtATime(() => resumeFileCheck(verifyArtifactWithoutDecrypting, dump, options))),
        );
    }
    return recordFindings;
  };
  const recordKeys = [...sizes.keys()].filter((key) => key.endsWith('.json'));
  const findings = (await mapConcurrent(recordKeys, verifyRecord)).flat();
  findings.push(...findMissingKeyRecords([...sizes.keys()]));

  for (const key of sizes.keys()) {
    if (named.has(key) || /\.(json|sig)$/.test(key)) continue;
    const text = `no record names ${key}: the command that stored it was interrupted, or has not ended yet`;
    findings.push(createNote('OBJECT_UNCITED', key, text));
  }
  return { findings, unread: options.isRead ? 0 : named.size };
}

/** The records of a chain's keys, files and ids are numbered without a gap. */
function findMissingKeyRecords(keys: readonly string[]): Finding[] {
  const numbered = keys.filter((key) => key.startsWith(NODE_FILES.folder) || key.startsWith(NODE_IDS.folder));
  const missing = [...Map.groupBy(numbered, getFolder)].flatMap(([prefix, own]) => listMissingVersions(prefix, own));

  return missing.map(({ key }) =>
    createViolation(
      'KEY_RECORD_MISSING',
      key,
      `the record ${key}_*.json is missing: removed, or its backup was interrupted`,
    ),
  );
}

function verifyRecordLocation(
  { key, value }: Document<LedgerRecord>,
  expectedKey: string,
  network: string | undefined,
): Finding[] {
  const isOfNetwork = value.network === undefined || (network ?? value.network) === value.network;
  if (key === expectedKey && isOfNetwork) return [];
  return [
    createViolation(
      'LINK_FOREIGN',
      key,
      `${key} was written under another key, or in another network: moved or replayed`,
    ),
  ];
}

/** Verifies that any trusted key has signed the record, because not every record names its signer. */
async function verifyAnyTrustedSigner(
  { vault, trust }: Options,
  record: { readonly key: string; readonly bytes: Uint8Array },
): Promise<Finding[]> {
  let findings = trust.size === 0 ? await verifyDocumentSignature({ vault, trust }, record, '') : [];
  for (const signer of trust.keys()) {
    findings = await verifyDocumentSignature({ vault, trust }, record, signer);
    if (findings.length === 0) break;
  }
  return findings;
}
