import { setTimeout as sleep } from 'node:timers/promises';
import {
  CloudFormationClient,
  CreateStackCommand,
  DescribeStacksCommand,
  waitUntilStackCreateComplete,
} from '@aws-sdk/client-cloudformation';
import { CloudWatchClient, DescribeAlarmsCommand } from '@aws-sdk/client-cloudwatch';
import { CONFIG_OUTPUT } from '#core/aws/deployed-names.ts';
import * as trial from '#lib/trial/names.ts';
import { waitFor } from '../emulator/poll.ts';
import { DemoStepFailed } from './errors.ts';
import { showIdentities, showMemberFiles, showSnapshots, type TrialComponents } from './evidence.ts';
import { showDeploymentProgress } from './progress.ts';
import { loseAndRecover, openToyValidator } from './recovery.ts';
import { MEMBER_STACK } from './remove.ts';
import { runLedgerhold, type Target } from './target.ts';
import { openRecoveryWorkflow } from './workflow.ts';

/** How to run `ledgerhold` against the deployed trial. */
export interface Deployment {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly vault: string;
  /** Its fingerprint. */
  readonly publicKey: string;
  readonly memberBucket: string;
}

type Invitation = Readonly<Record<'invitation' | 'fingerprint' | 'bucket' | 'copy', string>>;

/** What the demo reads of the config that the stack publishes. */
interface PublishedConfig {
  readonly vault: { readonly s3: { readonly bucket: string } };
  readonly nodes: readonly [{ readonly components: TrialComponents }];
}

const STACK = ['--stack', trial.TRIAL_STACK];

/** Deploys the trial, verifies one backup of each kind, and recovers the validator. Stops at the first step that fails. */
export async function runPipeline(target: Target): Promise<Deployment> {
  const { cwd, env, report, announce, whySkipsRestores } = target;
  const { config, pagerTopic, toy, workflow } = await deploy(target);
  if (target.fillsDatabases === true) await toy({});
  // The invitation comes first, so that the operator's side meets a bucket that does not exist yet.
  const invited = await runLedgerhold<Invitation>(target, [...STACK, 'members', 'invite', trial.TRIAL_MEMBER]);
  report(
    'invitation',
    `one file for ${trial.TRIAL_MEMBER}, with the key’s fingerprint ${invited.fingerprint.slice(0, 8)}…`,
  );
  const { head } = await backUp<{ head: { number: number } }>(target, trial.TRIAL_CHAIN);
  report('chain', `Lambdas exported blocks 0 to ${head.number}; both validators agree`);
  announce?.('backing up the validator, for about 15 minutes');
  await backUp(target, trial.TRIAL_VALIDATOR);
  const backedUpAt = Date.now();
  await showSnapshots(target, config.nodes[0].components);
  await showIdentities(target);
  const vault = `s3://${config.vault.s3.bucket}/${trial.TRIAL_NETWORK}`;
  const verify = (url: string) =>
    runLedgerhold(target, ['verify', '--all', '--vault', url, '--public-key', invited.fingerprint]);
  await verify(vault);
  report('verify', 'the whole vault is verified, with only that fingerprint');
  await joinAsMember(target, invited, head.number);
  await verify(invited.copy);
  await showMemberFiles(target, invited.copy);
  if (whySkipsRestores === undefined) {
    await testRestore(target);
    const instances = Object.values(config.nodes[0].components).flatMap(({ rds }) => rds ?? []);
    await loseAndRecover(target, { toy, workflow, instances, backedUpAt });
  } else for (const step of ['restore test', 'data loss', 'recovery']) report(step, `skipped: ${whySkipsRestores}`);
  await checkNothingPages(target, pagerTopic);
  return { cwd, env, vault, publicKey: invited.fingerprint, memberBucket: invited.bucket };
}

async function deploy(target: Target) {
  const { cdk, connection, report, announce } = target;
  announce?.('deploying, for about 20 minutes');
  using _ = showDeploymentProgress(target);
  const StackName = trial.TRIAL_STACK;
  const accepted = ['--parameters', `${trial.COST_PARAMETER}=yes`, '--require-approval', 'never'];
  await cdk('deploy', StackName, ...accepted).catch((error: unknown) => {
    throw error instanceof Error && error.name === 'Error' ? new DemoStepFailed(error.message.slice(-3000)) : error;
  });
  report('cdk deploy', 'toy ledger, vault, keys, Lambdas, workflows, schedules, alarms');
  const { Stacks } = await new CloudFormationClient(connection).send(new DescribeStacksCommand({ StackName }));
  const read = (name: string) => Stacks?.[0]?.Outputs?.find(({ OutputKey }) => OutputKey === name)?.OutputValue ?? '';
  const config = JSON.parse(read(CONFIG_OUTPUT)) as PublishedConfig;
  return {
    config,
    pagerTopic: read('PagerTopic'),
    toy: openToyValidator(target, read(trial.TOY_OUTPUT)),
    workflow: openRecoveryWorkflow(target, read(trial.ON_CALL_OUTPUT)),
  };
}

/** The deployment starts a first backup by itself, which may still be running. */
async function backUp<Json>(target: Target, node: string): Promise<Json> {
  for (;;) {
    try {
      return await runLedgerhold<Json>(target, [...STACK, 'backup', '--node', node]);
    } catch (error) {
      if (!(error instanceof DemoStepFailed && error.message.includes('"SLOT_RUNNING"'))) throw error;
      await sleep(30_000, undefined, { signal: target.signal });
    }
  }
}

interface MemberList {
  readonly members: readonly [{ readonly chains: readonly { readonly block: number; readonly manifests: number }[] }];
}

/** Deploys the invitation, and waits for the files. Asks for the check, which would otherwise come within an hour. */
async function joinAsMember(target: Target, { invitation }: Invitation, head: number): Promise<void> {
  const { connection, signal } = target;
  const client = new CloudFormationClient(connection);
  const stack = { StackName: MEMBER_STACK };
  await client.send(new CreateStackCommand({ ...stack, TemplateBody: invitation }));
  await waitUntilStackCreateComplete(
    { client, maxWaitTime: 600, minDelay: 1, maxDelay: 5, abortSignal: signal },
    stack,
  );
  await runLedgerhold(target, [...STACK, 'members', 'check', trial.TRIAL_MEMBER]);
  const findDelivered = async () => {
    const { members } = await runLedgerhold<MemberList>(target, [...STACK, 'members', 'list']);
    return members[0].chains.some(({ block, manifests }) => block === head && manifests === 0) || undefined;
  };
  await waitFor('the delivery', findDelivered, signal);
}

async function testRestore(target: Target): Promise<void> {
  target.announce?.('testing a restore, for about 40 minutes');
  await runLedgerhold(target, [...STACK, 'restore', 'test', '--node', trial.TRIAL_VALIDATOR]);
  target.report('restore test', 'both snapshots were restored, and are consistent');
}

async function checkNothingPages(target: Target, pagerTopic: string): Promise<void> {
  await runLedgerhold(target, [...STACK, 'status', '--check']);
  const request = new DescribeAlarmsCommand({ StateValue: 'ALARM', ActionPrefix: pagerTopic });
  const { MetricAlarms = [] } = await new CloudWatchClient(target.connection).send(request);
  if (MetricAlarms.length > 0)
    throw new DemoStepFailed(`these alarms page: ${MetricAlarms.map(({ AlarmName }) => AlarmName).join(', ')}`);
  target.report('alarms', '`status --check` passes, and no alarm pages');
}
