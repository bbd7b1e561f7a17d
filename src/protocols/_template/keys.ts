import * as z from 'zod';
import { toInstant } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Reading } from '#core/sets/positions.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import type { Fetched, FetchPorts } from '../contracts/fetched.ts';
import type { TemplateNode } from './schema.ts';

/** `Artifact.content` of the stored keys. */
export const KEYS_CONTENT = 'template-keys-json';

/** A component that is not a database: the keys come from the node's API. */
export const defineKeysComponent = ({ rpc, vpc }: TemplateNode): Fetched => ({
  component: 'keys',
  source: { kind: 'keys', at: rpc },
  call: `export_keys of ${rpc}`,
  // A Lambda may fetch the keys only over TLS or inside the node's VPC. Otherwise they are captured outside AWS.
  onAws:
    vpc === undefined && !rpc.startsWith('https:')
      ? { elsewhere: { kind: 'keys', at: rpc } }
      : { fetched: { protocol: 'template', at: rpc, settings: {}, secrets: {}, ...(vpc && { private: true }) } },
  capture: (ports) => captureKeys(rpc, ports),
});

export async function captureKeys(rpcUrl: string, { http, signal, now, store }: FetchPorts) {
  const startedAt = toInstant(now());
  const call = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'export_keys' });
  const headers = { 'content-type': 'application/json' };
  const { body } = await http([rpcUrl])(rpcUrl, { method: 'POST', headers, body: call, signal });
  try {
    // Store the response only if it can be parsed.
    const reading = parseKeyOwnerReading(body);
    if (reading.status === 'unknown') throw new CaptureFailed(reading.reason, `Check the answer of ${rpcUrl}.`);
    const artifact = await store(body, { name: '.json', content: KEYS_CONTENT });
    return { startedAt, endedAt: toInstant(now()), artifacts: [artifact], reading, versions: {}, notes: {} };
  } finally {
    body.fill(0);
  }
}

const ExportKeysResponse = z.object({ result: z.object({ node: z.string(), keys: z.array(z.string()).min(1) }) });

/** Reads which node owns the keys. Error messages never contain key material. */
export function parseKeyOwnerReading(bytes: Uint8Array): Reading {
  const answer = ExportKeysResponse.safeParse(tryParseJson(bytes));
  if (!answer.success) return { status: 'unknown', reason: 'the node’s answer has no keys' };
  return { status: 'known', role: 'keys', identity: answer.data.result.node, counters: [] };
}
