import { randomUUID } from 'node:crypto';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { createSecretFinder, readAllFiles } from '../../support/secret-finder.ts';

const password = randomUUID();
const { chain, keys } = makeNetwork(130);
const [watched, known, partner, ...own] = keys;
if (watched === undefined || known === undefined || partner === undefined) throw new Error('too few keys');

let cwd = '';
let master: MockMultiChainNode;
const cli = (...args: string[]) => runCli(args, { cwd, env: { ...process.env, RPC_PASSWORD: password } });
const json = async (...args: string[]) => (await cli(...args, '--json')).json();

/** What the node at `origin` needs in the config. */
const config = (origin: string, recipient: string) => `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, acceptLoss: [chain], rpc: '${origin}', auth: { password: { env: RPC_PASSWORD } }, walletFolder: '${cwd}/shared' }
`;

/** Who owns which address, and what it has, as the node says it. */
const holdings = (node: MockMultiChainNode) => ({
  addresses: (node.answer('getaddresses', true) as { address: string }[]).toSorted((a, b) =>
    a.address < b.address ? -1 : 1,
  ),
  balances: node.answer('getmultibalances', '*', '*', 0, true, true),
});

let recipient = '';
let sealed: unknown;
/** The master does not answer. */
let isLost = false;
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-multichain-'));
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  await mkdir(join(cwd, 'shared'));
  const age = await generateAgeIdentity();
  recipient = age.recipient;
  await writeFile(join(cwd, 'identity.txt'), age.identity);
  master = await startNode({ chain, password, isAway: () => isLost });
  for (const [n, key] of own.entries()) master.put({ address: key.address, key, label: n % 50 === 3 ? 'payroll' : '' });
  master.answer('importaddress', [watched.address, known.address], 'customers', true);
  master.answer('addmultisigaddress', 2, [own[0]?.address, own[1]?.address, own[2]?.publicKey]);
  master.answer('addmultisigaddress', 1, [own[0]?.address, partner.publicKey]);
  master.answer('importaddress', known.address, 'customers', true);
  master.answer('subscribe', ['root', 'orders', 'gold']);
  await writeFile(join(cwd, 'ledgerhold.yaml'), config(master.origin, recipient));
  sealed = await json('backup');
  // A restore leaves a record. No test may see that of another one.
  await cp(join(cwd, 'vault'), join(cwd, 'vault-copy'), { recursive: true });
});
afterAll(async () => {
  await master[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

describe('a running MultiChain node', () => {
  test('a MultiChain node is checked, backed up, verified and restore-tested without being stopped', async () => {
    expect(await json('plan')).toMatchObject({ code: 'PLANNED' });
    expect(await json('doctor')).toMatchObject({ code: 'HEALTHY' });
    expect(sealed).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(await json('verify', '--deep', '--identity', 'identity.txt')).toMatchObject({ code: 'PROVEN_DEEP' });
    expect(await json('drill', '--identity', 'identity.txt')).toMatchObject({ code: 'DRILL_PASSED' });
    expect((await cli('restore', 'plan', '--out', 'drilled.json')).stdout).toContain('a restore test touches no node');
    expect(await json('status')).toMatchObject({ code: 'ON_TIME', nodes: [{ drill: { outcome: 'passed' } }] });
    expect(await json('show', 'master/1')).toMatchObject({
      signed: { facts: { 'keys.keys': String(own.length), 'keys.watchOnly': '2', 'keys.scripts': '2' } },
    });
    expect([...master.calls.keys()].filter((method) => /stop|pause|import.*key|walletpass/.test(method))).toEqual([]);
    expect(await readdir(join(cwd, 'shared'))).toEqual([]);
  });

  test('a MultiChain backup leaves no private key unencrypted anywhere', async () => {
    const find = createSecretFinder(new Map(own.map(({ address, text }) => [address, text])));
    for (const { name, bytes } of await readAllFiles(cwd)) expect([name, ...find(bytes)]).toEqual([name]);
  });

  test('`doctor` reports MultiChain wallet addresses that the newest backup lacks', async () => {
    const [extra] = makeNetwork(1).keys;
    if (extra === undefined) throw new Error('no key');
    master.put({ address: extra.address, label: '' });
    const { stdout } = await cli('doctor', '--verbose');
    expect(stdout).toContain('master: the newest backup, master/1, lacks 1 new address');
    expect(stdout).toContain('master: the keys of 3 watch-only addresses are kept elsewhere, and not backed up');
    (master.wallet as Map<string, unknown>).delete(extra.address);
  });

  test('`doctor` fails and a backup is refused if a MultiChain wallet has fewer keys than its last backup', async () => {
    const lost = own.slice(-2);
    for (const { address } of lost) master.put({ address, label: '' });
    const { stdout, exit } = await cli('doctor');
    expect(stdout).toContain(
      `the wallet has ${own.length - 2} private keys, and the newest backup, master/1, has ${own.length}`,
    );
    expect(exit).toBe(1);
    // A restore would take it for the newest state, and bring back only these.
    expect(await json('backup', '--slot', 'shrunk')).toMatchObject({
      code: 'SET_SHRUNK',
      error: { message: expect.stringContaining(`is only ${own.length - 2}, but was ${own.length} in master/1`) },
    });
    expect(await json('restore', 'plan')).toMatchObject({ plan: { set: 'master/1' } });
    for (const key of lost) master.put({ address: key.address, key, label: '' });
  });

  test('a MultiChain backup is refused if the wallet has lost tracked addresses or multi-signature scripts', async () => {
    const multisig = [...master.wallet.values()].find(({ script }) => script !== undefined);
    if (multisig === undefined) throw new Error('no multisig');
    master.put({ address: watched.address, isLost: true });
    const addresses = await json('backup', '--slot', 'unwatched');
    const { stdout } = await cli('doctor', '--verbose');
    master.answer('importaddress', watched.address, 'customers');
    master.put({ address: multisig.address, label: '' });
    const scripts = await json('backup', '--slot', 'unscripted');
    master.put(multisig);
    const shrunk = (text: string) => ({ code: 'SET_SHRUNK', error: { message: expect.stringContaining(text) } });
    expect([addresses, scripts]).toMatchObject([shrunk('keys.addresses'), shrunk('keys.scripts')]);
    expect(stdout).toContain(`the wallet has ${own.length + 3} addresses, and the newest backup, master/1, has`);
  });
});

describe('a lost MultiChain node', () => {
  beforeAll(() => {
    isLost = true;
  });
  afterAll(() => {
    isLost = false;
  });

  test('a lost MultiChain node is restored on a new node, with all its addresses and the same balances', async () => {
    await using fresh = await startNode({ chain, password });
    await writeFile(join(cwd, 'new.yaml'), config(fresh.origin, recipient));
    const into = ['--config', 'new.yaml', '--identity', 'identity.txt'];
    const plan = await json('restore', 'plan', '--out', 'plan.json', ...into);
    expect(plan).toMatchObject({
      code: 'PLANNED',
      plan: { components: [{ component: 'keys', target: { kind: 'node', at: fresh.origin } }, {}, {}] },
    });
    const { plan: planned } = plan as { plan: { returns: string[]; components: { notes?: string[] }[] } };
    expect(planned.returns.join()).toContain('confirmed transactions, including those since the backup');
    expect(planned.components[0]?.notes).toEqual([expect.stringContaining(`as ${own[0]?.address}`)]);
    // Steps for the members of a Canton sequencer do not apply to a wallet.
    expect(await readFile(join(cwd, 'plan.json'), 'utf8')).not.toContain('sequencer');
    const apply = ['restore', 'apply', 'plan.json', ...into];
    expect(await json(...apply, '--dry-run')).toMatchObject({ code: 'PREVIEWED' });
    expect(await json(...apply)).toMatchObject({ code: 'FENCE_MISSING' });
    expect(fresh.wallet.size).toBe(0);

    const restored = await json(...apply, '--fenced');
    expect(restored).toMatchObject({
      code: 'RESTORED',
      components: [{ result: { keys: `${own.length} imported, 0 already there`, subscriptions: '3 added' } }],
    });
    expect(holdings(fresh)).toEqual(holdings(master));
    expect(JSON.stringify(restored)).toMatch(/unchanged for all \d+ addresses since the backup \(block 40\)/);

    const again = await json(...apply, '--fenced');
    expect(again).toMatchObject({ components: [{ result: { keys: `0 imported, ${own.length} already there` } }] });
    expect(holdings(fresh)).toEqual(holdings(master));
  });

  test('a MultiChain restore is incomplete until the new node has synced all its subscribed data streams', async () => {
    const behind = { ...chain, streams: chain.streams.slice(0, 1) };
    await using fresh = await startNode({ chain: behind, password });
    await writeFile(join(cwd, 'behind.yaml'), config(fresh.origin, recipient).replace('./vault', './vault-copy'));
    const into = ['--config', 'behind.yaml', '--identity', 'identity.txt'];
    await json('restore', 'plan', '--out', 'behind.json', ...into);
    const apply = ['restore', 'apply', 'behind.json', '--fenced', ...into];
    expect(await json(...apply)).toMatchObject({
      ok: false,
      code: 'RESTORED_INCOMPLETE',
      components: [{ result: { missing: expect.stringContaining('orders') } }],
    });

    behind.streams.push(...chain.streams.slice(1));
    expect(await json(...apply)).toMatchObject({
      code: 'RESTORED',
      components: [{ result: { subscriptions: '1 added' } }],
    });
  });

  test('a MultiChain node’s keys can also be extracted to a file', async () => {
    const out = ['--only', 'keys', '--to', 'keys.json', '--identity', 'identity.txt'];
    expect(await json('restore', ...out)).toMatchObject({ code: 'WRITTEN' });
    const file = JSON.parse(await readFile(join(cwd, 'keys.json'), 'utf8')) as { keys: { key: string }[] };
    expect(file.keys.map(({ key }) => key)).toEqual(own.map(({ text }) => text));
    await rm(join(cwd, 'keys.json'));
  });

  test('a backed-up wallet.dat or wallet dump can be extracted to a file', async () => {
    for (const [component, end] of [
      ['wallet-dump', '\n# End of dump\n'],
      ['wallet-file', own.at(-1)?.text ?? ''],
    ] as const) {
      const out = ['--only', component, '--to', 'wallet', '--identity', 'identity.txt'];
      expect(await json('restore', ...out)).toMatchObject({ code: 'WRITTEN' });
      expect(await readFile(join(cwd, 'wallet'), 'latin1')).toContain(end);
      await rm(join(cwd, 'wallet'));
    }
  });
});
