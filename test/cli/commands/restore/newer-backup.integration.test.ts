import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import { Run } from '#core/sets/run.ts';
import { explainOtherServer } from '#features/restore/kinds/pgbackrest/plan/other-server.ts';
import type { Archive } from '#io/postgres/wal/archive.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { buildReading, buildToyRun, createToySteps, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { recordDrill } from '#vault/sets/drills.ts';

const HOUR = 3_600_000;
const NOW = Date.parse('2026-11-02T00:00:00Z');
const keys = generateKeys();
const path = process.env['PATH'];
let cwd = '';

const cli = (...args: string[]) => runCli(['restore', ...args], { cwd, now: () => new Date(NOW) });
const openVault = () => createFolderVault(join(cwd, 'vault'));

/** The log ends between the node's two backups. No server listens, so only the plan counts. */
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-route-'));
  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  const readings = { participant: buildReading('participant', 'ledger-end', 7) };
  for (const at of [NOW - 8 * HOUR, NOW - HOUR]) {
    const fixture = { vault: openVault(), keys, protocol: canton, now: () => new Date(at) };
    await runToyBackup(
      fixture,
      new Date(at).toISOString().replace('.000', ''),
      { protocol: 'canton', components },
      readings,
    );
  }
  await writeFakeBackrest(join(cwd, 'bin'), {
    backups: [{ segment: '1:1', stop: NOW - 24 * HOUR }],
    segments: { '1:1': [], '1:2': [NOW - 2 * HOUR] },
  });
  process.env['PATH'] = `${join(cwd, 'bin')}:${path}`;
  const pgbackrest = { stanza: 'bank', data: join(cwd, 'data') };
  const postgres = { url: `postgres://canton@localhost/participant?host=${cwd}`, pgbackrest };
  const config = {
    network: 'toy-net',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: 'toy-1', protocol: 'canton', components: { participant: { postgres } } }],
  };
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
});

afterEach(async () => {
  process.env['PATH'] = path;
  await rm(cwd, { recursive: true });
});

async function failTestOfNewest(): Promise<void> {
  const at = toInstant(new Date(NOW - 1000));
  const drill = DrillRecord.omit({ signer: true }).parse({
    format: 'ledgerhold/drill/1',
    network: 'toy-net',
    node: 'toy-1',
    set: 'toy-1/2',
    manifest: (await readManifest(openVault(), 'toy-1', 2))?.sha256,
    startedAt: at,
    endedAt: at,
    outcome: 'failed',
    steps: [{ name: 'restore participant', kind: 'load', outcome: 'failed', text: 'a bad row', milliseconds: 1 }],
    rtoMilliseconds: 1,
  });
  await recordDrill(openVault(), keys.signer, drill);
}

/** Resolves to what the run has warned of, and to the plan that it has written. */
async function planRun() {
  const out = join(cwd, randomUUID());
  const { stderr } = await cli('run', '--dry-run', '--out', out);
  if (!existsSync(out)) throw new Error(`no plan: ${stderr}`);

  const file = statSync(out).isDirectory() ? join(out, 'network.json') : out;
  return { stderr, plan: JSON.parse(readFileSync(file, 'utf8')) };
}

test('a run takes a backup that is newer than the log', async () => {
  expect(await planRun()).toMatchObject({
    stderr: expect.stringContaining('the recovery takes a backup, and not the transaction log'),
    plan: { set: 'toy-1/2' },
  });
});

test('a run keeps the log if the planner would pass over that backup for an older one', async () => {
  await failTestOfNewest();
  expect(await planRun()).toMatchObject({
    stderr: expect.stringContaining('is newer than its log, but no plan would use it'),
    plan: { parts: [{ choice: { kind: 'time' } }] },
  });
});

/** The log is newer than both backups. */
const archiveServer = (createdAt: number) =>
  writeFakeBackrest(join(cwd, 'bin'), {
    createdAt,
    backups: [{ segment: '1:1', stop: NOW - HOUR / 4 }],
    segments: { '1:1': [], '1:2': [NOW - 60_000] },
  });

test('a run takes the log only if its server is older than the newest backup that has data', async () => {
  await archiveServer(NOW - 2 * HOUR);
  expect(await planRun()).toMatchObject({ plan: { parts: [{ choice: { kind: 'time' } }] } });

  await archiveServer(NOW - HOUR / 2);
  const stderr = expect.stringContaining('it is of another server than toy-1/2');
  expect(await planRun()).toMatchObject({ stderr, plan: { set: 'toy-1/2' } });

  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  const fixture = { vault: openVault(), keys, protocol: canton, now: () => new Date(NOW - HOUR / 3) };
  const empty = { participant: { status: 'unknown', reason: 'it has no position' } } as const;
  await runToyBackup(fixture, 'after-the-loss', { protocol: 'canton', components }, empty);
  expect(await planRun()).toMatchObject({ stderr });
});

/** Backs up the node as if its server had been created at `createdAt`. */
async function backUpServer(at: number, createdAt: number, position: number): Promise<void> {
  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  const notes = { systemId: String(BigInt(createdAt / 1000) << 32n) };
  const fixture = { vault: openVault(), keys, protocol: canton, now: () => new Date(at) };
  const run = buildToyRun('on-another-server', { protocol: 'canton', components });
  const steps = createToySteps(fixture, run, { participant: buildReading('participant', 'ledger-end', position) });
  const { finish } = steps.ports.captures;
  steps.ports.captures = {
    ...steps.ports.captures,
    finish: async (...args) => ({ ...(await finish(...args)), notes }),
  };
  await steps.claim();
  await steps.capture();
  await steps.seal();
}

test('the log of a lost server still counts if the node has begun anew on an empty one, and was backed up there', async () => {
  await archiveServer(NOW - 48 * HOUR);
  await backUpServer(NOW - 10_000, NOW - 30_000, 1);
  const { stderr } = await cli('run', '--dry-run', '--out', randomUUID());
  expect(stderr).not.toContain('another server');
  expect((await cli('plan', '--at', 'latest')).stderr).toContain('`--at 2026-11-01T23:59:00Z` for the log’s end');
});

test('a run does not take the log of an earlier server that goes on after the node has left it', async () => {
  await archiveServer(NOW - 48 * HOUR);
  await backUpServer(NOW - HOUR / 2, NOW - HOUR, 8);
  expect(await planRun()).toMatchObject({ plan: { set: 'toy-1/3' } });
});

test('a database without positions costs few requests while it stays on its server', async () => {
  const vault = new CountingVault();
  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  const unknown = { participant: { status: 'unknown', reason: 'it has no position' } } as const;
  for (let hours = 30; hours > 0; hours -= 1) {
    const fixture = { vault, keys, protocol: canton, now: () => new Date(NOW - hours * HOUR) };
    await runToyBackup(fixture, `hours-${hours}`, { protocol: 'canton', components }, unknown);
  }
  const ctx = { ...(await loadTestContext({ cwd })), openVault: async () => vault };
  const stanza = { stanza: 'bank', via: [] };
  const archive = { server: { systemId: ((NOW - 48 * HOUR) / 1000) * 2 ** 32 }, to: NOW } as Archive;
  const before = vault.requests;

  expect(await explainOtherServer(ctx, stanza, archive, 'latest')).toBeUndefined();
  expect(vault.requests - before).toBeGreaterThan(0);
  expect(vault.requests - before).toBeLessThanOrEqual(10);
});

test('`restore --only` names the failed test of the backup that it reads', async () => {
  await failTestOfNewest();
  const { exit, stderr } = await cli('--only', 'participant', '--to', 'participant.bin');
  expect({ exit, stderr }).toEqual({ exit: 0, stderr: expect.stringContaining('toy-1/2: its restore test failed') });
});
