import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ErrorKind } from '#core/errors.ts';
import { MANUAL_FOLDER } from '../../shared/system/package-root.ts';
import { ERROR_NAMES_BY_KIND } from './error-kinds.ts';

/** The kind and remedy of an error from another process. An unknown name comes from Step Functions or Lambda. */
export async function lookUpError(name: string): Promise<{ readonly kind: ErrorKind; readonly remedy?: string }> {
  const [kind = 'external'] =
    Object.entries(ERROR_NAMES_BY_KIND).find(([, names]) => names.trim().split(/\s+/).includes(name)) ?? [];
  const remedy = await readRemedy(name);
  return { kind: kind as ErrorKind, ...(remedy && { remedy: toSentence(remedy) }) };
}

/** The text is only displayed, so an installation without the manual works too. */
async function readRemedy(name: string): Promise<string | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the text is only displayed
  const page = await readFile(join(MANUAL_FOLDER, 'errors.md'), 'utf8').catch(() => '');
  const row = page.split('\n').find((line) => line.startsWith(`| \`${name}\` |`));
  return row?.split('|')[3]?.trim();
}

const toSentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
