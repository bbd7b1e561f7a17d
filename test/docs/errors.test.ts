import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { getExitCode } from '#cli/exit-codes.ts';
import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { ERROR_KINDS_FILE, listErrorKinds, renderErrorKinds } from '#scripts/list-error-kinds.ts';

const ROOT = join(import.meta.dirname, '../..');

class OfKind extends LedgerholdError {
  override readonly name = 'OfKind';
  readonly kind: ErrorKind;
  constructor(kind: ErrorKind) {
    super('', '');
    this.kind = kind;
  }
}

/** `Name exit`, of each class of error in the source. */
const classes = (): string[] =>
  listErrorKinds().map(([name, kinds]) => `${name} ${kinds.map((kind) => getExitCode(new OfKind(kind))).join(' or ')}`);

/** The same, of each row of the document; one without a cause or a remedy is none. */
function rows(): string[] {
  let exit = '';
  const found: string[] = [];
  const pages = globSync('docs/errors*.md', { cwd: ROOT }).map((page) => readFileSync(join(ROOT, page), 'utf8'));
  for (const line of pages.join('\n').split('\n')) {
    exit = /^## Exit (\d+)/.exec(line)?.[1] ?? exit;
    const name = /^\| `(\w+)` \| [^|]*\w[^|]* \| [^|]*\w[^|]* \|$/.exec(line)?.[1];
    if (name !== undefined) found.push(`${name} ${exit}`);
  }
  return found.sort();
}

describe('docs/errors.md', () => {
  test('docs/errors.md lists every error once, with its real exit code', () => {
    expect(classes().length).toBeGreaterThan(90);
    expect(rows()).toEqual(classes());
  });
});

test('the table of error kinds is up to date (npm run generate)', () => {
  expect(readFileSync(ERROR_KINDS_FILE, 'utf8')).toBe(renderErrorKinds());
});
