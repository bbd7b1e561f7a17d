import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { RDSClient } from '@aws-sdk/client-rds';
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { getExitCode } from '#cli/exit-codes.ts';
import { formatFailure } from '#cli/render/failure.ts';
import { getErrorMessage } from '#core/errors.ts';
import type { AwsLocation } from '#core/members/template.ts';
import { INSTANCES_CONTEXT, TRIAL_COST, TRIAL_STACK } from '#lib/trial/names.ts';
import { runCdk } from '../emulator/cdk.ts';
import { checkCredentialsLast } from './credentials.ts';
import { showElapsedTime } from './elapsed.ts';
import { COMMAND, DemoUnavailable, TrialNotRemoved } from './errors.ts';
import { chooseInstances } from './instances.ts';
import { saveLogs } from './logs.ts';
import { runPipeline } from './pipeline.ts';
import { assertBuilt } from './prerequisites.ts';
import { type Account, listTrialStacks, removeTrial } from './remove.ts';
import { formatStep } from './rows.ts';
import type { Target } from './target.ts';

// The demo in a real account, with the user's own credentials.

const formatRemoveCommand = ({ account, region }: AwsLocation): string =>
  `${COMMAND} --account ${account} --region ${region} --remove`;

interface AccountOptions {
  readonly keep?: boolean;
  readonly skipRestores?: boolean;
  readonly instanceClass?: string;
}

/** Asks, runs the pipeline, and removes the trial however that ends, unless it is kept. Resolves to the exit code. */
export async function runInAccount(
  place: AwsLocation,
  { keep = false, skipRestores = false, instanceClass }: AccountOptions,
  signal: AbortSignal,
): Promise<number> {
  const { account, region } = place;
  assertBuilt();
  console.log(
    `This deploys the stack ${TRIAL_STACK} to the real account ${account} in ${region}, and ${keep ? 'keeps it' : 'removes it again'}.`,
  );
  console.log(`That takes up to three hours. The trial costs ${TRIAL_COST}.`);
  if (!skipRestores)
    console.log('It has four RDS instances during a restore. AWS’s Free plan allows two: there, add --skip-restores.');
  await requireYes('Type yes to accept the cost: ', signal);
  using _elapsed = showElapsedTime();
  const { target, sts, isRootUser } = await openAccount(place);
  const warning = checkCredentialsLast(await sts.config.credentials(), process.env, new Date());
  if (warning !== undefined) console.log(warning);
  const existing = (await listTrialStacks(target)).find(({ isDeleted }) => !isDeleted);
  if (existing !== undefined) {
    const remedy = existing.isTrial ? `Remove it first: ${formatRemoveCommand(place)}` : 'Use another Region.';
    throw new DemoUnavailable(`the stack ${existing.name} already exists in ${region}`, remedy);
  }
  const instances = await chooseInstances(new RDSClient(target.connection), region, instanceClass);
  console.log(
    `The instances are ${instances.instanceClass} with ${instances.storageType}. If RDS has no capacity, add --instance-class.`,
  );
  const context = [
    `--context=trial=${account}`,
    `--context=${INSTANCES_CONTEXT.instanceClass}=${instances.instanceClass}`,
    `--context=${INSTANCES_CONTEXT.storageType}=${instances.storageType}`,
    `--context=${INSTANCES_CONTEXT.zones}=${instances.zones.join()}`,
  ];
  console.log(`If this process is killed, remove the trial with: ${formatRemoveCommand(place)}`);
  // After the terminal has closed, the removal must still run.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-trial-'));
  const { LEDGERHOLD_CONFIG: _, LEDGERHOLD_STACK: __, ...inherited } = process.env;
  const env = { ...inherited, AWS_REGION: region, AWS_DEFAULT_REGION: region };
  const report: Target['report'] = (...step) => console.log(formatStep(...step));
  const announce = (text: string) => report('…', text);
  // A rollback would delete the logs of what has failed.
  const cdk = (...args: readonly string[]) => runCdk([...args, '--no-rollback', ...context], cwd, env, signal);
  const whyNoRole = isRootUser ? 'the root user cannot assume the on-call role' : undefined;
  const whySkipsRestores = skipRestores ? 'you gave --skip-restores' : whyNoRole;
  let exit = 0;
  try {
    await runPipeline({ ...target, cwd, env, cdk, whySkipsRestores, signal, report, announce, progressSeconds: 60 });
  } catch (error) {
    exit = getExitCode(signal.aborted ? signal.reason : error);
    console.error(signal.aborted ? 'Interrupted.' : formatFailure(error, exit).join('\n'));
    if (!signal.aborted) console.error(await saveLogs(target, resolve('.ledgerhold/trial.log')));
  }
  try {
    if (keep) console.log(`The trial is kept, and costs money until you run: ${formatRemoveCommand(place)}`);
    else await removeAndReport(target, place);
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
  return exit;
}

/** Removes a trial that `cdk deploy` has made, or that a killed demo has left. */
export async function removeFromAccount(place: AwsLocation, signal: AbortSignal): Promise<number> {
  await requireYes(`Type yes to delete the trial in ${place.account}, ${place.region}, with its backups: `, signal);
  using _ = showElapsedTime();
  const { target } = await openAccount(place);
  const stacks = await listTrialStacks(target);
  if (stacks.length === 0)
    throw new DemoUnavailable(`there is no trial in ${place.region}`, 'Name the Region that it was deployed to.');
  const other = stacks.find(({ isDeleted, isTrial }) => !isDeleted && !isTrial);
  if (other !== undefined)
    throw new DemoUnavailable(`the stack ${other.name} is not the trial`, 'Nothing was changed.');
  await removeAndReport(target, place);
  return 0;
}

/** Ignores further signals: npm passes each Ctrl-C on, so one arrives twice. */
async function removeAndReport(target: Account, place: AwsLocation): Promise<void> {
  console.log('Removing the trial. That can take 40 minutes, and Ctrl-C does not stop it.');
  const left = await removeTrial(target);
  if (left.length > 0) {
    const message = ['these are not removed, and may cost money:', ...left].join('\n  - ');
    throw new TrialNotRemoved(message, `Delete them yourself, or run: ${formatRemoveCommand(place)}`);
  }
  console.log('The trial is removed, with its snapshots and buckets. KMS deletes its keys in 30 days, at no cost.');
  console.log(`CDK keeps the uploaded code in its bucket, and the log /aws/lambda/${TRIAL_STACK}-AWSCDKTrigger….`);
}

async function requireYes(question: string, signal: AbortSignal): Promise<void> {
  process.stdout.write(question);
  const lines = createInterface({ input: process.stdin, signal });
  const { value: answer } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (signal.aborted || answer?.trim() !== 'yes')
    throw new DemoUnavailable('you did not type yes', 'Nothing was changed.');
}

/** Rejects with `DemoUnavailable` unless the credentials are those of this account. */
async function openAccount({ account, region }: AwsLocation) {
  const remedy = `Use the credentials of an administrator of ${account}, such as with AWS_PROFILE.`;
  const sts = new STSClient({ region });
  const { Account, Arn = '' } = await sts.send(new GetCallerIdentityCommand()).catch((cause: unknown) => {
    throw new DemoUnavailable(`AWS did not accept a login: ${getErrorMessage(cause)}`, remedy, { cause });
  });
  if (Account !== account) throw new DemoUnavailable(`your credentials are for the account ${Account}`, remedy);
  const target: Account = { account, connection: { region } };
  return { target, sts, isRootUser: Arn.endsWith(':root') };
}
