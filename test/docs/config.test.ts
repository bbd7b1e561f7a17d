import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const at = (path: string): string => readFileSync(resolve(import.meta.dirname, '../..', path), 'utf8');

/** The keys that a JSON schema names, at any depth. */
function keysOf(schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const named = 'properties' in schema ? Object.keys(schema.properties ?? {}) : [];
  return [...named, ...Object.values(schema).flatMap(keysOf)];
}

test('every config key is documented on the config page or one that it links to', () => {
  const page = at('docs/config.md');
  const linked = [...page.matchAll(/\]\(([a-z0-9/-]+\.md)/g)].map(([, path]) => at(`docs/${path}`));
  const words = new Set([page, ...linked].join('\n').match(/\w+/g));
  const keys = [...new Set(keysOf(JSON.parse(at('config/ledgerhold.schema.json'))))];
  expect(keys).toEqual(expect.arrayContaining(['network', 'components', 'recipients']));
  expect(keys.filter((key) => !words.has(key))).toEqual([]);
});
