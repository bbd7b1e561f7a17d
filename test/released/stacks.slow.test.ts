import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { parse } from 'yaml';
import { MemberBucket } from '../../lib/cdk.ts';
import { createAllStacks } from '../../lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '../../lib/step-lambda.ts';
import { parseConfig } from '../../src/config/parse.ts';

const RELEASED = join(import.meta.dirname, '../fixtures/released');

interface Resource {
  readonly Type: string;
  readonly Properties?: Readonly<Record<string, string>>;
}

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
afterAll(() => rmSync(folder, { recursive: true }));
const newApp = () => new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });

/** Each resource of an app by stack, type and logical id, and by its name where it has one. */
function resourcesOf(app: App): Set<string> {
  const found = new Set<string>();
  for (const { stackName, template } of app.synth().stacks) {
    for (const [id, { Type, Properties = {} }] of Object.entries<Resource>(template.Resources)) {
      const { RoleName, StateMachineName, AliasName } = Properties;
      for (const name of [id, RoleName, StateMachineName, AliasName]) found.add(`${stackName} ${Type} ${name}`);
    }
  }
  return found;
}

const examples = ['first', 'second', 'third'].flatMap((release) => {
  const resources = readFileSync(join(RELEASED, release, 'resources.txt'), 'utf8')
    .trim()
    .split('\n');
  const byExample = Map.groupBy(resources, (line) => line.split(' ')[0] ?? '');
  return [...byExample].map(([example, lines]) => ({ release, example, lines }));
});

test.each([
  ...examples.map((each) => ({ ...each, drills: undefined })),
  // They need what the first stack has, and nothing there may change for them.
  ...examples
    .filter(({ release, example }) => release === 'first' && example === 'on-aws')
    .flatMap((each) => [{ every: 30 }, { every: 30, open: true }].map((drills) => ({ ...each, drills }))),
])(
  'upgrading the stacks of the $release release keeps their data ($example, restore tests: $drills)',
  ({ release, example, lines, drills }) => {
    const file = join(RELEASED, release, `examples/${example}.yaml`);
    const { aws, ...rest } = parseConfig(file, readFileSync(file, 'utf8'));
    const config = { ...rest, ...(aws && { aws: { ...aws, ...(drills && { drills }) } }) };
    const app = newApp();
    createAllStacks(app, config, parse(readFileSync(file, 'utf8')));
    const now = resourcesOf(app);
    expect(lines.map((line) => line.slice(example.length + 1)).filter((line) => !now.has(line))).toEqual([]);
  },
);

test('upgrading a consortium member’s stack from the first release keeps its bucket and key', () => {
  const app = newApp();
  const asked = { network: 'acme', member: 'bank-c', operatorAccount: '111111111111', key: 'new' } as const;
  new MemberBucket(new Stack(app, 'Member'), 'Destination', asked);
  expect([...resourcesOf(app)]).toEqual(
    expect.arrayContaining([
      'Member AWS::S3::Bucket DestinationBucketDE0A4D37',
      'Member AWS::KMS::Key DestinationKey5D313D60',
    ]),
  );
});
