import { expect, test } from '@jest/globals';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { backUpChain } from '#test/support/checks/faults.ts';
import { openFakeSite } from '#test/support/checks/site.ts';
import { type Handler, readRequestBody, serve } from '#test/support/loopback.ts';
import '#test/support/no-pauses.ts';

interface Network {
  /** Answers for bank-b. `honest` is the address of a sound node. */
  readonly answer: (honest: string) => Handler;
  /** The monitor and bank-a have replaced blocks that are backed up. */
  readonly isReplaced?: boolean;
}

/** Runs `status --check` for a chain whose backups need only one of its two validators. */
async function checkNetwork({ answer, isReplaced = false }: Network) {
  await using site = await openFakeSite();
  const { chain } = await backUpChain(site);
  const { blocks } = isReplaced ? await extendChain(chain, 8, buildBranch(6, 2)) : chain;
  const { url } = site.keep(await startFakeEthereumNode({ blocks }));
  const { origin } = site.keep(await serve(answer(url)));
  const validators = `[{ name: bank-a, rpc: '${url}' }, { name: bank-b, rpc: '${origin}' }]`;
  await site.setNodes(
    `{ name: consortium, protocol: ethereum, client: geth, enabled: true, blocksPerFile: 4, agreement: 1, monitor: { rpc: '${url}' }, validators: ${validators}, restore: { keyKeptElsewhere: true } }`,
  );

  const { exit, stdout } = await site.cli('status', '--check');
  return { exit, stdout };
}

const hang: Network['answer'] = () => () => {};
const refuse = (status: number) => (): Handler => (_, response) => response.writeHead(status).end();

test.each([
  ['hangs', hang, /bank-b did not answer in time/g],
  ['limits its rate for good', refuse(429), /bank-b.* cannot answer now/g],
  ['refuses the login', refuse(401), /bank-b.* answers 401/g],
])('a validator that %s is named once, and the result is unknown', async (_, answer, cause) => {
  const { exit, stdout } = await checkNetwork({ answer });

  expect({ exit, stdout }).toMatchObject({ exit: 3 });
  expect({ named: stdout.match(cause)?.length, stdout }).toMatchObject({ named: 1 });
});

test('a validator that hangs does not hide an alarm of the chain', async () => {
  expect(await checkNetwork({ answer: hang, isReplaced: true })).toMatchObject({
    exit: 1,
    stdout: expect.stringContaining('blocks-replaced'),
  });
});

test('a rate limit that ends by itself passes', async () => {
  let refusals = 3;
  const answer =
    (honest: string): Handler =>
    async (request, response) => {
      const body = await readRequestBody(request);
      if (refusals-- > 0) response.writeHead(429).end();
      else response.end(await (await fetch(honest, { method: 'POST', body })).text());
    };

  expect(await checkNetwork({ answer })).toMatchObject({ exit: 0 });
});
