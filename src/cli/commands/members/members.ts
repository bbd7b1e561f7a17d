import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseAccountId } from '#core/aws/partitions.ts';
import { MemberChange } from '#core/members/api.ts';
import { INVITATION_KINDS, type InvitationKind } from '#core/members/invitation.ts';
import { type AddMemberRequest, addCheckedMember } from '#features/members/add.ts';
import { testMemberDestinations } from '#features/members/check.ts';
import { type InviteRequest, inviteMember } from '#features/members/invite.ts';
import * as json from '#features/members/json.ts';
import { listMembers } from '#features/members/list.ts';
import type { MemberResult } from '#features/members/member-result.ts';
import { InvitationJson } from '#features/members/policy/json.ts';
import { fetchMemberReceipts } from '#features/members/receipts.ts';
import { resumeMemberIfCheckPasses } from '#features/members/resume.ts';
import { changeMemberSettings, markMemberAsLeft, suspendMember } from '#features/members/update.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import {
  formatMemberChecks,
  formatMemberList,
  formatMemberResult,
  formatReceiptCountSummary,
} from '../../render/members/members.ts';
import { addBucketOptions, definePolicy } from './policy.ts';

type Args = readonly string[];
type AddFlags = Omit<AddMemberRequest, 'member'>;

type SetFlags = SubscriptionFlags & { readonly target?: boolean };

export interface SubscriptionFlags {
  readonly chains?: string[];
  readonly allChains?: boolean;
  readonly chainFiles?: boolean;
}

const ID = ['<id>', 'the member’s id, such as bank-a'] as const;

const WITH_FILES = ['--chain-files', 'also deliver chain files, which is the default'] as const;
const WITHOUT_FILES = ['--no-chain-files', 'deliver no blocks, only the small signed records of them'] as const;

export function define(command: Command, act: HandlerFactory): void {
  command.command('list').description('list members, and whether they are up to date').action(act(runListMembers));
  const invite = command
    .command('invite')
    .description('print the one file with which a member joins; deliveries begin when it has deployed the file')
    .argument('<id>', 'a member whose AWS account is in the config')
    .addOption(
      new Option('--for <tool>', 'the tool that deploys the file').choices(INVITATION_KINDS).default('cloudformation'),
    )
    .option('--region <region>', 'the Region of its bucket; default: from the config, or else yours')
    .option('--kms-key <arn>', 'an existing key of the member for its bucket; default: SSE-S3');
  addBucketOptions(invite).action(act(runInviteMember));
  command
    .command('add')
    .description('register a member’s folder or bucket, and check it; deliveries start with --deliver or resume')
    .argument(...ID)
    .option('--folder <path>', 'an existing folder on this machine')
    .option('--bucket <name>', 'the member’s bucket; needs --region and --account, unless the config has them')
    .option('--region <region>', 'the bucket’s Region')
    .option('--account <digits>', 'the account that owns the bucket', (text) => parseAccountId(text) ?? text)
    .option('--kms-key <arn>', 'the member’s own key for its bucket; default: SSE-S3')
    .option('--endpoint <url>', 'the address of an S3 server other than AWS')
    .option(...WITH_FILES)
    .option(...WITHOUT_FILES)
    .option('--again', 'register the same destination again: everything is delivered again, existing files stay')
    .option('--deliver', 'deliver all earlier and new files, if the check finds no error')
    .action(act(runAddMember));
  command
    .command('check')
    .description('test destinations with a test file, and look for the name and size of every delivered file')
    .argument('[id]', 'default: all registered members')
    .action(act(runCheckMemberDestinations));
  const set = command
    .command('set')
    .description('change what a member receives from now on; its other settings and files stay')
    .argument(...ID)
    .option('--target', 'deliver all missing files, also those from a pause, and then new ones')
    .option('--no-target', 'pause deliveries until --target; the member itself may also end the pause');
  addSubscriptionOptions(set).action(act(runChangeMemberSettings));
  command
    .command('suspend')
    .description('stop deliveries to a member; its files stay')
    .argument(...ID)
    .option('--reason <text>', 'shown to you and to the member')
    .action(act(runSuspendMember));
  command
    .command('resume')
    .description('check the destination, then deliver all missing and new files')
    .argument(...ID)
    .action(act(runResumeMember));
  command
    .command('remove')
    .description('remove a member: it keeps its files, and receives no more')
    .argument(...ID)
    .action(act(runRemoveMember));
  command
    .command('receipts')
    .description('count or save the signed records of a member’s deliveries, and of later checks of its copy')
    .argument(...ID)
    .option('--out <folder>', 'save them here, with their signatures')
    .action(act(runExportReceipts));
  definePolicy(command, act);
}

export const addSubscriptionOptions = (command: Command): Command =>
  command
    .addOption(
      new Option('--chains <names>', 'only these chains, separated by commas')
        .argParser(parseChainNameList)
        .conflicts('allChains'),
    )
    .option('--all-chains', 'every chain, also future ones')
    .option(...WITH_FILES)
    .option(...WITHOUT_FILES);

function parseChainNameList(text: string): readonly string[] {
  const parsed = MemberChange.shape.chains.safeParse([...new Set(text.split(','))]);
  if (parsed.success && parsed.data) return parsed.data;
  throw new InvalidArgumentError('give up to 100 names of chains, separated by commas.');
}

async function runListMembers(cli: CliContext): Promise<CommandResult> {
  const list = await listMembers(await loadContext(cli));
  const exit = list.status === 'DAMAGED' ? 1 : 0;
  const text = formatMemberList(list, cli.clock.now(), cli.flags.verbose === true, cli.renderAdvice);
  return { exit, code: list.status, data: json.toMemberListJson(list), schema: json.MemberListJson, text };
}

export const runAddMember = async (cli: CliContext, flags: AddFlags, [member = '']: Args): Promise<CommandResult> =>
  toCommandResult(cli, await addCheckedMember(await loadContext(cli), { ...flags, member }));

async function runCheckMemberDestinations(cli: CliContext, _: object, [member]: Args): Promise<CommandResult> {
  const checks = await testMemberDestinations(await loadContext(cli), member);
  const exits = checks.unchecked.map(({ fault }) => getExitCode(fault));
  const exit = pickWorstExitCode([checks.status === 'CHECK_FAILED' ? 1 : 0, ...exits]);
  const text = formatMemberChecks(checks, cli.clock.now(), cli.flags.verbose === true, cli.renderAdvice);
  return { exit, code: checks.status, data: json.toMemberChecksJson(checks), schema: json.MemberChecksJson, text };
}

async function runChangeMemberSettings(cli: CliContext, flags: SetFlags, [member = '']: Args): Promise<CommandResult> {
  const { target, chainFiles, chains = flags.allChains === true ? null : undefined } = flags;
  if (target === undefined && chains === undefined && chainFiles === undefined) {
    const remedy = 'Give --target, --no-target, --chains, --all-chains, --chain-files or --no-chain-files.';
    throw new UsageError('no setting is given', remedy);
  }
  const ctx = await loadContext(cli);
  return toCommandResult(cli, await changeMemberSettings(ctx, { member, target, chains, chainFiles }));
}

async function runSuspendMember(cli: CliContext, { reason }: { reason?: string }, [member = '']: Args) {
  return toCommandResult(cli, await suspendMember(await loadContext(cli), { member, reason }));
}

export const runResumeMember = async (cli: CliContext, _: object, [member = '']: Args): Promise<CommandResult> =>
  toCommandResult(cli, await resumeMemberIfCheckPasses(await loadContext(cli), { member }));

const runRemoveMember = async (cli: CliContext, _: object, [member = '']: Args): Promise<CommandResult> =>
  toCommandResult(cli, await markMemberAsLeft(await loadContext(cli), { member }));

async function runExportReceipts(cli: CliContext, { out }: { out?: string }, [member = '']: Args) {
  if (out === '') throw new UsageError('--out is empty', 'Name the folder for the receipts.');
  const result = await fetchMemberReceipts(await loadContext(cli), { member, folder: out });
  const code = result.receipts.length === 0 ? 'NO_RECEIPTS' : 'RECEIPTS';
  const text = formatReceiptCountSummary(result);
  return { exit: 0, code, data: json.toMemberReceiptsJson(result), schema: json.MemberReceiptsJson, text } as const;
}

const toCommandResult = (cli: CliContext, result: MemberResult): CommandResult => ({
  exit: result.isRefused === true ? 5 : result.status === 'CHECK_FAILED' ? 1 : 0,
  code: result.status,
  data: json.toMemberResultJson(result),
  schema: json.MemberResultJson,
  text: formatMemberResult(result, cli.clock.now(), cli.renderAdvice),
  details: result.execution === undefined ? [] : [`Execution on AWS: ${result.execution}`],
});

type InviteFlags = Omit<InviteRequest, 'kind' | 'member'> & { readonly for: InvitationKind };

async function runInviteMember(
  cli: CliContext,
  { for: kind, ...flags }: InviteFlags,
  [member = '']: readonly string[],
): Promise<CommandResult> {
  const data = await inviteMember(await loadContext(cli), { ...flags, kind, member });
  cli.note(`${member} is invited. Deliveries begin within an hour after it has created ${data.bucket}.`);
  cli.note(`Send it this file, and confirm your key’s fingerprint by another channel: ${data.fingerprint}`);
  const text = data.invitation.split('\n');
  return { exit: 0, code: 'INVITED', data, schema: InvitationJson, text, isDocument: true };
}
