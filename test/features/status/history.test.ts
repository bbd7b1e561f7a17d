import { expect, test } from '@jest/globals';
import { readChainHistory } from '#features/status/history/history.ts';
import { HistoryJson, toHistoryJson } from '#features/status/history/json.ts';
import { KaleidoHistoryJson, toKaleidoHistoryJson } from '#features/status/history/kaleido-json.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { BACKED_UP_AT, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

test('`history` lists a chain’s backed-up block ranges from genesis on', async () => {
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => BACKED_UP_AT };
  await (await createHistoryRunner(place, 5)).run('one');
  const ctx = createTestVaultContext({ cwd: folder.resolve() }, { vault: 'vault' });
  const history = await readChainHistory(ctx);
  expect(history).toMatchObject({
    status: 'HISTORY',
    node: 'consortium',
    canonical: [{ start: { number: 0 } }, { end: { number: 4 } }],
  });
  assertMatchesSchema(HistoryJson, toHistoryJson(history));
  assertMatchesSchema(KaleidoHistoryJson, toKaleidoHistoryJson(history));
  await expect(readChainHistory(ctx, { node: 'other' })).rejects.toThrow('has no chain other');
});
