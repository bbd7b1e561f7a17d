import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ErrorKind } from '../core/errors.ts';
import { PACKAGE_ROOT } from '../features/shared/package-root.ts';

const KIND_OF_EXIT: Readonly<Record<string, ErrorKind>> = {
  1: 'violation',
  2: 'usage',
  3: 'unknown',
  4: 'external',
  5: 'refused',
};

/**
 * Finds an error of another process by its name, in `docs/errors.md`. A test compares this page with the classes. Errors
 * that are not on the page come from Step Functions or Lambda.
 */
export async function errorPage(name: string): Promise<{ readonly kind: ErrorKind; readonly remedy?: string }> {
  let exit = '4';
  for (const line of (await readFile(join(PACKAGE_ROOT, 'docs', 'errors.md'), 'utf8')).split('\n')) {
    exit = /^## Exit (\d+)/.exec(line)?.[1] ?? exit;
    const [, row, , remedy] = line.split('|').map((cell) => cell.trim());
    if (row !== `\`${name}\`` || remedy === undefined) continue;
    return { kind: KIND_OF_EXIT[exit] ?? 'external', remedy: sentence(remedy) };
  }
  return { kind: 'external' };
}

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
