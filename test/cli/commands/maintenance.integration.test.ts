import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { isUnderWay } from '#core/alarms/maintenance.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { readMaintenance } from '#vault/records/maintenance.ts';
import { runCli } from '../../support/cli/cli.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const hour = (n: number) => new Date(Date.UTC(2026, 10, 1, n));
const formatNode = (name: string) =>
  `{ name: ${name}, protocol: canton, components: { participant: { postgres: { url: 'postgres://u@127.0.0.1:1/${name}' } } } }`;

let cwd = '';
const openVault = () => createFolderVault(join(cwd, 'vault'));
const run = async (at: number, ...args: string[]) =>
  (await runCli([...args, '--json'], { cwd, env: { XDG_STATE_HOME: cwd }, now: () => hour(at) })).json();
const announce = (at: number, ...args: string[]) => run(at, 'nodes', 'maintenance', '--reason', 'upgrade', ...args);
const writeKey = ({ privateKey } = keys) => writeFile(join(cwd, 'key.pem'), privateKey, { mode: 0o600 });

async function listOpen(at: number): Promise<string[]> {
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);
  const all = await readMaintenance({ vault: openVault(), network: 'toy-net', trust }, hour(at));
  return all.filter((each) => isUnderWay(each, hour(at))).map(({ node }) => node);
}

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-maintenance-'));
  await writeKey();
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes: [${formatNode('toy-1')}, ${formatNode('toy-2')}]`,
  );
  await runToyBackup({ vault: openVault(), keys, now: () => hour(0) }, '2026-11-01T00:00:00Z');
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

test('maintenance of all nodes can be ended for one, and ends by itself for the others', async () => {
  expect(await announce(1, '--for', '24h')).toMatchObject({ code: 'ANNOUNCED' });
  expect(await listOpen(1)).toEqual(['toy-1', 'toy-2']);
  expect(await run(2, 'nodes', 'end-maintenance', '--node', 'toy-1')).toMatchObject({
    code: 'ENDED',
    maintenance: [{ node: 'toy-1', until: hour(2).toISOString() }],
  });
  expect(await listOpen(2)).toEqual(['toy-2']);
  expect(await run(25, 'nodes', 'end-maintenance')).toMatchObject({ ok: true, code: 'NO_MAINTENANCE' });
});

test('a second announcement moves the end, and the report names the maintenance once', async () => {
  await announce(1, 'toy-1', '--for', '2h');
  expect(await announce(2, '--node', 'toy-1', '--until', '2026-11-01T05:00')).toMatchObject({
    maintenance: [{ node: 'toy-1', from: hour(1).toISOString(), until: hour(5).toISOString() }],
  });
  const report = JSON.stringify(await run(8, 'report'));
  expect(report.match(/[^"]*announced maintenance[^"]*/g)).toEqual([expect.stringMatching(/01:00.*05:00.*: upgrade$/)]);
});

test('maintenance is refused without a reason, a known node and an end within a day', async () => {
  const refused = [
    [],
    ['--for', '25h'],
    ['--for', '0s'],
    ['--until', '2026-11-03'],
    ['--until', '2026-10-31'],
    ['--for', '1h', '--until', '2026-11-01T05:00'],
    ['--for', '1h', '--reason', ' '],
    ['toy-3', '--for', '1h'],
  ];
  for (const args of refused) expect({ args, ...(await announce(1, ...args)) }).toMatchObject({ args, ok: false });
  expect(await readdir(join(cwd, 'vault'))).not.toContain('maintenance');
});

test('a machine with another key cannot announce maintenance', async () => {
  await writeKey(generateKeys());
  expect(await announce(1, '--for', '1h')).toMatchObject({
    error: { message: expect.stringMatching(/signed nothing/) },
  });
});
