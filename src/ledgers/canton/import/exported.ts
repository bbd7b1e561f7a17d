import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { openDecompressed } from '#io/compression/decompressed-file.ts';
import { FileUnreadable } from '#io/system/file-errors.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { parseUsersDocument, type UsersDocument } from '#protocols/canton/canton-users/document.ts';
import { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { ExportDamaged } from '#protocols/canton/import/errors.ts';
import { type ImportRecord, readImportRecords } from '#protocols/canton/import/records.ts';
import { INDEX_FILE, USERS_FILE } from '../export/files.ts';
import { EXPORT_FORMAT } from '../export/json.ts';

/** Enough for 200,000 parties. It also limits a file of signatures. */
const MAX_TEXT_BYTES = 256 * 2 ** 20;

/** As `ExportWriter` chooses them, so that none leaves the folder. */
const FileName = z.string().regex(/^(?:dars\/)?[a-z0-9_][a-z0-9._-]*$/);

const ExportIndex = ParticipantContents.extend({
  format: z.literal(EXPORT_FORMAT),
  files: z.object({
    contracts: z.array(z.object({ synchronizer: z.string(), file: FileName })),
    dars: z.array(z.object({ mainPackage: z.string(), file: FileName })),
  }),
});
export type Exported = z.infer<typeof ExportIndex> & { readonly folder: string };

/** Rejects with `FileUnreadable` or `FileTooLarge`. */
export const readPartiesText = (path: string): Promise<string> =>
  readTextFile(path, MAX_TEXT_BYTES).catch((cause: unknown) => {
    throw cause instanceof LedgerholdError ? cause : new FileUnreadable(path, { cause });
  });

/** Rejects with `ExportDamaged`, or like `readPartiesText`. */
export async function readExportIndex(folder: string): Promise<Exported> {
  const index = ExportIndex.safeParse(tryParseJson(await readPartiesText(join(folder, INDEX_FILE))));
  if (index.success) return { ...index.data, folder };
  throw new ExportDamaged(`${INDEX_FILE} has an unexpected ${index.error.issues[0]?.path.join('.') || 'form'}`);
}

export const readExportedUsers = async (folder: string): Promise<UsersDocument> =>
  parseUsersDocument(Buffer.from(await readPartiesText(join(folder, USERS_FILE))));

/** Rejects with `ExportDamaged` unless the file has as many contracts as the index says. */
export async function* readExportedContracts(
  exported: Exported,
  synchronizer: string,
): AsyncGenerator<ImportRecord, void> {
  const expected = exported.synchronizers.find((each) => each.synchronizer === synchronizer)?.exported ?? 0;
  const { file } = exported.files.contracts.find((each) => each.synchronizer === synchronizer) ?? {};
  let count = 0;
  try {
    const chunks =
      file === undefined ? [] : (await openDecompressed(join(exported.folder, file))).bytes(() => undefined);
    for await (const record of readImportRecords(chunks)) {
      if (record.synchronizer === synchronizer) count += 1;
      yield record;
    }
  } catch (cause) {
    throw cause instanceof ExportDamaged ? cause : new ExportDamaged(`${file}: ${getErrorMessage(cause)}`, { cause });
  }
  if (count !== expected) throw new ExportDamaged(`it has ${count} of the ${expected} contracts on ${synchronizer}`);
}

export async function readExportedDar({ folder, files }: Exported, mainPackage: string): Promise<Buffer> {
  const { file = mainPackage } = files.dars.find((each) => each.mainPackage === mainPackage) ?? {};
  return readFile(join(folder, FileName.safeParse(file).data ?? '')).catch((cause: unknown) => {
    throw new ExportDamaged(`${file} cannot be read`, { cause });
  });
}
