import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

export const PROGRAM = join(import.meta.dirname, '../../../dist/ledgerhold.js');

/** The built `ledgerhold console`, running. */
export interface ConsoleProgram extends AsyncDisposable {
  /** `http://127.0.0.1:port` */
  readonly url: string;
  /** The sign-in link that works now. The program prints another when it is used. */
  takeLink(): Promise<string>;
  /** Ends it as Ctrl-C does. Resolves to its exit code. */
  stop(): Promise<number | null>;
}

export async function startConsoleProgram(
  args: readonly string[],
  { cwd, env }: { readonly cwd: string; readonly env?: Readonly<Record<string, string | undefined>> },
): Promise<ConsoleProgram> {
  const child = spawn(process.execPath, [PROGRAM, 'console', ...args], { cwd, env: { ...process.env, ...env } });
  const closed = once(child, 'close');
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const readLink = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done === true) throw new Error(`the console has ended: ${stderr}`);
    return /http:\S+#code=\S+/.exec(value)?.[0] ?? readLink();
  };
  const unused = [await readLink()];
  const stop = async () => {
    child.kill('SIGINT');
    await closed;
    return child.exitCode;
  };
  return {
    url: new URL(unused[0] ?? '').origin,
    takeLink: async () => unused.pop() ?? readLink(),
    stop,
    [Symbol.asyncDispose]: async () => void (await stop()),
  };
}
