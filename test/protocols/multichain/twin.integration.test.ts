import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { multichainFence } from '#protocols/multichain/fence/fence.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { startNode } from '../../fakes/multichain/node.ts';
import { readFixture } from '../../support/fixtures.ts';
import { type Loopback, serve } from '../../support/loopback.ts';
import { buildNodeConfig, createFetchPorts, password } from '../../support/multichain/multichain.ts';

interface Recording {
  readonly name: string;
  readonly response?: { readonly body: string };
}

/** What a real node answered. */
function resultOf(name: string): unknown {
  const all = JSON.parse(readFixture('multichain/rpc.json').toString()) as Recording[];
  const { response } = all.find((each) => each.name === name) ?? {};
  return (JSON.parse(response?.body ?? '') as { readonly result: unknown }).result;
}

describe('a real node, and a second one that was started with its key', () => {
  const { chain } = makeNetwork(0);
  const runtime = () => resultOf('getruntimeparams') as { readonly handshakelocal: string };
  const answering = (name: string) =>
    startNode({ chain, password, fixed: { getruntimeparams: runtime(), getpeerinfo: resultOf(name) } });
  /** The old node’s address is asked too: there is a server of this test that is no node. */
  let place: Loopback;
  beforeAll(async () => {
    place = await serve((_request, response) => response.writeHead(404).end());
  });
  afterAll(async () => place[Symbol.asyncDispose]());
  const old = () => ({ identity: runtime().handshakelocal, at: place.origin });

  test('a MultiChain restore detects that the old node still runs with the same key and address', async () => {
    await using twin = await answering('initprivkey.getpeerinfo');
    expect(await multichainFence.inspect(buildNodeConfig(twin.origin), old(), createFetchPorts([]))).toEqual({
      state: 'active',
      seen: [`the new node is connected to the old node, ${old().identity}`],
      missing: [],
    });
    expect(await multichainFence.pauseNewNode(buildNodeConfig(twin.origin), old(), createFetchPorts([]))).toContain(
      'its mining is paused',
    );
    expect(twin.answer('getinfo')).toMatchObject({ incomingpaused: false, miningpaused: true });
  });

  test('a MultiChain restore detects that the old node still runs if a peer is connected to it', async () => {
    await using fresh = await startNode({ chain, password });
    await using replica = await answering('replica.getpeerinfo');
    const auth = { password: { env: 'PASSWORD' } };
    const node = buildNodeConfig(fresh.origin, { peers: [{ rpc: replica.origin, auth }] });
    expect(await multichainFence.inspect(node, old(), createFetchPorts([]))).toMatchObject({
      state: 'active',
      seen: [`the peer at ${replica.origin} is connected to the old node, ${old().identity}`],
    });
  });
});
