import { getWriteRemedy } from '../../io/file-errors.ts';
import { writeFileAtomically } from '../../io/system/replace-file.ts';
import { FileNotWritten } from '../shared/new-file.ts';
import { formatRecoveryPage, getRecoveryPagePath, type PageSource } from '../shared/recovery-page.ts';

/** Writes or replaces the page to keep offline. Resolves to its path. Rejects with `FileNotWritten`. */
export async function writeRecoveryPage(source: PageSource): Promise<string> {
  const file = getRecoveryPagePath(source);
  await writeFileAtomically(file, await formatRecoveryPage(source)).catch((cause: unknown) => {
    const remedy = getWriteRemedy(cause, 'Run this as a user who may write to the folder of the config.');
    throw new FileNotWritten(`${file} cannot be written`, remedy, { cause });
  });
  return file;
}
