import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { streamRawFileBytes } from '#io/compression/decompressed-file.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { type Checksums, findChecksumProblems } from '#protocols/ethereum/files/checksums.ts';
import { concatStreams, type InputFile, readFileParts, tryReadChecksumFile } from '#protocols/ethereum/files/parts.ts';
import { groupSplitFiles } from '#protocols/ethereum/files/split-files.ts';
import type { HistoryProblem } from '#protocols/ethereum/history.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import type { BaseContext } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';

/** Expands folders, and groups split files. Names stay as given: local paths mean nothing to readers of the result. */
export async function resolveInputFiles(ctx: BaseContext, inputs: readonly string[]): Promise<readonly InputFile[]> {
  const names = (await Promise.all(inputs.map((name) => expandInputPath(ctx, name)))).flat();
  const files = names.map((name) => ctx.resolvePath(name));
  const twice = names.find((_, at) => files.indexOf(files[at] ?? '') !== at);
  if (twice !== undefined) throw new UsageError(`${twice} is named twice`, 'Name each file of the history once.');
  return groupSplitFiles(names, (name) => ctx.resolvePath(name));
}

/** Separates lists of checksums from files of blocks. */
export async function separateChecksumLists(inputs: readonly InputFile[]) {
  const keccak = await createKeccak256();
  const files: InputFile[] = [];
  const lists: Checksums[] = [];
  for (const file of inputs) {
    const list = await tryReadChecksumFile(file, keccak);
    if (list === undefined) files.push(file);
    else lists.push(list);
  }
  if (files.length > 0) return { files, lists };
  const names = lists.map(({ name }) => name).join(', ');
  throw new UsageError(`${names} has no blocks, only checksums`, 'Give the files of blocks too.');
}

/** Checks each file against the checksum lists. The problem of an archive is assigned to its first entry. */
export function listChecksumProblems(
  lists: readonly Checksums[],
  files: readonly InputFile[],
  reports: readonly ChainFileReport[],
): HistoryProblem[] {
  const byFile = Map.groupBy(reports, ({ file }) => findReportedInput(files, file)?.name ?? file);
  const summed = [...byFile].map(([name, [first]]) => ({ name, sums: first?.sums ?? [] }));
  return findChecksumProblems(lists, summed).map((problem) => ({
    ...problem,
    file: byFile.get(problem.file)?.[0]?.file ?? problem.file,
  }));
}

/** Finds the input file that a report is about, or the archive that contains it. */
const findReportedInput = (files: readonly InputFile[], file: string): InputFile | undefined =>
  files.find(({ name }) => file === name || file.startsWith(`${name}/`));

/** Reads the blocks of a reported file again. */
export async function* readBlocksOfNamedFile(files: readonly InputFile[], file: string): AsyncGenerator<Uint8Array> {
  const { name = file, paths = [] } = findReportedInput(files, file) ?? {};
  const stored = concatStreams(paths.map((path) => streamRawFileBytes(path, () => {})));
  for await (const part of readFileParts(stored, name, await createKeccak256())) {
    if ('blocks' in part && part.name === file) return yield* part.blocks;
  }
}

/** Lists the files in a folder, except hidden ones. Any other path is returned as it is. */
async function expandInputPath(ctx: BaseContext, name: string): Promise<string[]> {
  const path = ctx.resolvePath(name);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- opening the file reports the failure
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isDirectory() !== true) return [name];
  const files = (await readdir(path)).filter((file) => !file.startsWith('.'));
  if (files.length === 0) throw new UsageError(`the folder ${name} has no files`, 'Give the folder with the blocks.');
  return files.toSorted().map((file) => join(name, file));
}
