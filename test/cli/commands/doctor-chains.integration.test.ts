import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type EthereumNode, startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain, type ToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { runCli } from '../../support/cli/cli.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';
import '../../support/no-pauses.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const HEAD = 99;
let chain: ToyChain;
let cwd: string;
let nodes: EthereumNode[];

beforeEach(async () => {
  chain = await buildToyChain(buildBranch(HEAD + 1, 1));
  nodes = [];
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-doctor-'));
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
});
afterEach(async () => {
  for (const node of nodes) await node[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

async function node(blocks = chain.blocks): Promise<EthereumNode> {
  const made = await startFakeEthereumNode({ blocks });
  nodes.push(made);
  return made;
}

/** Writes the configuration; `rpc` is what stands behind that key. */
const configure = (monitor: string, validators: readonly string[], more = '') =>
  writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    enabled: true
    monitor: { rpc: ${monitor} }
    validators: [${validators.map((rpc, n) => `{ name: bank-${n}, rpc: ${rpc} }`).join(', ')}]
    ${more}
`,
  );

interface DoctorResult {
  readonly check: string;
  readonly level: string;
  readonly text: string;
}

const cli = (args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
  runCli([...args, '--json'], { cwd, env: { ...process.env, ...env } });

/** What doctor finds of the chain, but for what is fine. */
async function complaints(env: Readonly<Record<string, string>> = {}) {
  const { exit, json } = await cli(['doctor'], env);
  const findings = (json()['findings'] as DoctorResult[]).filter(({ check }) => check === 'chains');
  const problems = findings.filter(({ level }) => level !== 'ok').map(({ level, text }) => `${level} ${text}`);
  return { exit, problems: problems.filter((text) => !text.includes('needs the genesis file')).join('\n'), findings };
}

describe('doctor', () => {
  test('doctor passes a chain whose nodes agree, and shows the agreed block', async () => {
    const monitor = await node();
    const one = await node();
    await configure(monitor.url, [one.url]);
    const { exit, problems, findings } = await complaints();
    expect({ exit, problems }).toEqual({ exit: 0, problems: '' });
    expect(findings.map(({ text }) => text)).toEqual(
      expect.arrayContaining([
        `consortium: the validators agree on block ${HEAD}`,
        'consortium: the monitor has complete blocks, from genesis on',
      ]),
    );
  });

  test('`doctor` fails if a chain node has already deleted old blocks that the next backup needs', async () => {
    const monitor = await node();
    const one = await node();
    await configure(monitor.url, [one.url]);
    for (let number = 1; number < 37; number++) monitor.spoil(number, 'pruned');
    expect(await complaints()).toMatchObject({
      exit: 1,
      problems:
        'fail consortium: the monitor has complete blocks from block 37 on, but the next run begins with block 0',
    });
  });

  test('`doctor` reports a validator whose chain data was wiped, whether or not a backup exists', async () => {
    const monitor = await node();
    const one = await node();
    const wiped = await node();
    await configure(monitor.url, [one.url, wiped.url]);
    wiped.setHead(0);
    const before = await complaints();
    expect(before.problems).toContain(`warn consortium: bank-1 is at block 0, ${HEAD} behind the monitor`);
    expect(before.problems).toContain(
      `warn consortium: the validators agree on block 0, but the monitor is at ${HEAD}`,
    );
    wiped.setHead(HEAD);
    expect((await cli(['backup'])).exit).toBe(0);
    wiped.setHead(0);
    const after = await complaints();
    expect(after.exit).toBe(4);
    expect(after.problems).toMatch(/^fail consortium: the validators do not agree on any block/m);
  });

  test('doctor distinguishes a lagging RPC node from one on another chain', async () => {
    const monitor = await node();
    const one = await node();
    await configure(monitor.url, [one.url]);
    expect((await cli(['backup', '--slot', 'first'])).exit).toBe(0);
    monitor.setHead(50);
    expect((await complaints()).problems).toContain('fail consortium: the monitor is at block 50, but the history');
    const others = [await buildToyChain(buildBranch(40, 2)), await extendChain(chain, 1, buildBranch(40, 3))];
    for (const { blocks } of others) {
      const other = await node(blocks);
      await configure(other.url, [other.url]);
      const { exit, findings } = await complaints();
      expect(exit).toBe(5);
      expect(findings).toContainEqual(expect.objectContaining({ level: 'fail', problem: 'AnotherChain' }));
      expect((await cli(['backup', '--slot', 'next'])).json()).toMatchObject({ error: { name: 'AnotherChain' } });
    }
  });

  test.each([
    ['that is missing', undefined, 'is missing'],
    ['that is not JSON', '{ config', 'is not JSON'],
    ['that is some other JSON', '[]', 'is not a genesis'],
    ['of another client', '{"config":{"raft":true,"ibft2":{}}}', 'is for besu (config.ibft2)'],
    ['of another network', '{"config":{},"gasLimit":"0x1234567"}', 'belongs to another network: gasLimit'],
  ])('`doctor` exits with 2 if given a genesis file %s', async (_, text, what) => {
    const monitor = await node();
    const one = await node();
    await configure(monitor.url, [one.url], 'restore: { genesis: ./genesis.json }');
    if (text !== undefined) await writeFile(join(cwd, 'genesis.json'), text);
    expect(await complaints()).toMatchObject({ exit: 2, problems: expect.stringContaining(what) });
  });

  test('doctor detects two validator URLs that point to the same node', async () => {
    const monitor = await node();
    const one = await node();
    const twin = `${one.url.replace('127.0.0.1', 'LOCALHOST')}/`;
    await configure(monitor.url, [one.url, twin]);
    const refused = await cli(['doctor']);
    expect([refused.exit, refused.stdout]).toEqual([2, expect.stringContaining('so they are one node')]);
    await configure(monitor.url, [one.url, '{ env: TWIN }'], 'agreement: 2');
    const { stderr } = await cli(['doctor'], { TWIN: twin });
    expect(stderr).toContain('bank-1 has the same address as bank-0');
    expect((await cli(['backup'], { TWIN: twin })).json()).toMatchObject({
      error: { name: 'ConsensusStalled', message: expect.stringContaining('2 validators must agree, but there is 1') },
    });
  });
});

describe('a node that requires authentication', () => {
  /** Stands before a node, and lets through who sends this header. */
  const guarded = async (to: string, wanted: string) =>
    serve(async (request, response) => {
      const body = await readRequestBody(request);
      if (request.headers.authorization !== wanted) return void response.writeHead(401).end('who are you');
      const headers = { 'content-type': 'application/json' };
      const answer = await fetch(to, { method: 'POST', headers, body });
      response.writeHead(answer.status).end(Buffer.from(await answer.arrayBuffer()));
    });
  const BASIC = `Basic ${Buffer.from('app:s3cret-of-ours').toString('base64')}`;

  test.each([
    ['user and password in a secret URL', BASIC, '{ env: ADDRESS }'],
    ['user and password set apart from its URL', BASIC, 'URL, auth: { user: app, password: { env: PASSWORD } }'],
    ['a token in a file', 'Bearer s3cret-of-ours', 'URL, auth: { bearer: { file: ./token } }'],
  ])(
    'a node that requires authentication is read with %s, and the credentials are not printed',
    async (_, header, rpc) => {
      const behind = await node();
      const one = await node();
      await using gate = await guarded(behind.url, header);
      await writeFile(join(cwd, 'token'), 's3cret-of-ours\n');
      const env = { PASSWORD: 's3cret-of-ours', ADDRESS: gate.origin.replace('//', '//app:s3cret-of-ours@') };
      await configure(rpc.replace('URL', gate.origin), [one.url]);
      const messages: string[] = [];
      for (const args of [['doctor'], ['plan'], ['backup'], ['status'], ['history']]) {
        const { exit, stdout, stderr } = await cli(args, env);
        expect([args, exit, exit === 0 ? '' : stdout]).toEqual([args, 0, '']);
        messages.push(stdout, stderr);
      }
      // Refused from now on: the message must not quote what was sent either.
      await configure(rpc.replace('URL', gate.origin), [one.url], 'confirmations: 1');
      const wrong = { PASSWORD: 'an0ther-secret', ADDRESS: gate.origin.replace('//', '//app:an0ther-secret@') };
      await writeFile(join(cwd, 'token'), 'an0ther-secret');
      const refused = await cli(['backup', '--slot', 'later'], wrong);
      expect(refused.json()).toMatchObject({ error: { name: 'RpcRefused', remedy: expect.stringContaining('auth') } });
      expect([...messages, refused.stdout, refused.stderr].join('\n')).not.toMatch(/s3cret|an0ther/);
    },
  );

  test('a password written in the config is refused, and the remedy says where to put it', async () => {
    await configure('http://app:sentinel@127.0.0.1:1', ['http://127.0.0.1:2']);
    const { exit, stdout } = await cli(['doctor']);
    expect([exit, stdout]).toEqual([2, expect.stringMatching(/`auth`.*env/)]);
    expect(stdout).not.toContain('sentinel');
  });
});

test('doctor warns if the off-site vault is the same as the primary vault', async () => {
  const { url } = await node();
  await configure(url, [url], '\nsecondVault: { folder: vault/ }');
  expect((await cli(['doctor'])).json()['findings']).toContainEqual(
    expect.objectContaining({ level: 'warn', text: expect.stringContaining('is the vault itself') }),
  );
});

test.each(['s3://backups/x', '$HOME/vault'])('backup refuses %s as the path of a local vault', async (folder) => {
  const { url } = await node();
  await configure(url, [url]);
  const file = join(cwd, 'ledgerhold.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace('./vault', JSON.stringify(folder)));
  expect((await cli(['backup'])).stdout).toContain('is an address or a variable');
  expect(await readdir(cwd)).not.toContain(folder.split('/')[0]);
});
