import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { KMSClient } from '@aws-sdk/client-kms';
import { RDSClient } from '@aws-sdk/client-rds';
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parse, parseDocument } from 'yaml';
import { tryResolveKeyAliasToArn } from '#aws/kms/key-states.ts';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { findAnvilBinary } from '#cli/demo/network/anvil.ts';
import { type DemoChain, startDemoChain } from '#cli/demo/network/chain.ts';
import { CONFIG_OUTPUT, getBackupMachineName, getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { run as storeConfig } from '#lambdas/store-config/run.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { createFakeRds, type FakeRds } from '../fakes/snapshots/rds.ts';
import { holdStatus } from '../fakes/snapshots/state.ts';
import { findGeth } from '../support/chain/geth.ts';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { bootstrapAccount, runStateMachine } from '../support/emulators/deployed-app.ts';
import { buildRunRequest, createDatabase } from '../support/emulators/deployed-network.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { encryptBucket } from '../support/emulators/operator.ts';
import { destroySite, findPrinted, openEmulatorSite, type Site } from '../support/emulators/site.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { copySnapshotsBetweenFakes } from '../support/restore/lost-region.ts';
import { onlyInLongRun, testInLongRun } from '../support/seeds.ts';

/** Where the second vault of each story is. */
const PLACES = {
  region: { account: ACCOUNT, region: 'eu-west-1' },
  key: { account: '333333333333', region: 'eu-west-1' },
};
type Story = keyof typeof PLACES;
/** By default, the stolen key's story also moves to another Region, and `cdk-app.long.test.ts` continues in a second vault. */
const STORIES: readonly Story[] = [...onlyInLongRun('region'), 'key'];
const DATABASES = ['acme-participant', 'acme-mediator'];
const clock = { now: () => new Date() };
/** Marks the config that the thief has signed. */
const THIEFS_ZONE = 'Pacific/Fiji';

interface Second {
  /** The folder from which its stack was deployed. */
  readonly owner: Site;
  /** The empty folder in which the recovery starts. */
  readonly site: Site;
  readonly s3: object;
  readonly vault: Vault;
  readonly address: string;
  readonly rds: FakeRds;
  readonly rdsOrigin: string;
}

async function deploy(site: Site, config: object, ...stacks: string[]) {
  await bootstrapAccount(site);
  return site.cdk(['deploy', ...stacks], JSON.stringify(config));
}

/**
 * The stories of `docs/region-lost.md` with a config file; `cdk-app.long.test.ts` has that of a lost account.
 * They share the first deployment, and each has its own second vault. The emulator
 * can neither write across accounts nor copy or restore RDS snapshots. So the test calls the code of the copy workflow
 * itself, and a fake RDS has the copies and restores them.
 */
describeWithEmulator('ministack', 'a network whose first buckets, keys and secrets are gone', (python) => {
  const stops: (() => unknown)[] = [];
  const seconds = {} as Record<Story, Second>;
  let fixture: CliFixture;
  let chain: DemoChain;
  let oldSecret: string;
  let oldKey: string;
  let theft: string;

  async function createSecret({ connection }: Site): Promise<string> {
    const command = new CreateSecretCommand({ Name: 'validator', SecretString: fixture.secret });
    return (await new SecretsManagerClient(connection).send(command)).ARN ?? '';
  }

  /** Runs the deployed workflow as its schedule does, but with short waits. */
  async function backUpSnapshots(site: Site, databases: readonly string[], slot: string) {
    for (const name of databases) await createDatabase(new RDSClient(site.connection), name);
    const sfn = new SFNClient(site.connection);
    const machine = buildStateMachineArn(site.place, getBackupMachineName('acme'));
    const result = await runStateMachine(sfn, machine, { run: buildRunRequest(slot) });
    expect(result).toEqual({ status: 'SUCCEEDED' });
  }

  async function buildFirstConfig(first: Site) {
    const genesis = join(first.home, 'genesis.json');
    const binary = findAnvilBinary(import.meta.url) ?? '';
    chain = await startDemoChain({ binary, genesis });
    stops.push(chain.stop);
    await chain.grow(30);
    oldSecret = await createSecret(first);
    const config = parse(fixture.yaml.replace('env: VALIDATOR_SECRET', `secretsManager: '${oldSecret}'`));
    config.nodes.push(
      {
        name: 'chain',
        protocol: 'ethereum',
        client: 'geth',
        enabled: true,
        monitor: { rpc: chain.monitor.url },
        validators: chain.validators.map(({ name, url }) => ({ name, rpc: url })),
        restore: { genesis, binary: findGeth('1.17.8') },
      },
      {
        name: 'synchronizer-1',
        protocol: 'canton',
        components: { participant: { rds: DATABASES[0] }, mediator: { rds: DATABASES[1] } },
        probe: false,
      },
    );
    const otherRegion = { subnetGroups: { default: 'there' } };
    return { ...config, aws: { ...first.place, drills: false }, restore: { otherRegion } };
  }

  /** Deploys the stack of a story's second vault, and opens an empty folder in its account. */
  async function deploySecondVault(emulator: Ministack, story: Story, config: object): Promise<Second> {
    const place = PLACES[story];
    const s3 = { bucket: `acme-${story}`, prefix: 'acme', ...place };
    const owner = await openEmulatorSite(emulator, `${story}-stack`, place);
    await deploy(
      owner,
      { ...config, secondVault: { s3, retention: { daily: 7 } } },
      'Ledgerhold-acme-Second',
      '--exclusively',
    );
    await encryptBucket(owner, s3.bucket, getSecondVaultKeyAlias('acme'));
    const site = await openEmulatorSite(emulator, story, place);
    for (const { home } of [owner, site])
      await copyFile(join(fixture.folder, 'identity.txt'), join(home, 'identity.txt'));
    const rds = createFakeRds({ ...clock, ...place });
    rds.state.subnetGroups.add('there');
    rds.onCall(() => {
      for (const each of rds.state.instances.values()) each.course = holdStatus('available');
      return undefined;
    });
    const server = await rds.serve();
    stops.push(() => server[Symbol.asyncDispose]());
    const address = `s3://${s3.bucket}/acme?region=${place.region}`;
    return {
      owner,
      site,
      s3,
      vault: createS3Vault({ client: site.s3, ...s3 }),
      address,
      rds,
      rdsOrigin: server.origin,
    };
  }

  async function backUpFirstAccount(first: Site) {
    await first.run('ledgerhold init --outputs outputs.json');
    await backUpSnapshots(first, DATABASES, '2026-11-01T00:00:00Z');
    await first.run('ledgerhold backup --node chain');
    await first.run('ledgerhold backup --node validator-1');
  }

  beforeAll(async () => {
    const [emulator, started] = await Promise.all([startMinistack(python), startCliFixture({ megabytes: 1 })]);
    fixture = started;
    stops.push(fixture.stop, emulator.stop);
    await fixture.network.halt();
    const first = await openEmulatorSite(emulator, 'first', { account: ACCOUNT, region: REGION });
    Object.assign(first.variables, fixture.env);
    const config = await buildFirstConfig(first);
    const app = await deploy(first, config, '--all');
    await Promise.all([
      ...STORIES.map(async (story) => {
        seconds[story] = await deploySecondVault(emulator, story, config);
      }),
      backUpFirstAccount(first),
    ]);

    const published = JSON.parse(await app.output(CONFIG_OUTPUT));
    const vault = createS3Vault({ client: first.s3, ...published.vault.s3 });
    const signer = createKmsSigner(new KMSClient(first.connection), published.signing.kms);
    oldKey = await signer.fingerprint();
    const store = ({ s3, vault: second }: Second, document: typeof published) =>
      storeConfig({ config: { ...document, secondVault: { s3 } }, omitted: [] }, { vault: second, clock, signer });
    const here = createFakeRds(clock);
    for (const name of DATABASES) here.addInstance(name);
    for (const second of Object.values(seconds)) {
      second.rds.state.elsewhere.push(here.state);
      await copyMissingVaultObjects(vault, second.vault);
      const copyKey = await tryResolveKeyAliasToArn(
        new KMSClient(second.site.connection),
        getSecondVaultKeyAlias('acme'),
      );
      await copySnapshotsBetweenFakes({ key: copyKey, here, there: second.rds, vault, second: second.vault });
      await store(second, published);
    }

    // S3 dates writes in whole seconds.
    await setTimeout(1100);
    theft = toInstant(new Date(Math.floor(Date.now() / 1000) * 1000));
    // Its key and secret must be found by their ARNs, whatever the default Region is.
    await first.run('ledgerhold backup --node validator-1', { env: { AWS_REGION: 'us-east-1' } });
    for (const second of Object.values(seconds)) await copyMissingVaultObjects(vault, second.vault);
    await store(seconds.key, { ...published, timeZone: THIEFS_ZONE });
    await chain.grow(40);
    expect(await destroySite(first)).toEqual({ buckets: 2, keys: 4, secrets: 1 });
  }, 1_800_000);
  afterAll(() => Promise.all(stops.map((stop) => stop())));

  /** Writes the config from the second vault, and replaces the secret that it lists. Resolves to the printed steps. */
  async function fetchConfig(site: Site, address: string): Promise<string> {
    const steps = await site.run(`ledgerhold init --vault '${address}' --public-key ${oldKey} --identity identity.txt`);
    expect(steps).toMatch(/Replace these .*clientSecret/);
    const secret = await createSecret(site);
    await site.editConfig((text) => text.replace(oldSecret, secret));
    return steps;
  }

  /** Restores a node by the printed commands. Resolves to their output. */
  async function restore(site: Site, steps: string, node: string, { status = 0, env = {} } = {}): Promise<string> {
    const command = findPrinted(steps, /restore (plan|run)/);
    const plan = await site.run(command.replace(' run', ' plan').replace('NAME', node), { env });
    return plan + (await site.run(findPrinted(plan, /restore apply(?!.*dry-run)/), { status, env }));
  }

  async function restoreValidator(site: Site, steps: string): Promise<string> {
    const server = await startTestPostgres();
    stops.push(() => server.stop());
    for (const name of ['VALIDATOR_DB_URL', 'PARTICIPANT_DB_URL'])
      site.variables[name] = server.url(new URL(fixture.env[name] ?? '').pathname.slice(1));
    const output = await restore(site, steps, 'validator-1');
    expect(output).toContain('validator-1 is restored');
    await site.run(findPrinted(output, /--only identities/).replace('FILE', 'identities.json'));
    expect(JSON.parse(await readFile(join(site.home, 'identities.json'), 'utf8')).keys).not.toHaveLength(0);
    return output;
  }

  async function restoreOtherNodes(story: Story, steps: string): Promise<void> {
    const { site, rds, rdsOrigin } = seconds[story];
    expect(await restore(site, steps, 'chain')).toMatch(/chain is restored from chain\/1 .*, up to block 28\./);
    // 3: the fake's databases have no positions to check.
    await restore(site, steps, 'synchronizer-1', { status: 3, env: { AWS_ENDPOINT_URL_RDS: rdsOrigin } });
    const restored = [...rds.state.instances.keys()];
    expect(restored).toHaveLength(2);
    for (const old of DATABASES)
      await site.editConfig((text) => text.replace(old, restored.find((name) => name.startsWith(old)) ?? ''));
  }

  /** Deploys by the printed command, and backs up all nodes. Resolves to the vault's URL and the new backups. */
  async function deployAndBackUp(story: Story, steps: string, afterDeploy?: () => Promise<void>) {
    const { site, rds } = seconds[story];
    expect(findPrinted(steps, /^npx/)).toBe('npx cdk deploy --all --outputs-file outputs.json');
    const app = await site.cdk(['deploy', '--all']);
    if (steps.includes('init --outputs')) await site.run(findPrinted(steps, /init --outputs/));
    await afterDeploy?.();
    await backUpSnapshots(site, [...rds.state.instances.keys()], '2026-11-02T00:00:00Z');
    const exported = JSON.parse(await site.run('ledgerhold backup --node chain --json 2>/dev/null'));
    expect(exported).toMatchObject({ head: { number: 38 } });
    const dumped = await site.run('ledgerhold backup --node validator-1');
    await site.run('ledgerhold verify --all');
    return { vault: await app.output('Vault'), chain: exported.seq, validator: /validator-1\/\d/.exec(dumped)?.[0] };
  }

  testInLongRun(
    'after losing a Region, nodes are backed up in another once they are restored, before the take-over or after the deployment',
    async () => {
      const { owner, site, address } = seconds.region;
      const access = `--vault '${address}' --public-key ${oldKey} --identity identity.txt`;
      const tested = await owner.run(`ledgerhold restore test --verbose --node validator-1 ${access}`);
      expect(tested).toContain('copy-drills/validator-1/00000001.json');
      const steps = await fetchConfig(site, address);
      expect(steps).toMatch(/--take-over.*cdk deploy.*restore run/s);
      await restoreOtherNodes('region', steps);
      const taken = await site.run(findPrinted(steps, /take-over/));
      expect(taken).toContain('Deleted the stack Ledgerhold-acme-Second');
      expect(taken).toContain('Backups of validator-1 are paused');
      const afterDeploy = async () => {
        const refused = { status: 5, env: fixture.env };
        await site.run('ledgerhold restore resume --node validator-1', refused);
        expect(await site.run('ledgerhold backup --node validator-1', refused)).toContain('may be empty');
        expect(await restoreValidator(site, steps)).toContain('validator-1/2');
      };
      const vault = 's3://acme-region/acme';
      expect(await deployAndBackUp('region', steps, afterDeploy)).toEqual({
        vault,
        chain: 2,
        validator: 'validator-1/3',
      });
      expect(parse(await site.readConfig()).aws).toMatchObject({ ...PLACES.region, regionInNames: true });
    },
    1_800_000,
  );

  test('after a signing key is stolen, nodes are restored from before the theft, and back up to a new vault', async () => {
    const { site, address } = seconds.key;
    const steps = await fetchConfig(site, `${address}&asOf=${theft}`);
    expect(await site.readConfig()).not.toContain(THIEFS_ZONE);
    const next = await site.run(findPrinted(steps, /take-over/));
    expect(next).toContain('Deleted the stack Ledgerhold-acme-Second');
    const plan = await restoreValidator(site, steps);
    await restoreOtherNodes('key', steps);
    expect(plan).toContain('validator-1/1');
    expect(plan).not.toContain('validator-1/2');
    expect(await site.run('ledgerhold init --retained', { status: 5 })).toContain('read as of');
    expect(await site.readConfig()).not.toContain(oldKey);
    // Even if the operator lists the stolen key, the new vault must not trust it.
    await site.editConfig((text) => {
      const document = parseDocument(text);
      document.setIn(['signing', 'earlier'], [oldKey]);
      return document.toString();
    });
    const vault = expect.stringMatching(/^s3:\/\/ledgerhold-acme-/);
    expect(await deployAndBackUp('key', next)).toEqual({ vault, chain: 1, validator: 'validator-1/1' });
    expect(await site.readConfig()).not.toContain(oldKey);
    expect(await readFile(join(site.home, 'outputs.json'), 'utf8')).not.toContain(oldKey);
  }, 1_800_000);
});
