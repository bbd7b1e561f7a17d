import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ErrorKind } from '../../../core/errors.ts';
import { PACKAGE_ROOT } from '../../shared/package-root.ts';

const KIND_BY_SECTION: Readonly<Record<string, ErrorKind>> = {
  1: 'violation',
  2: 'usage',
  3: 'unknown',
  4: 'external',
  5: 'refused',
};

/**
 * Looks up the kind and remedy of an error from another process by its name in `docs/errors.md`. A test keeps that page
 * in line with the error classes. Errors that it does not list come from Step Functions or Lambda.
 */
export async function lookUpError(name: string): Promise<{ readonly kind: ErrorKind; readonly remedy?: string }> {
  let exit = '4';
  for (const line of (await readFile(join(PACKAGE_ROOT, 'docs', 'errors.md'), 'utf8')).split('\n')) {
    exit = /^## Exit (\d+)/.exec(line)?.[1] ?? exit;
    const [, row, , remedy] = line.split('|').map((cell) => cell.trim());
    if (row !== `\`${name}\`` || remedy === undefined) continue;
    return { kind: KIND_BY_SECTION[exit] ?? 'external', remedy: toSentence(remedy) };
  }
  return { kind: 'external' };
}

const toSentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
