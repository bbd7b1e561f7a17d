import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext } from '../../cli/command.ts';
import { readStoredBytes } from '../../io/decompressed-file.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import { type Checksums, findChecksumProblems } from '../../protocols/ethereum/files/checksums.ts';
import {
  concatStreams,
  type InputFile,
  readFileParts,
  tryReadChecksumFile,
} from '../../protocols/ethereum/files/parts.ts';
import { groupSplitFiles } from '../../protocols/ethereum/files/split-files.ts';
import type { HistoryProblem } from '../../protocols/ethereum/history.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';

/** All files, also those of folders. Named as given: others who get the result do not know the paths of this machine. */
export async function filesMeant(shell: CliContext, given: readonly string[]): Promise<readonly InputFile[]> {
  const names = (await Promise.all(given.map((name) => filesIn(shell, name)))).flat();
  const files = names.map((name) => resolveUserPath(shell.cwd, name));
  const twice = names.find((_, at) => files.indexOf(files[at] ?? '') !== at);
  if (twice !== undefined) throw new UsageError(`${twice} is named twice`, 'Name each file of the history once.');
  return groupSplitFiles(names, (name) => resolveUserPath(shell.cwd, name));
}

/** Separates lists of checksums from files of blocks. */
export async function withoutChecksums(given: readonly InputFile[]) {
  const keccak = await createKeccak256();
  const files: InputFile[] = [];
  const lists: Checksums[] = [];
  for (const file of given) {
    const list = await tryReadChecksumFile(file, keccak);
    if (list === undefined) files.push(file);
    else lists.push(list);
  }
  if (files.length > 0) return { files, lists };
  const names = lists.map(({ name }) => name).join(', ');
  throw new UsageError(`${names} has no blocks, only checksums`, 'Give the files of blocks too.');
}

/** Holds each given file against the lists beside it. The first report of a file has its problem. */
export function listProblems(
  lists: readonly Checksums[],
  files: readonly InputFile[],
  reports: readonly ChainFileReport[],
): HistoryProblem[] {
  const byFile = Map.groupBy(reports, ({ file }) => givenFile(files, file)?.name ?? file);
  const summed = [...byFile].map(([name, [first]]) => ({ name, sums: first?.sums ?? [] }));
  return findChecksumProblems(lists, summed).map((problem) => ({
    ...problem,
    file: byFile.get(problem.file)?.[0]?.file ?? problem.file,
  }));
}

/** The file that a report is about. It may be an archive. */
const givenFile = (files: readonly InputFile[], file: string): InputFile | undefined =>
  files.find(({ name }) => file === name || file.startsWith(`${name}/`));

/** The blocks of a file that was verified. */
export async function* blocksAgain(files: readonly InputFile[], file: string): AsyncGenerator<Uint8Array> {
  const { name = file, pieces = [] } = givenFile(files, file) ?? {};
  const stored = concatStreams(pieces.map((piece) => readStoredBytes(piece, () => {})));
  for await (const part of readFileParts(stored, name, await createKeccak256())) {
    if ('blocks' in part && part.name === file) return yield* part.blocks;
  }
}

/** In a folder, all files but hidden ones. */
async function filesIn(shell: CliContext, name: string): Promise<string[]> {
  const path = resolveUserPath(shell.cwd, name);
  const isFolder = await stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
  if (!isFolder) return [name];
  const files = (await readdir(path)).filter((file) => !file.startsWith('.'));
  if (files.length === 0) throw new UsageError(`the folder ${name} has no files`, 'Give the folder with the blocks.');
  return files.toSorted().map((file) => join(name, file));
}
