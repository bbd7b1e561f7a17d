import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Command } from 'commander';
import type { CliContext, CommandResult, HandlerFactory } from '#cli/command.ts';
import { define } from '#cli/ledgers/lightning/lightning.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { readSettings, SETTINGS_FILE } from '#ledgers/lightning/replication/plugin/settings.ts';
import type { ReplicaServer } from '#ledgers/lightning/replication/replica/server.ts';
import { findPluginPath } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { OtherDisk } from '#test/fakes/lightning/other-disk.ts';
import { PLUGIN } from '#test/fakes/lightning/plugin-process.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';
import { toyWrites } from '#test/ledgers/lightning/replication/log/toy-writes.ts';

/** A plugin that only gives its manifest. */
const answering = (subscriptions: readonly string[], options: readonly object[] = []): string =>
  `#!/bin/sh\necho '${JSON.stringify({ id: 'check', result: { subscriptions, options } })}'\n`;

describe('lightning setup and check', () => {
  let home: string;
  let folder: string;
  let replica: ReplicaServer | undefined;
  const key = generatePrivateKey();

  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'ledgerhold-setup-'));
    folder = join(home, '.lightning/bitcoin');
  });
  afterEach(async () => {
    await replica?.close();
    replica = undefined;
    rmSync(home, { recursive: true });
  });

  const run = async (name: string, ...words: string[]): Promise<CommandResult> => {
    const outcomes: CommandResult[] = [];
    const act: HandlerFactory = (verb) => async () => {
      const shell = {
        cwd: home,
        flags: {},
        env: { HOME: home, PATH: join(home, 'bin') },
        signal: AbortSignal.any([]),
        note: () => {},
        renderAdvice: String,
      } as unknown as CliContext;
      const chosen = command.commands.find((each) => each.name() === name) as Command;
      outcomes.push(await verb(shell, chosen.opts() as never, chosen.args));
    };
    const command = new Command('lightning').exitOverride().configureOutput({ writeErr: () => {} });
    define(command, act);
    await command.parseAsync([name, ...words], { from: 'user' });
    return outcomes[0] as CommandResult;
  };

  /** Follows what `setup` says. */
  const setUp = async (): Promise<void> => {
    await run('setup', '--node', 'alice');
    const { key: nodeKey } = await readSettings(folder);
    replica = await startReplica({ folder: join(home, 'replica'), key, nodeKey });
    await run('setup', '--replica', `127.0.0.1:${replica.port}=${computePublicKeyPin(key)}`);
    writePlugin(answering(['shutdown']));
  };
  const writePlugin = (script: string): void => {
    const plugin = join(home, 'ledgerhold-lightning-plugin');
    writeFileSync(plugin, script, { mode: 0o755 });
    writeFileSync(join(folder, 'config'), `important-plugin=${plugin}\n`);
  };
  const store = async (version: number): Promise<void> => {
    const { replica: address, ...own } = await readSettings(folder);
    if (address === undefined) throw new Error('no replica');
    const connection = await connectReplica({ ...address, ...own });
    for (let next = 1; next <= version; next += 1) await connection.append({ version: next, statements: [`${next}`] });
    await connection.close();
  };
  const database = (version: number): void => {
    const file = new DatabaseSync(join(folder, 'lightningd.sqlite3'));
    file.exec(`CREATE TABLE vars (name, intval); INSERT INTO vars VALUES ('data_version', ${version})`);
    file.close();
  };

  test('`lightning setup` makes the plugin use the bundled Node.js if installed from the release archive', () => {
    const root = join(home, 'lib/ledgerhold');
    expect(findPluginPath(root)).toBe(join(root, 'dist/ledgerhold-lightning-plugin.js'));
    mkdirSync(join(root, 'node/bin'), { recursive: true });
    writeFileSync(join(root, 'node/bin/node'), '');
    expect(findPluginPath(root)).toBe(join(home, 'bin/ledgerhold-lightning-plugin'));
  });

  test('running lightning setup again keeps its key, which only the owner can read', async () => {
    const first = await run('setup', '--node', 'alice');
    expect(first.text.join('\n')).toContain(`ledgerhold lightning replica --node alice=${String(first.data['pin'])}`);
    expect(first.text.join('\n')).toMatch(/important-plugin=\/.*\/ledgerhold-lightning-plugin\.js/);
    expect(first.text.join('\n')).toContain(`Environment="PATH=${dirname(process.execPath)}:`);
    const pin = 'ab'.repeat(32);
    const second = await run('setup', '--replica', `[::1]:9000=${pin}`);
    expect(second.data).toMatchObject({
      node: 'alice',
      pin: first.data['pin'],
      replica: { host: '::1', port: 9000, pin },
    });
    expect(statSync(join(folder, SETTINGS_FILE)).mode & 0o777).toBe(0o600);
    expect(second.text.join('\n')).not.toContain('an old state');
    const moved = await run('setup', '--replica', `replica:9000=${pin}`);
    expect(moved.text.join('\n')).not.toContain('an old state');
    const another = await run('setup', '--replica', `replica:9000=${'cd'.repeat(32)}`);
    expect(another.text.slice(1, 3).join('\n')).toMatch(/was at replica:9000.*\n.*an old state/);
    const renamed = await run('setup', '--node', 'bob');
    expect(renamed.text.slice(1, 3).join('\n')).toMatch(/was at replica:9000.* its copy of alice.*\n.*an old state/);
    await expect(run('setup', '--replica', 'somewhere')).rejects.toThrow('HOST:PORT=PIN');
    await expect(run('setup', '--replica', `a:1=${pin}`, '--replica', `b:1=${pin}`)).rejects.toThrow('once');
  });

  test('lightning setup does not overwrite a malformed settings file', async () => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, SETTINGS_FILE), '{"node":');
    const remedy = expect.stringContaining('Correct the file');
    await expect(run('setup')).rejects.toMatchObject({ name: 'SettingsUnusable', remedy });
    expect(readFileSync(join(folder, SETTINGS_FILE), 'utf8')).toBe('{"node":');
  });

  test('lightning check passes for a new node, and for a node whose database is up to date', async () => {
    await setUp();
    expect(await run('check')).toMatchObject({
      exit: 0,
      code: 'GUARDED',
      data: { folder, problems: [], open: [] },
    });
    await store(3);
    database(3);
    expect(await run('check')).toMatchObject({ exit: 0, data: { open: [] } });
  });

  test('lightning check compares the database with the replica, and names the first differing row', async () => {
    await setUp();
    const { replica: address, ...own } = await readSettings(folder);
    if (address === undefined) throw new Error('no replica');
    expect(await run('check', '--rows')).toMatchObject({ exit: 0 });
    const node = await connectReplica({ ...address, ...own });
    const file = new DatabaseSync(join(folder, 'lightningd.sqlite3'));
    for (const write of toyWrites(4)) {
      await node.append(write);
      for (const statement of write.statements) file.exec(statement);
    }
    await node.close();
    expect(await run('check', '--rows')).toMatchObject({
      exit: 0,
      data: { problems: [], open: [] },
    });
    file.exec("UPDATE channels SET state = 'old' WHERE id >= 2");
    file.close();
    expect(await run('check')).toMatchObject({ exit: 0 });
    const problems = [expect.stringContaining("differs from the replica's in channels, where id = 2")];
    expect(await run('check', '--rows')).toMatchObject({ exit: 1, data: { problems } });
    expect(readdirSync(folder).filter((name) => name.endsWith('.unfinished'))).toEqual([]);
    const lightningd = createServer().listen(join(folder, 'lightning-rpc'));
    await expect(run('check', '--rows')).rejects.toMatchObject({ name: 'NodeRuns' });
    lightningd.close();
  });

  test('`lightning check` warns, but still exits with 0, if the replica does not answer', async () => {
    await setUp();
    await replica?.close();
    replica = undefined;
    expect(await run('check', '--wait', '0')).toMatchObject({
      exit: 0,
      data: { open: [expect.stringContaining('cannot be reached')] },
    });
  });

  test('`lightning check` fails if the replica’s certificate is not the expected one', async () => {
    await setUp();
    await run('setup', '--replica', `127.0.0.1:${replica?.port}=${'ab'.repeat(32)}`);
    expect(await run('check')).toMatchObject({
      exit: 1,
      data: { problems: [expect.stringContaining('has a key that does not match the pin')] },
    });
  });

  test('`lightning check` refuses to start the old Lightning node once it was restored on another machine', async () => {
    await setUp();
    await store(3);
    const { replica: address, ...own } = await readSettings(folder);
    if (address === undefined) throw new Error('no replica');
    const restore = await connectReplica({ ...address, ...own, lease: 0 });
    await restore.takeOver();
    await restore.close();
    expect((await run('check')).data['problems']).toEqual(['this node was restored on another machine']);
    database(4);
    expect((await run('check')).data['problems']).toEqual([
      expect.stringMatching(/with version 3, and this database has version 4. Keep it/),
    ]);
  });

  test('lightning setup requires the plugin once, and only if that plugin knows the option', async () => {
    const countLines = () => readFileSync(join(folder, 'config'), 'utf8').split(`\n${REQUIRED_OPTION}\n`).length - 1;
    await setUp();
    expect((await run('setup')).text.join('\n')).toContain('names no other copy of the plugin');
    expect(countLines()).toBe(0);
    expect((await run('status')).data['warnings']).toEqual([
      expect.stringMatching(`lacks the line ${REQUIRED_OPTION}.*older plugin`),
    ]);
    expect(await run('check')).toMatchObject({ exit: 0 });

    appendFileSync(join(folder, 'config'), `${REQUIRED_OPTION}\n`);
    expect((await run('check')).data['problems']).toEqual([
      expect.stringMatching(/older plugin, with which lightningd refuses/),
    ]);

    writePlugin(answering(['shutdown'], [{ name: REQUIRED_OPTION }]));
    await run('setup');
    await run('setup');
    expect(countLines()).toBe(1);
    expect((await run('status')).data['warnings']).toEqual([]);
    expect(await run('check')).toMatchObject({ exit: 0 });
  });

  test('lightning status tells the replica of a newer database', async () => {
    await setUp();
    await store(3);
    database(5);
    expect(await run('status')).toMatchObject({ exit: 1, data: { version: 3, newerVersion: 5 } });
  });

  test('lightning snapshot refuses a database of the same version whose runes differ', async () => {
    await setUp();
    database(5);
    using file = new DatabaseSync(join(folder, 'lightningd.sqlite3'));
    file.exec(
      `CREATE TABLE runes (id, rune); INSERT INTO runes VALUES (0, '${randomBytes(36).toString('base64url')}')`,
    );
    await run('snapshot');
    file.exec('UPDATE runes SET id = 1');
    await expect(run('snapshot')).rejects.toMatchObject({ remedy: expect.stringContaining('Never start') });
  });

  test('lightning check refuses a spool in memory', async () => {
    await setUp();
    using memory = new OtherDisk();
    memory.linkAsSpool(folder);
    await run('setup', '--alone-after', '60');
    expect((await run('check')).data['problems']).toEqual([expect.stringContaining('is in memory')]);
  });

  test.each([
    ['', /has no line `important-plugin=`/],
    ['important-plugin="/x/ledgerhold-lightning-plugin"\n', /config:1 has quotes or a comment/],
    ['important-plugin=/x/ledgerhold-lightning-plugin # ours\n', /config:1 has quotes or a comment/],
    ['plugin=/x/ledgerhold-lightning-plugin\n', /has the plugin as `plugin=`/],
    ['important-plugin=/none/ledgerhold-lightning-plugin\n', /cannot be started: .*ENOENT/],
  ])('lightning check refuses a config with %j', async (config, problem) => {
    await setUp();
    writeFileSync(join(folder, 'config'), config);
    expect(await run('check')).toMatchObject({
      exit: 1,
      data: { problems: [expect.stringMatching(problem)] },
    });
  });

  test.each([
    ['finds no Node.js in its PATH', '#!/usr/bin/env node\n', /cannot be started: .*node.*No such file.*PATH/],
    ['misses changes while lightningd stops', answering([]), /is an older plugin/],
    ['prints something else', '#!/bin/sh\necho hello\n', /cannot be started: not JSON: hello/],
  ])('lightning check refuses a plugin that %s', async (_what, script, problem) => {
    await setUp();
    writePlugin(script);
    expect(await run('check')).toMatchObject({
      exit: 1,
      data: { problems: [expect.stringMatching(problem)] },
    });
  });

  test('lightning check refuses a Node.js that is too old for the plugin', async () => {
    await setUp();
    const old = `data:text/javascript,Object.defineProperty(process.versions,"node",{value:"24.9.0"})`;
    writePlugin(`#!/bin/sh\nexec ${process.execPath} --import '${old}' ${PLUGIN}\n`);
    expect((await run('check')).data['problems']).toEqual([
      expect.stringMatching(/needs Node.js >=26, and .* is 24.9.0/),
    ]);
  });

  test('the plugin starts on every Node.js 26, although the command needs a later one', async () => {
    await setUp();
    const first = `data:text/javascript,Object.defineProperty(process.versions,"node",{value:"26.0.0"})`;
    writePlugin(`#!/bin/sh\nexec ${process.execPath} --import '${first}' ${PLUGIN}\n`);
    expect((await run('check')).data['problems']).toEqual([]);
  });

  test('`lightning check` verifies that the node’s secret key and its database belong together', async () => {
    await setUp();
    const secret = randomBytes(32);
    const file = new DatabaseSync(join(folder, 'lightningd.sqlite3'));
    file.exec(
      `CREATE TABLE vars (name, intval, blobval); INSERT INTO vars VALUES ('node_id', NULL, x'${deriveNodeId(secret)}')`,
    );
    file.close();
    const check = async (bytes?: Buffer, ...args: string[]) => {
      rmSync(join(folder, 'hsm_secret'), { force: true });
      if (bytes !== undefined) writeFileSync(join(folder, 'hsm_secret'), bytes);
      const { problems, open } = (await run('check', '--', ...args)).data;
      return { problems, open };
    };
    const refused = (problem: RegExp) => ({ problems: [expect.stringMatching(problem)], open: [] });
    expect(await check(secret)).toEqual({ problems: [], open: [] });
    expect(await check()).toEqual(refused(/hsm_secret is missing.*--only hsm-secret/));
    expect(await check(randomBytes(32))).toEqual(refused(/is the secret of the node 0.*Move it to another folder/));
    expect(await check(randomBytes(31))).toEqual(refused(/is not in a format that lightningd reads/));
    expect(await check(randomBytes(73))).toEqual({ problems: [], open: [expect.stringContaining('passphrase')] });
    expect(await check(undefined, '--subdaemon=hsmd:remote')).toEqual({
      problems: [],
      open: [expect.stringContaining('another signer')],
    });
  });

  test('lightning check refuses a disabled plugin, and a node that uses PostgreSQL', async () => {
    await setUp();
    appendFileSync(join(folder, 'config'), 'disable-plugin=ledgerhold-lightning-plugin.js\nwallet=postgres://x\n');
    const { data } = await run('check');
    expect(data['problems']).toEqual([`${folder}/config:2 disables the plugin`, expect.stringContaining('PostgreSQL')]);
  });

  test('`lightning check` fails if the node’s `clear-plugins` option would turn off the backup plugin', async () => {
    await setUp();
    const config = readFileSync(join(folder, 'config'), 'utf8');
    const check = async (text: string, ...args: string[]) => {
      writeFileSync(join(folder, 'config'), text);
      return (await run('check', '--', ...args)).data['problems'];
    };
    expect(await check(`clear-plugins\n${config}`)).toEqual([]);
    expect(await check(`${config}clear-plugins\n`)).toEqual([
      `${folder}/config:2 has \`clear-plugins\`, which removes the plugin: write \`important-plugin=\` after it`,
    ]);
    expect(await check(config, '--clear-plugins')).toEqual([expect.stringContaining('the command line has')]);
  });

  test('`lightning check` refuses to start a node until `lightning setup` has been run', async () => {
    expect((await run('check', '--', '--network=regtest')).data['problems']).toContainEqual(
      expect.stringContaining('there is no such file'),
    );
  });
});
