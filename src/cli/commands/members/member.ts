import type { Command } from 'commander';
import type { DestinationRequest } from '#core/members/api.ts';
import type { TemplateKind } from '#core/members/format-template.ts';
import type { MemberApiAddress } from '#features/members/client/client.ts';
import * as own from '#features/members/client/member.ts';
import { buildOwnTemplate } from '#features/members/client/template.ts';
import type { BucketOptions } from '#features/members/policy/bucket-spec.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { type OwnCopyRequest, verifyOwnCopy } from '#features/verify/own-copy.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { createFileProgressTracker } from '../../render/chain/verify-progress.ts';
import { formatOwnFiles, formatOwnStatus } from '../../render/members/member.ts';
import { toVerifyCommandResult } from '../verify-vault.ts';
import { addSubscriptionOptions, type SubscriptionFlags } from './members.ts';
import { addTemplateOptions, toPolicyCommandResult } from './policy.ts';

type Client = own.MemberClient & Pick<CliContext, 'renderAdvice'> & { readonly isVerbose: boolean };
type Run<Flags> = (client: Client, flags: Flags, cli: CliContext) => Promise<CommandResult>;

const NO_WAIT = ['--no-wait', 'do not wait for the result of the check'] as const;

export function define(command: Command, act: HandlerFactory): void {
  const add = <Flags = object>(name: string, description: string, run: Run<Flags>): Command =>
    command
      .command(name)
      .description(description)
      .option('--api <url>', 'the URL of the members’ API, from the operator; or set LEDGERHOLD_API')
      .option('--member <id>', 'your id in the network; or set LEDGERHOLD_MEMBER')
      .action(
        act<Flags & Partial<MemberApiAddress>>(async (cli, flags) => {
          const client = await own.openMemberClient(createBaseContext(cli), requireAddress(cli, flags));
          return run({ ...client, isVerbose: cli.flags.verbose === true, renderAdvice: cli.renderAdvice }, flags, cli);
        }),
      );
  add('status', 'show whether your copy is up to date, and what to do next', async (client) =>
    toStatusResult(client, await own.readOwnStatus(client)),
  );
  addTemplateOptions(
    add('template', 'print a template that creates your bucket; the operator can only add files', runTemplate),
    'your bucket; default: the registered one, or a name reserved for your account',
  );
  add('register', 'register your bucket, and have it checked; deliveries start with resume', runRegister)
    .requiredOption('--bucket <name>', 'a bucket in your account')
    .requiredOption('--region <region>', 'the bucket’s Region')
    .option('--kms-key <arn>', 'your own key, if the bucket uses one; default: SSE-S3')
    .option('--start', 'start deliveries as soon as the check has passed')
    .option('--again', 'register the same bucket again: everything is delivered again, existing files stay')
    .option(...NO_WAIT);
  add<{ wait: boolean }>('check', 'have your bucket checked again', async (client, { wait }) =>
    toCheckResult(client, await own.requestOwnCheck(client), wait),
  ).option(...NO_WAIT);
  add('resume', 'start or continue deliveries: all missing files, then new ones', async (client) =>
    toStatusResult(client, await own.resumeOwnDeliveries(client)),
  );
  add('pause', 'pause deliveries until resume', async (client) => ({
    ...toStatusResult(client, await own.pauseOwnDeliveries(client)),
    exit: 0,
    code: 'PAUSED',
  }));
  addSubscriptionOptions(add('set', 'choose your chains, and whether you receive their files', runSet));
  add('leave', 'leave the network: you keep your files, and receive no more', async (client) =>
    toStatusResult(client, await own.leaveNetwork(client)),
  );
  add('files', 'list your chains’ files, and which were delivered', runFiles).option('--chain <name>', 'only this one');
  add('verify', 'verify every file in your bucket; an interrupted run continues', runVerify)
    .requiredOption('--public-key <file...>', 'the operator’s key (PEM file or fingerprint), not one from the bucket')
    .option('--remember <file>', 'save the copy’s state here, so that the next run detects removed parts')
    .option('--checkpoint <file>', 'save what was verified here: later runs read the new files and a share of the old')
    .option('--no-checkpoint', 'read everything again: ignore an interrupted run’s saved progress')
    .option('--ended <chain...>', 'chains that are no longer backed up, so their copy may be old')
    .option('--compare <other...>', 'another member’s copy, or its --remember file; detects a fork')
    .option('--genesis <file...>', 'also verify who signed the blocks; with several chains: CHAIN=FILE');
}

function requireAddress({ env }: CliContext, flags: Partial<MemberApiAddress>): MemberApiAddress {
  const { api = env['LEDGERHOLD_API'], member = env['LEDGERHOLD_MEMBER'] } = flags;
  if (api !== undefined && member !== undefined) return { api, member };
  throw new UsageError(
    `${api === undefined ? '--api' : '--member'} is missing`,
    'Give --api URL and --member ID as your operator sent them, or set LEDGERHOLD_API and LEDGERHOLD_MEMBER. If you are the operator, use `ledgerhold members`.',
  );
}

const runTemplate: Run<BucketOptions & { for: TemplateKind }> = async (client, { for: kind, ...options }) =>
  toPolicyCommandResult(await buildOwnTemplate(client, { ...options, kind }));

const runRegister: Run<DestinationRequest & { wait: boolean }> = async (client, flags) => {
  const { bucket, region, kmsKey, again, start, wait } = flags;
  return toCheckResult(client, await own.registerOwnBucket(client, { bucket, region, kmsKey, again, start }), wait);
};

const runSet: Run<SubscriptionFlags> = async (client, flags) => {
  const { chainFiles, chains = flags.allChains === true ? null : undefined } = flags;
  if (chains === undefined && chainFiles === undefined)
    throw new UsageError('no setting is given', 'Give --chains, --all-chains, --chain-files or --no-chain-files.');
  return { ...toStatusResult(client, await own.changeOwnSettings(client, { chains, chainFiles })), exit: 0 };
};

const runFiles: Run<{ chain?: string }> = async (client, { chain }) => {
  const data = await own.listOwnFiles(client, { chain });
  return { exit: 0, code: 'FILES', data, schema: own.OwnFiles, text: formatOwnFiles(data) };
};

const runVerify: Run<OwnCopyRequest> = async (client, flags, cli) => {
  const request = { ...flags, trackFiles: createFileProgressTracker(cli) };
  return toVerifyCommandResult(cli, await verifyOwnCopy(createBaseContext(cli), client, request));
};

async function toCheckResult(client: Client, requested: own.OwnStatus, wait: boolean) {
  const data = wait ? await own.waitForOwnCheck(client, requested) : requested;
  const result = toStatusResult(client, data);
  if (data.status?.checkWanted !== true) return result;
  return { ...result, exit: wait ? 3 : 0, code: 'CHECK_PENDING' } as const;
}

const toStatusResult = ({ clock, isVerbose, renderAdvice }: Client, data: own.OwnStatus): CommandResult => ({
  exit: data.needsAttention ? 1 : 0,
  code: data.needsAttention ? 'NEEDS_ATTENTION' : (data.status?.state.toUpperCase() ?? 'NOT_REGISTERED'),
  data,
  schema: own.OwnStatus,
  text: formatOwnStatus(data, clock.now(), isVerbose, renderAdvice),
});
