import * as z from 'zod';
import { FileCompression } from '#core/chain/chain.ts';

const SecretRef = z.strictObject({ secretArn: z.string().startsWith('arn:') });
const Value = z.union([z.string(), SecretRef]);
export type DeployedValue = z.infer<typeof Value>;

/** How the node authenticates its callers. */
const Auth = z.union([z.strictObject({ user: Value, password: Value }), z.strictObject({ bearer: Value })]);

/** A node's JSON-RPC URL, or the secret that contains the URL. */
const Rpc = z.union([
  z.strictObject({ name: z.string(), url: z.url({ protocol: /^https?$/ }), auth: Auth.optional() }),
  z.strictObject({ name: z.string(), ...SecretRef.shape, auth: Auth.optional() }),
]);

/** One chain's settings as passed in the Lambda environment. Contains no secret values. */
export const DeployedChain = z.strictObject({
  client: z.enum(['geth', 'quorum', 'besu']),
  monitor: Rpc,
  validators: z.array(Rpc).min(1),
  agreement: z.union([z.literal('all'), z.int().min(1)]).optional(),
  confirmations: z.int().min(0),
  blocksPerFile: z.int().min(1),
  compression: FileCompression,
});
export type DeployedChain = z.infer<typeof DeployedChain>;

/** Schema of the JSON in the `CHAINS` environment variable: each chain's settings, keyed by node name. */
export const DeployedChains = z.record(z.string(), DeployedChain);

export interface ChainEnvironment {
  readonly CHAINS: string;
}
