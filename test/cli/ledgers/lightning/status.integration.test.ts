import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { getSpoolFolder, Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import { runCli } from '#test/support/cli/cli.ts';

test('lightning status raises an alarm while changes are queued locally and not yet replicated', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-away-'));
  // It never answers as a replica.
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  try {
    const lightning = (...args: string[]) => runCli(['lightning', ...args], { cwd, env: { HOME: cwd } });
    await lightning('setup', '--node', 'shop', '--replica', `127.0.0.1:${port}=${'ab'.repeat(32)}`);
    expect((await lightning('status')).stderr).not.toContain('ALARM');
    const spool = Spool.open(getSpoolFolder(join(cwd, '.lightning/bitcoin'), 'shop'));
    spool.add({ version: 7, statements: ['any'] }, 1000);
    spool.close();
    const { exit, stderr } = await lightning('status');
    expect(stderr.replace(/\s+/g, ' ')).toMatch(
      /the replica at .*ALARM: only .*shop has the newest changes of this node \(52 B\)/,
    );
    expect(exit).toBe(4);
  } finally {
    server.close();
    rmSync(cwd, { recursive: true });
  }
});
