import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, type Environment, Stack, Stage } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { CodePipeline, CodePipelineSource, type IFileSetProducer, ShellStep } from 'aws-cdk-lib/pipelines';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const FIRST = { account: '111111111111', region: 'eu-central-1' };
const SECOND = { account: '222222222222', region: 'eu-west-1' };
const SECOND_STACK = 'Prod-Ledgerhold-acme-Second';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-pipeline-'));
afterAll(() => rmSync(folder, { recursive: true }));

function addPipeline(app: App, id: string, env: Environment, stage: Stage): CodePipeline {
  const connectionArn = `arn:aws:codeconnections:${env.region}:${env.account}:connection/source`;
  const input = CodePipelineSource.connection('acme/ledger', 'main', { connectionArn }) as IFileSetProducer;
  const synth = new ShellStep('Synth', { input, commands: ['npx cdk synth'] }) as IFileSetProducer;
  const pipeline = new CodePipeline(new Stack(app, id, { env }), 'Pipeline', { synth, crossAccountKeys: true });
  pipeline.addStage(stage);
  return pipeline;
}

/** The app of docs/pipelines.md. */
function createApp(choice: string | undefined, second = SECOND) {
  const context = { [UNBUNDLED]: true, 'ledgerhold:second-stack': choice };
  const app = new App({ outdir: mkdtempSync(join(folder, 'out-')), context });
  const prod = new Stage(app, 'Prod', { env: FIRST });
  const stack = new Stack(prod, 'Ledger');
  const participant = new DatabaseInstance(stack, 'Db', {
    engine: DatabaseInstanceEngine.POSTGRES,
    vpc: new Vpc(stack, 'Vpc') as IVpc,
    storageEncryptionKey: new Key(stack, 'Key'),
  });
  const backup = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    secondVault: { bucket: 'acme-second', ...second, retention: { daily: 7 } },
    nodes: [{ name: 'bank', protocol: 'canton', components: { participant } }],
  });
  backup.grantRestore(new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() }));

  const { waves } = addPipeline(app, 'Deploy', FIRST, prod);
  const deployed = waves.flatMap(({ stages }) => stages.flatMap(({ stacks }) => stacks.map((each) => each.stackName)));
  return { app, deployed, second: backup.secondVaultStack as Stack };
}

const listRefusals = (app: App): unknown[] =>
  app
    .synth()
    .stacksRecursively.flatMap(({ messages }) => messages)
    .flatMap(({ level, entry: { data } }) =>
      level === 'error' && JSON.stringify(data).includes('shared-pipeline') ? [data] : [],
    );

/** CDK puts the path into the id of a function's permission, which CloudFormation replaces without harm. */
function formatSecondResources(app: App): string {
  const { Resources } =
    app.synth().stacksRecursively.find(({ stackName }) => stackName === SECOND_STACK)?.template ?? {};
  return JSON.stringify(Resources).replaceAll(/AllowEventRule\w+/g, '');
}

test('a pipeline for both accounts is refused with both choices, and "apart" only moves the second stack', () => {
  const shared = createApp(undefined);
  expect(shared.deployed).toContain(SECOND_STACK);
  expect(listRefusals(shared.app)).toEqual([expect.stringMatching(/"apart".*222222222222.*"together"/)]);

  const apart = createApp('apart');
  expect(apart.deployed).toEqual(['Prod-Ledger']);
  expect(apart.second.node.path).toMatch(/^Prod-Second\//);
  expect(listRefusals(apart.app)).toEqual([]);
  expect(formatSecondResources(apart.app)).toEqual(formatSecondResources(shared.app));
});

test.each([
  [SECOND, 0],
  [FIRST, 1],
])('a further pipeline in %j for the stage apart gets %i refusals', (env, count) => {
  const { app, second } = createApp('apart');
  addPipeline(app, 'Other', env, Stage.of(second) as Stage);
  expect(listRefusals(app)).toHaveLength(count);
});

test('"together" accepts one pipeline, and another Region of the same account needs no choice', () => {
  expect(listRefusals(createApp('together').app)).toEqual([]);
  expect(listRefusals(createApp(undefined, { ...SECOND, account: FIRST.account }).app)).toEqual([]);
});

test('a misspelled choice is an error', () => {
  expect(() => createApp('Apart')).toThrow('the context ledgerhold:second-stack is "Apart"');
});
