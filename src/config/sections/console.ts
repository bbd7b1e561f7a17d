import * as z from 'zod';
import { isLoopbackHost } from '#core/parsing/loopback.ts';
import { Seconds, Secret, ServiceUrl } from '#protocols/schema/values.ts';

const SecureUrl = ServiceUrl.refine(
  (url) => !/^http:/i.test(url) || isLoopbackHost(URL.parse(url)?.hostname ?? ''),
  'write https://, because a sign-in over plain HTTP can be stolen',
).refine((url) => !/[?#]/.test(url), 'remove the part from ? or # on');

const ClaimValues = z.array(z.string().min(1)).default([]);

/** The console that `serve` hosts for a team. */
export const ConsoleConfig = z
  .strictObject({
    url: SecureUrl.refine(
      (url) => /^(\/[\w.~-]+)*\/?$/.test(URL.parse(url)?.pathname ?? ''),
      'write only letters, digits and . _ ~ - between the slashes of the path',
    ).describe('The address that people open. It may have a path'),
    oidc: z.strictObject({
      issuer: SecureUrl.describe('The OpenID Connect provider, without /.well-known/openid-configuration'),
      clientId: z.string().min(1),
      clientSecret: Secret.optional(),
      method: z.enum(['client_secret_post', 'client_secret_basic']).optional().describe('Default: client_secret_post'),
      scope: z.string().min(1).default('openid profile email'),
    }),
    claim: z.string().min(1).default('groups').describe('Has a person’s groups or roles, such as realm_access.roles'),
    viewers: ClaimValues.describe('Values of the claim that let a person see everything'),
    operators: ClaimValues.describe('Values of the claim that also let a person act'),
    session: Seconds.optional().describe('How long a sign-in lasts. Default: 8 hours'),
  })
  .refine(({ viewers, operators }) => viewers.length + operators.length > 0, 'name viewers or operators');
export type ConsoleConfig = z.infer<typeof ConsoleConfig>;
