import { type Denial, POLICY_KINDS } from '#core/aws/denial.ts';

// The formats are in "Troubleshoot access denied error messages" (IAM User Guide) and "Troubleshoot access denied
// (403 Forbidden) errors" (S3 User Guide). S3 quotes the resource, and introduces a policy's ARN differently.

/** An ARN or a name, without the punctuation of the sentence around it. */
const NAME = String.raw`[^\s"]*[^\s".,;)]`;

const PRINCIPAL = /User:? (arn:\S+) is not authorized/;
const ACTION = /not authorized to perform:? ([\w-]+:\w+)/;
const RESOURCE = new RegExp(String.raw`\bon resource:? (?:"([^"]+)"|(${NAME}))`);
const POLICY = new RegExp(`(explicit deny in (?:an?|the)|because no) (${POLICY_KINDS.join('|')})`, 'i');
const POLICY_ARN = new RegExp(`(?:policy|boundary|policy ARN): (arn:${NAME})`);

/** The facts of AWS's standard sentence about a denial. Undefined if the text has no such sentence. */
export function readDenial(text: string): Denial | undefined {
  const action = ACTION.exec(text)?.[1];
  const [, , kind] = POLICY.exec(text) ?? [];
  if (action === undefined && kind === undefined) return undefined;

  const [, quotedResource, plainResource] = RESOURCE.exec(text) ?? [];
  return {
    action,
    resource: quotedResource ?? plainResource,
    principal: PRINCIPAL.exec(text)?.[1],
    policy: POLICY_KINDS.find((each) => each.toLowerCase() === kind?.toLowerCase()),
    policyArn: POLICY_ARN.exec(text)?.[1],
    isExplicit: text.includes('explicit deny'),
  };
}

/** Says the same as the sentence that the denial was read from, without anything else that was in its message. */
export function formatDenial({
  action = 'the call',
  resource,
  principal,
  policy,
  policyArn,
  isExplicit,
}: Denial): string {
  const words = [`${principal ?? 'the caller'} is not authorized to perform: ${action}`];

  if (resource !== undefined) words.push(`on resource: ${resource}`);
  if (isExplicit) words.push('with an explicit deny');
  if (policy !== undefined) words.push(isExplicit ? `in the ${policy}` : `because no ${policy} allows it`);
  if (policyArn !== undefined) words.push(policyArn);

  return words.join(' ');
}
