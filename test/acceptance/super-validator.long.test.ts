import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { type Loopback, serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { buildSvIdentities } from '../support/sets/sv-identities.ts';
import { startTopology, type Topology } from '../support/sets/topology.ts';

describeWithPostgres('a super validator', () => {
  let network: Topology;
  let sv: Loopback;
  let folder = '';
  let owner = `PAR::participant::1220${'ab'.repeat(32)}`;

  beforeAll(async () => {
    network = await startTopology([
      { name: 'sv-app', role: 'app', reads: 'participant' },
      { name: 'scan-app', role: 'app', reads: 'participant' },
      { name: 'participant', role: 'participant' },
      { name: 'mediator', role: 'mediator' },
      { name: 'cantonbft', role: 'cantonbft' },
      { name: 'sequencer', role: 'sequencer' },
    ]);
    sv = await serve((_, response) => void response.end(JSON.stringify(buildSvIdentities(owner))));
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-sv-'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(folder, 'identity.txt'), identity);
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: sv-1
    protocol: splice-sv
    identities: { url: ${sv.origin}/api/sv, auth: { unsafe: { user: sv, audience: sv } } }
    components: { ${network.components()} }
`,
    );
    await network.event();
  });
  afterAll(async () => {
    await sv[Symbol.asyncDispose]();
    await network.stop();
    await rm(folder, { recursive: true });
  });

  const cli = async (...args: string[]) => {
    const { exit, json } = await runCli([...args, '--json'], { cwd: folder, env: { ...process.env, ...network.env } });
    return { exit, json: json() };
  };

  test('a Splice super validator’s backup includes its nodes’ identity keys, and passes verification', async () => {
    expect(await cli('backup')).toMatchObject({ exit: 0, json: { code: 'SEALED', verdict: 'proven' } });
    const deep = await cli('verify', '--deep', '--identity', 'identity.txt');
    expect(deep).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
  });

  test('a Splice super validator’s backup passes a restore test, and its restore can be planned', async () => {
    expect(await cli('drill', '--identity', 'identity.txt')).toMatchObject({ exit: 0 });
    const planned = await cli('restore', 'plan', '--out', 'plan.json');
    expect(planned).toMatchObject({ exit: 0, json: { code: 'PLANNED' } });
    expect(JSON.stringify(planned.json)).toContain('splice-sv');
    expect(JSON.stringify(planned.json)).toContain('catches up from these peers');
    expect(JSON.stringify(planned.json)).not.toContain('must be stopped before');
  });

  test('a Splice backup leaves out identity keys that belong to a different validator, and says so', async () => {
    const own = owner;
    owner = `PAR::other::1220${'cd'.repeat(32)}`;
    const { exit, json } = await cli('backup');
    owner = own;
    expect({ exit, json }).toMatchObject({ exit: 4, json: { code: 'SEALED_WITHOUT_IDENTITIES' } });
    expect(JSON.stringify(json)).toContain('ForeignParticipant');
  });
});
