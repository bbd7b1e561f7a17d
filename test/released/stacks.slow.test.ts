import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { CloudAssembly } from 'aws-cdk-lib/cx-api';
import { parse } from 'yaml';
import { parseConfig } from '#config/parse.ts';
import { MemberBucket } from '#lib/cdk.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listCdkItems, listOutputItems } from '#scripts/public-interface.ts';
import {
  getReleasedExample,
  readReleasedItems,
  readReleasedLines,
  readReleasedReadmeApp,
} from '../support/released.ts';

const ROOT = join(import.meta.dirname, '../..');

interface Resource {
  readonly Type: string;
  readonly Properties?: Readonly<Record<string, string>>;
}

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
afterAll(() => rmSync(folder, { recursive: true }));
const newApp = () => new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });

/** Each resource of an app by stack, type and logical id, and by its name where it has one. */
function resourcesOf({ stacks }: CloudAssembly): Set<string> {
  const found = new Set<string>();
  for (const { stackName, template } of stacks) {
    for (const [id, { Type, Properties = {} }] of Object.entries<Resource>(template.Resources)) {
      const { RoleName, StateMachineName, AliasName, BucketNamePrefix } = Properties;
      for (const name of [id, RoleName, StateMachineName, AliasName, BucketNamePrefix])
        found.add(`${stackName} ${Type} ${name}`);
    }
  }
  return found;
}

function listLostOutputs(example: string, assembly: CloudAssembly): string[] {
  const present = listOutputItems(example, assembly);
  return readReleasedItems(`output ${example}`).filter((item) => !present.includes(item));
}

const resourcesByExample = Map.groupBy(readReleasedLines('resources.txt'), (line) => line.split(' ')[0] ?? '');

test.each([...resourcesByExample])(
  'upgrading the stacks of the last release keeps their data and outputs (%s)',
  (example, lines) => {
    const file = getReleasedExample(`${example}.yaml`);
    const text = readFileSync(file, 'utf8');
    const app = newApp();
    createAllStacks(app, parseConfig(file, text), parse(text));
    const assembly = app.synth();
    const now = resourcesOf(assembly);
    expect(listLostOutputs(example, assembly)).toEqual([]);
    expect(lines.map((line) => line.slice(example.length + 1)).filter((line) => !now.has(line))).toEqual([]);
  },
);

function synthesize(source: string): CloudAssembly {
  const input = source.replace("'ledgerhold/cdk'", "'./lib/cdk.ts'");
  const outdir = mkdtempSync(join(folder, 'out-'));
  const env = { ...process.env, CDK_OUTDIR: outdir, CDK_CONTEXT_JSON: JSON.stringify({ [UNBUNDLED]: true }) };
  execFileSync(process.execPath, ['--input-type=module-typescript', '--eval', input], { cwd: ROOT, env });
  return new CloudAssembly(outdir);
}

/** `cdk` deploys no stack that has one. */
const listRefusals = ({ stacks }: CloudAssembly) =>
  stacks.flatMap(({ messages }) => messages).filter(({ level }) => level === 'error');

test('the example in the last release’s README is not refused, and its database is as without the construct', () => {
  const source = readReleasedReadmeApp();
  const assembly = synthesize(source);
  expect(listRefusals(assembly)).toEqual([]);

  const findDatabases = ({ stacks }: CloudAssembly) =>
    stacks.map(({ template }) => Template.fromJSON(template).findResources('AWS::RDS::DBInstance'));
  const withoutConstruct = source.replace(/^import { Ledgerhold }.*$/m, '').replace('const backup =', 'return;\n$&');
  expect(findDatabases(assembly)).toEqual(findDatabases(synthesize(withoutConstruct)));
});

test('upgrading a CDK app with the last release’s construct keeps its data and outputs', () => {
  const assembly = synthesize(readFileSync(getReleasedExample('cdk-app.ts.txt'), 'utf8'));
  expect(listRefusals(assembly)).toEqual([]);
  const now = resourcesOf(assembly);
  expect(listLostOutputs('cdk-app', assembly)).toEqual([]);
  expect(readReleasedLines('construct.txt').filter((line) => !now.has(line))).toEqual([]);
});

test('upgrading a consortium member’s stack from any release keeps its bucket and key', () => {
  const app = newApp();
  const asked = { network: 'acme', member: 'bank-c', operatorAccount: '111111111111', key: 'new' } as const;
  new MemberBucket(new Stack(app, 'Member'), 'Destination', asked);
  expect([...resourcesOf(app.synth())]).toEqual(
    expect.arrayContaining([
      'Member AWS::S3::Bucket DestinationBucketDE0A4D37',
      'Member AWS::S3::Bucket ledgerhold-acme-bank-c',
      'Member AWS::KMS::Key DestinationKey5D313D60',
    ]),
  );
});

test('`ledgerhold/cdk` has every export, member and prop of the last release', () => {
  const present = new Set(listCdkItems(ROOT));
  const released = readReleasedItems('cdk');
  expect(released).toEqual(expect.arrayContaining(['cdk Ledgerhold.grantRestore', 'cdk LedgerholdProps.nodes']));
  expect(released.filter((item) => !present.has(item))).toEqual([]);
});
