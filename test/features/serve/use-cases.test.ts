import { expect, test } from '@jest/globals';
import { ServeJson, toServeJson } from '#features/serve/json.ts';
import { serveOnce, serveUntilAborted } from '#features/serve/serve.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

test('serve --once skips a scheduled backup that is already in the vault', async () => {
  await folder.sealSet('2026-11-01T00:00:00Z');
  const result = await serveOnce(await folder.load([SET_NODE]));
  expect(result).toMatchObject({
    slots: [{ node: 'toy-1', slot: '2026-11-01T00:00:00Z', end: { state: 'done', run: { outcome: 'already' } } }],
    errors: [],
    shortcomings: [],
  });
  assertMatchesSchema(ServeJson, toServeJson(result));
});

test('serve --once raises an alarm for a failed backup instead of throwing', async () => {
  const events: ProgressEvent[] = [];
  const chain = CHAIN_NODE_CONFIG.replace('"http://127.0.0.1:1"', '{ file: ./missing }');
  const result = await serveOnce(await folder.load([chain], { events }));
  expect(result).toMatchObject({ slots: [{ end: { state: 'failed' } }], errors: [{ name: 'SecretMissing' }] });
  expect(events).toContainEqual(
    expect.objectContaining({ type: 'warning', message: expect.stringContaining('RUN_FAILED raised') }),
  );
  assertMatchesSchema(ServeJson, toServeJson(result, result.errors[0]));
});

test('serve logs each node’s last and next scheduled backup time at startup', async () => {
  const events: ProgressEvent[] = [];
  const reason = new Error('stop');
  const ctx = await folder.load([SET_NODE], { events, signal: AbortSignal.abort(reason) });
  await expect(serveUntilAborted(ctx)).rejects.toBe(reason);
  expect(events.map(({ message }) => message)).toContain(
    'toy-1: last due 2026-11-01T00:00:00Z, next 2026-11-01T04:00:00Z',
  );
});
