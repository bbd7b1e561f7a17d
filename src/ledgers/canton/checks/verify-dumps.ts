import { LedgerholdError } from '#core/errors.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { toErrorCode } from '#features/shared/errors/error-code.ts';
import {
  checkDumpsRestorableTogether,
  createUnknownLevelFinding,
  type DumpedNode,
  type DumpFinding,
  type DumpsResult,
} from '#features/verify/check-dumps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { summarizeDumpFile } from '#io/postgres/dumps/dump-file.ts';
import type { DumpSummaryAndFacts } from '#io/postgres/dumps/reading.ts';
import { canton } from '#protocols/canton/canton.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import type { Protocol } from '#protocols/protocol.ts';

/** Each file is decompressed in a thread of its own. */
const FILE_CONCURRENCY = 4;

/** Checks whether files that `pg_dump` or `pg_dumpall` wrote of a Canton network can be restored together. */
export async function verifyDumpFilesRestorableTogether(
  ctx: BaseContext,
  files: readonly string[],
): Promise<DumpsResult> {
  const contents = await mapConcurrent(files, (file) => readNodePositionsFromDump(ctx, file), FILE_CONCURRENCY);
  const nodes = contents.flatMap((each) => each.nodes);
  const findings = contents.flatMap((each) => each.findings);
  return { nodes, ...checkDumpsRestorableTogether(nodes, canton.laws, findings) };
}

interface DumpContents {
  readonly nodes: readonly DumpedNode[];
  readonly findings: readonly DumpFinding[];
}

async function readNodePositionsFromDump(ctx: BaseContext, file: string): Promise<DumpContents> {
  ctx.report({ type: 'progress', message: `reading ${file}` });
  const queries = canton.positions.queries;
  let databases: readonly DumpSummaryAndFacts[];
  try {
    databases = await summarizeDumpFile(ctx.resolvePath(file), {
      queries,
      environment: ctx.childEnv,
      signal: ctx.signal,
    });
  } catch (error) {
    // An unreadable file becomes a finding, because the other dumps may still show a violation.
    if (!(error instanceof LedgerholdError) || (error.kind !== 'violation' && error.kind !== 'unknown')) throw error;
    const { kind: level, message: text } = error;
    const remedy = level === 'violation' ? 'Use dumps of another night, and find out what cut this one.' : error.remedy;
    return {
      nodes: [],
      findings: [{ level, code: toErrorCode(error.name), about: file, text: `${file}: ${text}`, remedy }],
    };
  }
  const nodeDatabases = databases.filter(({ facts }) => Object.values(facts).some((results) => results.length > 0));
  if (nodeDatabases.length === 0) {
    const text = `${file} has no table of a Canton node or of a Splice app`;
    const remedy = 'Give the dump of the database that the node uses.';
    return { nodes: [], findings: [createUnknownLevelFinding('OTHER_DATABASE', file, text, remedy)] };
  }
  const nodes: DumpedNode[] = [];
  const findings: DumpFinding[] = [];
  for (const database of nodeDatabases) {
    const about = databases.length === 1 ? file : `${file}:${database.summary.database ?? '?'}`;
    const reading = readDumpPositions(database);
    if (reading.status === 'known') nodes.push({ about, reading });
    else {
      const text = `${about} does not show how far its node had got: ${reading.reason}`;
      const remedy = 'Check that the node has run with this database, and that the dump has all its tables.';
      findings.push(createUnknownLevelFinding('POSITIONS_MISSING', about, text, remedy));
    }
  }
  return { nodes, findings };
}

/** Protocols whose queries are tried, in order. Splice's also read older Canton participants' ledger position. */
const PROTOCOLS = [canton, splice];

/** Reads the database's positions with the first role that matches its tables. */
function readDumpPositions({ facts }: DumpSummaryAndFacts): Reading {
  const readPositionsForEachDatabaseRole = ({ roles, positions }: Protocol) =>
    Object.keys(roles)
      .filter((role) => roles[role]?.kind === 'database')
      .map((role) => positions.read(role, facts));
  const results = PROTOCOLS.flatMap(readPositionsForEachDatabaseRole);
  const known = results.find((result) => result.status === 'known' && result.counters.length > 0);
  if (known?.status === 'known') return known;
  const reasons = results.flatMap((result) => (result.status === 'unknown' ? [result.reason] : []));
  return { status: 'unknown', reason: [...new Set(reasons)].join('; ') };
}
