import { type Command, Option } from 'commander';
import { TEMPLATES, type TemplateKind } from '#core/members/format-template.ts';
import { type MemberPolicy, MemberPolicyJson } from '#features/members/policy/json.ts';
import { buildMemberTemplate, type PolicyRequest } from '#features/members/policy/policy.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { parseAmountOfTime } from '../../options/durations.ts';

type Flags = Omit<PolicyRequest, 'kind'> & { readonly for: TemplateKind };

export function definePolicy(command: Command, act: HandlerFactory): void {
  const policy = command
    .command('policy')
    .description('print a template for the member’s account: a bucket to which the operator can only add files')
    .option('--member <id>', 'default: the only one in the config');
  addTemplateOptions(policy, 'its bucket; default: from the config, or a name reserved for its account')
    .option('--endpoint <url>', 'the address of an S3 server other than AWS: prints a policy for it')
    .action(act(runPrintPolicyTemplate));
}

export const addTemplateOptions = (command: Command, bucketHelp: string): Command =>
  addBucketOptions(
    command
      .addOption(
        new Option('--for <tool>', 'the tool for the template; json: only the policy, for an existing bucket')
          .choices(TEMPLATES)
          .makeOptionMandatory(),
      )
      .option('--bucket <name>', bucketHelp)
      .option('--kms [arn]', 'encrypt with the member’s own KMS key; without an ARN, create one'),
  );

export const addBucketOptions = (command: Command): Command =>
  command
    .option('--object-lock-days <days>', 'lock delivered files for this many days, in governance mode', (text) =>
      parseAmountOfTime(text, 86_400),
    )
    .option('--alarm <to>', 'notify this email address or SNS topic ARN when deliveries stop')
    .option('--alarm-hours <hours>', 'with --alarm: after this many hours without a delivery; default: 36', (text) =>
      parseAmountOfTime(text, 3600),
    )
    .option('--grant-reads', 'allow the operator to read delivered files, to verify that they have not changed');

async function runPrintPolicyTemplate(cli: CliContext, { for: kind, ...flags }: Flags): Promise<CommandResult> {
  return toPolicyCommandResult(await buildMemberTemplate(await loadContext(cli), { ...flags, kind }));
}

export function toPolicyCommandResult(data: MemberPolicy): CommandResult {
  return { exit: 0, code: 'POLICY', data, schema: MemberPolicyJson, text: data.template.split('\n'), isDocument: true };
}
