import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Command } from 'commander';
import type { CliContext, HandlerFactory } from '#cli/command.ts';
import { define } from '#cli/ledgers/lightning/lightning.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { addsChannel, toyWrites } from '#test/ledgers/lightning/replication/log/toy-writes.ts';

let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-replica-verb-'));
});
afterEach(() => rmSync(cwd, { recursive: true }));

/** Runs the verb until `end`. Resolves to what it says about its address. */
async function started(args: readonly string[]) {
  const end = new AbortController();
  const { promise: address, resolve } = Promise.withResolvers<string>();
  const shell: Partial<CliContext> = {
    cwd,
    flags: { config: 'ledgerhold.yaml', json: false, quiet: false },
    signal: end.signal,
    note: resolve,
    warn: () => undefined,
    renderAdvice: (advice) => advice,
    clock: { now: () => new Date() },
  };
  const act: HandlerFactory = (run) => async (options) => void (await run(shell as CliContext, options as never, []));
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  define(command, act);
  const ended = command.parseAsync(['replica', ...args], { from: 'user' });
  const [, port = '', pin = ''] = /:(\d+)=(\w+)$/.exec(await Promise.race([address, ended.then(() => '')])) ?? [];
  return { port: Number(port), pin, ended, stop: () => end.abort(new Error('stopped')) };
}

describe('lightning replica', () => {
  test('a Lightning replica prints its address and key fingerprint, and keeps its key across restarts', async () => {
    const key = generatePrivateKey();
    const args = [
      '--node',
      `alice=${'0'.repeat(64)}`,
      '--node',
      `alice=${computePublicKeyPin(key)}`,
      '--listen',
      '127.0.0.1:0',
    ];
    const first = await started(args);
    const alice = await connectReplica({ host: '127.0.0.1', port: first.port, pin: first.pin, key, node: 'alice' });
    expect(await alice.status()).toMatchObject({ node: 'alice', lease: 1 });
    first.stop();
    await expect(first.ended).rejects.toThrow('stopped');
    const second = await started(args);
    expect(second.pin).toBe(first.pin);
    await expect(started(args)).rejects.toMatchObject({ name: 'FolderInUse' });
    const taken = ['--listen', `127.0.0.1:${second.port}`, '--folder', 'another'];
    await expect(started([...args, ...taken])).rejects.toMatchObject({ name: 'AddressUnusable' });
    second.stop();
    await expect(second.ended).rejects.toThrow('stopped');
  });

  test('a Lightning replica on a new machine loads its state from the vault', async () => {
    const { identity, recipient } = await generateAgeIdentity();
    writeFileSync(join(cwd, 'identity.txt'), identity);
    const key = generatePrivateKey();
    const shared = ['--node', `alice=${computePublicKeyPin(key)}`, '--listen', '127.0.0.1:0', '--vault', 'vault'];
    await expect(started(shared)).rejects.toThrow('--vault needs --recipient');
    const args = [...shared, '--recipient', recipient];
    await expect(started([...args, '--reference', 'bob=1'])).rejects.toThrow('--reference cannot wait for a vault');
    const old = await started(args);
    const before = await connectReplica({ host: '127.0.0.1', ...old, key, node: 'alice', lease: 1 });
    for (const write of toyWrites(3)) await before.append(write);
    const fresh = await started([...args, '--folder', 'new', '--identity', 'identity.txt']);
    const after = await connectReplica({ host: '127.0.0.1', ...fresh, key, node: 'alice' });
    expect(await after.status()).toMatchObject({ version: 3 });
    await expect(before.append(addsChannel(4))).rejects.toMatchObject({ name: 'WriteRefused' });
    for (const machine of [old, fresh]) {
      machine.stop();
      await expect(machine.ended).rejects.toThrow('stopped');
    }
  });

  test.each([
    { args: [], message: /no node was given/ },
    { args: ['--reference', 'a=x'], message: /it must be NAME=PORT/ },
    { args: ['--node', `../x=${'0'.repeat(64)}`], message: /it must be NAME=PIN/ },
    { args: ['--node', `a=${'0'.repeat(64)}`, '--listen', 'here'], message: /it must be HOST:PORT/ },
    { args: ['--node', `a=${'0'.repeat(64)}`, '--compact-at', '-1'], message: /greater than 0/ },
  ])('lightning replica rejects the invalid arguments $args', async ({ args, message }) => {
    await expect(started(args)).rejects.toThrow(message);
  });
});
