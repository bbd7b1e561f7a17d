import { HistoryDamaged } from '#core/chain/chain.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { describeSchemaError } from '#core/parsing/schema-error.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { KaleidoHistory } from '#protocols/ethereum/kaleido.ts';
import { UsageError } from '../../shared/usage-error.ts';

export type KaleidoHistoryEntry = KaleidoHistory['history'][number];

const FORMAT_REMEDY =
  'It must have `history` with `file`, `canonical_chain`, `start_block` and `end_block` of each file.';

/**
 * Reads the canonical files in block order, and the names of the others. Rejects with `UsageError` or `HistoryDamaged`.
 */
export async function readCanonicalHistoryEntries(
  file: string,
): Promise<{ entries: readonly KaleidoHistoryEntry[]; leftOut: string[] }> {
  const text = await readTextFile(file, MAX_JSON_FILE_BYTES).catch((cause: unknown) => {
    throw new UsageError(`${file} cannot be read`, 'Give the JSON file of the other service.', { cause });
  });
  const json = tryParseJson(text);
  if (json === undefined) throw new UsageError(`${file} is not JSON: ${describeJsonError(text)}`, FORMAT_REMEDY);
  const parsed = KaleidoHistory.safeParse(json);
  if (!parsed.success)
    throw new UsageError(`${file} is not a history: ${describeSchemaError(parsed.error)}`, FORMAT_REMEDY);
  const { history } = parsed.data;
  const entries = history.filter((entry) => entry.canonical_chain);
  if (entries.length === 0) throw new UsageError(`${file} lists no files of the chain`, FORMAT_REMEDY);
  const ordered = entries.toSorted((a, b) => a.start_block.block - b.start_block.block);
  assertNoGaps(file, ordered);
  return { entries: ordered, leftOut: history.flatMap((each) => (each.canonical_chain ? [] : [each.file])) };
}

/** Checks that the listed files are contiguous from genesis, so that a gap is found before any file is read. */
function assertNoGaps(file: string, entries: readonly KaleidoHistoryEntry[]): void {
  let next = 0;
  let parent: string | undefined;
  for (const { file: name, start_block: start, end_block: end } of entries) {
    const remedy = 'Get the history and all of its files again. Missing blocks cannot be replaced.';
    if (start.block !== next) {
      throw new HistoryDamaged(`${file}: ${name} begins with block ${start.block}, not with block ${next}`, remedy);
    }
    if (parent !== undefined && start.parent_hash !== parent) {
      throw new HistoryDamaged(
        `${file}: ${name} follows block ${start.parent_hash}, but block ${next - 1} is ${parent}`,
        remedy,
      );
    }
    next = end.block + 1;
    parent = end.hash;
  }
}
