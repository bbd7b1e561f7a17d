import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';

test('the troubleshooting page links to the runbook of every alarm', () => {
  const page = readFileSync('docs/troubleshooting.md', 'utf8');
  expect(readdirSync('docs/runbooks').filter((name) => !page.includes(`(runbooks/${name})`))).toEqual([]);
});
