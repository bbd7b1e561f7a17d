import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { ModelNode } from '../fakes/lightning/node.ts';
import { DISK_FOLDER, MEMORY_FOLDER, OtherDisk } from '../fakes/lightning/other-disk.ts';
import { readCodeBlocks, startGuide } from '../support/guide.ts';
import { startLightningRpc } from '../support/lightning/lightning-rpc.ts';

const ROOT = join(import.meta.dirname, '../..');

const PAGE = 'protocols/lightning-special-cases.md';
const INSTALL = 'If the node has never run';
const RESTORE = 'If you restore by hand';

/** The lines of a section's shell blocks, without their comments. */
const commandsOf = (section: string): string[] =>
  readCodeBlocks(PAGE, 'sh', section)
    .flatMap((block) => block.split('\n'))
    .map((line) => line.replace(/\s+#.*/, ''));

let folder = '';
const running: ChildProcess[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(MEMORY_FOLDER, 'ledgerhold-walk-'));
  mkdirSync(join(folder, 'bin'));
  // As npm does when it installs the package.
  for (const program of ['ledgerhold.js', 'ledgerhold-lightning-plugin.js'])
    chmodSync(join(ROOT, 'dist', program), 0o755);
  symlinkSync(join(ROOT, 'dist/ledgerhold.js'), join(folder, 'bin/ledgerhold'));
});
afterEach(async () => {
  // The plugin ignores SIGTERM, and a failed test leaves it running.
  for (const process of running.splice(0)) await stop(process, 'SIGKILL');
  rmSync(folder, { recursive: true });
});

/** Starts a command as somebody types it on one of the machines. */
function start(machine: string, command: string) {
  const home = join(folder, machine);
  mkdirSync(home, { recursive: true });
  const path = [join(folder, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter);
  const child = spawn('/bin/sh', ['-c', `exec ${command}`], {
    cwd: home,
    env: { HOME: home, PATH: path, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
  });
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (part: Buffer) => (printed += part.toString()));
  running.push(child);
  return { child, printed: () => printed };
}

/** Resolves to what it says, once it has ended well. */
async function type(machine: string, command: string): Promise<string> {
  const { child, printed } = start(machine, command);
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${command}\nended with ${code}: ${printed()}`);
  expect(printed()).not.toContain('Warning');
  return printed();
}

async function stop(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill(signal);
  await once(child, 'close');
}

/** Starts a replica on this machine alone, and at the port that it had before. Resolves to its address and pin. */
async function startReplica(command: string, port: number): Promise<{ child: ChildProcess; address: string }> {
  const { child, printed } = start('second', `${command} --listen 127.0.0.1:${port}`);
  while (!printed().includes('It keeps the changes of shop')) {
    if (child.exitCode !== null) throw new Error(printed());
    await Promise.race([once(child.stderr, 'data'), once(child, 'close')]);
  }
  return { child, address: found(printed(), /This replica is (\S+)/) };
}

const found = (text: string, pattern: RegExp): string => {
  const value = pattern.exec(text)?.[1];
  if (value === undefined) throw new Error(`${pattern} is not in: ${text}`);
  return value;
};

/** lightningd with the plugin that its config names. */
async function startNode(machine: string): Promise<ModelNode> {
  const network = join(folder, machine, '.lightning/bitcoin');
  const plugin = found(readFileSync(join(network, 'config'), 'utf8'), /^important-plugin=(.+)$/m);
  const node = new ModelNode({
    file: join(network, 'lightningd.sqlite3'),
    startPlugin: () => {
      const child = spawn(plugin, { cwd: network, stdio: ['pipe', 'pipe', 'inherit'] });
      running.push(child);
      const ended = once(child, 'close').then(([code]) => `exit code ${code}`);
      return { input: child.stdin, output: child.stdout, ended, kill: () => void child.kill('SIGKILL') };
    },
  });
  await node.start();
  await node.init();
  return node;
}

function addLines(machine: string, printed: string): void {
  const lines = [found(printed, /(important-plugin=.+)/), found(printed, /^\s*(ledgerhold-plugin-required)$/m)];
  appendFileSync(join(folder, machine, '.lightning/bitcoin/config'), `${lines.join('\n')}\n`);
}

/** A database as `lightningd` leaves it, with one payment. */
function makeDatabase(machine: string): void {
  const own = new DatabaseSync(join(folder, machine, '.lightning/bitcoin/lightningd.sqlite3'));
  own.exec(`CREATE TABLE vars (name TEXT PRIMARY KEY, intval INTEGER); INSERT INTO vars VALUES ('data_version', 41);
    CREATE TABLE payments (id INTEGER PRIMARY KEY, amount INTEGER); INSERT INTO payments (amount) VALUES (7)`);
  own.close();
}

const pay = (node: ModelNode, amount: number) => node.change([`INSERT INTO payments (amount) VALUES (${amount})`]);

test('the Lightning guide’s commands replicate a node, restore it after a loss, and resume it', async () => {
  const [setUp = '', replica = '', name = '', snapshot = '', check = '', status = ''] = commandsOf(INSTALL);
  const pin = found(await type('first', setUp), /shop=([0-9a-f]{64})/);
  const before = await startReplica(replica.replace('PIN', pin), 0);
  const printed = await type('first', name.replace('HOST:PORT=PIN', before.address));
  addLines('first', printed);
  makeDatabase('first');
  await type('first', snapshot);
  await type('first', check);
  const first = await startNode('first');
  await pay(first, 8);
  await pay(first, 9);
  expect(await type('first', status)).toContain('shop: version 43');
  first.close();
  rmSync(join(folder, 'first'), { recursive: true });

  const [again = '', restarted = '', restore = ''] = commandsOf(RESTORE);
  const fresh = await type('new', again.replace('HOST:PORT=PIN', before.address));
  await stop(before.child);
  const port = Number(found(before.address, /:(\d+)=/));
  await startReplica(restarted.replace('PIN', found(fresh, /shop=([0-9a-f]{64})/)), port);
  expect(await type('new', restore)).toContain('is the newest database of shop: version 43');
  addLines('new', fresh);
  await type('new', check);
  const second = await startNode('new');
  await pay(second, 10);
  expect(second.database.prepare('SELECT sum(amount) AS paid FROM payments').get()).toEqual({ paid: 34 });
  expect(await type('new', status)).toContain('shop: version 44');
  second.close();
});

test('the Lightning guide’s commands restore a node from changes queued while its replica was down', async () => {
  const [setUp = '', replica = '', name = '', snapshot = '', check = '', status = ''] = commandsOf(INSTALL);
  const before = await startReplica(
    replica.replace('PIN', found(await type('first', setUp), /shop=([0-9a-f]{64})/)),
    0,
  );
  const port = Number(found(before.address, /:(\d+)=/));
  addLines('first', await type('first', name.replace('HOST:PORT=PIN', before.address)));
  makeDatabase('first');
  await type('first', snapshot);

  const [makeFolder = '', link = '', goAlone = ''] = commandsOf('If the node must not wait for the replica');
  using otherDisk = new OtherDisk(DISK_FOLDER);
  const usb = otherDisk.path;
  for (const line of [makeFolder, link]) await type('first', line.replace('/mnt/usb', usb).replace('~', '$HOME'));
  await type('first', goAlone.replace('60', '1'));
  await type('first', check);

  const first = await startNode('first');
  await pay(first, 8);
  await stop(before.child);
  await pay(first, 9);
  expect(first.log.join()).toMatch(/ALARM: this node continues without its replica/);
  await expect(type('first', status)).rejects.toThrow(/ALARM/);
  first.close();
  rmSync(join(folder, 'first'), { recursive: true });

  const [again = '', restarted = '', restore = ''] = commandsOf(RESTORE);
  const fresh = await type('new', again.replace('HOST:PORT=PIN', before.address));
  await startReplica(restarted.replace('PIN', found(fresh, /shop=([0-9a-f]{64})/)), port);
  await expect(type('new', restore)).rejects.toThrow(/Bring its folder ledgerhold-spool/);
  expect(await type('new', `${restore} --spool ${join(usb, 'spool')}`)).toContain(
    'is the newest database of shop: version 43',
  );
  addLines('new', fresh);
  await type('new', check);
  const second = await startNode('new');
  await pay(second, 10);
  expect(second.database.prepare('SELECT sum(amount) AS paid FROM payments').get()).toEqual({ paid: 34 });
  second.close();
});

test('the Lightning guide backs up hsm_secret and emergency.recover, and restores them without the config', async () => {
  const secret = randomBytes(32);
  const recovery = randomBytes(700);
  const plugin = join(ROOT, 'dist/ledgerhold-lightning-plugin.js');
  await using node = await startLightningRpc({
    getinfo: { result: { id: deriveNodeId(secret), version: 'v26.06.6' } },
    getemergencyrecoverdata: { result: { filedata: recovery.toString('hex'), backed_up_channel_ids: ['a'] } },
    staticbackup: { result: { scb: ['0a'] } },
    plugin: { result: { command: 'list', plugins: [{ name: plugin, active: true, dynamic: false }] } },
    listconfigs: { result: { configs: { 'important-plugin': { values_str: [plugin], sources: ['config:1'] } } } },
  });
  writeFileSync(join(node.folder, 'hsm_secret'), secret);
  const places = { '/home/bitcoin/.lightning/bitcoin': node.folder, URL: './vault' };
  await using guide = await startGuide(PAGE, { section: 'If you write the config yourself', places });
  await guide.runThrough('ledgerhold restore test');
  expect(await guide.run('ledgerhold restore plan')).toMatch(
    /Reach the replica.*--accept close-channels.*lightning restore/s,
  );
  await guide.run('rm ledgerhold.yaml signing-key.pem', ...guide.remaining);
  expect(readFileSync(join(guide.home, 'hsm_secret'))).toEqual(secret);
  expect(readFileSync(join(guide.home, 'emergency.recover'))).toEqual(recovery);
});

/** Installs as the page says, with this command for the replica, and makes one payment of 8. */
async function replicateOnePayment(replica: string): Promise<void> {
  const [setUp = '', , name = '', snapshot = ''] = commandsOf(INSTALL);
  const pin = found(await type('first', setUp), /shop=([0-9a-f]{64})/);
  const { address } = await startReplica(replica.replace('PIN', pin), 0);
  addLines('first', await type('first', name.replace('HOST:PORT=PIN', address)));
  makeDatabase('first');
  await type('first', snapshot);
  const node = await startNode('first');
  await pay(node, 8);
  node.close();
}

/** The commands of a section, with a folder for its bucket, and the recipient of the second machine's `identity.txt`. */
async function readVaultCommands(section: string): Promise<string[]> {
  const { identity, recipient } = await generateAgeIdentity();
  mkdirSync(join(folder, 'second'), { recursive: true });
  writeFileSync(join(folder, 'second/identity.txt'), identity, { mode: 0o600 });
  return commandsOf(section).map((line) =>
    line.replace(/s3:\/\/\S+/, join(folder, 'vault')).replace('age1…', recipient),
  );
}

test('the Lightning guide’s commands upload a node’s payment records off-site and read them back', async () => {
  const [ship = '', records = ''] = await readVaultCommands('If you need an off-site copy of the records');
  await replicateOnePayment(commandsOf(INSTALL)[1] ?? '');
  await type('second', `${ship} --once`);
  await type('second', records);
  using old = new DatabaseSync(join(folder, 'second/old.sqlite3'));
  expect(old.prepare('SELECT sum(amount) AS paid FROM old_payments').get()).toEqual({ paid: 15 });
});

test('the Lightning guide’s commands restore from the vault after both node and replica are lost', async () => {
  const [command = ''] = await readVaultCommands('If you have no second machine');
  const replica = command.replace(/ --listen \S+/, '');
  await replicateOnePayment(replica);
  for (const child of running) await stop(child);

  const [setUp = '', , name = ''] = commandsOf(INSTALL);
  const pin = found(await type('new', setUp), /shop=([0-9a-f]{64})/);
  const { address } = await startReplica(`${replica.replace('PIN', pin)} --folder empty --identity identity.txt`, 0);
  await type('new', name.replace('HOST:PORT=PIN', address));
  expect(await type('new', commandsOf(RESTORE)[2] ?? '')).toContain('is the newest database of shop: version 42');
});
