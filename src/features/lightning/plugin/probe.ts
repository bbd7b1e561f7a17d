import { spawn } from 'node:child_process';
import { messageOf } from '../../../core/errors.ts';
import { cutter, written } from './messages.ts';

/** lightningd waits as long for a manifest. */
const TIMEOUT_MS = 60_000;

export interface PluginStart {
  /** The folder of lightningd's network. */
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

interface ManifestReply {
  readonly id?: unknown;
  readonly result?: { readonly subscriptions?: readonly string[] };
}

const SET_PATH =
  'It runs with the `node` of lightningd’s PATH: `ledgerhold lightning setup` prints the line for systemd';

/**
 * Starts the plugin as lightningd will, and asks for its manifest. It does not connect to the replica for that. Resolves to the
 * problem, or to undefined if there is none.
 */
export function probePlugin(path: string, { cwd, env }: PluginStart): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const child = spawn(path, { cwd, env });
  // The timer of spawn's own `timeout` keeps running if the file cannot be started.
  const timer = setTimeout(() => child.kill('SIGKILL'), TIMEOUT_MS);
  const cut = cutter();
  let stderr = '';
  let manifest: ManifestReply['result'];
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  child.stdout.on('data', (chunk: Buffer) => {
    try {
      const replies = cut(chunk).map((message) => JSON.parse(message.toString()) as ManifestReply);
      manifest ??= replies.find(({ id }) => id === 'check')?.result;
      if (manifest !== undefined) child.stdin.end();
    } catch (error) {
      stderr += messageOf(error);
      child.kill('SIGKILL');
    }
  });
  child.once('error', (error) => resolve(`the plugin cannot be started: ${error.message}`));
  child.once('close', (code, signal) => {
    if (manifest === undefined)
      resolve(`the plugin cannot be started: ${pickReason(stderr) ?? signal ?? `exit code ${code}`}. ${SET_PATH}`);
    else if (manifest.subscriptions?.includes('shutdown') === true) resolve(undefined);
    else
      resolve(
        `${path} is an older plugin, which misses changes while lightningd stops: \`ledgerhold lightning setup\` prints the line for this one`,
      );
  });
  child.stdin.on('error', () => {});
  child.stdin.write(written({ id: 'check', method: 'getmanifest', params: {} }));
  return promise.finally(() => clearTimeout(timer));
}

/** The line with the error of a stack trace, else the first one. */
function pickReason(stderr: string): string | undefined {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  return (lines.find((line) => /^\w*Error\b/.test(line)) ?? lines[0])?.replace(/\.$/, '');
}
