import { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { decompressBzip2 } from '../../compression/bzip2.ts';
import { decompressStream, detectCompression } from '../../compression/decompress.ts';
import { decompressLz4 } from '../../compression/lz4.ts';
import { runProgram } from '../../process/program.ts';
import { freeChunksAfterUse } from '../../streams/chunks.ts';
import { CompressionDamaged } from '../../system/file-errors.ts';
import { collectV8NewSpace } from '../../system/new-space.ts';
import { type ArchiveListing, createListingParser, type ListingParser } from './archive-listing.ts';

/** A server's archive, by its name in `pgbackrest.conf`. */
export interface Stanza {
  readonly stanza: string;
  /** Argv of the command that runs the server's programs; empty if there is none. */
  readonly via: readonly string[];
}

export const ArchiveUnusable = defineError(
  'ArchiveUnusable',
  'external',
  (stanza: string, why: string, options?: ErrorOptions) => [
    `pgBackRest has no usable archive of ${stanza}: ${why}`,
    `Run \`pgbackrest --stanza=${stanza} check\` on the server, and make a base backup if none is usable. This machine needs pgbackrest.conf too.`,
    options,
  ],
);

/** The repository has answered, and lacks what a restore needs. */
export class ArchiveLost extends ArchiveUnusable {}

const Database = z.object({ id: z.number(), 'repo-key': z.number() });

const Status = z.object({ code: z.number(), message: z.string() });

const Info = z.object({
  status: Status,
  repo: z.array(z.object({ key: z.number(), status: Status })).default([]),
  db: z.array(Database.extend({ version: z.string(), 'system-id': z.number().optional() })),
  archive: z.array(
    z.object({ id: z.string(), database: Database, min: z.string().nullish(), max: z.string().nullable() }),
  ),
  backup: z.array(
    z.object({
      label: z.string(),
      error: z.boolean().nullish(),
      database: Database,
      archive: z.object({ start: z.string().nullable(), stop: z.string().nullable() }),
      lsn: z.object({ stop: z.string().nullable() }).optional(),
      timestamp: z.object({ stop: z.number() }),
    }),
  ),
});
export type Info = z.infer<typeof Info>;

/** The folder with a server's WAL in one of pgBackRest's repositories. */
export interface LogFolder {
  readonly repo: number;
  readonly id: string;
}

/** All methods reject with `ArchiveUnusable`. */
export interface Backrest {
  readonly stanza: string;
  /** Such as `2.45`. */
  readVersion(): Promise<string>;
  readInfo(): Promise<Info>;
  listFiles(folder: LogFolder): Promise<ArchiveListing>;
  readFile(folder: LogFolder, path: string): Promise<Buffer>;
  /** Reads and decompresses a WAL segment. Empty if its compression is damaged. */
  readSegment(folder: LogFolder, path: string): Promise<Buffer>;
}

export function createPgBackRestClient({ stanza, via }: Stanza, environment: NodeJS.ProcessEnv): Backrest {
  const runBackrest = async (args: readonly string[], parser?: ListingParser): Promise<Buffer> => {
    const decoder = new StringDecoder();
    const onOutput = parser && ((chunk: Buffer) => parser.write(decoder.write(chunk)));
    const argv = [...via, 'pgbackrest', ...args];
    const { status, stdout, stderr } = await runProgram({ argv, environment }, { onOutput });
    if (status === 0) return stdout;

    const [firstLine] = (stderr || (parser?.getRest() ?? stdout.toString())).trim().split('\n');
    throw new ArchiveUnusable(stanza, firstLine || `it exited with ${status}`);
  };
  const parseAnswer = <T>(args: readonly string[], parse: () => T): T => {
    try {
      return parse();
    } catch (cause) {
      const why = `\`pgbackrest ${args.join(' ')}\` gave an answer that cannot be read`;
      throw new ArchiveUnusable(stanza, why, { cause });
    }
  };
  const queryBackrest = async <T>(args: readonly string[], schema: z.ZodType<T>): Promise<T> => {
    const stdout = await runBackrest([...args, '--output=json']);
    return parseAnswer(args, () => schema.parse(JSON.parse(stdout.toString())));
  };
  // The stanza selects its own section of pgbackrest.conf, which may have the repository and its passphrase.
  const buildRepoArgs = (command: string, { repo, id }: LogFolder, path = ''): string[] => [
    `--stanza=${stanza}`,
    `--repo=${repo}`,
    command,
    `archive/${stanza}/${id}${path}`,
  ];
  const readFile = (folder: LogFolder, path: string): Promise<Buffer> =>
    runBackrest(['--log-level-console=off', ...buildRepoArgs('repo-get', folder, `/${path}`)]);
  return {
    stanza,
    readFile,
    readVersion: async () => {
      const stdout = (await runBackrest(['version'])).toString();
      return /\d+(\.\d+)+/.exec(stdout)?.[0] ?? stdout.trim();
    },
    readInfo: async () => {
      const [info] = await queryBackrest([`--stanza=${stanza}`, 'info'], z.array(Info));
      if (info === undefined) throw new ArchiveUnusable(stanza, 'it does not know this name');
      // One repository is enough: another may have been lost with the server.
      if ([info, ...info.repo].some(({ status }) => status.code === 0)) return info;
      // pgBackRest looks for this file only after it has read the index of the backups.
      if (info.repo.some(({ status }) => /^\[FileMissingError\].*archive\.info/.test(status.message)))
        throw new ArchiveLost(stanza, 'its archive.info is missing');
      throw new ArchiveUnusable(stanza, info.status.message);
    },
    listFiles: async (folder) => {
      const args = ['--recurse', ...buildRepoArgs('repo-ls', folder)];
      const parser = createListingParser();
      await runBackrest([...args, '--output=json'], parser);
      return parseAnswer(args, parser.end);
    },
    readSegment: async (folder, path) =>
      decompress(path, await readFile(folder, path)).catch((error: unknown) => {
        if (error instanceof CompressionDamaged) return Buffer.alloc(0);
        throw error;
      }),
  };
}

const USUAL_SEGMENT_BYTES = 16 * 2 ** 20;

async function decompress(path: string, stored: Buffer): Promise<Buffer> {
  if (path.endsWith('.lz4')) return decompressLz4(stored);
  const source = Readable.from([stored]);
  const chunks = path.endsWith('.bz2') ? decompressBzip2(source) : decompressStream(source, detectCompression(stored));

  // Collecting the chunks first would need the segment's memory twice.
  let segment = Buffer.alloc(USUAL_SEGMENT_BYTES);
  let size = 0;
  for await (const chunk of freeChunksAfterUse(chunks)) {
    if (size + chunk.length > segment.length) segment = Buffer.concat([segment], 2 * (size + chunk.length));
    segment.set(chunk, size);
    size += chunk.length;
  }
  // Frees the segments that were read before.
  collectV8NewSpace();
  return segment.subarray(0, size);
}
