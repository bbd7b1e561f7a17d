import * as z from 'zod';
import { FileCompression } from '../src/core/chain/chain.ts';

const InSecret = z.strictObject({ secretArn: z.string().startsWith('arn:') });
const Value = z.union([z.string(), InSecret]);
export type DeployedValue = z.infer<typeof Value>;

/** How the node authenticates its callers. */
const Auth = z.union([z.strictObject({ user: Value, password: Value }), z.strictObject({ bearer: Value })]);

/** The address of a node's JSON-RPC, or the secret that has it. */
const Rpc = z.union([
  z.strictObject({ name: z.string(), url: z.url({ protocol: /^https?$/ }), auth: Auth.optional() }),
  z.strictObject({ name: z.string(), ...InSecret.shape, auth: Auth.optional() }),
]);

/** One chain in the environment of its steps. Contains no secret. */
export const DeployedChain = z.strictObject({
  client: z.enum(['geth', 'quorum', 'besu']),
  monitor: Rpc,
  validators: z.array(Rpc).min(1),
  agreement: z.union([z.literal('all'), z.int().min(1)]),
  confirmations: z.int().min(0),
  blocksPerFile: z.int().min(1),
  compression: FileCompression,
});
export type DeployedChain = z.infer<typeof DeployedChain>;

/** The JSON in `CHAINS`, by node. */
export const DeployedChains = z.record(z.string(), DeployedChain);
