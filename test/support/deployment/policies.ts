import { runSimulation } from '@cloud-copilot/iam-simulate';
import type { Resource } from './resources.ts';

/** One permission that a request to AWS needs. */
export interface Need {
  /** The name of the role that has signed the request. */
  readonly role: string;
  readonly action: string;
  readonly resource: string;
  readonly context?: Readonly<Record<string, string>>;
}

/** The policy of a bucket that is not in the app, such as a member's. */
const OPEN = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Principal: '*', Action: 's3:*', Resource: '*' }] };

/** Caches results by app and by permission, because a simulation takes milliseconds. */
const results = new WeakMap<readonly Resource[], Map<string, string>>();

/** No policy tells objects apart by the times and serial numbers in their keys. */
function toCacheKey(need: Need): string {
  const isObject = need.action.startsWith('s3:');
  const resource = isObject ? need.resource.replace(/(?<=\/.*)\d{4}[\dTZ:-]*/g, '#') : need.resource;
  return JSON.stringify({ ...need, resource });
}

/** Lists the needs that IAM would deny, by the policies of the roles, buckets and keys in `resources`. */
export async function listDenials(resources: readonly Resource[], needs: readonly Need[]): Promise<string[]> {
  const known = results.get(resources) ?? new Map<string, string>();
  results.set(resources, known);
  const denials: string[] = [];
  for (const [key, need] of new Map(needs.map((each) => [toCacheKey(each), each]))) {
    if (known.get(key) === 'Allowed') continue;
    const { action, resource, context } = need;
    const role = resources.find(({ type, name }) => type === 'AWS::IAM::Role' && name === need.role);
    if (role === undefined) throw new Error(`${action} was signed by ${need.role}, which is no role of the app`);
    const owner = resources.find(({ arn }) => resource === arn || resource.startsWith(`${arn}/`));
    const accountId = owner?.account ?? (resource.split(':')[4] || role.account);
    const policies = resources.filter(({ properties }) => properties['Roles']?.includes(role.name));
    const contextVariables = {
      'aws:PrincipalArn': role.arn,
      'aws:PrincipalAccount': role.account,
      'aws:SecureTransport': 'true',
      's3:TlsVersion': '1.3',
      's3:ResourceAccount': accountId,
      ...context,
    };
    const resourcePolicy = findResourcePolicy(resources, owner, action, accountId);
    const result = await runSimulation(
      renameEncryptionContext({
        request: { principal: role.arn, action, resource: { resource, accountId }, contextVariables },
        identityPolicies: policies.map(({ name, properties }) => ({ name, policy: properties['PolicyDocument'] })),
        serviceControlPolicies: [],
        resourceControlPolicies: [],
        ...(resourcePolicy !== undefined && { resourcePolicy }),
      }),
      {},
    );
    if (result.resultType === 'error') throw new Error(`${action} on ${resource}: ${JSON.stringify(result.errors)}`);
    known.set(key, result.overallResult);
    if (result.overallResult !== 'Allowed') denials.push(`${role.path}: ${action} on ${resource}`);
  }
  return denials;
}

/** The simulator drops the keys of an encryption context from a request, so they pass as tags of the principal. */
const renameEncryptionContext = <T>(simulation: T): T =>
  JSON.parse(JSON.stringify(simulation).replaceAll('kms:EncryptionContext:', 'aws:PrincipalTag/'));

function findResourcePolicy(
  resources: readonly Resource[],
  owner: Resource | undefined,
  action: string,
  account: string,
) {
  if (action === 'sts:AssumeRole') return owner?.properties['AssumeRolePolicyDocument'];
  if (action.startsWith('kms:')) {
    const root = {
      Effect: 'Allow',
      Action: 'kms:*',
      Resource: '*',
      Principal: { AWS: `arn:aws:iam::${account}:root` },
    };
    return owner?.properties['KeyPolicy'] ?? { Version: '2012-10-17', Statement: [root] };
  }
  if (!action.startsWith('s3:')) return undefined;
  if (owner === undefined) return OPEN;
  return resources.find(({ properties }) => properties['Bucket'] === owner.name)?.properties['PolicyDocument'];
}
