import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { runCli } from '../../support/cli/cli.ts';

const NODES = `nodes: # ours
  - { name: participant-1, protocol: canton, components: { participant: { rds: participant-1 } } }
`;
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key';
const partsOf = (network: string) => ({
  VaultForConfig: `{ s3: { bucket: made-for-${network}, prefix: ${network}, region: eu-central-1 } }`,
  SigningForConfig: `{ kms: '${KEY}/${network}-signing' }`,
  EncryptionForConfig: `{ kms: '${KEY}/${network}-backups' }`,
});

let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-outputs-'));
  const outputs = { 'Ledgerhold-other': partsOf('other'), 'Ledgerhold-acme': { Endpoints: 'a', ...partsOf('acme') } };
  writeFileSync(join(cwd, 'outputs.json'), JSON.stringify(outputs));
});
afterEach(() => rmSync(cwd, { recursive: true }));

const config = () => readFileSync(join(cwd, 'ledgerhold.yaml'), 'utf8');
async function connect(text: string, outputs = 'outputs.json') {
  writeFileSync(join(cwd, 'ledgerhold.yaml'), text);
  return runCli(['init', '--outputs', outputs, '--json'], { cwd });
}

test('`init --outputs` adds the deployed stack’s bucket and KMS keys to the config', async () => {
  expect(await connect(`network: acme\n${NODES}`)).toMatchObject({ exit: 0 });
  expect(config()).toContain(NODES);
  expect(parseConfig('ledgerhold.yaml', config())).toMatchObject({
    vault: { s3: { bucket: 'made-for-acme', prefix: 'acme', region: 'eu-central-1' } },
    signing: { kms: `${KEY}/acme-signing` },
    encryption: { kms: `${KEY}/acme-backups` },
  });
});

test('adding stack outputs to a config replaces old values, and keeps comments and other settings', async () => {
  const before = `network: acme # the name
vault:
  s3: { bucket: set-after-the-deployment, prefix: acme, region: eu-central-1 }

# Who signs.
signing: { kms: set-after-the-deployment, earlier: [./old.pem] } # since May
encryption: none
${NODES}`;
  await connect(before);
  expect(config()).toContain('# the name');
  expect(config()).toContain('\n# Who signs.\nsigning: { kms: ');
  expect(config()).toContain(' # since May\nencryption: none\n');
  expect(parseConfig('ledgerhold.yaml', config())).toMatchObject({
    vault: { s3: { bucket: 'made-for-acme' } },
    signing: { kms: `${KEY}/acme-signing`, earlier: ['./old.pem'] },
  });
  const once = config();
  await connect(once);
  expect(config()).toBe(once);
});

test.each([
  ['another network', `network: acme-2\n${NODES}`, 'outputs.json', 'the outputs have no vault of acme-2'],
  ['a file that is not JSON', `network: acme\n${NODES}`, 'ledgerhold.yaml', 'ledgerhold.yaml is not JSON: line 1'],
  ['a missing file', `network: acme\n${NODES}`, 'missing.json', 'the outputs missing.json cannot be read'],
])('`init --outputs` fails for %s, and leaves the config unchanged', async (_, text, outputs, why) => {
  const result = await connect(text, outputs);
  expect(result).toMatchObject({ exit: 2 });
  expect(result.json()).toMatchObject({ code: 'OUTPUTS_MISSING' });
  expect(JSON.stringify(result.json())).toContain(why);
  expect(config()).toBe(text);
});
