import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startTopology, type Topology, type TopologyPart } from '../support/sets/topology.ts';

const PARTS: readonly TopologyPart[] = [
  { name: 'shop', role: 'app', reads: 'participant-1' },
  { name: 'ledger-view', role: 'app', reads: 'participant-3' },
  { name: 'participant-1', role: 'participant', from: 900_000 },
  { name: 'participant-2', role: 'participant', from: 5 },
  { name: 'participant-3', role: 'participant', from: 70_000 },
  { name: 'mediator-1', role: 'mediator' },
  { name: 'mediator-2', role: 'mediator' },
  { name: 'orderer-1', role: 'cantonbft', reads: 'sequencer-1' },
  { name: 'orderer-2', role: 'cantonbft', reads: 'sequencer-2' },
  { name: 'sequencer-1', role: 'sequencer' },
  { name: 'sequencer-2', role: 'sequencer' },
];

const OWN = PARTS.map(({ name }) => name);
const OTHERS: readonly TopologyPart[] = [
  { name: 'other-participant', role: 'participant', synchronizer: 'second' },
  { name: 'other-sequencer', role: 'sequencer', synchronizer: 'second' },
];

describeWithPostgres('eleven components of one node', () => {
  let network: Topology;
  let folder = '';

  beforeAll(async () => {
    network = await startTopology([...PARTS, ...OTHERS]);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-topology-'));
    await writeFile(join(folder, 'public-key.pem'), await generateSigningKeyFile(join(folder, 'signing-key.pem')));
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(folder, 'identity.txt'), identity);
    await config('ledgerhold.yaml', recipient, network.components(OWN));
    await config('mixed.yaml', recipient, network.components(['participant-1', 'other-sequencer']));
    await config(
      'two.yaml',
      recipient,
      network.components(['participant-1', 'sequencer-1', 'other-participant', 'other-sequencer']),
    );
    await config('unclear.yaml', recipient, network.components(OWN).replaceAll(/reads: participant-\d, /g, ''));
    await network.event();
  });
  afterAll(async () => {
    await network.stop();
    await rm(folder, { recursive: true });
  });

  const config = (name: string, recipient: string, components: string) =>
    writeFile(
      join(folder, name),
      `network: acme
vault: { folder: ./vault-of-${name.split('.')[0]} }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: sync, protocol: canton, components: { ${components} } }]
`,
    );
  const cli = async (...args: string[]) => {
    const { exit, json } = await runCli([...args, '--json'], { cwd: folder, env: { ...process.env, ...network.env } });
    return { exit, json: json() };
  };

  test('a backup of a Canton node with eleven databases passes `verify --deep`', async () => {
    const { exit, json } = await cli('backup');
    expect({ exit, json }).toMatchObject({ exit: 0, json: { code: 'SEALED', verdict: 'proven' } });
    const proved = await cli('verify', '--deep', '--identity', 'identity.txt');
    expect(proved).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
  });

  test('a backup of a Canton node with eleven databases passes its restore test', async () => {
    expect(await cli('drill', '--identity', 'identity.txt')).toMatchObject({ exit: 0 });
  });

  test('if the config does not say which Canton participant an app reads, backups compare it with all', async () => {
    const planned = await cli('plan', '--config', 'unclear.yaml');
    expect(JSON.stringify(planned.json)).toContain('shop, ledger-view: compared with every participant');
    const refused = await cli('backup', '--config', 'unclear.yaml');
    expect(refused).toMatchObject({ exit: 1, json: { error: { name: 'OrderViolated' } } });
    expect((await readdir(join(folder, 'vault-of-unclear'))).includes('manifests')).toBe(false);
  });

  test('a backup of a node that spans two Canton networks passes the consistency check', async () => {
    const { exit, json } = await cli('backup', '--config', 'two.yaml');
    expect({ exit, json }).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
  });

  test('a backup that pairs a participant with the wrong sequencer cannot be restored', async () => {
    expect(await cli('backup', '--config', 'mixed.yaml')).toMatchObject({ exit: 3, json: { verdict: 'unknown' } });
    const planned = await cli('restore', 'plan', '--config', 'mixed.yaml');
    expect(planned).toMatchObject({ exit: 5 });
  });
});
