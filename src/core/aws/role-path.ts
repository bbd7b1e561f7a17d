import * as z from 'zod';

/** The path of IAM roles, which is part of their ARNs. It goes into members' templates, so it has no quote or placeholder. */
export const RolePath = z
  .string()
  .max(512)
  .regex(/^\/([\w+=,.@-]+\/)*$/, { error: 'write a path between slashes, such as /company/' });

export const buildRoleArn = (partition: string, account: string, name: string, path = '/'): string =>
  `arn:${partition}:iam::${account}:role${path}${name}`;
