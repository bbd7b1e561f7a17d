import { type Command, Option } from 'commander';
import { INVITATION_KINDS, type InvitationKind } from '../../../core/members/invitation.ts';
import { type InviteRequest, inviteMember } from '../../../features/members/invite.ts';
import { InvitationJson } from '../../../features/members/policy/json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { addBucketOptions } from './policy.ts';

type Flags = Omit<InviteRequest, 'kind' | 'member'> & { readonly for: InvitationKind };

export function defineInvite(command: Command, act: HandlerFactory): void {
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
}

async function runInviteMember(
  cli: CliContext,
  { for: kind, ...flags }: Flags,
  [member = '']: readonly string[],
): Promise<CommandResult> {
  const data = await inviteMember(await loadContext(cli), { ...flags, kind, member });
  cli.note(`${member} is invited. Deliveries begin within an hour after it has created ${data.bucket}.`);
  cli.note(`Send it this file, and confirm your key’s fingerprint by another channel: ${data.fingerprint}`);
  const text = data.invitation.split('\n');
  return { exit: 0, code: 'INVITED', data, schema: InvitationJson, text, isDocument: true };
}
