import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import type { CliContext } from '../../cli/command.ts';
import type { AnyNode } from '../../config/nodes.ts';
import { isChainNode } from '../../config/order.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { Instant } from '../../core/names.ts';
import { parseUserTime } from '../../core/parse-time.ts';
import { evaluateInvariants, OrderViolated, type Reading } from '../../core/sets/positions.ts';
import { detectDumpFormat } from '../../io/postgres/dumps/dump-file.ts';
import { type GivenDump, importGivenDump, readGivenDump } from '../../io/postgres/imports/given-dump.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { timeOf } from '../restore/plan/points.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { type PreparedNode, prepareNode } from '../shared/nodes.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { IN_ORDER } from '../verify/check-dumps.ts';
import type { Dumper } from './capture/database-capture.ts';
import { PG_DUMP } from './capture/database-capture.ts';
import { positionsOf } from './capture/positions.ts';

interface DumpTime {
  readonly at: Instant;
  /** Whether only the file's modification time says so. A copy of an old dump has a new one. */
  readonly isFileTime: boolean;
}

export interface DatedDump extends GivenDump, DumpTime {
  readonly position: Reading;
}

/**
 * Reads `component=file` for each database of the node. Rejects with `UsageError` if one is missing or unknown, and with
 * `OrderViolated` if they cannot be restored together. `dumpedAt`: when those were made that do not say so.
 */
export async function readGivenDumps(
  shell: CliContext,
  loaded: LoadedConfig,
  node: AnyNode,
  words: readonly string[],
  dumpedAt?: string,
): Promise<ReadonlyMap<string, DatedDump>> {
  const { cwd, signal, note } = shell;
  const { timeZone } = loaded.config;
  const files = filesOf(node, words);
  const given = dumpedAt === undefined ? undefined : timeOf(dumpedAt, timeZone);
  if (given !== undefined && given > shell.clock.now()) {
    throw new UsageError(`--dumped-at ${dumpedAt} is in the future`, 'Give the time at which the first dump began.');
  }
  const prepared = await prepareNode(loaded, node);
  const { protocol, components } = prepared;
  const options = {
    queries: protocol.positions.queries,
    environment: omitSecretVariables(shell.env, loaded.config),
    signal,
  };
  const registered = getSetLedger(node.protocol).getIdentity?.(prepared.node);
  // Reading them can take hours.
  for (const file of files.values()) await detectDumpFormat(resolveUserPath(cwd, file), options);
  const dumps = new Map<string, DatedDump>();
  for (const { component, role } of components) {
    const file = files.get(component);
    if (file === undefined) continue;
    note(`reading ${file}`);
    const dump = await readGivenDump(resolveUserPath(cwd, file), options);
    const position = await positionsOf(protocol, { component, role }, registered)(async () => dump.reading.facts);
    dumps.set(component, { ...dump, ...(await findDumpTime(dump, given, timeZone)), position });
  }
  refuseUnordered(prepared, dumps);
  return dumps;
}

/** A backup would refuse them too, but only after it has stored them, and it would raise an alarm. */
function refuseUnordered({ protocol, components }: PreparedNode, dumps: ReadonlyMap<string, DatedDump>): void {
  const readings = components.flatMap(({ component, role }) => {
    const reading = dumps.get(component)?.position;
    return reading === undefined ? [] : [{ component, role, reading }];
  });
  const verdict = evaluateInvariants({ laws: protocol.laws, sameIdentity: protocol.sameIdentity, readings });
  if (verdict.status !== 'violated') return;
  throw new OrderViolated(`no set was made: ${verdict.violations.join('; ')}`, IN_ORDER);
}

function filesOf(node: AnyNode, words: readonly string[]): ReadonlyMap<string, string> {
  const components = isChainNode(node)
    ? []
    : Object.entries(node.components).flatMap(([name, { postgres }]) => (postgres === undefined ? [] : [name]));
  if (components.length === 0) {
    throw new UsageError(`${node.name} has no database that is dumped`, 'Name another node with --node.');
  }
  const remedy = `Give one file for each database: ${components.map((each) => `${each}=FILE`).join(' ')}`;
  const files = new Map<string, string>();
  for (const word of words) {
    const [, component = '', file = ''] = /^([^=]+)=(.+)$/.exec(word) ?? [];
    if (!components.includes(component)) throw new UsageError(`"${word}" names no database of ${node.name}`, remedy);
    if (files.has(component)) throw new UsageError(`there are two files for ${component}`, remedy);
    files.set(component, file);
  }
  const missing = components.filter((each) => !files.has(each));
  if (missing.length > 0) throw new UsageError(`there is no file for ${missing.join(' and ')}`, remedy);
  return files;
}

/** As Splice's manual names its dumps. */
const TIME_IN_NAME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d)?/;

/** A dump has the time of the machine that made it, without its zone. */
async function findDumpTime(
  { file, createdAt }: GivenDump,
  given: Date | undefined,
  timeZone: string,
): Promise<DumpTime> {
  const written = createdAt ?? given?.toISOString() ?? TIME_IN_NAME.exec(basename(file))?.[0];
  if (written === undefined) {
    const seconds = Math.floor((await stat(file)).mtimeMs / 1000);
    return { at: Instant.parse(new Date(seconds * 1000).toISOString()), isFileTime: true };
  }
  const time = parseUserTime(written, timeZone);
  if ('instant' in time) return { at: Instant.parse(time.instant.toISOString()), isFileTime: false };
  throw new UsageError(`${file} does not say when it was made: ${time.wrong}`, 'Dump the database again.');
}

/** Takes these dumps in place of the databases. */
export const importing = (dumps: ReadonlyMap<string, DatedDump>): Dumper => ({
  ...PG_DUMP,
  sourceOf: (component) => ({ kind: 'import', at: dumps.get(component)?.file ?? component }),
  dump: (component, _source, options) => {
    const dump = dumps.get(component);
    if (dump === undefined) throw new TypeError(`no file was read for ${component}`);
    return importGivenDump(dump, dump.at, options);
  },
});
