import * as z from 'zod';
import { type Finding, statusOf, violation } from '../../core/proof.ts';
import { SeenKeys } from '../../core/rotation/seen-keys.ts';
import { Artifact } from '../../core/sets/receipts.ts';
import { type Document, readDocument } from '../documents.ts';
import { ledgersPrefix } from '../layout.ts';
import type { BytesOptions } from '../prove-bytes.ts';
import { orFinding, proveSignature } from '../prove-links.ts';
import { proveSize, sizesUnder } from '../prove-size.ts';
import type { Trust } from '../trust.ts';
import { proveArtifact } from './prove-parts.ts';

/** What a ledger's own verbs keep (`LedgerRecords`), as far as it is proved here. A record with an artifact is signed. */
interface Kept {
  readonly format: string;
  readonly network?: string | undefined;
  readonly dump?: Artifact | undefined;
}

interface Kind {
  readonly schema: z.ZodType<Kept>;
  /** Where a signed record belongs below its folder, if that does not follow from its artifact. */
  readonly nameOf?: (record: unknown) => string;
}

const ANY: Kind = { schema: z.looseObject({ format: z.string(), dump: Artifact.optional() }) };

/** By folder, not by what a record says of itself: a forged one would say that it needs no signature. */
const KINDS: Readonly<Record<string, Kind>> = {
  'ledgers/canton/rotations/': {
    schema: SeenKeys,
    nameOf: (record) => {
      const { node, slot } = SeenKeys.parse(record);
      return `${node}/${slot}.json`;
    },
  },
  'ledgers/splice/data-snapshots/': {
    schema: z.looseObject({ format: z.literal('ledgerhold/splice-data-snapshot/1'), dump: Artifact }),
  },
  'ledgers/splice/participants/': {
    schema: z.looseObject({ format: z.literal('ledgerhold/splice-participant-id/1') }),
  },
};

interface Options extends BytesOptions {
  readonly network: string | undefined;
  readonly trust: Trust;
  /** Whether the bytes of the artifacts are to be read. */
  readonly isRead: boolean;
}

/**
 * Proves the records under `ledgers/`, and the artifacts that they name. Notes artifacts that no record names. `unread`: how many
 * artifacts were not to be read.
 */
export async function proveRecords(options: Options): Promise<{ findings: Finding[]; unread: number }> {
  const sizes = await sizesUnder(options.vault, ledgersPrefix);
  const findings: Finding[] = [];
  const named = new Set<string>();
  for (const key of sizes.keys()) {
    if (!key.endsWith('.json')) continue;
    const [folder = '', { schema, nameOf } = ANY] = Object.entries(KINDS).find(([each]) => key.startsWith(each)) ?? [];
    const record = await orFinding(findings, key, () => readDocument(options.vault, key, schema));
    if (record === undefined) continue;
    const { dump } = record.value;
    const place = nameOf ? `${folder}${nameOf(record.value)}` : dump?.key.replace(/\.dump$/, '.json');
    if (place === undefined) continue;
    const own = [...(await proveSigner(options, record)), ...provePlace(record, place, options.network)];
    if (dump !== undefined) {
      named.add(dump.key);
      own.push(...proveSize(dump, sizes));
      if (statusOf(own) !== 'violated' && options.isRead) own.push(...(await proveArtifact(dump, options)));
    }
    findings.push(...own);
  }
  for (const key of sizes.keys()) {
    if (named.has(key) || /\.(json|sig)$/.test(key)) continue;
    const text = `no record names ${key}: the command that stored it was interrupted, or has not ended yet`;
    findings.push({ level: 'note', code: 'OBJECT_UNCITED', about: key, text });
  }
  return { findings, unread: options.isRead ? 0 : named.size };
}

function provePlace({ key, value }: Document<Kept>, place: string, network: string | undefined): Finding[] {
  const isOfNetwork = value.network === undefined || (network ?? value.network) === value.network;
  if (key === place && isOfNetwork) return [];
  return [
    violation('LINK_FOREIGN', key, `${key} was written under another key, or in another network: moved or replayed`),
  ];
}

/** Not every record says who has signed it: any trusted key will do. */
async function proveSigner(
  { vault, trust }: Options,
  record: { readonly key: string; readonly bytes: Uint8Array },
): Promise<Finding[]> {
  let findings = trust.size === 0 ? await proveSignature({ vault, trust }, record, '') : [];
  for (const signer of trust.keys()) {
    findings = await proveSignature({ vault, trust }, record, signer);
    if (findings.length === 0) break;
  }
  return findings;
}
