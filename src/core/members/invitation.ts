import type { PolicyStatement } from './bucket-policy.ts';
import { formatPrettyJsonAsLines } from './format-template.ts';
import type { AwsLocation, MemberBucketSpec } from './template.ts';

/** The tools that deploy an invitation. */
export const INVITATION_KINDS = ['cloudformation', 'terraform'] as const;
export type InvitationKind = (typeof INVITATION_KINDS)[number];

export interface InvitationPage extends AwsLocation {
  readonly kind: InvitationKind;
  readonly spec: MemberBucketSpec;
  /** The address of the member's copy. */
  readonly copy: string;
  /** Of the operator's public key. */
  readonly fingerprint: string;
  /** The address of the members' API, if it is known. */
  readonly api: string | undefined;
  /** What the policy of the member's existing KMS key needs. */
  readonly keyStatement: PolicyStatement | undefined;
}

const DEPLOY_STEPS: Readonly<Record<InvitationKind, readonly string[]>> = {
  cloudformation: [
    '   In the CloudFormation console, choose "Create stack", upload this file, and',
    '   give the stack any name, such as ledgerhold-member.',
  ],
  terraform: ['   Save it as main.tf in an empty folder, and run `terraform init` and', '   `terraform apply` there.'],
};

/** The instructions at the top of an invitation, as comments. They are ASCII, because CloudFormation keeps no more. */
export function formatInvitationPage(page: InvitationPage): string[] {
  const { kind, spec, account, region, copy, fingerprint, keyStatement, api } = page;
  const reading = spec.reads === true ? 'It can read them back, but' : 'It cannot read them, and';
  const keyStep = keyStatement && [
    '',
    `   First add this statement to the policy of your key ${spec.key}:`,
    ...formatPrettyJsonAsLines(keyStatement).map((line) => `     ${line}`),
  ];
  const apiHelp = [
    'To see your state, or to pause and resume deliveries:',
    '',
    `     export LEDGERHOLD_API=${api} LEDGERHOLD_MEMBER=${spec.member}`,
    '     ledgerhold member status    # or: member pause, member resume',
    '',
  ];
  return [
    `An invitation for ${spec.member} to keep its own copy of the ledger of ${spec.network}`,
    '',
    `This file creates a bucket in your AWS account. The operator, account ${spec.operatorAccount},`,
    `can add files to it. ${reading} cannot list, overwrite or delete.`,
    'No code runs in your account. You pay for the storage.',
    '',
    "1. Confirm the fingerprint of the operator's public key, and the operator's",
    '   account, by another channel than the one that brought this file, such as a call:',
    '',
    `     ${fingerprint}`,
    '',
    `2. Deploy this file in the account ${account}, in ${region}. It works nowhere else.`,
    ...DEPLOY_STEPS[kind],
    ...(keyStep ?? []),
    '',
    '3. Wait. Within about an hour, the operator finds the bucket and sends all',
    '   earlier files, and then each new one. You need not answer.',
    '',
    '4. Verify your copy every day, with the fingerprint that you confirmed:',
    '',
    `     ledgerhold verify --all --remember seen.json --vault '${copy}' \\`,
    `       --public-key ${fingerprint} \\`,
    '       --checkpoint checkpoint.json',
    '',
    ...(api === undefined ? [] : apiHelp),
    `To leave, tell the operator, and delete ${kind === 'terraform' ? "the bucket's policy" : 'the stack'}. You keep your files.`,
    "The guide for members is docs/members.md in Ledgerhold's manual.",
  ].map((line) => `# ${line}`.trimEnd());
}
