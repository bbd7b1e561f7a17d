import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { readGuardProblems } from '#ledgers/lightning/replication/plugin/guard-problems.ts';
import { serializeMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import { PROBE_ID } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { listChildProcesses } from '#test/fakes/lightning/plugin-process.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

const PARENT = join(import.meta.dirname, '../../../../fakes/lightning/guarded-parent.ts');

(process.platform === 'linux' ? describe : describe.skip)('the guards of the Lightning plugin (need Linux)', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-guards-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  async function startNode(id = 'cln:getmanifest#1', path = process.env['PATH'], state = 'starting') {
    const node = spawn(process.execPath, [PARENT, state], { cwd: folder, env: { PATH: path } });
    const ended = once(node, 'close').then(([code, signal]) => signal ?? code);
    node.stderr.resume();
    let output = '';
    node.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const waitFor = (text: string) => pollUntilDefined(async () => output.includes(text) || undefined, text);

    node.stdin.write(serializeMessage({ id, method: 'getmanifest', params: {} }));
    await waitFor('db_write');
    const plugin = listChildProcesses(node.pid as number).at(-1) ?? Number.NaN;
    return { input: node.stdin, plugin, ended, waitFor };
  }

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
