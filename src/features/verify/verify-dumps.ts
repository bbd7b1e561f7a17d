import type { CliContext, CommandResult } from '../../cli/command.ts';
import { toFailureJson } from '../../cli/render/failure.ts';
import { dumpsNouns, dumpsText } from '../../cli/render/sets/dumps.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { Reading } from '../../core/sets/positions.ts';
import { readDumpFile } from '../../io/postgres/dumps/dump-file.ts';
import type { DumpReading } from '../../io/postgres/dumps/reader.ts';
import { canton } from '../../protocols/canton/canton.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { splice } from '../../protocols/splice/splice.ts';
import { mapConcurrent } from '../../vault/concurrency.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { type DumpedNode, type DumpFinding, judgeDumps, unknown } from './check-dumps.ts';

const EXITS = {
  proven: { exit: 0, code: 'ORDERED' },
  violated: { exit: 1, code: 'VIOLATED' },
  unknown: { exit: 3, code: 'UNKNOWN' },
} as const;

/** Each is decompressed in a thread of its own. */
const FILES_AT_ONCE = 4;

/** `verify --dumps`: whether dumps that other tools have made can be restored together. `given`: all options. */
export async function verifyDumps(
  shell: CliContext,
  files: readonly string[],
  given: Readonly<Record<string, unknown>>,
  sets: readonly string[],
): Promise<CommandResult> {
  // Commander sets `chainFiles` if `--no-chain-files` is absent.
  const isOther = ([name, value]: [string, unknown]) => name !== 'dumps' && !(name === 'chainFiles' && value === true);
  if (sets.length > 0 || Object.entries(given).some(isOther)) {
    throw new UsageError('--dumps cannot be used with sets or other options of verify', 'Give only the files.');
  }
  const read = await mapConcurrent(files, (file) => readNodes(shell, file), FILES_AT_ONCE);
  const nodes = read.flatMap((each) => each.nodes);
  const verdict = judgeDumps(
    nodes,
    canton.laws,
    read.flatMap(({ found }) => found),
  );
  return { ...EXITS[verdict.status], data: dumpsNouns(nodes, verdict), text: dumpsText(nodes, verdict) };
}

interface ReadNodes {
  readonly nodes: readonly DumpedNode[];
  readonly found: readonly DumpFinding[];
}

async function readNodes({ cwd, env, signal, note }: CliContext, file: string): Promise<ReadNodes> {
  note(`reading ${file}`);
  const queries = canton.positions.queries;
  let databases: readonly DumpReading[];
  try {
    databases = await readDumpFile(resolveUserPath(cwd, file), { queries, environment: env, signal });
  } catch (error) {
    // Another dump may still show a violation.
    if (!(error instanceof LedgerholdError) || (error.kind !== 'violation' && error.kind !== 'unknown')) throw error;
    const { kind: level, message: text } = error;
    const remedy = level === 'violation' ? 'Use dumps of another night, and find out what cut this one.' : error.remedy;
    return {
      nodes: [],
      found: [{ level, code: toFailureJson(error).code, about: file, text: `${file}: ${text}`, remedy }],
    };
  }
  const ofNodes = databases.filter(({ facts }) => Object.values(facts).some((answers) => answers.length > 0));
  if (ofNodes.length === 0) {
    const text = `${file} has no table of a Canton node or of a Splice app`;
    return {
      nodes: [],
      found: [unknown('OTHER_DATABASE', file, text, 'Give the dump of the database that the node uses.')],
    };
  }
  const read = ofNodes.map((database) => {
    const about = databases.length === 1 ? file : `${file}:${database.summary.database ?? '?'}`;
    return { about, reading: readingOf(database) };
  });
  return {
    nodes: read.flatMap(({ about, reading }) => (reading.status === 'known' ? [{ about, reading }] : [])),
    found: read.flatMap(({ about, reading }) =>
      reading.status === 'known'
        ? []
        : [
            unknown(
              'POSITIONS_MISSING',
              about,
              `${about} does not show how far its node had got: ${reading.reason}`,
              'Check that the node has run with this database, and that the dump has all its tables.',
            ),
          ],
    ),
  };
}

/** Splice's rules also read participants of older versions, but only their ledger's position. */
const PROTOCOLS = [canton, splice];

/** Finds the role whose rows the database has. */
function readingOf({ facts }: DumpReading): Reading {
  const readAs = ({ roles, positions }: Protocol) =>
    Object.keys(roles)
      .filter((role) => roles[role]?.kind === 'database')
      .map((role) => positions.read(role, facts));
  const answers = PROTOCOLS.flatMap(readAs);
  const known = answers.find((answer) => answer.status === 'known' && answer.counters.length > 0);
  if (known?.status === 'known') return known;
  const reasons = answers.flatMap((answer) => (answer.status === 'unknown' ? [answer.reason] : []));
  return { status: 'unknown', reason: [...new Set(reasons)].join('; ') };
}
