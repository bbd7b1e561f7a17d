import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { formatRecoveryPage, getRecoveryPagePath, type PageSource } from '../shared/advice/recovery-page.ts';
import type { BaseContext } from '../shared/context.ts';
import { FileNotWritten } from '../shared/system/new-file.ts';

/** Writes or replaces the page to keep offline. Resolves to its path. Rejects with `FileNotWritten`. */
export async function writeRecoveryPage(source: PageSource): Promise<string> {
  const file = getRecoveryPagePath(source);
  await writeFileAtomically(file, await formatRecoveryPage(source)).catch((cause: unknown) => {
    const remedy = getWriteRemedy(cause, 'Run this as a user who may write to the folder of the config.');
    throw new FileNotWritten(`${file} cannot be written`, remedy, { cause });
  });
  return file;
}

/** Renames the page of an earlier config with the same name: it may be the only note of where that vault is. */
export async function keepEarlierRecoveryPage(ctx: BaseContext, source: PageSource): Promise<void> {
  const file = getRecoveryPagePath(source);
  if (!existsSync(file)) return;
  let number = 1;
  while (existsSync(`${file}.${number}`)) number++;
  await rename(file, `${file}.${number}`);
  ctx.report({ type: 'warning', message: `the recovery page of an earlier config is kept as ${file}.${number}` });
}
