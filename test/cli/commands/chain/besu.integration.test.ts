import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { runCli } from '#test/support/cli/cli.ts';
import '#test/support/no-pauses.ts';

interface Call {
  readonly id?: number;
  readonly method?: string;
  readonly params?: readonly unknown[];
}
type Recorded = Call & { readonly status: number; readonly reply: object };

const RECORDINGS = join(import.meta.dirname, '../../../fixtures/besu');
const HEAD = 4;

let cwd: string;
/** The heights of nodes that are behind, by position. */
let heads: number[];
const servers: Server[] = [];
const stop = (server: Server | undefined) => server?.close().closeAllConnections();
beforeEach(() => {
  heads = [];
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-besu-'));
});
afterEach(() => {
  for (const server of servers.splice(0)) stop(server);
  rmSync(cwd, { recursive: true, force: true });
});

const run = (...args: string[]) => runCli([...args, '--json'], { cwd, now: () => new Date('2027-01-01') });

/** Gives Besu's recorded replies. Only the height is ours, because a recording has the first blocks only. */
async function replay(chain: string, refusesHost = false): Promise<string> {
  const calls: Recorded[] = JSON.parse(gunzipSync(readFileSync(join(RECORDINGS, chain, 'rpc.json.gz'))).toString());
  const position = servers.length;
  const answer = ({ id, method, params }: Call) => {
    const head = heads[position] ?? HEAD;
    if (method === 'eth_blockNumber') return { jsonrpc: '2.0', id, result: `0x${head}` };
    const ofMethod = calls.filter((call) => call.method === method);
    const wanted = Number(params?.[0]) > head ? '0xffffff' : params?.[0];
    return { ...(ofMethod.find((call) => call.params?.[0] === wanted) ?? ofMethod[0])?.reply, id };
  };
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      if (refusesHost) response.writeHead(403).end(JSON.stringify(calls.find(({ status }) => status === 403)?.reply));
      else response.end(JSON.stringify(Array.isArray(body) ? body.map(answer) : answer(body as Call)));
    });
  }).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function init(chain: string): Promise<void> {
  const urls = await Promise.all([1, 2, 3, 4].map(() => replay(chain)));
  const result = await run('init', ...urls, '--genesis', join(RECORDINGS, chain, 'genesis.json'), '--vault', 'vault');
  expect(result).toMatchObject({ exit: 0, stderr: expect.stringContaining('--data-storage-format') });
}

test.each([
  ['qbft', 1],
  ['ibft2', 4],
])('the config of `init` backs up %s while node-%d of four is down, and names it', async (chain, down) => {
  await init(chain);
  stop(servers[down - 1]);
  expect((await run('backup')).json()).toMatchObject({
    head: { number: HEAD },
    warnings: [expect.stringContaining(`node-${down} does not answer`)],
  });
  expect(await run('verify', '--all')).toMatchObject({ exit: 0, stdout: expect.stringContaining('BLOCKS_COMMITTED') });
  stop(servers[1]);
  expect((await run('backup', '--slot', 'later')).json()).toMatchObject({ error: { name: 'ConsensusStalled' } });
});

test('the config of `init` goes on while its first node stands still, or is behind after a restore', async () => {
  await init('qbft');
  for (const head of [2, 1]) {
    heads = [head];
    expect((await run('backup', '--slot', `at-${head}`)).json()).toMatchObject({
      head: { number: HEAD },
      warnings: [expect.stringContaining('node-1')],
    });
  }
});

test('`init` names the allowlist if Besu refuses the host', async () => {
  const { stdout } = await run('init', await replay('qbft', true), '--vault', 'vault');
  expect(stdout).toMatch(/RpcHostRefused.*--host-allowlist/s);
});

test('the version, the storage format and the genesis come back from the vault alone', async () => {
  await init('qbft');
  const file = join(cwd, 'ledgerhold.yaml');
  const config = parse(readFileSync(file, 'utf8'));
  config.nodes[0].restore.args = ['--data-storage-format', 'FOREST', '--identity=private'];
  writeFileSync(file, JSON.stringify(config));
  await run('backup');
  for (const each of [file, join(cwd, 'genesis.json')]) rmSync(each);
  const access = ['--vault', 'vault', '--public-key', 'public-key.pem'];
  await run('restore', 'plan', '--out', 'plan.json', ...access);
  const plan = JSON.parse(readFileSync(join(cwd, 'plan.json'), 'utf8'));
  expect(plan).toMatchObject({ clientVersion: '26.2.0', args: ['--data-storage-format=FOREST'] });
  expect((await run('init', ...access)).json()['missing']).not.toContain('./genesis.json');
});

test.each([
  ['outdated-genesis', /ImportRefused.*basefee should not be present.*shortly before block 11/s],
  ['gap', /ImportRefused.*Block 44 does not connect.*at block 44/s],
  ['privacy-option', /ClientFailed.*Unknown option/s],
  ['clique', /ClientFailed.*Clique Block Production \(mining\) is no longer supported/s],
])('a restore gives Besu’s reason for a failed import: %s', async (name, expected) => {
  await init('qbft');
  await run('backup');
  const recorded = readFileSync(join(RECORDINGS, 'import', `${name}.txt`), 'utf8');
  const [stdout, stderr, status] = recorded.split(/^--- (?:stderr|exit)\s/m);
  const script = `#!/bin/sh\n[ "$1" = --version ] && exit\n/bin/cat <<'END'\n${stdout}END\n/bin/cat >&2 <<'END'\n${stderr}END\nexit ${status}`;
  writeFileSync(join(cwd, 'besu'), script, { mode: 0o755 });
  await run('restore', 'plan', '--out', 'plan.json', '--binary', './besu');
  expect((await run('restore', 'apply', 'plan.json', '--to', 'data')).stdout).toMatch(expected);
});

const installBesu = (script: string) => writeFileSync(join(cwd, 'besu'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

test('a Besu that does not start leaves the backup untested, and its own reason is shown', async () => {
  await init('qbft');
  await run('backup');
  installBesu('echo; echo "this needs Java 25"; exit 1');
  expect((await run('restore', 'test', '--binary', './besu')).json()).toMatchObject({ outcome: 'unknown' });
  for (const command of ['test', 'plan'])
    expect((await run('restore', command, '--binary', './besu')).stdout).toContain(
      'does not start: this needs Java 25',
    );
});

test('a plan names another version of Besu, and a genesis that was edited since the backup', async () => {
  await init('qbft');
  await run('backup');
  const plan = async (out: string) => (await run('restore', 'plan', '--binary', './besu', '--out', out)).stdout;
  installBesu('echo besu/v26.2.0/linux-x86_64/openjdk-java-25');
  expect(await plan('same.json')).not.toMatch(/is version|differs from the genesis/);
  installBesu('echo besu/v25.12.0/linux-x86_64/openjdk-java-21');
  const genesis = JSON.parse(readFileSync(join(cwd, 'genesis.json'), 'utf8'));
  genesis.config.qbft.epochlength += 1;
  writeFileSync(join(cwd, 'genesis.json'), JSON.stringify(genesis));
  expect(await plan('other.json')).toMatch(
    /is version 25\.12\.0, but the network ran 26\.2\.0.*differs from the genesis/,
  );
});

test('`doctor` reports that no backup has a validator’s key, until the config says that it is kept elsewhere', async () => {
  await init('qbft');
  expect((await run('doctor')).stdout).toContain('no backup has the key of node-1');
  const config = parse(readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8'));
  config.nodes[0].restore.keyKeptElsewhere = true;
  writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  expect((await run('doctor')).stdout).toContain('the key of node-1 is kept by you');
});

test('Besu’s plan starts the validators together, and names a missing parent of the data directory', async () => {
  await init('qbft');
  await run('backup');

  const { stdout } = await run('restore', 'plan', '--datadir', 'unmounted/data');
  expect(stdout).toContain('validators together');
  expect(stdout).not.toContain('one by one');
  expect(stdout).toContain('The parent folder of unmounted/data did not exist');
});
