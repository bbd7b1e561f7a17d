import * as z from 'zod';
import type { Auth } from '#io/http/oauth.ts';
import type { NodePorts } from '../contracts/fetched.ts';
import { Secret, ServiceUrl } from '../schema/values.ts';

const client = {
  tokenUrl: ServiceUrl,
  clientId: z.string().min(1),
  audience: z.string().min(1).optional(),
  scope: z.string().min(1).optional(),
};

/** How a program logs in at a service of a node: OAuth 2 client credentials. */
export const Login = z.union([
  z.strictObject({
    ...client,
    clientSecret: Secret,
    method: z
      .enum(['client_secret_post', 'client_secret_basic'])
      .default('client_secret_post')
      .describe('Where to send the secret: in the body, or in the Authorization header, which Okta needs'),
  }),
  z.strictObject({
    ...client,
    method: z.literal('private_key_jwt'),
    privateKey: Secret.describe('PEM. Signs a token that replaces the client secret'),
    keyId: z.string().min(1).optional().describe('The token server’s id for the key'),
  }),
  z.strictObject({ unsafe: z.strictObject({ user: z.string().min(1), audience: z.string().min(1) }) }),
]);
export type Login = z.infer<typeof Login>;

/** Converts a configured login to credentials whose secret is read lazily. */
export function toAuthWithLazySecret(login: Login, read: NodePorts['secret']): Auth {
  if ('unsafe' in login) return login;
  const secret = 'privateKey' in login ? login.privateKey : login.clientSecret;
  return { ...login, clientSecret: () => read(secret) };
}
