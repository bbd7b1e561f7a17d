import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { runProgram } from '#io/process/program.ts';
import { BIN, ROOT } from './emulator.ts';
import type { Ministack } from './ministack.ts';

const PRELOAD = new URL('./cdk-preload.mjs', import.meta.url).href;
const TIMEOUT_SECONDS = 7200;

/** For each folder, what its `cdk.out` was made from. Synthesis takes most of a call, so it is not repeated. */
const synthesizedInputs = new Map<string, string>();

/** The published CDK CLI, on this project's unchanged app. */
export interface DeployedApp {
  /** Resolves to its output, and rejects with it if it fails. `deploy` writes `outputs.json` in the emulator's folder. */
  cdk(...args: readonly string[]): Promise<string>;
  /** A stack's output, by the end of its name, such as `Vault`. */
  output(name: string): Promise<string>;
}

interface AppOptions {
  readonly context?: Readonly<Record<string, string>>;
  /** Added to the CLI's environment, which inherits only PATH. */
  readonly env?: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal;
}

/** Runs the CDK CLI on this project's app, with its files in `home`. Resolves to its output, and rejects with it. */
export async function runCdk(
  args: readonly string[],
  home: string,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal | undefined,
): Promise<string> {
  // In the app's folder, the CLI would synthesize the app before it prepares an account.
  const cwd = args[0] === 'bootstrap' ? home : ROOT;
  const all = [...args, '--no-notices', '--no-color', '--output', join(home, 'cdk.out')];
  const argv = ['/bin/sh', '-c', 'exec "$@" 2>&1', 'sh', join(BIN, 'cdk'), ...all];
  const ended = await runProgram({ argv, cwd, environment }, { signal, timeoutSeconds: TIMEOUT_SECONDS });
  const text = ended.stdout.toString();
  if (ended.status !== 0) throw new Error(`cdk ${args[0]} ended with ${ended.status}: ${text}`);
  return text;
}

/** Writes a config, if one is given, into the emulator's folder, and returns the app for it. */
export async function prepareCdkApp(
  { home, env: emulatorEnv }: Ministack,
  yaml: string | undefined,
  { context, env = {}, signal }: AppOptions = {},
): Promise<DeployedApp> {
  const config = join(home, 'ledgerhold.yaml');
  const outputs = join(home, 'outputs.json');
  if (yaml !== undefined) await writeFile(config, yaml);
  const given = Object.entries({ ...(yaml !== undefined && { config }), ...context }).map(
    (pair) => `--context=${pair.join('=')}`,
  );
  const environment = {
    ...emulatorEnv,
    ...env,
    PATH: [BIN, dirname(process.execPath), process.env['PATH']].join(delimiter),
    // The CLI remembers accounts by access key there.
    HOME: home,
    TMPDIR: home,
    NODE_OPTIONS: `--import=${PRELOAD} ${env['NODE_OPTIONS'] ?? ''}`,
    CDK_DISABLE_CLI_TELEMETRY: '1',
    // No image is built: the emulator runs a task's program from its asset.
    CDK_DOCKER: 'true',
    // Validating the templates takes most of a synthesis. The gate's `cdk synth` does it.
    CDK_VALIDATION: 'false',
  };
  return {
    async cdk(...args) {
      const run = (...more: string[]) => runCdk([...args, ...given, ...more], home, environment, signal);
      if (args[0] === 'bootstrap') return run();
      const isDeploy = args[0] === 'deploy';
      const outputsFile = isDeploy ? ['--outputs-file', outputs] : [];
      const hasOtherApp = args.includes('--app');
      const input = JSON.stringify([given, emulatorEnv, existsSync(config) && (await readFile(config, 'utf8'))]);
      if (!hasOtherApp && synthesizedInputs.get(home) === input)
        return run(...outputsFile, '--app', join(home, 'cdk.out'));
      synthesizedInputs.delete(home);
      const text = await run(...outputsFile);
      // Other commands may skip the assets of some stacks.
      if (isDeploy && !hasOtherApp && !args.includes('--exclusively')) synthesizedInputs.set(home, input);
      return text;
    },
    async output(name) {
      const stacks: Record<string, Record<string, string>> = JSON.parse(await readFile(outputs, 'utf8'));
      const all = Object.values(stacks).flatMap((each) => Object.entries(each));
      const found = all.find(([key]) => key.replace(/[0-9A-F]{8}$/, '').endsWith(name));
      if (found === undefined) throw new Error(`no output ends in ${name}: ${all.map(([key]) => key).join(', ')}`);
      return found[1];
    },
  };
}
