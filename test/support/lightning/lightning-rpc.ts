import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** What each method answers: a result, or an error as lightningd gives it. */
export type Answers = Record<
  string,
  { readonly result: unknown } | { readonly error: { code: number; message: string } }
>;

/** Creates a node folder with a fake `lightning-rpc` socket. As in lightningd, a blank line ends each JSON response. */
export async function startLightningRpc(answers: Answers) {
  // A socket's path has at most 107 characters.
  const folder = await mkdtemp(join(tmpdir(), 'ln-'));
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket);
    let text = '';
    socket.on('error', () => {});
    socket.on('data', (part) => {
      text += part.toString();
      const call = JSON.parse(text) as { id: string; method: string };
      text = '';
      const answer = answers[call.method] ?? { error: { code: -32_601, message: `Unknown command '${call.method}'` } };
      socket.write(`${JSON.stringify({ jsonrpc: '2.0', id: call.id, ...answer }, undefined, 3)}\n\n`);
    });
  });
  const listening = Promise.withResolvers<void>();
  server.listen(join(folder, 'lightning-rpc'), listening.resolve);
  await listening.promise;
  return {
    folder,
    answers,
    [Symbol.asyncDispose]: async () => {
      for (const socket of open) socket.destroy();
      server.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
