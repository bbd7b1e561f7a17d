import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { KINDS_PAGE, renderKindsPage } from '#scripts/document-kinds.ts';

test('docs/kinds.md matches the table of kinds (npm run generate)', () => {
  const page = readFileSync(KINDS_PAGE, 'utf8');
  expect(page).toBe(renderKindsPage(page));
});
