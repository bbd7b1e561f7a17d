import * as z from 'zod';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import { findHttpUrlProblem } from './rpc-address.ts';
import { Secret } from './values.ts';

const findRpcUrlProblem = (url: string): string | undefined =>
  findHttpUrlProblem(url) ??
  (/^https?:\/\/[^/?#]*@/i.test(url)
    ? 'the address contains a user or password: move them to `auth`, or give the whole address as { env: NAME }'
    : undefined);

/** The address of a node's JSON-RPC. It must be a secret if it contains a key, or a user and password. */
const Rpc = z.union([
  z
    .string()
    .refine((url) => findRpcUrlProblem(url) === undefined, {
      error: ({ input }) => findRpcUrlProblem(String(input)) ?? '',
    })
    .meta({ format: 'uri' }),
  Secret,
]);

const Auth = z.union([
  z.strictObject({ user: z.union([z.string().min(1), Secret]), password: Secret }),
  z.strictObject({ bearer: Secret.describe('A token, sent as `Authorization: Bearer`') }),
]);

/** How to call one node of a chain. */
export const rpcNode = {
  rpc: Rpc,
  auth: Auth.optional().describe('If the node needs a login: user and password, or a bearer token'),
};
export type RpcNode = z.infer<z.ZodObject<typeof rpcNode>>;

/** The key for comparing two addresses: the server behind the address, or the name of the secret. */
export const getRpcAddressComparisonKey = ({ rpc }: RpcNode): string =>
  (typeof rpc === 'string' ? normalizeServerUrl(rpc) : undefined) ?? JSON.stringify(rpc);
