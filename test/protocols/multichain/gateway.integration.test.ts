import '../../support/no-pauses.ts';
import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { createWalletRpc, type MultiChainRpcNode } from '#protocols/multichain/rpc.ts';
import { captureRejection } from '../../support/errors.ts';
import { GATEWAY_CAUSES, sendNginxPage, toGatewayMessage } from '../../support/gateway-pages.ts';
import { serve } from '../../support/loopback.ts';

const ports = { ...createHttpCalls(AbortSignal.any([])), secret: async () => 'a password', now: () => new Date() };

async function callMultiChain(rpc: string): Promise<unknown> {
  const node = { name: 'node-1', blockchain: 'chain', rpc, auth: { user: 'user', password: { env: 'PASSWORD' } } };
  return (await createWalletRpc(node as MultiChainRpcNode, ports)).call('getblockcount', [], z.int());
}

test.each(GATEWAY_CAUSES)('a proxy’s page with status %i is named, with its cause', async (status, cause) => {
  await using proxy = await serve((_request, response) => sendNginxPage(response, status));
  expect((await captureRejection(callMultiChain(proxy.origin))).message).toMatch(toGatewayMessage(status, cause));
});

test.each<[number, Record<string, string>, string, RegExp]>([
  [403, {}, '', /not checked the password.*rpcallowip/],
  [401, { 'www-authenticate': 'Basic realm="jsonrpc"' }, '<HTML><H1>401</H1></HTML>', /^Check .*password/],
])('MultiChain’s own HTTP %i has its own remedy, also behind a proxy', async (status, headers, body, remedy) => {
  const sent = { ...headers, server: 'nginx', 'content-type': 'text/html' };
  await using node = await serve((_, response) => response.writeHead(status, sent).end(body));

  await expect(callMultiChain(node.origin)).rejects.toMatchObject({
    name: 'RpcRefused',
    remedy: expect.stringMatching(remedy),
  });
});
