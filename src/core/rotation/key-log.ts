import * as z from 'zod';
import { tryParseJson } from '../parsing/json.ts';

/** A key that a Canton node has announced or revoked. */
export const KeyChange = z.object({
  /** The serial of the node's `OwnerToKeyMapping` after the change. */
  serial: z.int(),
  call: z.enum(['add_key', 'remove_key']),
  purpose: z.enum(['signing', 'encryption']),
  fingerprint: z.string(),
});
export type KeyChange = z.infer<typeof KeyChange>;

/** A note of an unknown form counts as absent. */
export const parseKeyLog = (note: string | undefined): KeyChange[] | undefined =>
  z.array(KeyChange).safeParse(tryParseJson(note ?? '')).data;

/**
 * Lists the `count` changes after a serial, oldest first. Of several logs with one serial, the last counts. Empty unless
 * the logs have all of them, because a part would be repeated in the wrong order.
 */
export function selectKeyChanges(
  logs: readonly (readonly KeyChange[] | undefined)[],
  afterSerial: number,
  count: number,
): KeyChange[] {
  const bySerial = new Map(logs.flatMap((log) => [...Map.groupBy(log ?? [], ({ serial }) => serial)]));
  const wanted = Array.from({ length: count }, (_, index) => bySerial.get(afterSerial + 1 + index));
  return wanted.includes(undefined) ? [] : wanted.flatMap((changes) => changes ?? []);
}

export const describeKeyChange = ({ call, purpose, fingerprint }: KeyChange): string =>
  `${call}("${fingerprint}", KeyPurpose.${purpose === 'signing' ? 'Signing' : 'Encryption'})`;
