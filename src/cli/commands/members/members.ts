import { type Command, InvalidArgumentError, Option } from 'commander';
import { MemberChange } from '../../../core/members/api.ts';
import {
  type AddFlags,
  membersAdd,
  membersCheck,
  membersList,
  membersRemove,
  membersResume,
  membersSuspend,
} from '../../../features/members/acts.ts';
import { type MembersPolicyFlags, membersPolicy } from '../../../features/members/commands/policy.ts';
import { membersReceipts } from '../../../features/members/receipts.ts';
import { membersSet, type SetFlags } from '../../../features/members/settings.ts';
import type { HandlerFactory } from '../../command.ts';
import { TEMPLATES } from '../../render/members/templates.ts';

const ID = ['<id>', 'as in the configuration or `members list`'] as const;

const WITH_FILES = ['--chain-files', 'also deliver chain files, which is the default'] as const;
const WITHOUT_FILES = ['--no-chain-files', 'deliver only records, evidence and manifests, to a witness'] as const;

export function define(command: Command, act: HandlerFactory): void {
  command.command('list').description('every member: state, destination, lag, last error').action(act(membersList));
  command
    .command('add')
    .description('register or change a destination, and check it; deliveries start with --deliver or resume')
    .argument(...ID)
    .option('--folder <path>', 'an existing folder on this machine')
    .option('--bucket <name>', 'with --region and --account, if the configuration does not have them')
    .option('--region <region>')
    .option('--account <digits>', 'the account that owns the bucket')
    .option('--kms-key <arn>', 'the member’s own key for its bucket; default: SSE-S3')
    .option('--endpoint <url>', 'the address of an S3 server other than AWS')
    .option(...WITH_FILES)
    .option(...WITHOUT_FILES)
    .option('--again', 'register the same destination again: everything is delivered again, existing files stay')
    .option('--deliver', 'deliver all earlier and new files, if the check finds no error')
    .action(act<AddFlags>(membersAdd));
  command
    .command('check')
    .description('test destinations: write a canary, and try to overwrite and delete it, which must be refused')
    .argument('[id]', 'default: all registered members')
    .action(act(membersCheck));
  command
    .command('set')
    .description('change what it gets from now on; other settings and its files stay')
    .argument(...ID)
    .option('--target', 'deliver all missing files, also those from a pause, and then new ones')
    .option('--no-target', 'pause deliveries until --target; the member itself may also end the pause')
    .addOption(
      new Option('--chains <names>', 'only these, separated by commas').argParser(chains).conflicts('allChains'),
    )
    .option('--all-chains', 'every chain, also future ones')
    .option(...WITH_FILES)
    .option(...WITHOUT_FILES)
    .action(act<SetFlags>(membersSet));
  command
    .command('suspend')
    .description('stop deliveries; its files stay')
    .argument(...ID)
    .option('--reason <text>', 'shown in the registry and in status')
    .action(act<{ reason?: string }>(membersSuspend));
  command
    .command('resume')
    .description('check the destination, then deliver all missing and new files')
    .argument(...ID)
    .action(act(membersResume));
  command
    .command('remove')
    .description('the member leaves: it keeps its files, and gets no more')
    .argument(...ID)
    .action(act(membersRemove));
  command
    .command('receipts')
    .description('its signed receipts, oldest first, and proofs of what was read back there')
    .argument(...ID)
    .option(
      '--out <folder>',
      'write the original files with their signatures, and proofs into `proofs`; --json prints both',
    )
    .action(act<{ out?: string }>(membersReceipts));
  command
    .command('policy')
    .description('print a template for the member’s account: a bucket that only allows us to add files')
    .addOption(
      new Option('--for <tool>', 'the tool for the template; json: only the policy, for an existing bucket')
        .choices(TEMPLATES)
        .makeOptionMandatory(),
    )
    .option('--member <id>', 'default: the only one in the configuration')
    .option('--bucket <name>', 'its bucket; default: from the configuration, or an account-regional name')
    .option('--kms [arn]', 'encrypt with a key of the member: this one, or a new one')
    .option('--object-lock-days <days>', 'lock delivered files for so many days, in governance mode')
    .option('--grant-reads', 'allow us to read delivered files, to prove that they have not changed')
    .option('--endpoint <url>', 'the address of an S3 server other than AWS: prints a policy for it')
    .action(act<MembersPolicyFlags>(membersPolicy));
}

function chains(text: string): readonly string[] {
  const parsed = MemberChange.shape.chains.safeParse([...new Set(text.split(','))]);
  if (parsed.success && parsed.data) return parsed.data;
  throw new InvalidArgumentError('give names of chains, 100 at most, such as one,another.');
}
