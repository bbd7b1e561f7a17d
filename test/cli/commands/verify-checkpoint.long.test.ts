import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { runCli } from '../../support/cli/cli.ts';
import { ToyHistory } from '../../support/members/toy-deliveries.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

/** Each run leaves five objects, and a checkpoint is kept from 1,000 on. */
const RUNS = 205;

let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-again-'));
  const vault = new MemoryVault();
  const keys = generateKeys();
  const history = new ToyHistory(vault, keys.signer);
  for (let run = 0; run < RUNS; run++) await history.seal(Buffer.from(`${run}`));
  for (const [key, bytes] of vault.objects) {
    await mkdir(dirname(join(cwd, 'vault', key)), { recursive: true });
    await writeFile(join(cwd, 'vault', key), bytes);
  }
  await writeFile(join(cwd, 'key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'public.pem'), keys.publicKey);
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    monitor: { rpc: "http://127.0.0.1:9" }
    validators: [ { name: bank-a, rpc: "http://127.0.0.1:9" } ]
`,
  );
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

const prove = async (...args: string[]) => {
  const { exit, json } = await runCli(['verify', '--quick', '--json', ...args], { cwd, env: {} });
  return { exit, checkpoint: json()['checkpoint'] };
};

test('verify skips files that it checked earlier, unless --public-key or --no-checkpoint is given', async () => {
  expect(await prove()).toEqual({ exit: 0, checkpoint: null });
  expect(await prove()).toEqual({ exit: 0, checkpoint: { at: expect.any(String), objects: RUNS * 5 } });
  for (const everything of [['--no-checkpoint'], ['--public-key', 'public.pem']]) {
    expect(await prove(...everything)).toEqual({ exit: 0, checkpoint: null });
  }
  await writeFile(join(cwd, 'vault/chain/consortium/manifests/00000001.json'), '{}');
  expect(await prove()).toEqual({ exit: 1, checkpoint: null });
});
