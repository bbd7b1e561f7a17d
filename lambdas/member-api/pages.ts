import { ApiRefused, type HistoryPage, type RouteId, type Signed } from '#core/members/api.ts';
import { isSubscribedToChain } from '#core/members/delivery.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import { readCitedRecord } from '#vault/chain/history.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { HISTORY, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import {
  type DocumentKind,
  findNewestDocumentSeq,
  type MemberDocument,
  PROOFS,
  RECEIPTS,
  readSignedDocuments,
} from '#vault/members/documents.ts';
import { readMember } from '#vault/members/members.ts';
import type { ApiPorts, RouteHandler } from './call.ts';
import { createMemberRemovedError, isBarredFromRejoining } from './callers.ts';

/** Keeps a page, encoded as JSON, well below Lambda's 6 MB response limit. */
const MAX_PAGE_BYTES = 2_000_000;
const MAX_PAGE_DOCUMENTS = 50;
/** A file entry takes 300 bytes. A page's first manifest is always listed in full, even if it exceeds this limit. */
const MAX_PAGE_FILES = 500;
const MAX_PAGE_MANIFESTS = 50;
/** Enough parallel reads to hide S3 latency. */
const READ_CONCURRENCY = 16;

/** The routes that return documents of the vault, in numbered pages. */
export const pageHandlers: {
  readonly [Id in Extract<RouteId, 'getReceipts' | 'getProofs' | 'getHistory' | 'getGenesis'>]: RouteHandler<Id>;
} = {
  getReceipts: async ({ id, query: { after } }, { vault }) => {
    const { documents, next } = await readSignedDocumentPage(vault, RECEIPTS, id, after);
    return { receipts: documents, next };
  },
  getProofs: async ({ id, query: { after } }, { vault }) => {
    const { documents, next } = await readSignedDocumentPage(vault, PROOFS, id, after);
    return { proofs: documents, next };
  },
  getHistory: async ({ id, query: { after, node: requested } }, { vault }) => {
    return readHistoryPage(vault, await selectChain(vault, id, requested), after);
  },
  getGenesis: async ({ id, query }, { vault }) => {
    const node = await selectChain(vault, id, query.node);
    const stored = await readStoredGenesis(vault, node, 'any-signer');
    if (stored !== undefined)
      return { node, key: stored.key, storedAt: stored.value.storedAt, text: stored.value.text };
    const remedy = 'Ask the operator to give the chain its genesis file. The next backup stores it.';
    throw new ApiRefused('NoSuchFile', `no intact genesis of ${node} is stored`, remedy);
  },
};

/** Reads one page of a chain's manifests, with their files, starting after the given sequence number. */
export async function readHistoryPage(vault: ApiPorts['vault'], node: string, afterSeq: number): Promise<HistoryPage> {
  const manifests = [];
  let files = 0;
  let link = await readSealedManifest(vault, HISTORY, node, afterSeq + 1);
  while (link !== undefined && manifests.length < MAX_PAGE_MANIFESTS && (files === 0 || files < MAX_PAGE_FILES)) {
    const { key, sha256, value } = link;
    const records = await mapConcurrent(
      value.records,
      (each) => readChainFileMetadata(vault, node, each),
      READ_CONCURRENCY,
    );
    const orphaned = value.orphaned.map((each) => each.key);
    manifests.push({ seq: value.seq, key, sha256, sealedAt: value.sealedAt, files: records, orphaned });
    files += records.length;
    link = await readSealedManifest(vault, HISTORY, node, value.seq + 1);
  }
  return { node, manifests, next: link === undefined ? null : link.value.seq - 1 };
}

/** Reads a page of a member's signed documents after the given sequence number. Rejects with `NotADocument`. */
async function readSignedDocumentPage<T extends MemberDocument>(
  vault: ApiPorts['vault'],
  kind: DocumentKind<T>,
  memberId: string,
  afterSeq: number,
) {
  const last = await findNewestDocumentSeq(vault, kind, memberId);
  const documents: Signed[] = [];
  let bytes = 0;
  for await (const found of readSignedDocuments(vault, kind, memberId, { after: afterSeq, last })) {
    const { seq } = found.value;
    const document = new TextDecoder().decode(found.bytes);
    const signature = Buffer.from(found.signature).toString('base64');
    documents.push({ seq, document, sha256: found.sha256, signature });
    bytes += document.length;
    const isFull = documents.length >= MAX_PAGE_DOCUMENTS || bytes >= MAX_PAGE_BYTES;
    if (isFull) return { documents, next: seq < last ? seq : null };
  }
  return { documents, next: null };
}

/** Returns the requested chain, or by default the only chain the member receives. Rejects with `ApiRefused`. */
async function selectChain(
  vault: ApiPorts['vault'],
  memberId: string,
  requestedChain: string | undefined,
): Promise<string> {
  const member = (await readMember(vault, memberId))?.value;
  if (isBarredFromRejoining(member)) throw createMemberRemovedError(memberId);
  const chains = member?.chains ?? null;
  const wanted = (await listVaultSubfolderNames(vault, 'chain')).filter((node) =>
    isSubscribedToChain({ chains }, node),
  );
  const [only, another] = wanted;
  const node = requestedChain ?? (another === undefined ? only : undefined);
  if (node !== undefined && wanted.includes(node)) return node;
  const what =
    requestedChain === undefined ? `there are ${wanted.length} chains` : `there is no chain ${requestedChain}`;
  throw new ApiRefused('NoSuchChain', what, wanted.length === 0 ? 'Wait for the first run.' : `Name one with ?node=.`);
}

async function readChainFileMetadata(
  vault: ApiPorts['vault'],
  node: string,
  recordRef: { readonly key: string; readonly sha256: string },
) {
  const { file, start, end } = (await readCitedRecord(vault, recordRef.key, recordRef.sha256)).value;
  const { name, size, sha256, compression } = file;
  const key = getChainFileKey(node, name);
  return { key, size, sha256, compression, firstBlock: start.number, lastBlock: end.number };
}
