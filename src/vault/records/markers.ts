/** A log of empty objects whose names are their content. One listing reads it, even for a role that may read no file. */

import { MAX_SEQ } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { isPlausibleNumber } from '../logs/numbered.ts';

export interface Marker {
  readonly n: number;
  readonly text: string;
}

/** The numbers count down, so that a listing starts with the newest. Undefined for any other key. */
export function parseMarker(prefix: string, key: string): Marker | undefined {
  const [, countdown, text] = /^(\d{8})\.([^/]+)$/.exec(key.slice(prefix.length)) ?? [];
  return key.startsWith(prefix) && text !== undefined ? { n: MAX_SEQ - Number(countdown), text } : undefined;
}

/** Passes over markers with implausible numbers, unless the log leads up to them without a gap. */
export async function readNewestMarker(vault: Vault, prefix: string): Promise<Marker | undefined> {
  let newest: Marker | undefined;
  let above = Infinity;

  for await (const { key } of vault.list(prefix, '', 1)) {
    const marker = parseMarker(prefix, key);
    if (marker === undefined) continue;

    if (marker.n < above - 1) newest = marker;
    if (isPlausibleNumber(marker.n)) return newest;
    above = marker.n;
  }

  return undefined;
}

/** Writes nothing if `newest` has that text, or the last number. Resolves to the newest. */
export async function appendMarker(
  vault: Vault,
  prefix: string,
  newest: Marker | undefined,
  text: string,
): Promise<Marker | undefined> {
  const n = (newest?.n ?? 0) + 1;
  if (newest?.text === text || n > MAX_SEQ) return newest;

  await vault.putOnce(`${prefix}${String(MAX_SEQ - n).padStart(8, '0')}.${text}`, new Uint8Array());
  return { n, text };
}
