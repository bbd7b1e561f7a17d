import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { readGuardProblems } from '#ledgers/lightning/replication/plugin/guard-problems.ts';
import { serializeMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import { PROBE_ID } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { listPluginWarnings } from '#ledgers/lightning/replication/use-cases/plugin-warnings.ts';
import { listChildProcesses } from '#test/fakes/lightning/plugin-process.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

const PARENT = join(import.meta.dirname, '../../../../fakes/lightning/guarded-parent.ts');

(process.platform === 'linux' ? describe : describe.skip)('the guards of the Lightning plugin (need Linux)', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-guards-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const startNode = (id = 'cln:getmanifest#1', path = process.env['PATH'], state = 'starting') =>
    watchNode(spawn(process.execPath, [PARENT, state], { cwd: folder, env: { PATH: path } }), id);

  async function watchNode(node: ChildProcessWithoutNullStreams, id = 'cln:getmanifest#1') {
    const ended = once(node, 'close').then(([code, signal]) => signal ?? code);
    let output = '';
    for (const stream of [node.stdout, node.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const waitFor = (text: string) => pollUntilDefined(async () => output.includes(text) || undefined, text);

    node.stdin.write(serializeMessage({ id, method: 'getmanifest', params: {} }));
    await waitFor('db_write');
    const plugin = listChildProcesses(node.pid as number).at(-1) ?? Number.NaN;
    return { input: node.stdin, plugin, ended, waitFor, readOutput: () => output };
  }

  const findKeeper = (plugin: number): number =>
    listChildProcesses(plugin).find((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sh\n') ?? Number.NaN;

  /** The node has no settings, so the plugin refuses this write. */
  async function sendWrite({ input, waitFor }: Awaited<ReturnType<typeof watchNode>>): Promise<void> {
    input.write(serializeMessage({ id: 2, method: 'db_write', params: { data_version: 1, writes: ['SELECT 1'] } }));
    await waitFor('"refused"');
  }

  test.each(['lightningd-26.12', 'cln'])('the guards kill %s, not its script named lightningd', async (name) => {
    writeFileSync(join(folder, 'lightningd'), '#!/bin/sh\n"$@"\nexit $?\n', { mode: 0o755 });
    const env = { PATH: process.env['PATH'], NAME: name };
    const script = spawn('./lightningd', [process.execPath, PARENT], { cwd: folder, env });
    const { plugin: program, ended } = await watchNode(script);

    process.kill(listChildProcesses(program).at(-1) ?? Number.NaN, 'SIGKILL');
    expect(await ended).toBe(128 + 9);
  });

  test('the guards kill lightningd, not a wrapper that passes the plugin’s input through a pipe', async () => {
    const env = { PATH: process.env['PATH'], WRAPPER: 'cat | "$0" "$1"' };
    const { plugin: wrapper, ended } = await watchNode(spawn(process.execPath, [PARENT], { cwd: folder, env }));

    process.kill(listChildProcesses(wrapper).at(-1) ?? Number.NaN, 'SIGKILL');
    expect(await ended).toBe('SIGKILL');
  });

  test('the keeper spares a process that has the id of lightningd, but another start time', async () => {
    const { input, plugin, ended } = await startNode();
    const [, , script = '', , startTime = ''] = readFileSync(`/proc/${findKeeper(plugin)}/cmdline`, 'utf8').split('\0');
    input.end();
    await ended;

    const other = spawn('sleep', ['600']);
    const otherEnded = once(other, 'exit');
    await once(spawn('/bin/sh', ['-c', script, String(other.pid), startTime], { stdio: 'ignore' }), 'exit');
    other.kill('SIGHUP');
    expect(await otherEnded).toEqual([null, 'SIGHUP']);
  });

  test('the log, `lightning status` and the next start say why a guard has ended the node', async () => {
    const killed = await startNode();
    await sendWrite(killed);
    process.kill(killed.plugin, 'SIGKILL');
    await killed.ended;
    expect(killed.readOutput()).toContain('Ledgerhold: the plugin has ended unexpectedly');
    expect(await listPluginWarnings(folder, [])).toMatchObject([{ problem: 'PLUGIN_ENDED' }]);

    const next = await startNode();
    await sendWrite(next);
    expect(next.readOutput()).toContain('at the node’s last run');
    expect(await listPluginWarnings(folder, [])).toEqual([]);

    next.input.end();
    await next.ended;
    expect(await listPluginWarnings(folder, [])).toEqual([]);
  });

  test('a keeper that cannot be started again is reported, and comes back when it can', async () => {
    const node = await startNode();
    await sendWrite(node);
    const limitOpenFiles = (count: number) => execFileSync('prlimit', [`--pid=${node.plugin}`, `--nofile=${count}:`]);

    limitOpenFiles(3);
    process.kill(findKeeper(node.plugin), 'SIGKILL');
    await node.waitFor('keeper, which needs /bin/sh, is not running');

    limitOpenFiles(1024);
    await pollUntilDefined(async () => findKeeper(node.plugin) || undefined, 'a new keeper');
    node.input.end();
    expect(await node.ended).toBe(0);
    expect(await readGuardProblems(folder)).toEqual([]);
  });

  test('lightningd is killed if all of the plugin’s processes are', async () => {
    const { plugin, ended } = await startNode();
    const keeper = listChildProcesses(plugin).filter((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sh\n');
    expect(keeper).toHaveLength(1);

    process.kill(plugin, 'SIGSTOP');
    for (const pid of [...listChildProcesses(plugin), plugin]) process.kill(pid, 'SIGKILL');
    expect(await ended).toBe('SIGKILL');
  });

  test('without the tripwire’s programs, the keeper kills it, and the reason is recorded', async () => {
    const { input, plugin, ended, waitFor } = await startNode(undefined, folder);
    input.write(serializeMessage({ id: 2, method: 'db_write', params: { data_version: 1, writes: ['SELECT 1'] } }));
    await waitFor('is not armed');
    expect(await readGuardProblems(folder)).toEqual([expect.stringMatching(/tripwire.*mkfifo ENOENT/)]);

    process.kill(plugin, 'SIGKILL');
    expect(await ended).toBe('SIGKILL');
  });

  test('after an unreadable request, lightningd gets the reason and is killed', async () => {
    const { input, ended, waitFor } = await startNode();
    input.write('not JSON');
    await waitFor('cannot read');
    expect(await ended).toBe('SIGKILL');
  });

  test('a planned end kills nothing', async () => {
    const { input, ended } = await startNode();
    input.end();
    expect(await ended).toBe(0);
  });

  test('a running lightningd survives when it kills the plugin that `plugin start` has added', async () => {
    const { plugin, ended } = await startNode(undefined, undefined, 'up');
    process.kill(plugin, 'SIGKILL');
    expect(await ended).toBe(0);
  });

  test('a plugin that was added later arms its guards at its first write', async () => {
    const { input, plugin, ended, waitFor } = await startNode(undefined, folder, 'up');
    input.write(serializeMessage({ id: 2, method: 'db_write', params: { data_version: 1, writes: ['SELECT 1'] } }));
    await waitFor('is not armed');

    process.kill(plugin, 'SIGKILL');
    expect(await ended).toBe('SIGKILL');
  });

  test('the probe of `lightning check` arms nothing', async () => {
    const { plugin, ended } = await startNode(PROBE_ID);
    process.kill(plugin, 'SIGKILL');
    expect(await ended).toBe(0);
  });
});
