import { buildMemberBucketPolicy } from '../../../core/members/policy.ts';
import {
  type AwsLocation,
  buildMemberCloudFormation,
  type MemberBucketSpec,
  toMemberAccess,
} from '../../../core/members/template.ts';
import { memberTerraform } from './terraform.ts';

/** The tools that there are templates for. */
export const TEMPLATES = ['cdk', 'cloudformation', 'terraform', 'json'] as const;
export type TemplateKind = (typeof TEMPLATES)[number];

/**
 * The lines of a member's template. `place`: the member's account and Region, if known. `partition`: theirs and ours.
 * `json`: only the policy.
 */
export function memberTemplate(
  kind: TemplateKind,
  spec: MemberBucketSpec,
  place: AwsLocation | undefined,
  partition: string,
): string[] {
  switch (kind) {
    case 'cdk':
      return memberCdk(spec, place);
    case 'cloudformation':
      return json(buildMemberCloudFormation(spec));
    case 'terraform':
      return memberTerraform(spec);
    case 'json':
      // Bucket name and key ARN are known, so the template has no placeholders.
      return json(buildMemberBucketPolicy(toMemberAccess(spec, { account: '', region: '', partition }, '')));
  }
}

const json = (value: unknown): string[] => JSON.stringify(value, undefined, 2).split('\n');

function memberCdk(spec: MemberBucketSpec, place: AwsLocation | undefined): string[] {
  const region = spec.operatorRegion === undefined ? '' : `-${spec.operatorRegion}`;
  const env = place === undefined ? '' : `, { env: ${literal({ account: place.account, region: place.region })} }`;
  return [
    "import { App, CfnOutput, Stack } from 'aws-cdk-lib';",
    "import { MemberBucket } from 'ledgerhold/cdk';",
    '',
    `// Ledgerhold: the bucket of ${spec.member} for the files of ${spec.network}.`,
    'const app = new App();',
    `const stack = new Stack(app, 'LedgerholdMember-${spec.network}${region}'${env});`,
    "const { bucket } = new MemberBucket(stack, 'Destination', {",
    ...Object.entries(spec).flatMap(([name, value]) => (value === undefined ? [] : [`  ${name}: ${literal(value)},`])),
    '});',
    "new CfnOutput(stack, 'BucketName', { value: bucket.bucketName });",
  ];
}

function literal(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value !== 'object' || value === null) return String(value);
  const parts = Object.entries(value).map(([name, each]) => `${name}: ${literal(each)}`);
  return `{ ${parts.join(', ')} }`;
}
