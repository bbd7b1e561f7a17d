import { lstat, mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { signedNouns } from '../../cli/render/members/members.ts';
import { getSignatureKey } from '../../vault/layout.ts';
import { readDeliveryReceipts } from '../../vault/members/deliveries.ts';
import {
  findNewestDocumentSeq,
  PROOFS,
  readSignedDocuments,
  type SignedDocument,
} from '../../vault/members/documents.ts';
import { loadConfig } from '../shared/config.ts';
import { FileExists, FileNotWritten, writeNewFile } from '../shared/new-file.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { memberNamed, openRegistry } from './members.ts';

/**
 * Prints or writes a member's receipts and read-back proofs with their signatures, oldest first. Rejects with
 * `NotADocument`.
 */
export async function membersReceipts(
  shell: CliContext,
  { out }: { readonly out?: string },
  [id = '']: readonly string[],
): Promise<CommandResult> {
  if (out === '') throw new UsageError('--out is empty', 'Name the folder for the receipts.');
  const registry = await openRegistry(shell, await loadConfig(shell));
  const { vault } = registry;
  const { member } = await memberNamed(registry, id);
  const receipts = (await Array.fromAsync(readDeliveryReceipts(vault, member))).reverse();
  const last = await findNewestDocumentSeq(vault, PROOFS, member);
  const proofs = await Array.fromAsync(readSignedDocuments(vault, PROOFS, member, { after: 0, last }));
  const folder = out === undefined ? undefined : resolveUserPath(shell.cwd, out);
  if (folder !== undefined) {
    await writeAll(folder, receipts);
    if (proofs.length > 0) await writeAll(join(folder, 'proofs'), proofs);
  }
  const delivered = receipts.reduce((sum, { value }) => sum + value.delivered.length, 0);
  const counted = `${receipts.length} receipts of ${member}, of ${delivered} objects, and ${proofs.length} proofs by reading`;
  return {
    exit: 0,
    code: receipts.length === 0 ? 'NO_RECEIPTS' : 'RECEIPTS',
    data: {
      member,
      receipts: receipts.map(signedNouns),
      proofs: proofs.map(signedNouns),
      ...(folder !== undefined && { folder }),
    },
    text: [
      `${counted}${folder === undefined ? '' : `, in ${folder}`}`,
      ...(folder === undefined && receipts.length > 0 ? ['`--out FOLDER` writes them, `--json` prints them'] : []),
    ],
  };
}

/** Writes the original bytes, named by the last parts of their keys. Existing files stay. Rejects like `writeNewFile`. */
async function writeAll(folder: string, documents: readonly SignedDocument<unknown>[]): Promise<void> {
  await makeFolder(folder).catch((cause: unknown) => {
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
      const same = isFile && Buffer.compare(await readFile(file), bytes) === 0;
      if (!same) throw error;
    });
  }
}

/** Creates a folder and its parents. Not by `recursive`: Node never ends if a folder allows no new ones, such as `/proc`. */
async function makeFolder(folder: string): Promise<void> {
  const missing = await mkdir(folder).then(
    () => false,
    async (error: NodeJS.ErrnoException) => {
      if (error.code === 'EEXIST' && (await lstat(folder)).isDirectory()) return false;
      const above = dirname(folder);
      if (error.code !== 'ENOENT' || (await lstat(above).catch(() => undefined)) !== undefined) throw error;
      await makeFolder(above);
      return true;
    },
  );
  if (missing) await mkdir(folder);
}
