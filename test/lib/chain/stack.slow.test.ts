import { describe, expect, test } from '@jest/globals';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { AwsSolutionsChecks } from 'cdk-nag';
import { Config } from '#config/schema.ts';
import { ChainRunRequest } from '#core/chain/chain.ts';
import { NetworkName } from '#core/names.ts';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import { ChainBackup } from '#lib/chain/backup.ts';
import { listChainNodes } from '#lib/chain/nodes.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { createIamSimulator } from '../../support/iam.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:rpc-AbCdEf';
const chain = (more: object = {}) => ({
  name: 'consortium',
  protocol: 'ethereum',
  client: 'besu',
  enabled: true,
  timesADay: 4,
  monitor: { rpc: 'http://10.0.0.5:8545' },
  validators: [{ name: 'bank-a', rpc: { secretsManager: SECRET } }],
  ...more,
});

/** Credentials of two nodes, one of them shared. */
const USER = SECRET.replace('rpc', 'user');
const TOKEN = SECRET.replace('rpc', 'token');

const BANK = { id: 'bank-a', account: '222222222222', bucket: 'bank-a-files', region: 'eu-west-1' };
const PARTS = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };

function appOf(node: object, more: object = {}) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const aws = { account: '111111111111', region: 'eu-central-1' };
  const stacks = createBackupStacks(
    app,
    Config.parse({ ...PARTS, timeZone: 'Europe/Zurich', nodes: [node], aws, ...more }),
  );
  const own = stacks.find(({ stackName }) => stackName.includes('-Chain-'));
  if (own === undefined) throw new Error('there is no stack of a chain');
  return { app, main: Template.fromStack(stacks[0]), own, template: Template.fromStack(own) };
}

const { main, own, template } = appOf(chain());

describe('a chain on AWS', () => {
  test('a chain’s backup on AWS takes RPC credentials only from Secrets Manager, and may read no other secret', () => {
    const { template: own } = appOf(
      chain({
        monitor: { rpc: 'http://10.0.0.5:8545', auth: { user: 'app', password: { secretsManager: USER } } },
        validators: [{ name: 'bank-a', rpc: { secretsManager: SECRET }, auth: { bearer: { secretsManager: TOKEN } } }],
      }),
    );
    const statements = Object.values(own.findResources('AWS::IAM::Policy')).flatMap(
      ({ Properties }) => Properties.PolicyDocument.Statement as { Action: unknown; Resource: unknown }[],
    );
    const readable = statements.filter(({ Action }) => String(Action).includes('GetSecretValue'));
    expect(readable).not.toEqual([]);
    for (const { Resource } of readable) expect(Resource).toEqual([USER, SECRET, TOKEN]);
    const refused = { auth: { bearer: { env: 'TOKEN' } }, rpc: 'http://10.0.0.5:8545' };
    expect(() => appOf(chain({ monitor: refused }))).toThrow(/a Lambda cannot read/);
  });

  test('a chain’s backup gets its own termination-protected stack, and a state machine with a fixed name', () => {
    expect(own).toMatchObject({ stackName: 'Ledgerhold-acme-Chain-consortium', terminationProtection: true });
    template.hasResourceProperties('AWS::StepFunctions::StateMachine', {
      StateMachineName: 'ledgerhold-acme_consortium',
      LoggingConfiguration: Match.objectLike({ IncludeExecutionData: false }),
    });
  });

  test.each([
    [1, false],
    [4, true],
  ])(
    'a chain’s EventBridge schedule fires hourly whatever the config says (%i backups a day, enabled: %s)',
    (timesADay, enabled) => {
      const { template: changed } = appOf(chain({ timesADay, enabled }));
      changed.hasResourceProperties('AWS::Scheduler::Schedule', {
        ScheduleExpression: 'cron(0 * * * ? *)',
        ScheduleExpressionTimezone: 'Europe/Zurich',
        State: 'ENABLED',
        FlexibleTimeWindow: { Mode: 'OFF' },
        Target: Match.objectLike({ RetryPolicy: { MaximumEventAgeInSeconds: 3600, MaximumRetryAttempts: 185 } }),
      });
      changed.hasResourceProperties('AWS::Lambda::Function', {
        Environment: {
          Variables: Match.objectLike({ TICK: JSON.stringify({ enabled, timesADay, timeZone: 'Europe/Zurich' }) }),
        },
      });
    },
  );

  test.each([0, 5, 1.5])('deploying a chain to AWS is refused with %d backups a day', (timesADay) => {
    expect(() => appOf(chain({ timesADay }))).toThrow(/timesADay/);
  });

  test('the chain backup schedule’s input is valid for its workflow', () => {
    const [schedule] = Object.values(template.findResources('AWS::Scheduler::Schedule'));
    const { run } = JSON.parse(schedule?.['Properties'].Target.Input);
    expect(ChainRunRequest.parse({ ...run, slot: '2026-11-24T06:00:00Z' })).toMatchObject({ node: 'consortium' });
    expect(run.slot).toBe('<aws.scheduler.scheduled-time>');
  });

  test('a chain on AWS is covered by the monitoring Lambda, and has its own alarms', () => {
    const inputs = Object.entries(main.findResources('AWS::Scheduler::Schedule'))
      .filter(([id]) => id.includes('Watchdog'))
      .map(([, { Properties }]) => watchdog.input.parse(JSON.parse(Properties.Target.Input)));
    expect(inputs.flatMap(({ nodes }) => nodes)).toMatchObject([{ node: 'consortium', chain: { enabled: true } }]);
    const names = Object.values(template.findResources('AWS::CloudWatch::Alarm')).map(
      ({ Properties }) => Properties.AlarmName,
    );
    for (const name of ['consortium_CONSENSUS_STALLED', 'consortium_chain_RPO_EXCEEDED', 'consortium_SCHEDULE_SILENT'])
      expect(names).toContain(`ledgerhold-acme_${name}`);
  });

  test('deploying a chain to AWS is refused if its nodes are reachable only locally', () => {
    expect(() => appOf(chain({ monitor: { rpc: { env: 'RPC' } } }))).toThrow(/a Lambda cannot read/);
  });

  test('a chain with more validators than fit into a Lambda’s environment is refused', () => {
    const validators = Array.from({ length: 60 }, (_, n) => ({
      name: `v${n}`,
      rpc: `https://v${n}.example.com/rpc/long-enough`,
    }));
    expect(() => appOf(chain({ validators }))).toThrow(/has room for/);
  });

  test.each([
    ['s3, kms, secretsmanager', []],
    ['s3, kms, secretsmanager, states', [BANK]],
  ])('a chain in a private network lists the VPC endpoints that it calls: %s', (services, members) => {
    const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
    const { template: inside } = appOf(chain({ vpc }), { members });
    const endpoints = services.split(', ').map((service) => `com.amazonaws.eu-central-1.${service}`);
    inside.hasOutput('Endpoints', { Value: endpoints.join(', ') });
  });

  test('each step of a chain backup retries a Lambda that AWS reports as not ready', () => {
    const definitions = JSON.stringify(template.findResources('AWS::StepFunctions::StateMachine'));
    expect(definitions.match(/Lambda\.ResourceNotReadyException/g)).toHaveLength(6);
  });

  test('a chain’s backup stack passes the AWS security linter (cdk-nag)', () => {
    const { app: checked } = appOf(chain());
    Validations.of(checked).addPlugins(new AwsSolutionsChecks(checked));
    expect(() => checked.synth()).not.toThrow();
  });
});

test.each([
  [{ aws: undefined, members: [BANK] }, 1],
  [{ members: [BANK] }, 0],
])(
  '`cdk synth` warns that consortium members get no API only if the config has no `aws` section: %j',
  (more, warnings) => {
    const app = new App({ context: { [UNBUNDLED]: true } });
    const aws = { account: '111111111111', region: 'eu-central-1' };
    const [stack] = createBackupStacks(app, Config.parse({ ...PARTS, nodes: [chain()], aws, ...more }));
    const found = Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('no API of members'));
    expect(found).toHaveLength(warnings);
  },
);

describe('the roles of a chain', () => {
  // In one stack: what lies in another one is known at deployment only.
  const together = new App({ context: { [UNBUNDLED]: true } });
  const stack = new Stack(together, 'Together');
  const network = NetworkName.parse('acme');
  const { storage, watch } = new LedgerBackup(stack, 'Backup', { network, captures: {} });
  const [props] = listChainNodes(Config.parse({ ...PARTS, nodes: [chain()] }));
  if (props === undefined) throw new Error('there is no chain');
  new ChainBackup(stack, 'Chain', { network, chain: props, storage, watch, group: 2 });
  const may = createIamSimulator(together);
  const vault = 'arn:aws:s3:::Backup-Storage-Vault';
  const once = { 's3:if-none-match': '*' };

  test.each([
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/a-block-0-9.rlp', true],
    ['ExportRange', 's3:PutObject', 'acme/sets/validator/manifests/00000001.json', false],
    ['ExportRange', 's3:PutObject', 'acme/keys/a.pem', false],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/a-block-0-9-2.rlp.zst', true],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/records/a-block-0-9.rlp.json', true],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/manifests/00000001.json', false],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/manifests/00000001.json.sig', false],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/runs/a/1/agreement.json', false],
    ['ExportRange', 's3:GetObject', 'acme/sets/validator/runs/a/1/participant', false],
    ['ExportRange', 's3:DeleteObject', 'acme/chain/consortium/a-block-0-9.rlp', false],
    ['AgreeEnd', 's3:PutObject', 'acme/chain/consortium/manifests/00000001.json', false],
    ['AgreeEnd', 's3:PutObject', 'acme/chain/consortium/runs/a/1/agreement.json', true],
    ['PlanRanges', 's3:PutObject', 'acme/chain/consortium/a-block-0-9.rlp', false],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/validators/0xab_cd.json', true],
    ['ExportRange', 's3:PutObject', 'acme/chain/consortium/genesis/00000001_ab.json', false],
    ['SealChain', 's3:PutObject', 'acme/chain/consortium/genesis/00000001_ab.json', true],
    ['SealChain', 's3:PutObject', 'acme/chain/consortium/manifests/00000001.json', true],
    ['SealChain', 's3:PutObject', 'acme/ledgers/ethereum/node-ids/consortium/00000001_ab.json', true],
    ['SealChain', 's3:PutObject', 'acme/ledgers/ethereum/node-files/consortium/00000001_ab.json', false],
    ['SealChain', 's3:DeleteObject', 'acme/chain/consortium/manifests/00000001.json', false],
  ])(
    'the IAM role of the chain backup step %s has only the S3 access it needs (%s on %s allowed: %s)',
    async (step, action, key, allowed) => {
      expect(await may({ role: `Chain/Steps/${step}`, action, resource: `${vault}/${key}`, context: once })).toBe(
        allowed,
      );
    },
  );
});

test('a chain’s stack pages when the watchdog no longer runs for it', () => {
  template.hasResourceProperties('AWS::CloudWatch::Alarm', {
    AlarmName: Match.stringLikeRegexp('consortium.WATCHDOG_SILENT'),
    MetricName: 'WatchdogRuns',
    Dimensions: Match.arrayWith([{ Name: 'node', Value: 'consortium' }]),
    TreatMissingData: 'breaching',
  });
});
