import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startNodeWithAllKeys } from '../../support/multichain/multichain.ts';

const password = randomUUID();
const network = makeNetwork(3);

describe('users of a MultiChain node', () => {
  let cwd = '';
  const at = (name: string) => join(cwd, name);
  const cli = (...args: string[]) => runCli(args, { cwd, env: { ...process.env, RPC_PASSWORD: password } });
  const apply = async () => (await cli('restore', 'apply', 'plan.json', '--fenced', '--json')).json();
  const config = (rpc: string, open = 'rm closed') =>
    writeFile(
      at('ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: master
    protocol: multichain
    blockchain: chain-1
    rpc: ${rpc}
    auth: { password: { env: RPC_PASSWORD } }
    gate: { close: touch closed, open: ${open} }
`,
    );

  beforeAll(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-gate-'));
    await generateSigningKeyFile(at('signing-key.pem'));
    await using master = await startNodeWithAllKeys(network, { password });
    await config(master.origin);
    expect((await cli('backup', '--json')).json()).toMatchObject({ code: 'SEALED' });
    // A backup of the keys alone disturbs nobody.
    expect(existsSync(at('closed'))).toBe(false);
  });
  afterAll(() => rm(cwd, { recursive: true }));

  test('a MultiChain restore blocks client access while it runs, and access returns even after a crash', async () => {
    await mkdir(at('.ledgerhold'), { recursive: true });
    const note = () => readFileSync(at('.ledgerhold/halted/master-gate.json'), 'utf8');
    let left = '';
    const before = (method: string) => {
      if (method !== 'importprivkey') return;
      expect(existsSync(at('closed'))).toBe(true);
      left = note();
    };
    await using fresh = await startNode({ chain: network.chain, password, before });
    await config(fresh.origin);
    await cli('restore', 'plan', '--out', 'plan.json');
    expect(await apply()).toMatchObject({ code: 'RESTORED' });
    expect([left, existsSync(at('closed')), existsSync(at('.ledgerhold/halted/master-gate.json'))]).toEqual([
      expect.stringContaining('"node":"master"'),
      false,
      false,
    ]);

    // As a killed process leaves it.
    await writeFile(at('closed'), '');
    await writeFile(at('.ledgerhold/halted/master-gate.json'), left.replace(/"holder":"[^"]*"/, '"holder":null'));
    expect((await cli('doctor')).stdout).toContain('users can reach master again: a restore had closed its gate');
    expect(existsSync(at('closed'))).toBe(false);

    await config(fresh.origin, '"false"');
    expect(await apply()).toMatchObject({
      code: 'LEFT_CLOSED',
      error: { message: expect.stringContaining('`false`') },
    });
    await config(fresh.origin);
    expect(await apply()).toMatchObject({ code: 'RESTORED' });
    expect(existsSync(at('closed'))).toBe(false);
  });
});
