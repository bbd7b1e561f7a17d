import type { FileCompression } from '../../../core/chain/chain.ts';
import type { PlannedChainFile } from '../../../core/restore/chain-plan.ts';
import type { Command } from '../../../core/restore/plan.ts';
import { shellWord } from '../../../core/shell-word.ts';
import type { Client } from '../clients.ts';
import { CLIENT_COMMANDS, type ClientPlaces } from './client-commands.ts';

/** The client that a line for a shell starts. */
export interface ClientShell {
  readonly client: Client;
  /** The line must fail if nothing says where Tessera is. */
  readonly needsTessera?: boolean;
}

/** The input for the list of manual restore steps. */
export interface ManualRestore extends ClientShell {
  /** The network's own genesis, if that of `places` is only for the import. */
  readonly networkGenesis?: string | undefined;
  readonly files: readonly PlannedChainFile[];
  readonly places: ClientPlaces;
  /** An empty folder of the user. Fetched and decompressed files are kept there, one at a time. */
  readonly work: string;
  /** The place of an object in the vault: a path, or `s3://bucket/key`. */
  readonly placeOf: (key: string) => string;
}

/** Every command of a manual restore, in order, one file at a time. */
export function manualSteps(restore: ManualRestore): Command[] {
  const { client, files, places } = restore;
  const { init } = CLIENT_COMMANDS[client];
  const made =
    init === undefined
      ? []
      : [{ run: writeShellLine(init(places), restore), why: 'create an empty chain with the same genesis' }];
  const steps = files.flatMap((file) => fileSteps(file, restore));
  const room = steps.some(({ run }) => run.startsWith('rm '))
    ? [{ run: writeShellLine(['mkdir', '-p', restore.work]), why: 'create a folder for one file at a time' }]
    : [];
  const { networkGenesis: genesis } = restore;
  const why = 'set the network’s own rules; without this the node seals blocks that all others refuse';
  const rules =
    init === undefined || genesis === undefined
      ? []
      : [{ run: writeShellLine(init({ ...places, genesis }), restore), why }];
  return [...made, ...room, ...steps, ...rules];
}

function fileSteps(planned: PlannedChainFile, restore: ManualRestore): Command[] {
  const { client, places, work, placeOf } = restore;
  const { file, start, end } = planned;
  const at = placeOf(planned.key);
  const remote = at.startsWith('s3://');
  const here = remote ? `${work}/${file.name}` : at;
  const commands = CLIENT_COMMANDS[client];
  const plain = `${work}/blocks.rlp`;
  const asItLies = commands.reads.includes(file.compression);
  const leftovers = [...(remote ? [here] : []), ...(asItLies ? [] : [plain])];
  const blocks = `blocks ${start} to ${end}`;
  return [
    ...(remote ? [{ run: writeShellLine(['aws', 's3', 'cp', at, here]), why: `${blocks}: fetch the file` }] : []),
    {
      run: `echo ${shellWord(`${file.sha256}  ${here}`)} | sha256sum --check --strict -`,
      why: `${blocks}: check that the file is the sealed one`,
    },
    ...(asItLies
      ? []
      : [
          {
            run: decompress(file.compression, here, plain),
            why: `${blocks}: decompress the file for ${commands.title}`,
          },
        ]),
    {
      run: writeShellLine(commands.importFile(places, asItLies ? here : plain), restore),
      why: `${blocks}: import; stop here if its status is not 0`,
    },
    ...(leftovers.length === 0
      ? []
      : [{ run: writeShellLine(['rm', ...leftovers]), why: `${blocks}: delete the file to free space` }]),
  ];
}

function decompress(compression: FileCompression, from: string, to: string): string {
  const words = compression === 'gzip' ? ['gzip', '-dc', from] : ['zstd', '-dc', '--long=31', from];
  return `${writeShellLine(words)} > ${shellWord(to)}`;
}

/** A line for a POSIX shell. It sets the variables that the client needs, unless they are set already. */
export function writeShellLine(words: readonly string[], shell?: ClientShell): string {
  const environment = shell === undefined ? {} : CLIENT_COMMANDS[shell.client].environment;
  const set = Object.entries(environment).map(([name, value]) =>
    shell?.needsTessera === true
      ? `${name}="\${${name}:?set it to the socket of Tessera}"`
      : `${name}="\${${name}:-${value}}"`,
  );
  return [...set, ...words.map(shellWord)].join(' ');
}

/** Consecutive files that are imported together, in order. */
export interface ImportBatch<T> {
  readonly files: readonly [T, ...T[]];
  readonly blockBytes: number;
}

/**
 * Joins consecutive files until their blocks have `most` bytes. A larger file is a batch by itself. Joined files are a
 * valid file of blocks. Each import costs a start of the client and, with geth, a compaction of its database.
 */
export function importBatches<T extends { readonly file: { readonly blockBytes: number } }>(
  files: readonly T[],
  most: number,
): ImportBatch<T>[] {
  const batches: ImportBatch<T>[] = [];
  for (const each of files) {
    const before = batches.at(-1);
    const bytes = each.file.blockBytes;
    if (before !== undefined && before.blockBytes + bytes <= most) {
      batches[batches.length - 1] = { files: [...before.files, each], blockBytes: before.blockBytes + bytes };
    } else {
      batches.push({ files: [each], blockBytes: bytes });
    }
  }
  return batches;
}
