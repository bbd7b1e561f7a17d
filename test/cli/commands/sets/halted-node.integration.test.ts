import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createLeaseHolderId } from '#local/holder.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { type Loopback, serve } from '#test/support/loopback.ts';

describe('a node that a backup has stopped', () => {
  let cwd = '';
  /** At the node’s address. Nothing may be asked there. */
  let place: Loopback;
  let asked = 0;
  const cli = (...args: string[]) => runCli(args, { cwd, env: { ...process.env, RPC_PASSWORD: randomUUID() } });

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-halted-'));
    asked = 0;
    place = await serve((_request, response) => {
      asked += 1;
      response.writeHead(404).end();
    });
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: replica
    protocol: multichain
    blockchain: chain-1
    rpc: ${place.origin}
    auth: { password: { env: RPC_PASSWORD } }
    state: { folder: ${cwd}, stop: 'false', start: 'false', startWithin: 1 second }
`,
    );
  });
  afterEach(async () => {
    await place[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true });
  });

  async function note(holder: string | null): Promise<void> {
    const folder = join(cwd, '.ledgerhold', 'halted');
    await mkdir(folder, { recursive: true });
    const text = { format: 'ledgerhold/halt/1', node: 'replica', component: 'state', at: '2026-11-21T07:00:00.000Z' };
    await writeFile(join(folder, 'replica-state.json'), JSON.stringify({ ...text, holder }));
  }

  test('while a backup has stopped a node, `doctor` and a second backup report that and do not contact the node', async () => {
    await note(createLeaseHolderId());
    expect((await cli('backup', '--json')).json()).toMatchObject({ code: 'HALTED_ELSEWHERE' });
    const { stdout } = await cli('doctor');
    expect(stdout).toContain('another run has stopped replica at 2026-11-21T07:00:00.000Z');
    expect((await cli('doctor', '--json')).stdout).not.toMatch(/HostUnreachable|ReplicaNotHere|NotJsonRpc/);
    expect(asked).toBe(0);
  });

  test('`status` suggests `doctor` if a killed backup left the node stopped', async () => {
    // As after a restart of the machine.
    await note(createLeaseHolderId().replace(/\/[^/]*/, '/earlier-boot'));
    const { stdout } = await cli('status');
    expect(stdout).toMatch(/was killed before it had started it again \[page\]\n +→ Run `ledgerhold doctor`/);
    expect(stdout).not.toContain('Wait for it');
  });

  test('`serve` raises an alarm for a node that it finds stopped', async () => {
    await note(null);
    expect((await cli('serve', '--once')).stderr).toMatch(/Z replica DOES NOT RUN.*RUN_FAILED/s);
  });

  test('a node that fails to restart after a backup is reported at the end of the run', async () => {
    await note(null);
    const { stderr } = await cli('backup');
    expect(stderr.split('\n').findLast((line) => line.startsWith('LeftStopped'))).toContain(
      'replica DOES NOT RUN: a backup stopped it at 2026-11-21T07:00:00.000Z',
    );
  });
});
