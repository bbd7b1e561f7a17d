import { runSimulation } from '@cloud-copilot/iam-simulate';
import type { PolicyDocument } from '#core/members/bucket-policy.ts';

export const OPERATOR = '111111111111';
export const MEMBER = '222222222222';
export const OTHERS = '333333333333';
export const REGION = 'eu-central-1';
export const BUCKET = `ledgerhold-acme-bank-c-${MEMBER}-${REGION}-an`;
export const KEY = `arn:aws:kms:${REGION}:${MEMBER}:key/1234abcd-12ab-34cd-56ef-1234567890ab`;

/**
 * A call to a member's bucket or key. The caller's own account allows everything, so only the member's policy decides.
 */
export interface MemberCall {
  /** The caller's ARN. */
  readonly by: string;
  readonly action: string;
  /** The object key. Default: the bucket itself. KMS actions ignore it. */
  readonly key?: string;
  readonly context?: Readonly<Record<string, string>>;
}

/** Simulates a bucket policy or a key policy. Rejects if the simulation fails. */
export const createMemberIamSimulator =
  (policy: PolicyDocument) =>
  async ({ by, action, key, context = {} }: MemberCall): Promise<boolean> => {
    const isS3 = action.startsWith('s3:');
    const bucket = `arn:aws:s3:::${BUCKET}`;
    const result = await runSimulation(
      {
        request: {
          principal: by,
          action,
          resource: { resource: isS3 ? (key === undefined ? bucket : `${bucket}/${key}`) : KEY, accountId: MEMBER },
          contextVariables: {
            // The simulator does not set this key. For an assumed role, AWS uses the role's ARN.
            'aws:PrincipalArn': by.replace(/^arn:aws:sts::(\d+):assumed-role\/([^/]+)\/.*$/, 'arn:aws:iam::$1:role/$2'),
            'aws:SecureTransport': 'true',
            ...(isS3 && { 's3:TlsVersion': '1.3', 's3:ResourceAccount': MEMBER }),
            ...aliasEncryptionContext(context),
          },
        },
        identityPolicies: [{ name: 'everything', policy: EVERYTHING }],
        serviceControlPolicies: [],
        resourceControlPolicies: [],
        resourcePolicy: aliasEncryptionContext(policy),
      },
      {},
    );
    if (result.resultType === 'error') throw new Error(`${action} by ${by}: ${JSON.stringify(result.errors)}`);
    return result.overallResult === 'Allowed';
  };

/**
 * The simulator drops `kms:EncryptionContext:…` keys, so this one passes as `kms:RequestAlias`, which our policies do
 * not use.
 */
const aliasEncryptionContext = <T>(value: T): T =>
  JSON.parse(JSON.stringify(value).replaceAll('kms:EncryptionContext:aws:s3:arn', 'kms:RequestAlias'));

const EVERYTHING = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: '*', Resource: '*' }] };
