import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { renderCliReference } from '#scripts/generate-docs.ts';

describe('docs/cli.md', () => {
  test('docs/cli.md matches the command line’s help (npm run generate)', async () => {
    const stored = readFileSync(new URL('../../docs/cli.md', import.meta.url), 'utf8');
    expect(stored).toBe(await renderCliReference());
  });
});
