import { spawn } from 'node:child_process';
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { CreateKeyCommand, KMSClient, ScheduleKeyDeletionCommand } from '@aws-sdk/client-kms';
import { CreateBucketCommand, DeleteBucketCommand, DeleteObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { createKmsSigner } from '../../src/aws/kms-signer.ts';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { findAnvilBinary } from '../../src/cli/demo/network/anvil.ts';
import { type DemoChain, startDemoChain } from '../../src/cli/demo/network/chain.ts';
import { getSecondVaultKeyAlias } from '../../src/core/deployed-names.ts';
import { NetworkName, NodeName, toInstant } from '../../src/core/names.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../../src/io/postgres/servers/server.ts';
import { storeConfig } from '../../src/vault/configs.ts';
import { copyMissingVaultObjects } from '../../src/vault/copies/copy-vault.ts';
import { type CliFixture, PROGRAM, startCliFixture, waitForResult } from '../support/cli/fixture.ts';
import { createCdkApp } from '../support/emulators/deployed-app.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { encryptBucket } from '../support/emulators/operator.ts';

/** The emulator's own account is the second one. */
const FIRST = { account: '222222222222', region: 'eu-west-1' };
const SECOND = { bucket: 'acme-second', prefix: 'acme', account: ACCOUNT, region: REGION };
const ADDRESS = `s3://acme-second/acme?region=${REGION}`;
const SERVICES = ['CLOUDFORMATION', 'CLOUDWATCH', 'EC2', 'IAM', 'KMS', 'RDS', 'S3', 'SECRETS_MANAGER', 'SFN', 'STS'];

/**
 * `docs/region-lost.md`. The second account's stacks are deployed. The first account has no stack: the command line makes
 * its backups, with its bucket and KMS key. The emulator cannot copy RDS snapshots, so those are tested with the fake.
 */
describeWithEmulator('ministack', 'a network that has lost its first account and Region', (python) => {
  let ministack: Ministack;
  let fixture: CliFixture;
  let chain: DemoChain;
  let keys: string[];
  let theft: string;
  const servers: ThrowawayPostgres[] = [];

  /** Runs a command in a folder of the emulator's, and returns its output. */
  async function run(folder: string, command: string, { status = 0, env = {} } = {}): Promise<string> {
    const { AWS_ENDPOINT_URL: endpoint, ...credentials } = ministack.env;
    const endpoints = Object.fromEntries(SERVICES.map((name) => [`AWS_ENDPOINT_URL_${name}`, endpoint]));
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    const script = `ledgerhold() { "$NODE" "$PROGRAM" "$@"; }; ${command}`;
    const own = { PATH, NODE_COMPILE_CACHE, NODE: process.execPath, PROGRAM, HOME: ministack.home };
    const options = {
      cwd: join(ministack.home, folder),
      env: { ...own, ...credentials, ...endpoints, ...fixture.env, ...env },
    };
    const result = await waitForResult(spawn('/bin/sh', ['-c', script], options));
    if (result.status !== status)
      throw new Error(`${command}: exit ${result.status}\n${result.stdout}${result.stderr}`);
    return result.stdout + result.stderr;
  }

  /** The first printed command that matches. */
  const findPrinted = (output: string, pattern: RegExp): string => {
    const commands = output.match(/(?:ledgerhold|npx) [^`\n]*/g) ?? [];
    return (
      commands.find((each) => pattern.test(each)) ??
      `echo ${JSON.stringify(`no ${pattern} in ${commands.join()}`)}; false`
    );
  };
  const readConfig = (folder: string) => readFile(join(ministack.home, folder, 'ledgerhold.yaml'), 'utf8');

  beforeAll(async () => {
    [ministack, fixture] = await Promise.all([startMinistack(python), startCliFixture({ megabytes: 1 })]);
    const { home, connection } = ministack;
    for (const folder of ['first', 'stolen', 'lost']) await mkdir(join(home, folder));
    const genesis = join(home, 'genesis.json');
    chain = await startDemoChain({
      binary: findAnvilBinary(import.meta.url) ?? '',
      genesis,
      signal: AbortSignal.any([]),
    });
    await chain.grow(30);
    const credentials = { ...connection.credentials, accessKeyId: FIRST.account };
    const kms = new KMSClient({ ...connection, credentials, region: FIRST.region });
    const s3 = new S3Client({ ...connection, credentials, region: FIRST.region, forcePathStyle: true });
    const { KeyMetadata } = await kms.send(new CreateKeyCommand({ KeySpec: 'ECC_NIST_P256', KeyUsage: 'SIGN_VERIFY' }));
    const KeyId = KeyMetadata?.Arn ?? '';
    const Bucket = 'acme-first';
    await s3.send(new CreateBucketCommand({ Bucket, CreateBucketConfiguration: { LocationConstraint: 'eu-west-1' } }));
    const local = parse(fixture.yaml);
    local.vault = { s3: { bucket: Bucket, prefix: 'acme', region: FIRST.region } };
    local.signing = { kms: KeyId };
    const validators = chain.validators.map(({ name, url }) => ({ name, rpc: url }));
    const monitor = { rpc: chain.monitor.url };
    local.nodes.push({
      name: 'chain',
      protocol: 'ethereum',
      client: 'geth',
      enabled: true,
      monitor,
      validators,
      restore: { genesis },
    });
    await writeFile(join(home, 'first/ledgerhold.yaml'), JSON.stringify(local));
    const deployed = JSON.stringify({ ...local, aws: FIRST, secondVault: { s3: SECOND } });
    const app = await createCdkApp(ministack, deployed);
    await app.cdk('bootstrap', `aws://${ACCOUNT}/${REGION}`);
    await app.cdk('deploy', 'Ledgerhold-acme-Second', '--exclusively', '--require-approval', 'never');
    await encryptBucket(ministack, SECOND.bucket, getSecondVaultKeyAlias('acme'));

    const first = createS3Vault({ client: s3, bucket: Bucket, prefix: 'acme' });
    const second = createS3Vault({ client: new S3Client({ ...connection, forcePathStyle: true }), ...SECOND });
    const signer = createKmsSigner(kms, KeyId);
    const backUp = async (node: string) => {
      const env = { AWS_ACCESS_KEY_ID: FIRST.account, AWS_REGION: FIRST.region };
      await run('first', `ledgerhold backup --node ${node}`, { env });
      const nodes = ['validator-1', 'chain'].map((name) => NodeName.parse(name));
      const stored = { network: NetworkName.parse('acme'), nodes, storedAt: toInstant(new Date()), omitted: [] };
      await storeConfig(first, signer, { ...stored, text: deployed });
      await copyMissingVaultObjects(first, second);
    };
    await backUp('chain');
    await backUp('validator-1');
    // S3 dates writes in whole seconds.
    await setTimeout(1100);
    theft = toInstant(new Date(Math.floor(Date.now() / 1000) * 1000));
    await backUp('validator-1');

    keys = ['--public-key', await signer.fingerprint(), '--identity', 'identity.txt'];
    for (const folder of ['stolen', 'lost'])
      await copyFile(join(fixture.folder, 'identity.txt'), join(home, folder, 'identity.txt'));
    for (const { key } of await Array.fromAsync(first.list('')))
      await s3.send(new DeleteObjectCommand({ Bucket, Key: `acme/${key}` }));
    await s3.send(new DeleteBucketCommand({ Bucket }));
    await kms.send(new ScheduleKeyDeletionCommand({ KeyId }));
  });
  afterAll(async () => {
    await Promise.all([chain?.stop(), fixture?.stop(), ministack?.stop(), ...servers.map((each) => each.stop())]);
  });

  /** Follows the printed commands from the address of the second vault to a validator on an empty server. */
  async function restore(folder: string, address: string) {
    const server = await startThrowawayPostgres();
    servers.push(server);
    for (const name of ['VALIDATOR_DB_URL', 'PARTICIPANT_DB_URL'])
      fixture.env[name] = server.url(new URL(fixture.env[name] ?? '').pathname.slice(1));
    const steps = await run(folder, `ledgerhold init --vault '${address}' ${keys.join(' ')}`);
    const planCommand = findPrinted(steps, /restore plan/);
    const plan = await run(folder, planCommand.replace('NAME', 'validator-1'));
    const applied = await run(folder, findPrinted(plan, /restore apply(?!.*dry-run)/));
    await run(folder, findPrinted(plan + applied, /--only identities/).replace('FILE', 'identities.json'));
    const identities = JSON.parse(await readFile(join(ministack.home, folder, 'identities.json'), 'utf8'));
    expect(identities.keys).not.toHaveLength(0);
    expect(await run(folder, planCommand.replace('NAME', 'chain'))).toContain('geth');
    return { steps, plan };
  }

  test('after the theft of its key it restores only an earlier backup, and its config never trusts that key', async () => {
    const { plan } = await restore('stolen', `${ADDRESS}&asOf=${theft}`);
    expect(plan).toContain('validator-1/1');
    expect(plan).not.toContain('validator-1/2');
    expect(await readConfig('stolen')).not.toContain(keys[1]);
    expect(await run('stolen', 'ledgerhold init --retained', { status: 5 })).toContain('read as of');
  });

  test('it restores the newest backup, and backups go on in the second vault after five commands', async () => {
    const { steps, plan } = await restore('lost', ADDRESS);
    expect(plan).toContain('validator-1/2');
    expect(await run('lost', findPrinted(steps, /take-over/))).toContain('Deleted the stack Ledgerhold-acme-Second');
    expect(findPrinted(steps, /^npx/)).toMatch(/^npx cdk deploy --all/);
    const app = await createCdkApp(ministack, await readConfig('lost'));
    await app.cdk('deploy', '--all', '--require-approval', 'never');
    expect(await app.output('Vault')).toBe('s3://acme-second/acme');
    await chain.grow(40);
    const exported = JSON.parse(await run('lost', 'ledgerhold backup --node chain --json 2>/dev/null'));
    expect(exported).toMatchObject({ seq: 2, historyFiles: 2, head: { number: 38 } });
    expect(await run('lost', 'ledgerhold backup --node validator-1')).toContain('validator-1/3');
    await run('lost', 'ledgerhold verify --all');
  }, 900_000);

  test('after a theft, taking over adopts nothing, and asks for a new vault', async () => {
    expect(await run('stolen', 'ledgerhold init --take-over')).toContain('new vault');
    expect(await readConfig('stolen')).not.toContain('retained');
  });
});
