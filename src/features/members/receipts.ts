import { lstat, mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { DeliveryReceipt } from '#core/members/delivery.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import { getSignatureKey } from '#vault/layout/layout.ts';
import { readDeliveryReceiptsNewestFirst } from '#vault/members/deliveries.ts';
import { findNewestDocumentSeq, PROOFS, readSignedDocuments, type SignedDocument } from '#vault/members/documents.ts';
import type { Context } from '../shared/context.ts';
import { FileExists, FileNotWritten, writeNewFile } from '../shared/system/new-file.ts';
import { openRegistryVault, requireMember } from './registry.ts';

export interface ReceiptsRequest {
  readonly member: string;
  /** If given, the original documents and their signatures are written into this folder. */
  readonly folder?: string | undefined;
}

export interface MemberReceipts {
  readonly member: string;
  readonly receipts: readonly SignedDocument<DeliveryReceipt>[];
  readonly proofs: readonly SignedDocument<ReadBack>[];
  /** The number of objects that the receipts list. */
  readonly objects: number;
  /** The absolute path of the folder that was written. */
  readonly folder: string | undefined;
}

/** Reads a member's signed delivery receipts and read-back proofs, oldest first. Rejects with `NotADocument`. */
export async function fetchMemberReceipts(ctx: Context, request: ReceiptsRequest): Promise<MemberReceipts> {
  const vault = await openRegistryVault(ctx);
  const { member } = await requireMember({ vault, ctx }, request.member);
  const receipts = (await Array.fromAsync(readDeliveryReceiptsNewestFirst(vault, member))).reverse();
  const last = await findNewestDocumentSeq(vault, PROOFS, member);
  const proofs = await Array.fromAsync(readSignedDocuments(vault, PROOFS, member, { after: 0, last }));
  const folder = request.folder === undefined ? undefined : ctx.resolvePath(request.folder);
  if (folder !== undefined) {
    await writeSignedDocuments(folder, receipts);
    if (proofs.length > 0) await writeSignedDocuments(join(folder, 'proofs'), proofs);
  }
  const objects = receipts.reduce((sum, { value }) => sum + value.delivered.length, 0);
  return { member, receipts, proofs, objects, folder };
}

/** Writes each document and signature under its base name. Skips identical files. Rejects like `writeNewFile`. */
async function writeSignedDocuments(folder: string, documents: readonly SignedDocument<unknown>[]): Promise<void> {
  await createFolderAndParents(folder).catch((cause: unknown) => {
    throw new FileNotWritten(`${folder} cannot be created`, 'Name another folder with --out.', { cause });
  });
  const files = documents.flatMap(({ key, sha256, bytes, signature }) => [
    { key: getSignatureKey(key, sha256), bytes: signature },
    { key, bytes },
  ]);
  for (const { key, bytes } of files) {
    const file = join(folder, key.slice(key.lastIndexOf('/') + 1));
    await writeNewFile(file, bytes).catch(async (error: unknown) => {
      const isFile = error instanceof FileExists && (await lstat(file)).isFile();
      const isIdentical = isFile && Buffer.compare(await readFile(file), bytes) === 0;
      if (!isIdentical) throw error;
    });
  }
}

/** Creates a folder and its parents. Node's recursive `mkdir` hangs below a folder such as `/proc`. */
async function createFolderAndParents(folder: string): Promise<void> {
  const wasParentMissing = await mkdir(folder).then(
    () => false,
    async (error: NodeJS.ErrnoException) => {
      if (error.code === 'EEXIST' && (await lstat(folder)).isDirectory()) return false;
      const parent = dirname(folder);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- creating the parent reports the failure
      if (error.code !== 'ENOENT' || (await lstat(parent).catch(() => undefined)) !== undefined) throw error;
      await createFolderAndParents(parent);
      return true;
    },
  );
  if (wasParentMissing) await mkdir(folder);
}
