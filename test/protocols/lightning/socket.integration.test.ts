import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import * as z from 'zod';
import { assertNodeStopped } from '#ledgers/lightning/replication/node-running.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { findSocket } from '#protocols/lightning/socket.ts';

let base: string;
let folder: string;

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'lh-socket-'));
  folder = join(base, 'bitcoin');
  mkdirSync(folder);
});
afterEach(() => rmSync(base, { recursive: true }));

async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.on('data', () => socket.end('{"result":"here"}\n\n')));
  await once(server.listen(join(base, path)), 'listening');
  return server;
}

test.each([
  ['by default', 'config', '', 'bitcoin/lightning-rpc'],
  ['by a relative rpc-file', 'bitcoin/config', 'rpc-file=../other', 'other'],
  ['in a container’s usual folder', 'config', 'rpc-file=/home/nobody/.lightning/lightning-rpc', 'lightning-rpc'],
  ['in a container’s own folder', 'config', 'rpc-file=/no/such/folder/bitcoin/rpc', 'bitcoin/rpc'],
])('a node answers at the socket that it has %s', async (_, file, line, socket) => {
  writeFileSync(join(base, file), `${line}\n`);
  await using _server = await listen(socket);

  expect(await createLightningRpc({ folder }, AbortSignal.any([]))('getinfo', {}, z.string())).toBe('here');
  await expect(assertNodeStopped({ folder })).rejects.toThrow('is running');
});

test('a request to the default socket makes one connection', async () => {
  await using server = await listen('bitcoin/lightning-rpc');
  let connections = 0;
  server.on('connection', () => (connections += 1));

  await createLightningRpc({ folder }, AbortSignal.any([]))('getinfo', {}, z.string());

  expect(connections).toBe(1);
});

test.each([
  ['stopped', ''],
  ['stopped', 'rpc-file=/home/nobody/.lightning/lightning-rpc'],
  ['unknown', 'rpc-file=/no/such/folder/rpc'],
  ['unknown', 'include missing.conf'],
])('a silent node is %s with the config "%s"', async (state, line) => {
  writeFileSync(join(base, 'config'), `${line}\n`);

  expect(await findSocket({ folder })).toMatchObject({ state });
});

(process.platform === 'linux' ? test : test.skip)(
  'a process in the folder may run, and its command line names its socket',
  async () => {
    symlinkSync('/bin/sh', join(base, 'lightningd'));
    const child = spawn(join(base, 'lightningd'), ['-c', 'echo; read line', '--rpc-file=given'], { cwd: folder });
    await once(child.stdout, 'data');

    try {
      await expect(assertNodeStopped({ folder })).rejects.toThrow(`may be running in ${folder}: process ${child.pid}`);
      await using _server = await listen('bitcoin/given');
      expect(await findSocket({ folder })).toMatchObject({ state: 'answers' });
    } finally {
      child.stdin.end();
      await once(child, 'exit');
    }
    expect(await findSocket({ folder })).toMatchObject({ state: 'stopped' });
  },
);

(process.platform === 'linux' ? test : test.skip).each([
  ['a start script', 'lightningd-start.sh', 'stopped'],
  ['a program with its version in its name', 'lightningd-26.12', 'unknown'],
])('with %s in the folder, named %s, the node is %s', async (_, name, state) => {
  const program = join(base, name);
  if (name.endsWith('.sh')) writeFileSync(program, '#!/bin/sh\necho; read line\n', { mode: 0o755 });
  else symlinkSync('/bin/sh', program);
  const child = spawn(program, ['-c', 'echo; read line'], { cwd: folder });
  await once(child.stdout, 'data');

  try {
    expect(await findSocket({ folder })).toMatchObject({ state });
  } finally {
    child.stdin.end();
    await once(child, 'exit');
  }
});
