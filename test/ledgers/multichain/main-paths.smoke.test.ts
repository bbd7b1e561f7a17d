import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../../fakes/multichain/node.ts';
import { runJson } from '../../support/cli/fixture.ts';
import { listFilesRecursively } from '../../support/cli/vault-state.ts';
import { password, startNodeWithAllKeys } from '../../support/multichain/multichain.ts';

const { identity, recipient } = await generateAgeIdentity();

describe('a MultiChain node', () => {
  const network = makeNetwork(5);
  let cwd: string;
  let master: MockMultiChainNode;
  let hours: number;

  /** Each command runs an hour after the one before. */
  function run(command: string) {
    const now = new Date(Date.UTC(2026, 10, 1, hours++));
    return runJson(command.split(' '), { cwd, env: { RPC_PASSWORD: password }, now: () => now });
  }
  const configure = ({ origin }: MockMultiChainNode) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, acceptLoss: [chain], rpc: '${origin}', auth: { password: { env: RPC_PASSWORD } } }
`,
    );
  const listWallets = async () =>
    (await listFilesRecursively(cwd)).filter((file) => /^vault\/sets\/.*\.age$/.test(file));

  beforeEach(async () => {
    hours = 0;
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-smoke-'));
    await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
    await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
    master = await startNodeWithAllKeys(network);
    await configure(master);
    expect(await run('backup')).toMatchObject({ status: 0, json: { code: 'SEALED' } });
  });
  afterEach(async () => {
    await master[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true });
  });

  test('its backup verifies, and restores all keys into a new node', async () => {
    expect(await run('verify --deep --identity identity.txt')).toMatchObject({
      status: 0,
      json: { code: 'PROVEN_DEEP' },
    });
    await master[Symbol.asyncDispose]();
    await using fresh = await startNode({ chain: network.chain, password });
    await configure(fresh);
    expect(await run('restore plan --out plan.json')).toMatchObject({ status: 0, json: { code: 'PLANNED' } });
    const applied = await run('restore apply plan.json --identity identity.txt --because lost');
    expect(applied).toMatchObject({ status: 0, json: { code: 'RESTORED' } });
    for (const { address, text } of network.keys) expect(fresh.answer('dumpprivkey', address)).toBe(text);
  });

  test('one changed bit fails `verify`, and then `status --check`', async () => {
    expect(await run('status --check')).toMatchObject({ status: 0 });
    const [file = ''] = await listWallets();
    const bytes = await readFile(join(cwd, file));
    bytes.writeUInt8(bytes.readUInt8(300) ^ 1, 300);
    await rm(join(cwd, file));
    await writeFile(join(cwd, file), bytes);
    expect(await run('verify')).toMatchObject({ status: 1 });
    expect(await run('status --check')).toMatchObject({ status: 1 });
  });

  test('`prune` keeps the newest backup and the last one that passed a restore test', async () => {
    expect(await run('restore test --identity identity.txt')).toMatchObject({ status: 0 });
    for (const _ of [2, 3]) expect(await run('backup')).toMatchObject({ status: 0 });
    const [tested, , newest] = await listWallets();
    expect(await run('prune')).toMatchObject({ status: 0 });
    expect(await listWallets()).toEqual([tested, newest]);
  });
});
