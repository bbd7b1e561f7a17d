import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { findVersitygw, startVersitygw, type Versitygw } from '../../support/emulators/versitygw.ts';
import { password, startNodeWithAllKeys } from '../../support/multichain/multichain.ts';

const binary = findVersitygw();

function onOneMachine(program: string) {
  const network = makeNetwork(40);
  const before = { ...process.env };
  let gateway: Versitygw;
  let cwd = '';
  let recipient = '';

  beforeAll(async () => {
    gateway = await startVersitygw(program);
    const { endpoint, region, credentials } = gateway;
    const s3 = new S3Client({ endpoint, region, credentials, forcePathStyle: true });
    await s3.send(new CreateBucketCommand({ Bucket: 'backups' }));
    s3.destroy();
    Object.assign(process.env, {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
      RPC_PASSWORD: password,
    });
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-bucket-'));
    await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
    const age = await generateAgeIdentity();
    recipient = age.recipient;
    await writeFile(join(cwd, 'identity.txt'), age.identity);
  });
  afterAll(async () => {
    process.env = before;
    await gateway?.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  /** The next commands are about the node at `rpc`. */
  const configure = (rpc: string) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { s3: { bucket: backups, prefix: acme, region: ${gateway.region}, endpoint: '${gateway.endpoint}', pathStyle: true } }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, acceptLoss: [chain], rpc: '${rpc}', auth: { password: { env: RPC_PASSWORD } } }
`,
    );
  const json = async (...args: string[]) => (await runCli([...args, '--json'], { cwd })).json();

  test('a MultiChain node is backed up to a bucket, verified, and restored after it is lost', async () => {
    await using master = await startNodeWithAllKeys(network);
    await configure(master.origin);
    expect(await json('doctor')).toMatchObject({ code: 'HEALTHY' });
    expect(await json('backup')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    const identity = ['--identity', 'identity.txt'];
    expect(await json('verify', '--deep', ...identity)).toMatchObject({ code: 'PROVEN_DEEP' });

    const balances = master.answer('getmultibalances');
    await master[Symbol.asyncDispose]();
    await using fresh = await startNode({ chain: network.chain, password });
    await configure(fresh.origin);
    expect(await json('restore', 'plan', '--out', 'plan.json', ...identity)).toMatchObject({ code: 'PLANNED' });
    const restored = await json('restore', 'apply', 'plan.json', '--fenced', ...identity);
    expect(restored).toMatchObject({
      code: 'RESTORED',
      components: [{ result: { keys: '40 imported, 0 already there' } }],
    });
    expect(fresh.answer('getmultibalances')).toEqual(balances);
  });
}

if (binary === undefined) {
  describe.skip('MultiChain with a bucket (versitygw is not here: run scripts/install-versitygw.sh)', () => {
    test.todo('needs it');
  });
} else {
  describe('MultiChain on one machine, with its vault in a bucket of another server', () => onOneMachine(binary));
}
