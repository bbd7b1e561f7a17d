import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { renderDemoConfig } from '#cli/demo/network/config.ts';
import { parseConfig } from '#config/parse.ts';
import { toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import type { DrillOptions } from '#features/restore/contracts/set-test.ts';
import { drillSet } from '#features/restore/drill/drill-set.ts';
import { DrillJson, toDrillJson } from '#features/restore/drill/json.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { type IsolatedServer, startIsolatedPostgres } from '#io/postgres/servers/isolated.ts';
import { NoPostgresTools } from '#io/postgres/tool-folder.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { storeConfig } from '#vault/records/configs.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { type RestoreFixture, startRestoreFixture } from '../../support/restore/fixture.ts';

describeWithPostgres('a restore test', () => {
  let fixture: RestoreFixture;
  let running = 0;
  beforeAll(async () => {
    fixture = await startRestoreFixture();
    const text = renderDemoConfig(fixture.network, (await generateAgeIdentity()).recipient);
    const { network, nodes } = parseConfig('ledgerhold.yaml', text);
    const about = { network, nodes: nodes.map(({ name }) => name), storedAt: toInstant(new Date()) };
    await storeConfig(fixture.vault, fixture.keys.signer, { ...about, text, omitted: [] });
  });
  afterAll(() => fixture.stop());

  const startServer = async (): Promise<IsolatedServer> => {
    const server = await startIsolatedPostgres({ environment: process.env });
    running += 1;
    const stop = () => server.stop().then(() => void (running -= 1));
    return { ...server, stop };
  };
  const options = (): DrillOptions => ({
    vault: fixture.vault,
    publicKeys: [fixture.keys.publicKey],
    lookupProtocol: getProtocol,
    ledgers: LEDGERS,
    environment: process.env,
    startServer,
    dir: fixture.folder,
    decrypt: createAgeDecryption(fixture.identity),
    clock: { now: () => new Date() },
    elapsed: () => performance.now(),
  });
  const copied = async (name: string): Promise<{ vault: Vault; path: (key: string) => string }> => {
    const folder = join(fixture.folder, name);
    await cp(fileURLToPath(fixture.vault.url), folder, { recursive: true });
    return { vault: createFolderVault(folder), path: (key) => join(folder, key) };
  };
  const keyOf = async (ending: RegExp): Promise<string> => {
    for await (const { key } of fixture.vault.list('sets/')) if (ending.test(key)) return key;
    throw new Error(`no key like ${ending}`);
  };

  test('a restore test restores into a temporary server, checks the data, and reports the time taken', async () => {
    const result = await drillSet('validator-1', 1, options());
    expect(result.steps.map(({ name, outcome }) => `${name}: ${outcome}`)).toEqual([
      'follow the recovery: passed',
      'prove the set: passed',
      'start a server of its own: passed',
      'open identities: passed',
      'restore validator-app: passed',
      'restore participant: passed',
      'check positions and identity: passed',
    ]);
    expect(result).toMatchObject({ set: 'validator-1/1', outcome: 'passed' });
    expect(result.rtoMilliseconds).toBe(result.steps.reduce((sum, { milliseconds }) => sum + milliseconds, 0));
    expect(running).toBe(0);
  });

  test('a restore test runs without a config file, but cannot save its result', async () => {
    await writeFile(join(fixture.folder, 'drill-identity.txt'), fixture.identity);
    const access = { vault: fixture.vault.url, publicKey: [fixture.keys.publicKey] };
    const ctx = createTestVaultContext({ cwd: fixture.folder }, access);
    const report = await runDrill(ctx, { identity: 'drill-identity.txt' });
    expect(report).toMatchObject({
      result: { set: 'validator-1/1', outcome: 'passed' },
      record: null,
      unrecorded: { reason: 'only the config’s key can sign it' },
    });
    expect(toDrillJson(report).coverage).toEqual({
      ran: ['verify', 'restore-validator-1-1'],
      leftOut: expect.arrayContaining(['pause-backups', 'stop-validator-1', 'start-validator-1', 'backup-validator-1']),
    });
    assertMatchesSchema(DrillJson, toDrillJson(report));
  });

  test('concurrent restore tests write signed records that verify', async () => {
    const { vault } = await copied('recorded');
    const result = await drillSet('validator-1', 1, { ...options(), vault });
    const keys = await Promise.all(
      [1, 2, 3].map((rtoMilliseconds) => recordDrill(vault, fixture.keys.signer, { ...result, rtoMilliseconds })),
    );
    expect(keys.sort()).toEqual([1, 2, 3].map((n) => `drills/validator-1/0000000${n}.json`));
    const report = await verifyVault({
      vault,
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'structure',
    });
    expect([report.status, report.findings]).toEqual(['proven', []]);
  });

  test('a restore test fails if a dump differs from the manifest', async () => {
    const { vault, path } = await copied('flipped');
    const file = path(await keyOf(/participant\.dump/));
    const bytes = await readFile(file);
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 40) ^ 1, bytes.length - 40);
    await writeFile(file, bytes);
    const { outcome, steps } = await drillSet('validator-1', 1, { ...options(), vault });
    expect([outcome, steps.at(-1)?.name, steps.at(-1)?.text]).toEqual([
      'failed',
      'restore participant',
      expect.stringMatching(/^(AgeDamaged|ArtifactDamaged)/),
    ]);
    expect(running).toBe(0);
  });

  test('a restore test gives no verdict if the key does not decrypt the backup', async () => {
    const decrypt = createAgeDecryption((await generateAgeIdentity()).identity);
    const { outcome, steps } = await drillSet('validator-1', 1, { ...options(), decrypt });
    expect([outcome, steps.at(-1)?.text]).toEqual(['unknown', expect.stringMatching(/^WrongIdentity/)]);
  });

  test.each<[string, () => Partial<DrillOptions>, string]>([
    ['no public key is given', () => ({ publicKeys: [] }), 'SetNotProven'],
    [
      'there is no server to restore into',
      () => ({ startServer: () => Promise.reject(new NoPostgresTools('no initdb', 'Install it.')) }),
      'NoPostgresTools',
    ],
  ])('a restore test gives no verdict when %s', async (_, change, name) => {
    const { outcome, steps } = await drillSet('validator-1', 1, { ...options(), ...change() });
    expect([outcome, steps.at(-1)?.text.split(':')[0]]).toEqual(['unknown', name]);
  });

  test('an aborted restore test leaves no server running', async () => {
    const abort = new AbortController();
    const onProgress = () => abort.abort(new Error('enough'));
    await expect(drillSet('validator-1', 1, { ...options(), signal: abort.signal, onProgress })).rejects.toThrow(
      'enough',
    );
    expect(running).toBe(0);
  });
});
