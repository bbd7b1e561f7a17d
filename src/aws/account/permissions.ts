import { GetRoleCommand, IAMClient, SimulatePrincipalPolicyCommand } from '@aws-sdk/client-iam';
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { getErrorMessage } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';

export interface Permission {
  readonly action: string;
  /** An ARN. */
  readonly resource: string;
}

export interface SimulatedPermissions {
  /** The ARN of the caller's role or user. */
  readonly principal: string;
  readonly denied: readonly Permission[];
}

/** `grantRestore` has conditions on these keys, but allows a new plan's calls without them. */
const OWN_CONDITION_KEYS =
  /^(kms:ViaService|aws:ResourceTag\/(aws:cloudformation|ledgerhold):|rds:PubliclyAccessible|ecs:enable-execute-command|s3:(object-lock|ResourceAccount))/i;

/** Asks IAM's policy simulator about the caller. Resolves to the reason if it cannot tell, and never rejects. */
export async function simulatePermissions(
  region: string,
  needed: readonly Permission[],
): Promise<SimulatedPermissions | string> {
  const iam = createAwsClient(IAMClient, buildClientOptions(region));
  try {
    const principal = await findPrincipal(iam, region);
    const denied: Permission[] = [];
    let doubt: string | undefined;
    // One at a time, because IAM has a low rate limit.
    for (const { action, resource } of needed) {
      const command = new SimulatePrincipalPolicyCommand({
        PolicySourceArn: principal,
        ActionNames: [action],
        ResourceArns: [resource],
        ContextEntries: [
          { ContextKeyName: 'aws:RequestedRegion', ContextKeyType: 'string', ContextKeyValues: [region] },
        ],
      });
      const [result] = (await iam.send(command)).EvaluationResults ?? [];
      if (result?.EvalDecision === 'allowed') continue;
      const missingKeys = [result, ...(result?.ResourceSpecificResults ?? [])].flatMap(
        (each) => each?.MissingContextValues ?? [],
      );
      // The simulator lacks the session's context, such as MFA, and misjudges service control policies with conditions.
      const isUncertain =
        result === undefined ||
        result.OrganizationsDecisionDetail?.AllowedByOrganizations === false ||
        missingKeys.some((key) => !OWN_CONDITION_KEYS.test(key));
      if (isUncertain) doubt ??= `a condition or a service control policy may deny ${action}`;
      else denied.push({ action, resource });
    }
    return denied.length === 0 && doubt !== undefined ? doubt : { principal, denied };
  } catch (error) {
    return `iam:GetRole and iam:SimulatePrincipalPolicy are needed: ${getErrorMessage(error)}`;
  }
}

/** The ARN of a session lacks the path of its role. */
async function findPrincipal(iam: IAMClient, region: string): Promise<string> {
  const { Arn = '' } = await createAwsClient(STSClient, buildClientOptions(region)).send(
    new GetCallerIdentityCommand({}),
  );
  const RoleName = /:assumed-role\/([^/]+)/.exec(Arn)?.[1];
  if (RoleName === undefined && !Arn.includes(':user/')) throw new Error('the caller is neither a role nor a user');
  return RoleName === undefined ? Arn : ((await iam.send(new GetRoleCommand({ RoleName }))).Role?.Arn ?? Arn);
}
