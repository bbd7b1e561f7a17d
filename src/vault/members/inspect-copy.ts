import { tryRead } from '#core/errors.ts';
import { getFaultKey, isTamperedFile } from '#core/members/check-reports.ts';
import {
  createMissingAtMemberFault,
  createTamperedFault,
  createWrongSizeFault,
  type Destination,
} from '#core/members/delivery.ts';
import type { Member, MemberFault } from '#core/members/members.ts';
import type { Vault, WrittenObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { readCurrentRegistrationReceipts } from './deliveries.ts';
import { findNewestDocumentSeq, RECEIPTS } from './documents.ts';

/** By key. */
type DeliveredFiles = ReadonlyMap<string, Pick<WrittenObject, 'size' | 'sha256'>>;

export interface DeliveredCopy {
  readonly vault: Vault;
  readonly member: Member;
  readonly files: DeliveredFiles;
}

/** A destination that we may read. */
export interface Inspection {
  readonly destination: Destination;
  readonly signal: AbortSignal;
  readonly onFile?: (count: number, total: number) => void;
}

/** The files that the receipts of the member's current destination list. Rejects with `NotADocument`. */
export async function readDeliveredFiles(vault: Vault, member: Member): Promise<DeliveredFiles> {
  const newest = await findNewestDocumentSeq(vault, RECEIPTS, member.member);
  const files = new Map<string, Pick<WrittenObject, 'size' | 'sha256'>>();
  for await (const { value } of readCurrentRegistrationReceipts(vault, member, newest))
    for (const { key, size, sha256 } of value.delivered) files.set(key, { size, sha256 });
  return files;
}

/** Each of these files must be moved away by hand, so each is named. The next check names further ones. */
const MAX_WRONG_SIZE_FAULTS = 10;

/** Compares the name and size of every file. The bytes stay unread, because a member may archive its copy. */
export async function listLostFileFaults(inspection: Inspection, files: DeliveredFiles): Promise<MemberFault[]> {
  if (files.size === 0) return [];

  const { url } = inspection.destination;
  const sizes = (await listSizes(inspection, files)) ?? (await requestEachSize(inspection, files));

  const missing: string[] = [];
  const faults: MemberFault[] = [];
  for (const [key, { size }] of files) {
    const found = sizes.get(key);
    if (found === undefined) missing.push(key);
    else if (found !== size) faults.push(createWrongSizeFault(url, key, found, size));
  }

  const [first] = missing.toSorted();
  const lost = first === undefined ? [] : [createMissingAtMemberFault(url, first, missing.length - 1)];
  return [...faults.slice(0, MAX_WRONG_SIZE_FAULTS), ...lost];
}

type Sizes = Map<string, number | undefined>;

/** Undefined if the destination cannot be listed, for example because of a link that the member has added. */
async function listSizes({ destination, signal, onFile }: Inspection, files: DeliveredFiles) {
  if (destination.list === undefined) return undefined;

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the request for each file reports a failing store
  const listing = await tryRead(async () => {
    const sizes: Sizes = new Map();
    for await (const { key, size } of destination.list?.() ?? []) {
      signal.throwIfAborted();
      if (files.has(key)) onFile?.(sizes.set(key, size).size, files.size);
    }
    return sizes;
  });
  return listing.failure === undefined ? listing.value : undefined;
}

async function requestEachSize({ destination, signal, onFile }: Inspection, files: DeliveredFiles): Promise<Sizes> {
  const sizes: Sizes = new Map();
  await mapConcurrent(files.keys(), async (key) => {
    signal.throwIfAborted();
    sizes.set(key, await destination.readSize?.(key, signal));
    onFile?.(sizes.size, files.size);
  });
  return sizes;
}

/** Reads the files that were found changed, because a size cannot show that they are right again. */
export async function compareTamperedFiles(
  { destination, signal }: Inspection,
  { vault, member, files }: DeliveredCopy,
): Promise<{ readonly comparedKeys: string[]; readonly faults: MemberFault[] }> {
  const known = [...(member.check?.faults ?? []), ...(member.fault === null ? [] : [member.fault])];
  const comparedKeys = [...new Set(known.filter(isTamperedFile).map(getFaultKey))];

  const faults: MemberFault[] = [];
  for (const key of comparedKeys) {
    const bytes = await destination.read?.(key, signal);
    if (bytes === undefined) continue;

    const found = await computeStreamSha256(bytes);
    // A file that was in the way of its own delivery has no receipt.
    const expected = files.get(key)?.sha256 ?? (await computeStreamSha256(vault.read(key)));
    if (found !== expected) faults.push(createTamperedFault(destination.url, key));
  }
  return { comparedKeys, faults };
}
