import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const SCRIPT = fileURLToPath(new URL('console.canton', import.meta.url));

/** Longer than any command takes on a busy machine. Some commands wait for ever if the synchronizer hangs. */
const ANSWER_TIMEOUT_MS = 12 * 60_000;

export interface CantonConsole {
  /** Runs a command of `console.canton`. Commands may overlap. */
  ask(command: string): Promise<string>;
  kill(): Promise<void>;
}

/** Starts one process for all nodes of the config, and none of the nodes. It writes `log/canton.log` in `cwd`. */
export function startConsole(program: string, configFile: string, cwd: string, script = SCRIPT): CantonConsole {
  const child = spawn(program, ['daemon', '-c', configFile, '--manual-start', '--bootstrap', script], { cwd });
  const closed = once(child, 'close');
  const waiting = new Map<string, (outcome: string) => void>();
  let commands = 0;
  let output = '';

  const remember = (text: unknown) => {
    output = `${output}${String(text)}\n`.slice(-4000);
  };
  child.stderr.on('data', remember);
  child.stdin.on('error', remember);
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [, id, outcome = ''] = /^answer (\d+) (.*)/.exec(line) ?? [];
    if (id !== undefined) waiting.get(id)?.(outcome);
    else if (line !== '') remember(line);
  });

  return {
    async ask(command) {
      commands += 1;
      const id = String(commands);
      const answer = Promise.withResolvers<string>();
      waiting.set(id, answer.resolve);
      const timer = setTimeout(answer.resolve, ANSWER_TIMEOUT_MS, 'got no answer');
      child.stdin.write(`${id} ${command}\n`);

      const outcome = await Promise.race([answer.promise, closed.then(([code]) => `ended Canton with ${code}`)]);
      clearTimeout(timer);
      waiting.delete(id);
      if (!outcome.startsWith('ok ')) throw new Error(`"${command}" ${outcome}\n${output}`);
      return outcome.slice('ok '.length);
    },
    async kill() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}
