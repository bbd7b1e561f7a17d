import { describe, expect, test } from '@jest/globals';
import { readFixture } from '../../support/fixtures.ts';
import { startNodeWithAllKeys } from '../../support/multichain/multichain.ts';
import { makeNetwork } from './network.ts';
import { createPauseState } from './pausing.ts';
import { makePeers } from './peers.ts';
import { Refusal } from './refusal.ts';

interface Recording {
  readonly name: string;
  readonly request?: { readonly body: string };
  readonly response?: { readonly body: string };
  readonly getinfo_after?: Readonly<Record<string, boolean>>;
}

describe('pause and resume of the fake node', () => {
  test('the fake MultiChain node pauses and resumes like the recordings of a real one', () => {
    const all = JSON.parse(readFixture('multichain/rpc.json').toString()) as Recording[];
    const calls = all.filter(({ getinfo_after: after }) => after !== undefined);
    const { methods, shown } = createPauseState();
    const answer = (method: string, params: readonly unknown[]) => {
      try {
        return { result: methods[method]?.(...params), error: null };
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        return { result: null, error: { code: error.code, message: error.message } };
      }
    };
    for (const { name, request, response, getinfo_after: after } of calls) {
      const { method, params } = JSON.parse(request?.body ?? '') as { method: string; params: unknown[] };
      expect({ name, ...answer(method, params), shown: shown() }).toMatchObject({
        name,
        shown: after,
        ...(({ result, error }) => ({ result, error }))(JSON.parse(response?.body ?? '') as Record<string, unknown>),
      });
    }
    expect(calls.length).toBeGreaterThan(10);
  });
});

test('two fake MultiChain nodes with one key both spend the same funds, and only one spend is mined', async () => {
  const network = makeNetwork(1);
  const [{ address } = { address: '' }] = network.keys;
  const peers = makePeers(network.chain);
  await using one = await startNodeWithAllKeys(network, { also: peers.methods(() => one) });
  await using twin = await startNodeWithAllKeys(network, { also: peers.methods(() => twin) });
  for (const node of [one, twin]) peers.join(node);
  const txids = [one, twin].map((node) => node.answer('sendassetfrom', address, 'partner', 'gold', 1));
  expect(peers.mine()).toEqual({ valid: [txids[0]], invalid: [txids[1]] });
});
