/** The copy records its progress in the first vault, so that retention never asks a second vault that is away. */

import { hasNumber, joinRanges, type Ranges } from '#core/audit/audit.ts';
import type { Evidence } from '#core/evidence/record.ts';
import { getVaultId, type Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { appendMarker, type Marker, readNewestMarker } from '../records/markers.ts';

/** Every backup up to `head` has a copy, unless it is `lacking`, or had left the first vault before. */
export interface CopiedBackups {
  readonly head: number;
  readonly lacking: Ranges;
  /** How many backups lack a copy. If they are many, `lacking` also has some of the numbers between them. */
  readonly lackingCount: number;
}

export const isCopied = (copied: CopiedBackups | undefined, seq: number): boolean =>
  copied !== undefined && seq <= copied.head && !hasNumber(copied.lacking, seq);

/** The copy compares only sizes, so the read-back may know of damage that it has not seen. */
export function withoutDamagedCopies(
  copied: CopiedBackups | undefined,
  { damage }: Evidence,
): CopiedBackups | undefined {
  if (copied === undefined) return undefined;

  const inSecond = damage.filter(({ vault }) => vault === 'second').flatMap(({ seq }) => seq ?? []);
  const seqs = [...new Set(inSecond)].filter((seq) => isCopied(copied, seq));
  const lacking = joinRanges([...copied.lacking, ...seqs.map((seq): Ranges[number] => [seq, seq])]);
  return { head: copied.head, lacking, lackingCount: copied.lackingCount + seqs.length };
}

const getPrefix = (node: string): string => `evidence/${node}.copied/`;

const toVaultTag = (vault: Pick<Vault, 'url' | 'server'>): string => sha256(Buffer.from(getVaultId(vault))).slice(0, 8);

/** Keeps a marker's name below the 255 characters that a file system allows. */
const MAX_RANGES = 8;

function format(second: Vault, head: number, seqs: readonly number[]): string {
  const ranges = joinRanges(seqs.map((seq) => [seq, seq]));
  const merged = ranges.splice(MAX_RANGES - 1).flat();
  if (merged.length > 0) ranges.push([Math.min(...merged), Math.max(...merged)]);

  return [toVaultTag(second), head, seqs.length, ...ranges.map((range) => range.join('-'))].join('.');
}

function parse(marker: Marker | undefined, second: SecondAddress): CopiedBackups | undefined {
  const [, tag, head, count, ranges = ''] = /^(\w{8})\.(\d+)\.(\d+)((?:\.\d+-\d+)*)$/.exec(marker?.text ?? '') ?? [];
  if (tag === undefined || (second !== undefined && tag !== toVaultTag(second))) return undefined;

  const lacking = Array.from(ranges.matchAll(/(\d+)-(\d+)/g), ([, from, to]): Ranges[number] => [
    Number(from),
    Number(to),
  ]);
  return { head: Number(head), lacking, lackingCount: Number(count) };
}

/** Undefined: whichever vault the last copy went to. */
export type SecondAddress = Pick<Vault, 'url' | 'server'> | undefined;

/** Undefined if no copy to that vault is on record. Takes one request. */
export const readCopiedBackups = async (first: Vault, node: string, second: SecondAddress) =>
  parse(await readNewestMarker(first, getPrefix(node)), second);

export interface CopyProgressLog {
  readonly copied: CopiedBackups | undefined;
  record(head: number, lacking: readonly number[]): Promise<void>;
}

export async function openCopyProgress(first: Vault, node: string, second: Vault): Promise<CopyProgressLog> {
  let newest = await readNewestMarker(first, getPrefix(node));

  return {
    copied: parse(newest, second),
    async record(head, lacking) {
      newest = await appendMarker(first, getPrefix(node), newest, format(second, head, lacking));
    },
  };
}
