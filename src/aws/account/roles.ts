import { GetRoleCommand, type IAMClient } from '@aws-sdk/client-iam';
import { defineError } from '#core/errors.ts';
import { callAws, type ErrorRules, MISSING_PERMISSION_REMEDY } from '../clients/translate-error.ts';

/** IAM returned an error, so it is unknown whether the role exists. */
export const RoleUnknown = defineError('RoleUnknown', 'external');

export const buildRoleRules = (name: string): ErrorRules => ({
  toError: ({ denial, reason }) =>
    new RoleUnknown(
      `IAM does not say whether the role ${name} exists: ${reason}`,
      denial === undefined ? 'Run again.' : MISSING_PERMISSION_REMEDY,
    ),
});

/** Rejects with `RoleUnknown`. */
export const fetchRoleCreationDate = async (iam: IAMClient, RoleName: string): Promise<Date | undefined> =>
  (await callAws(buildRoleRules(RoleName), () => iam.send(new GetRoleCommand({ RoleName })))).Role?.CreateDate;
