import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';

/** Worker thread that serves batched `debug_getRawBlock` calls from memory, at least as fast as any real node. */
const { blocks, hashes } = workerData as { readonly blocks: readonly Uint8Array[]; readonly hashes: readonly string[] };
const results = blocks.map((block) => `"0x${Buffer.from(block).toString('hex')}"`);

interface Call {
  readonly id: number;
  readonly method: string;
  readonly params: readonly [string, ...unknown[]];
}

function buildResponse({ id, method, params: [number] }: Call): string {
  const at = Number(number);
  if (method === 'debug_getRawBlock') return `{"jsonrpc":"2.0","id":${id},"result":${results[at] ?? 'null'}}`;
  if (method === 'eth_blockNumber')
    return `{"jsonrpc":"2.0","id":${id},"result":"0x${(blocks.length - 1).toString(16)}"}`;
  const block = hashes[at] === undefined ? 'null' : `{"number":"${number}","hash":"${hashes[at]}"}`;
  return `{"jsonrpc":"2.0","id":${id},"result":${block}}`;
}

const server = createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    const calls = JSON.parse(Buffer.concat(chunks).toString()) as Call | Call[];
    const text = Array.isArray(calls) ? `[${calls.map(buildResponse).join(',')}]` : buildResponse(calls);
    response.writeHead(200, { 'content-type': 'application/json' }).end(text);
  });
});
server.listen(0, '127.0.0.1', () => parentPort?.postMessage((server.address() as AddressInfo).port));
