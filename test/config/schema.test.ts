import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { buildJsonSchema } from '#config/json-schema.ts';

describe('the JSON Schema', () => {
  test('the committed JSON Schema of the config is up to date (npm run generate)', () => {
    const stored = readFileSync(new URL('../../config/ledgerhold.schema.json', import.meta.url), 'utf8');
    expect(JSON.parse(stored)).toEqual(JSON.parse(JSON.stringify(buildJsonSchema())));
  });
});
