import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatSetDetails } from '#cli/render/sets/show.ts';
import type { SetDetails } from '#features/status/sets/details.ts';

test('`show` does not print a database’s pg_dump version twice', () => {
  const at = '2026-11-21T04:00:00Z';
  const value = {
    sealedAt: at,
    waves: [['app', 'ledger']],
    verdict: { status: 'proven', comparisons: [] },
    components: ['app', 'ledger'].map((component) => ({ component, role: component, artifacts: [] })),
    facts: { 'app.pg_dump': '16.1', 'ledger.pg_dump': '17.2' },
  };
  const end = { value: { startedAt: at, endedAt: at, artifacts: [], versions: { pg_dump: '16.1' }, notes: {} } };
  const set = { manifest: { value, sha256: '' }, receipts: new Map([['app', { end }]]) } as unknown as SetDetails;
  const lines = formatSetDetails(set, new Date(at), true, createAdviceRenderer()).filter((line) =>
    line.includes('pg_dump'),
  );
  expect(lines.map((line) => line.split(/ +/).join(' '))).toEqual(['ledger.pg_dump 17.2', ' pg_dump 16.1']);
});
