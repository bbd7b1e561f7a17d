import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { RestorePlan } from '../../src/core/restore/plan.ts';
import { connectReplica } from '../../src/features/lightning/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '../../src/features/lightning/identity.ts';
import { startReplica } from '../fakes/lightning/replica.ts';
import { runCli } from '../support/cli/cli.ts';

const RELEASED = join(import.meta.dirname, '../fixtures/released');
const RELEASES = ['first', 'second', 'third'];

describe('commands and options of the releases', () => {
  const lines = RELEASES.flatMap((release) =>
    readFileSync(join(RELEASED, release, 'options.txt'), 'utf8')
      .trim()
      .split('\n'),
  );
  const options = Map.groupBy(lines, (line) => line.replace(/ ?--.*/, ''));

  test.each([...options])('the command %s still has the options of earlier releases', async (command, given) => {
    const words = command === '(every)' ? [] : command.split(' ');
    const help = await runCli([...words, '--help'], { cwd: tmpdir() });
    expect(help.exit).toBe(0);
    const known = new Set(help.stdout.match(/--[a-z-]+/g));
    expect(given.flatMap((line) => line.match(/--.*/) ?? []).filter((option) => !known.has(option))).toEqual([]);
  });
});

describe('what the releases stored', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    for (const release of RELEASES) {
      mkdirSync(join(folder, release));
      execFileSync('tar', ['-xzf', join(RELEASED, release, 'vault.tar.gz'), '-C', join(folder, release)]);
    }
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  const verify = (cwd: string, vault: string) =>
    runCli(['verify', '--all', '--json', '--vault', vault, '--public-key', 'public-key.pem'], {
      cwd: join(folder, cwd),
    });

  test.each(RELEASES)('an earlier release’s vault (%s) still verifies, with the same JSON fields', async (release) => {
    const result = await verify(release, 'vault');
    expect(result.exit).toBe(0);
    // The sentence beside the code of a caveat is for people, and may be reworded.
    const anyText = (key: string, value: unknown) =>
      ['claimed', 'skipped'].includes(key) && Array.isArray(value)
        ? value.map((caveat: object) => ({ ...caveat, text: expect.any(String) }))
        : value;
    const recorded = readFileSync(join(RELEASED, release, 'verify.json'), 'utf8');
    expect(result.json()).toMatchObject(JSON.parse(recorded, anyText));
  });

  test.each(RELEASES)('an earlier release’s vault (%s) raises no "never verified" alarm', async (release) => {
    const { sets } = JSON.parse(readFileSync(join(RELEASED, release, 'verify.json'), 'utf8')) as {
      sets: { sealedAt: string }[];
    };
    const now = () => new Date(Math.max(...sets.map(({ sealedAt }) => Date.parse(sealedAt))) + 60_000);
    const args = ['status', '--check', '--json', '--vault', 'vault', '--public-key', 'public-key.pem'];
    const { assessment } = (await runCli(args, { cwd: join(folder, release), now })).json();
    expect(assessment).toMatchObject({
      needsAttention: false,
      findings: expect.arrayContaining([expect.objectContaining({ id: 'confirmations', severity: 'warn' })]),
    });
  });

  test.each(RELEASES)('a member’s chain backup from an earlier release (%s) still verifies', async (release) => {
    const result = await verify(release, 'm/a/ledgerhold/my-validator/bank-a');
    expect(result.json()).toMatchObject({ code: 'PROVEN', chains: [{ node: 'consortium', files: 2 }] });
  });

  test('MultiChain backups of an earlier release still verify', async () => {
    const result = await verify('second/multichain', 'vault');
    expect(result.json()).toMatchObject({ code: 'PROVEN', heads: [{ node: 'master' }, { node: 'replica' }] });
  });

  test('an off-site vault written by an earlier release still verifies', async () => {
    expect((await verify('third', 'second')).json()).toMatchObject({ code: 'PROVEN' });
  });

  test('a signed compliance report from an earlier release still verifies', async () => {
    const report = 'reports/report-20261226T165500Z-94c096e0.html';
    const cwd = join(folder, 'third');
    expect((await runCli(['verify', '--report', report, '--public-key', 'public-key.pem'], { cwd })).exit).toBe(0);
  });

  test('a restore plan from an earlier release can still be read', () => {
    const plan: unknown = JSON.parse(readFileSync(join(folder, 'third/restore.json'), 'utf8'));
    expect(RestorePlan.parse(plan)).toMatchObject({ set: 'validator-1/3' });
  });

  /** Downloads a node's database from the release's Lightning replica, and queries it. */
  async function queryReplica(release: string, node: string, sql: string) {
    const key = generatePrivateKey();
    const nodeKey = generatePrivateKey();
    const file = join(folder, release, 'lightningd.sqlite3');
    const replica = await startReplica({ folder: join(folder, release, 'lightning-replica'), key, node, nodeKey });
    try {
      const address = { host: '127.0.0.1', port: replica.port, pin: computePublicKeyPin(key) };
      const connection = await connectReplica({ ...address, node, key: nodeKey, lease: 0 });
      await connection.download(file);
      await connection.close();
    } finally {
      await replica.close();
    }
    const database = new DatabaseSync(file);
    const rows = database.prepare(sql).all();
    database.close();
    return rows;
  }

  test('a Lightning replica written by an earlier release is restored with every change', async () => {
    const invoices = await queryReplica('second', 'alice', 'SELECT text FROM invoices ORDER BY id');
    expect(invoices.map((row) => row['text'])).toEqual(['invoice 1', 'invoice 2', 'invoice 3']);
  });

  test('a Lightning replica written by an earlier release is restored up to its last database change', async () => {
    const [row] = await queryReplica('third', 'shop', "SELECT intval FROM vars WHERE name = 'data_version'");
    expect(row?.['intval']).toBe(2452);
  });
});
