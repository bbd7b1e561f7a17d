import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { parseSetSeq, toInstant } from '#core/names.ts';
import { AcceptedGap, coversSeq, formatGap, GAP_ACCEPTED, type Gap } from '#core/sets/gap.ts';
import { listFolders } from '#core/storage/vault-folders.ts';
import type { Vault } from '#core/vault.ts';
import { createNote, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { listKeys } from '../access/listing.ts';
import { getManifestKey, getManifestsPrefix, getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { type Document, putSigned, readIfIntact } from './documents.ts';
import { listManifestSeqs } from './manifests.ts';
import { findFirstNumber, toLog } from './numbered.ts';
import { checkTrustedSignature, type EvidenceReader, type SigningPorts, storeSignerPublicKey } from './trust.ts';

/** Beside the tombstones, which every reader of manifests may read. Earlier releases skip keys there that are not numbered. */
const getGapsPrefix = (node: string): string => `${getTombstonesPrefix(node)}gap-`;

/** The gaps in a node's manifests, oldest first, whether or not they are accepted. */
export async function listGaps(vault: Vault, node: string): Promise<Gap[]> {
  const seqs = await listManifestSeqs(vault, node);
  return seqs.flatMap((seq, index) => {
    const from = (seqs[index - 1] ?? 0) + 1;
    return from < seq ? [{ node, from, to: seq - 1 }] : [];
  });
}

/** Signs and stores the acceptance of a gap. It includes the node's oldest records, which a rule by age deletes too. */
export async function acceptGap({ vault, signer, clock }: SigningPorts, gap: Gap, network: string, by: string) {
  const firstRecords = await mapConcurrent(listFolders('node log'), async (folder) => {
    const first = await findFirstNumber(vault, `${folder}/${gap.node}/`);
    return first !== undefined && first > 1 ? [[folder, first] as const] : [];
  });
  const record = AcceptedGap.parse({
    format: 'ledgerhold/accepted-gap/1',
    network,
    ...gap,
    firstRecords: Object.fromEntries(firstRecords.flat()),
    at: toInstant(clock.now()),
    by,
    signer: await storeSignerPublicKey(vault, signer),
  });
  const key = `${getGapsPrefix(gap.node)}${sha256(toCanonicalBytes(record)).slice(0, 16)}.json`;
  await putSigned(vault, signer, key, record);
}

/** The acceptances that a trusted key has signed. A reader without keys verifies no manifest either, and takes any signer. */
export async function readAcceptedGaps(
  { vault, network, trust }: EvidenceReader,
  node: string,
): Promise<Document<AcceptedGap>[]> {
  const keys = (await listKeys(vault, getGapsPrefix(node))).filter((key) => key.endsWith('.json'));
  const records = await mapConcurrent(keys, async (key) => {
    const record = await readIfIntact(vault, key, AcceptedGap);
    if (record?.value.node !== node || record.value.network !== (network ?? record.value.network)) return [];
    const signature = await checkTrustedSignature(vault, trust, record, record.value.signer);
    return signature === 'good' || (signature === 'untrusted' && trust.size === 0) ? [record] : [];
  });
  return records.flat();
}

/** The acceptance that covers a missing manifest and all missing ones that follow it. A gap that has grown has none. */
export async function findAcceptedGap(reader: EvidenceReader, node: string, seq: number) {
  const covering = (await readAcceptedGaps(reader, node)).filter(({ value }) => coversSeq(value, seq));
  if (covering.length === 0) return undefined;
  const next = await findFirstNumber(reader.vault, getManifestsPrefix(node), getManifestKey(node, seq));
  return covering.find(({ value }) => next !== undefined && next <= value.to + 1);
}

export const toAcceptedGapNote = ({ key, value }: Document<AcceptedGap>): Finding =>
  createNote(
    GAP_ACCEPTED,
    key,
    `the manifests of ${formatGap(value)} are missing; ${value.by} accepted that at ${value.at}`,
  );

/** A lease has the number before its backup's. The record of a restore or a restore test names its backup. */
const Citation = z.looseObject({ head: z.int().optional(), set: z.string().optional() });

/** Removes the findings about a node's other records that follow from an accepted gap. The gap's own note stays. */
export async function withoutAcceptedLosses(reader: EvidenceReader, findings: readonly Finding[]): Promise<Finding[]> {
  const readGaps = memoize((node: string) => readAcceptedGaps(reader, node));
  return filterConcurrent(findings, async (finding) => {
    if (finding.code !== 'SET_MISSING' && finding.code !== 'LINK_MISSING') return true;
    for (const { value } of await readGaps(finding.about.split('/')[1] ?? ''))
      if (await followsFromGap(reader.vault, finding, value)) return false;
    return true;
  });
}

async function followsFromGap(vault: Vault, { code, about }: Finding, gap: AcceptedGap): Promise<boolean> {
  if (code === 'SET_MISSING') {
    const { head = Number.NaN, set } = (await readIfIntact(vault, about, Citation))?.value ?? {};
    const seq = set === undefined ? head + 1 : parseSetSeq(set);
    return coversSeq(gap, seq);
  }
  const [folder = ''] = about.split('/');
  const first = gap.firstRecords[folder];
  if (first === undefined || (parseKeyNumber(about) ?? Infinity) > first) return false;
  // A finding names only the start of a gap, which may have grown since.
  return (await vault.stat(toLog(`${folder}/${gap.node}/`).keyOf(first))) !== undefined;
}
