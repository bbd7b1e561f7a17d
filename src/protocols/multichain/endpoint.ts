import * as z from 'zod';
import { Secret, ServiceUrl } from '../schema/values.ts';

/** Config fields for connecting to a node's JSON-RPC. */
export const endpointFields = {
  rpc: ServiceUrl.describe('JSON-RPC of the node, such as http://127.0.0.1:6446'),
  auth: z.strictObject({
    user: z.string().default('multichainrpc').describe('rpcuser in the node’s multichain.conf; empty if that has none'),
    password: Secret.describe('rpcpassword in the same file'),
  }),
};

/** Whether keys would leave this machine unencrypted. */
export function isUnencryptedRemoteUrl(url: string): boolean {
  const { protocol, hostname } = new URL(url);
  return protocol === 'http:' && !/^(?:localhost|.*\.localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname);
}
