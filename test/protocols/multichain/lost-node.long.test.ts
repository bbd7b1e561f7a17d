import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, Refusal, startNode } from '../../fakes/multichain/node.ts';
import { PROGRAM, type ProgramResult, waitForResult } from '../../support/cli/fixture.ts';
import { listProcesses } from '../../support/processes.ts';
import { createSecretFinder, readAllFiles } from '../../support/secret-finder.ts';

const password = randomUUID();
const { chain, keys } = makeNetwork(1000);
const secrets = new Map([
  ['password', password],
  ...keys.slice(0, 3).map(({ text, address }) => [address, text] as const),
]);
const find = createSecretFinder(secrets);

let cwd = '';
let recipient = '';
/** Where a secret was seen while the program worked. */
const seen = new Set<string>();

beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-lost-'));
  await mkdir(join(cwd, 'tmp'));
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  const age = await generateAgeIdentity();
  recipient = age.recipient;
  await writeFile(join(cwd, 'identity.txt'), age.identity, { mode: 0o600 });
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

const start = (...args: string[]): ChildProcess =>
  spawn(process.execPath, [PROGRAM, ...args, '--json'], {
    cwd,
    env: { ...process.env, TMPDIR: join(cwd, 'tmp'), RPC_PASSWORD: password },
  });

/** Looks at files and command lines as long as the program works. */
async function watched(child: ChildProcess): Promise<ProgramResult> {
  let isOver = false;
  const watch = (async () => {
    // Looks once more after the end, at what is left.
    for (let isLast = false; !isLast;) {
      isLast = isOver;
      for (const { name, bytes } of await readAllFiles(cwd))
        for (const secret of find(bytes)) seen.add(`${secret} in ${name}`);
      for (const { line } of await listProcesses())
        for (const secret of find(Buffer.from(line))) seen.add(`${secret} in ${line}`);
      await sleep(20);
    }
  })();
  try {
    return await waitForResult(child);
  } finally {
    isOver = true;
    await watch;
  }
}

const config = (node: MockMultiChainNode) =>
  writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, rpc: '${node.origin}', auth: { password: { env: RPC_PASSWORD } } }
`,
  );

const byAddress = (one: { address: string }, other: { address: string }) => (one.address < other.address ? -1 : 1);
const holdings = (node: MockMultiChainNode) => ({
  addresses: (node.answer('getaddresses', true) as { address: string }[]).toSorted(byAddress),
  balances: node.answer('getmultibalances', '*', '*', 0, true, true),
});

test('a lost MultiChain node with 1,000 addresses is restored, though the restore is killed halfway', async () => {
  const master = await startNode({ chain, password });
  for (const [n, key] of keys.entries())
    master.put({ address: key.address, key, label: ['', 'payroll', 'fees'][n % 3] ?? '' });
  await config(master);
  expect((await watched(start('backup'))).json).toMatchObject({ code: 'SEALED' });
  const before = holdings(master);
  await master[Symbol.asyncDispose]();

  let imports = 0;
  let child: ChildProcess | undefined;
  const killing = (method: string) => {
    imports += method === 'importprivkey' ? 1 : 0;
    if (imports !== 2 || child === undefined) return;
    child.kill('SIGKILL');
    child = undefined;
    throw new Refusal(-1, 'nobody hears this');
  };
  await using fresh = await startNode({ chain, password, before: killing });
  await config(fresh);
  expect((await watched(start('restore', 'plan', '--out', 'plan.json'))).json).toMatchObject({ code: 'PLANNED' });
  const apply = ['restore', 'apply', 'plan.json', '--identity', 'identity.txt', '--because', 'its disk is lost'];
  child = start(...apply);
  expect((await watched(child)).status).toBeNull();
  expect(fresh.wallet.size).toBeGreaterThan(0);
  expect(fresh.wallet.size).toBeLessThan(1000);

  const { json } = await watched(start(...apply));
  expect(json).toMatchObject({
    code: 'RESTORED',
    components: [{ result: { keys: '666 imported, 334 already there' } }],
  });
  expect(holdings(fresh)).toEqual(before);
  expect([...seen]).toEqual([]);
  // Looking does find what lies in clear.
  const only = ['restore', '--only', 'keys', '--to', 'keys.json', '--identity', 'identity.txt'];
  expect((await watched(start(...only))).json).toMatchObject({ code: 'WRITTEN' });
  expect([...seen]).toContain(`${keys[0]?.address} in ${join(cwd, 'keys.json')}`);
});
