import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import type { SetNode } from '#config/nodes.ts';
import { type Instant, toInstant } from '#core/names.ts';
import { evaluateInvariants, isOrderOnly, OrderViolated, type Reading } from '#core/sets/positions.ts';
import { parseUserTime } from '#core/time/parse-time.ts';
import { detectDumpFormat } from '#io/postgres/dumps/dump-file.ts';
import { storeDumpFileAsCapture, type VerifiedDumpFile, verifyGivenDump } from '#io/postgres/imports/given-dump.ts';
import { buildPruningNotes, PRUNING_QUERIES } from '#protocols/canton/pruning.ts';
import { buildSchemaNotes, readSchema, SCHEMA_QUERIES } from '#protocols/canton/schema.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { Context } from '../../shared/context.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';
import { parseRequestTime } from '../../shared/requests/request-time.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { DUMP_ORDER_REMEDY } from '../../verify/check-dumps.ts';
import { type Dumper, PG_DUMP } from '../capture/database-capture.ts';

export interface DumpFile {
  readonly component: string;
  /** The path of what `pg_dump` wrote for the component's database, in any format. */
  readonly file: string;
}

interface DumpTime {
  readonly at: Instant;
  /** Whether `at` is only the file's modification time, which is too late for a copy of an old dump. */
  readonly isFileTime: boolean;
}

export interface DatedDump extends VerifiedDumpFile, DumpTime {
  readonly position: Reading;
}

/**
 * Reads the time and positions of each dump. Rejects with `UsageError` if a file is missing or names no database, and
 * with `OrderViolated` if the dumps cannot be restored together. `dumpedAt` applies to dumps that record no time.
 */
export async function loadDumpFiles(
  ctx: Context,
  node: SetNode,
  dumpFiles: readonly DumpFile[],
  dumpedAt?: string,
): Promise<ReadonlyMap<string, DatedDump>> {
  const { timeZone } = ctx.config;
  const files = matchFilesToDatabases(node, dumpFiles);
  const fallbackTime = dumpedAt === undefined ? undefined : parseRequestTime(dumpedAt, timeZone);
  if (fallbackTime !== undefined && fallbackTime > ctx.clock.now()) {
    throw new UsageError(`--dumped-at ${dumpedAt} is in the future`, 'Give the time at which the first dump began.');
  }
  const prepared = await prepareSetNode(ctx, node);
  const { protocol, components } = prepared;
  const queries = [...protocol.positions.queries, ...PRUNING_QUERIES, ...SCHEMA_QUERIES];
  const options = { queries, environment: ctx.childEnv, signal: ctx.signal };
  const registered = getSetLedger(node.protocol).getIdentity?.(prepared.node);
  // All formats are checked first, because reading the dumps can take hours.
  for (const file of files.values()) await detectDumpFormat(ctx.resolvePath(file), options);
  const dumps = new Map<string, DatedDump>();
  for (const { component, role } of components) {
    const file = files.get(component);
    if (file === undefined) continue;
    ctx.report({ type: 'detail', message: `reading ${file}` });
    const dump = await verifyGivenDump(ctx.resolvePath(file), options);
    const reading = await createValidatingPositionReader(
      protocol,
      { component, role },
      registered,
    )(async () => dump.reading.facts);
    const reason = 'it has no position, and an import cannot show in which order the dumps were taken';
    const position = isOrderOnly(reading) ? ({ status: 'unknown', reason } as const) : reading;
    dumps.set(component, { ...dump, ...(await findDumpTime(dump, fallbackTime, timeZone)), position });
  }
  assertDumpPositionsConsistent(prepared, dumps);
  return dumps;
}

/**
 * Throws `OrderViolated` early. The backup would reject these dumps too, but only after storing them, and with an
 * alarm.
 */
function assertDumpPositionsConsistent(
  { protocol, components }: PreparedNode,
  dumps: ReadonlyMap<string, DatedDump>,
): void {
  const readings = components.flatMap(({ component, role }) => {
    const reading = dumps.get(component)?.position;
    return reading === undefined ? [] : [{ component, role, reading }];
  });
  const verdict = evaluateInvariants({ laws: protocol.laws, sameIdentity: protocol.sameIdentity, readings });
  if (verdict.status !== 'violated') return;
  throw new OrderViolated(`no backup was made: ${verdict.violations.join('; ')}`, DUMP_ORDER_REMEDY);
}

export const createNoDatabaseError = (node: string): UsageError =>
  new UsageError(`${node} has no database that is dumped`, 'Name another node with --node.');

/** Returns the files by component. Throws `UsageError` unless each database of the node has exactly one. */
function matchFilesToDatabases(node: SetNode, dumpFiles: readonly DumpFile[]): ReadonlyMap<string, string> {
  const components = Object.entries(node.components).flatMap(([name, { postgres }]) =>
    postgres === undefined ? [] : [name],
  );
  if (components.length === 0) throw createNoDatabaseError(node.name);
  const remedy = `Give one file for each database: ${components.map((each) => `${each}=FILE`).join(' ')}`;
  const files = new Map<string, string>();
  for (const { component, file } of dumpFiles) {
    if (!components.includes(component)) {
      throw new UsageError(
        `"${component === '' ? file : `${component}=${file}`}" names no database of ${node.name}`,
        remedy,
      );
    }
    if (files.has(component)) throw new UsageError(`there are two files for ${component}`, remedy);
    files.set(component, file);
  }
  const missing = components.filter((each) => !files.has(each));
  if (missing.length > 0) throw new UsageError(`there is no file for ${missing.join(' and ')}`, remedy);
  return files;
}

/** Matches the timestamp in file names as Splice's manual recommends them. */
const TIME_IN_NAME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d)?/;

/**
 * Finds when a dump was made. A dump's header has the local time of its machine without a zone, so `timeZone` applies.
 */
async function findDumpTime(
  { file, createdAt }: VerifiedDumpFile,
  fallbackTime: Date | undefined,
  timeZone: string,
): Promise<DumpTime> {
  const written = createdAt ?? fallbackTime?.toISOString() ?? TIME_IN_NAME.exec(basename(file))?.[0];
  if (written === undefined) {
    const seconds = Math.floor((await stat(file)).mtimeMs / 1000);
    return { at: toInstant(new Date(seconds * 1000)), isFileTime: true };
  }
  const time = parseUserTime(written, timeZone);
  if ('instant' in time) return { at: toInstant(time.instant), isFileTime: false };
  throw new UsageError(`${file} does not say when it was made: ${time.wrong}`, 'Dump the database again.');
}

/** Creates a dumper that stores these files instead of running `pg_dump`. */
export const createImportDumper = (dumps: ReadonlyMap<string, DatedDump>): Dumper => ({
  ...PG_DUMP,
  getSource: (component) => ({ kind: 'import', at: dumps.get(component)?.file ?? component }),
  dump: async (component, _source, options) => {
    const dump = dumps.get(component);
    if (dump === undefined) throw new TypeError(`no file was read for ${component}`);
    const captured = await storeDumpFileAsCapture(dump, dump.at, options);
    const { facts } = dump.reading;
    const notes = { ...captured.notes, ...buildPruningNotes(facts), ...buildSchemaNotes(readSchema(facts)) };
    return { ...captured, reading: dump.position, notes };
  },
});
