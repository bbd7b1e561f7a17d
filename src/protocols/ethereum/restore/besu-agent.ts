import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isOlderVersion } from '#core/parsing/versions.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { buildAgentJar, type Instruction } from '#io/process/java-agent.ts';
import type { ProgramEnd } from '#io/process/program.ts';
import { getLowercasedGenesisConfig } from './rules.ts';

// A Besu node chooses its signature algorithm once, when it starts. `blocks import` leaves that out, so it builds a new
// crypto provider for every seal, and ignores the genesis's curve. A Java agent makes the same choice before the import.
// It changes no class, and Besu validates every block.

/** From here on the import makes that choice itself, and the class that the agent calls is gone. */
const FAST_BESU = '26.4.0';

/** Before this, the agent may not call `setupLogging`. */
const FIRST_WITH_PUBLIC_LOGGING = '23.4.0';

const CRYPTO = 'org/hyperledger/besu/crypto';
const ALGORITHM = `${CRYPTO}/SignatureAlgorithmType`;
const AGENT_RAN = 'ledgerhold: the signature algorithm is set';

/** What a JVM prints if it cannot read the JAR, as in a container, or was built without agents. */
const AGENT_REFUSED = /Error opening zip file|agent library|java\.instrument|-javaagent/;

export const SLOW_IMPORT =
  'Besu runs without Ledgerhold’s Java agent, so the import may take about 50 times as long. A wrapper around Besu must pass BESU_OPTS on.';

export interface ImportSetup {
  /** The genesis file. */
  readonly genesis: string;
  /** A folder for temporary files, which the client can read. */
  readonly work: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Of the installed Besu, if it tells. */
  readonly version?: string | undefined;
  readonly warn: (message: string) => void;
  /** The path under which the client sees a file in `work`. Default: the same. */
  readonly toClientPath?: (path: string) => string;
}

/** Runs the client's import command. `onLine` gets each line of its standard output. */
export type RunImport = (environment: NodeJS.ProcessEnv, onLine?: (line: string) => void) => Promise<ProgramEnd>;

/** Runs Besu's import with the agent, if it needs one. Where that has no effect, it warns as the import begins, and goes on without. */
export async function importWithAgent(setup: ImportSetup, run: RunImport): Promise<ProgramEnd> {
  const { environment, version, warn } = setup;
  if (version !== undefined && !isOlderVersion(version, FAST_BESU)) return run(environment);
  const jar = join(setup.work, 'ledgerhold-agent.jar');
  const { eccurve } = getLowercasedGenesisConfig(JSON.parse(await readFile(setup.genesis, 'utf8')));
  await writeFile(jar, buildBesuAgent(typeof eccurve === 'string' ? eccurve : 'secp256k1', version));
  // Besu's start script evaluates the variable as shell words.
  const options =
    `${environment['BESU_OPTS'] ?? ''} ${quoteShellArg(`-javaagent:${setup.toClientPath?.(jar) ?? jar}`)}`.trim();
  let hasStarted = false;
  let isRefused = false;
  const end = await run({ ...environment, BESU_OPTS: options }, (line) => {
    if (hasStarted) return;
    isRefused ||= AGENT_REFUSED.test(line);
    const isImporting = line.includes('RlpBlockImporter') || line.includes('BlocksSubCommand');
    if (isImporting) warn(SLOW_IMPORT);
    hasStarted = isImporting || line.includes(AGENT_RAN);
  });
  if (end.status === 0 || hasStarted || !(isRefused || AGENT_REFUSED.test(end.stderr))) return end;
  warn(SLOW_IMPORT);
  return run(environment);
}

function buildBesuAgent(curve: string, version: string | undefined): Uint8Array {
  // As Besu's `main` does, before any class has a logger.
  const setUpLogging: Instruction[] = isOlderVersion(version, FIRST_WITH_PUBLIC_LOGGING)
    ? []
    : [['invokestatic', 'org/hyperledger/besu/Besu', 'setupLogging', '()V']];

  return buildAgentJar([
    ...setUpLogging,
    ['ldc_w', curve],
    ['invokestatic', ALGORITHM, 'create', `(Ljava/lang/String;)L${ALGORITHM};`],
    ['invokestatic', `${CRYPTO}/SignatureAlgorithmFactory`, 'setInstance', `(L${ALGORITHM};)V`],
    ['getstatic', 'java/lang/System', 'out', 'Ljava/io/PrintStream;'],
    ['ldc_w', AGENT_RAN],
    ['invokevirtual', 'java/io/PrintStream', 'println', '(Ljava/lang/String;)V'],
  ]);
}
