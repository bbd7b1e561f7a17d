import { LedgerholdError } from '../../../core/errors.ts';
import { guardedHttp } from '../../../io/http.ts';
import { outboundTo } from '../../../io/http-guard.ts';
import { jsonRpc } from '../../../io/json-rpc.ts';
import { placeOf, type RpcAddress } from '../nodes/address.ts';
import { type AskedNode, callOne, hashesOf, headOf } from '../nodes/calls.ts';
import { readRules } from './rules.ts';

/** A node that may or may not have survived. A call that fails rejects with a `LedgerholdError`. */
export interface LiveNode {
  readHead(): Promise<number>;
  /** Undefined if the node does not have the block. */
  readHash(number: number): Promise<string | undefined>;
  /** The `config` that it runs with. Undefined if it does not offer `admin_nodeInfo`, or does not answer. */
  readConfig(): Promise<unknown>;
}

/** Lost nodes are the usual case here, so nothing is waited for long: three attempts take 9 s at most. */
const TIMEOUT_MS = 3_000;

/** Makes no call yet. Throws `NodeAddressInvalid`. */
export function openLiveNode(address: RpcAddress, signal: AbortSignal): LiveNode {
  const place = placeOf(address);
  const http = guardedHttp(outboundTo([place.url]), { connectMs: TIMEOUT_MS, totalMs: TIMEOUT_MS });
  const rpc = jsonRpc({ ...place, http });
  const node: AskedNode = { name: place.name, rpc, patience: { pause: async () => {}, random: () => 0 } };
  return {
    readHead: () => headOf(node, signal),
    readHash: async (number) => (await hashesOf(node, [number], signal))[0],
    async readConfig() {
      const outcome = await callOne(node, { method: 'admin_nodeInfo', params: [] }, signal).catch((error: unknown) => {
        if (!(error instanceof LedgerholdError)) throw error;
      });
      if (outcome === undefined || 'error' in outcome) return undefined;
      // With IBFT and QBFT, GoQuorum may list it under `istanbul` and not under `eth`.
      const protocols = Object.values(readRules(readRules(outcome.result)['protocols']));
      return protocols.map((each) => readRules(each)['config']).find((config) => config !== undefined);
    },
  };
}
