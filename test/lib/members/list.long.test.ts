import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { memberApi } from '#lambdas/member-api/contract.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { ACCOUNT, REGION } from '../../support/iam.ts';
import { buildApiEvent } from '../../support/members/api-event.ts';

/** As many as the product is meant for, each with the longest id. */
const MOST = 10_000;
const FIRST = 0;
const LAST = MOST - 1;
const idOf = (n: number) => `${'m'.repeat(35)}-${String(n).padStart(4, '0')}`;
const accountOf = (n: number) => String(200_000_000_000 + n);
const membersUpTo = (count: number) =>
  Array.from({ length: count }, (_, n) => {
    return { id: idOf(n), account: accountOf(n), bucket: `files-of-${n}`, region: 'eu-west-1' };
  });

const configOf = (members: number) =>
  Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: { account: ACCOUNT, region: REGION },
    nodes: [
      {
        name: 'consortium',
        protocol: 'ethereum',
        client: 'besu',
        enabled: true,
        monitor: { rpc: 'http://10.0.0.5' },
        validators: [{ name: 'bank-a', rpc: 'http://10.0.0.6' }],
      },
    ],
    members: membersUpTo(members),
  });

function synthesized(members: number, context: object, outdir?: string) {
  const app = new App({ context: { ...context }, ...(outdir !== undefined && { outdir }) });
  const config = configOf(members);
  createBackupStacks(app, config);
  return app.synth();
}

test('CloudFormation templates are the same for 10,000 consortium members as for two', () => {
  const templates = (members: number) =>
    synthesized(members, { [UNBUNDLED]: true }).stacks.map(({ template }) => template);
  const most = templates(MOST);
  expect(most.length).toBeGreaterThan(2);
  expect(most).toEqual(templates(2));
});

test('a config with more consortium members than the limit is refused', () => {
  expect(() => configOf(MOST + 1)).toThrow(/10000/);
});

describe('a Lambda that uses the member list', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-listed-'));
    synthesized(MOST, {}, folder);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  /** Assets that have it, with their lists. */
  const listed = () =>
    readdirSync(folder)
      .filter((name) => name.startsWith('asset.') && name.length === 'asset.'.length + 64)
      .filter((name) => readdirSync(join(folder, name)).includes('settings.json'))
      .map((name) => [name, JSON.parse(readFileSync(join(folder, name, 'settings.json'), 'utf8'))] as const)
      .filter(([, list]) => 'members' in list || 'off' in list);

  test('the list of consortium members is bundled only with the Lambdas that need it', () => {
    const lists = listed().map(([, list]) => list);
    expect(lists.map((list) => Object.keys(list).toSorted()).toSorted()).toEqual([
      ['chains', 'members'],
      ['members', 'off'],
      ['off'],
    ]);
    const all = Object.fromEntries(membersUpTo(MOST).map(({ id, account }) => [id, account]));
    for (const { members = all, off = [] } of lists) expect([members, off]).toEqual([all, []]);
  });

  test('in a large consortium, the members’ API authorizes each member by its AWS account', async () => {
    const s3 = await startFaultyS3();
    const asset = listed().find(([, list]) => 'chains' in list)?.[0] ?? '';
    const ask = (n: number, of: number) => buildApiEvent({ account: accountOf(of) }, 'GET', `/members/${idOf(n)}`);
    const events = [ask(FIRST, FIRST), ask(LAST, LAST), ask(LAST, FIRST), ask(FIRST, MOST)];
    const code = `const { handler } = await import(${JSON.stringify(pathToFileURL(join(folder, asset, 'index.mjs')).href)});
      const said = [];
      for (const event of ${JSON.stringify(events)}) said.push(JSON.parse((await handler(event)).body).error.name);
      console.log(JSON.stringify(said));`;
    try {
      const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], {
        cwd: folder,
        env: {
          AWS_REGION: REGION,
          AWS_ACCESS_KEY_ID: 'key',
          AWS_SECRET_ACCESS_KEY: 'secret',
          VAULT_BUCKET: 'bucket',
          VAULT_PREFIX: 'acme',
          VAULT_ACCOUNT: ACCOUNT,
          DELIVERIES: '',
          AWS_ENDPOINT_URL_S3: s3.endpoint,
        },
      });
      const parsed = JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
      expect(parsed).toEqual(['NotRegistered', 'NotRegistered', 'NotYourMember', 'NotYourMember']);
    } finally {
      await s3.stop();
    }
  });
});

test('a Lambda is redeployed if its list of consortium members changes, but not if it is only reordered', () => {
  const codeOf = (members: Record<string, string>) => {
    const stack = new Stack(new App(), 'One', { env: { account: ACCOUNT, region: REGION } });
    const environment = { VAULT_BUCKET: 'b', VAULT_PREFIX: 'p', VAULT_ACCOUNT: ACCOUNT, DELIVERIES: '' };
    const made = { step: memberApi, environment, timeout: Duration.seconds(1) };
    new StepLambda(stack, 'Step', { ...made, settings: { members, chains: {} } });
    const [lambda] = Object.values(Template.fromStack(stack).findResources('AWS::Lambda::Function'));
    return lambda?.['Properties'].Code.S3Key as string;
  };
  const a = '333333333333';
  const b = '444444444444';
  const first = codeOf({ 'bank-a': a, 'bank-b': b });
  expect(codeOf({ 'bank-b': b, 'bank-a': a })).toBe(first);
  expect(new Set([first, codeOf({ 'bank-a': b, 'bank-b': a }), codeOf({})]).size).toBe(3);
});
