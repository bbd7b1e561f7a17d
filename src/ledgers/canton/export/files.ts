import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Dar, NamedContract } from '#protocols/canton/export/contents.ts';
import type { ExportSink } from '#protocols/canton/export/read-participant.ts';
import type { ExportFiles } from './json.ts';
import { attemptWrite, OutputFile } from './output-file.ts';

const DARS = 'dars';
export const USERS_FILE = 'users.json';
const OUTDATED = 'possibly-outdated.jsonl';
export const INDEX_FILE = 'export.json';

const MAX_NAME_LENGTH = 120;

/** Writes import files into an empty folder. Methods throw `FileNotWritten`. */
export class ExportWriter implements ExportSink, Disposable {
  readonly files: ExportFiles = { contracts: [], dars: [], users: USERS_FILE };
  readonly #folder: string;
  readonly #names = new Set<string>();
  /** The files that still grow, by synchronizer or by `OUTDATED`. */
  readonly #open = new Map<string, OutputFile>();

  constructor(folder: string) {
    this.#folder = folder;
    attemptWrite(() => mkdirSync(join(folder, DARS), { mode: 0o700 }));
  }

  addContract(synchronizer: string, record: Buffer): void {
    const create = (): OutputFile => {
      const file = this.#chooseName(synchronizer.replace(/::1220(.{8}).*/, '-$1'), '.acs.gz');
      this.files.contracts.push({ synchronizer, file });
      return new OutputFile(join(this.#folder, file), 'gzip');
    };
    this.#open.getOrInsertComputed(synchronizer, create).add(record);
  }

  addPossiblyOutdated(synchronizer: string, contract: NamedContract): void {
    this.files.possiblyOutdated = OUTDATED;
    const file = this.#open.getOrInsertComputed(OUTDATED, () => new OutputFile(join(this.#folder, OUTDATED), 'plain'));
    file.add(Buffer.from(`${JSON.stringify({ synchronizer, ...contract })}\n`));
  }

  /** Returns the file's path from the folder. */
  addDar({ mainPackage, name, version }: Dar, bytes: Buffer): string {
    const file = this.#chooseName(`${name}-${version}-${mainPackage.slice(0, 8)}`, '.dar', `${DARS}/`);
    this.files.dars.push({ mainPackage, file });
    this.#writeFile(file, [bytes]);
    return file;
  }

  /** Closes the files that grow, and writes these by name: a text as it is, and anything else as JSON. */
  finish(documents: Readonly<Record<string, object | string>>): void {
    for (const file of this.#open.values()) file.finish();
    for (const [name, document] of Object.entries(documents))
      this.#writeFile(name, typeof document === 'string' ? [Buffer.from(document)] : encodeJson(document));
  }

  [Symbol.dispose](): void {
    for (const file of this.#open.values()) file[Symbol.dispose]();
  }

  #writeFile(name: string, parts: Iterable<Buffer>): void {
    using file = new OutputFile(join(this.#folder, name), 'plain');
    for (const part of parts) file.add(part);
    file.finish();
  }

  /** Names from the database may have any characters. Lower case keeps them apart on every file system. */
  #chooseName(text: string, extension: string, folder = ''): string {
    const lowerCase = text.slice(-MAX_NAME_LENGTH).toLowerCase();
    const base = folder + lowerCase.replaceAll(/^[.-]|[^a-z0-9.-]/g, '_');

    let name = base + extension;
    for (let number = 2; this.#names.has(name); number += 1) name = `${base}-${number}${extension}`;
    this.#names.add(name);
    return name;
  }
}

/** A line for each member, and for each element of a list, so that thousands of parties are never one string. */
function* encodeJson(document: object): Generator<Buffer> {
  for (const [index, [name, value]] of Object.entries(document).entries()) {
    yield Buffer.from(`${index === 0 ? '{' : ','}\n  ${JSON.stringify(name)}: `);
    if (!Array.isArray(value) || value.length === 0) {
      yield Buffer.from(JSON.stringify(value));
      continue;
    }
    for (const [at, element] of value.entries())
      yield Buffer.from(`${at === 0 ? '[' : ','}\n    ${JSON.stringify(element)}`);
    yield Buffer.from('\n  ]');
  }
  yield Buffer.from('\n}\n');
}
