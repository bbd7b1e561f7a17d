import { spawn } from 'node:child_process';
import { getErrorMessage } from '#core/errors.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { readPackageVersion } from '#features/shared/system/package-root.ts';
import type { CommandContext } from '#io/process/command.ts';
import { createMessageSplitter, serializeMessage } from '../plugin/messages.ts';
import { PROBE_ID } from '../plugin/supervisor.ts';

/** Matches how long lightningd waits for a plugin's manifest. */
const TIMEOUT_MS = 60_000;

interface ManifestReply {
  readonly id?: unknown;
  readonly result?: {
    /** The plugin's version of Ledgerhold. Absent up to 0.13.0. */
    readonly release?: string;
    readonly subscriptions?: readonly string[];
    readonly options?: readonly { readonly name: string }[];
  };
}

const PATH_HINT =
  'It runs with the `node` of lightningd’s PATH: `ledgerhold lightning setup` prints the line for systemd';

type Manifest = NonNullable<ManifestReply['result']>;

/** Resolves to the plugin's problem, or to undefined if it has none. `isRequired`: it must define `REQUIRED_OPTION`. */
export async function probePlugin(
  path: string,
  context: CommandContext,
  isRequired: boolean,
): Promise<string | undefined> {
  const reply = await requestManifest(path, context);
  return 'problem' in reply ? reply.problem : describeOlderPlugin(path, reply.manifest, isRequired);
}

/** False for a plugin that cannot be started: `probePlugin` says why. */
export async function isOfOtherRelease(path: string, context: CommandContext): Promise<boolean> {
  const reply = await requestManifest(path, context);
  return 'manifest' in reply && reply.manifest.release !== readPackageVersion();
}

type ProbeReply = { readonly manifest: Manifest } | { readonly problem: string };

/** Starts the plugin in its network's folder, as lightningd will, and requests its manifest, which needs no replica. */
function requestManifest(path: string, { cwd, env }: CommandContext): Promise<ProbeReply> {
  const { promise, resolve } = Promise.withResolvers<ProbeReply>();
  const fail = (why: string) => resolve({ problem: `the plugin cannot be started: ${why}` });
  const child = spawn(path, { cwd, env });
  // The timer of spawn's own `timeout` keeps running if the file cannot be started.
  const timer = setTimeout(() => child.kill('SIGKILL'), TIMEOUT_MS);
  const splitMessages = createMessageSplitter();
  let stderr = '';
  let manifest: ManifestReply['result'];
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  child.stdout.on('data', (chunk: Buffer) => {
    try {
      const replies = splitMessages(chunk).map((message) => JSON.parse(message.toString()) as ManifestReply);
      manifest ??= replies.find(({ id }) => id === PROBE_ID)?.result;
      if (manifest !== undefined) child.stdin.end();
    } catch (error) {
      stderr += getErrorMessage(error);
      child.kill('SIGKILL');
    }
  });
  child.once('error', (error) => fail(error.message));
  child.once('close', (code, signal) => {
    if (manifest === undefined) fail(`${pickErrorLine(stderr) ?? signal ?? `exit code ${code}`}. ${PATH_HINT}`);
    else resolve({ manifest });
  });
  child.stdin.on('error', () => {});
  child.stdin.write(serializeMessage({ id: PROBE_ID, method: 'getmanifest', params: {} }));
  return promise.finally(() => clearTimeout(timer));
}

function describeOlderPlugin(
  path: string,
  { subscriptions = [], options = [] }: Manifest,
  isRequired: boolean,
): string | undefined {
  const step = '`ledgerhold lightning setup` prints the line for this one';
  if (!subscriptions.includes('shutdown'))
    return `${path} is an older plugin, which misses changes while lightningd stops: ${step}`;
  if (isRequired && !options.some(({ name }) => name === REQUIRED_OPTION))
    return `${path} is an older plugin, with which lightningd refuses the option \`${REQUIRED_OPTION}\`: ${step}`;
  return undefined;
}

/** Picks the error line of a stack trace, or else the first line. */
function pickErrorLine(stderr: string): string | undefined {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  return (lines.find((line) => /^\w*Error\b/.test(line)) ?? lines[0])?.replace(/\.$/, '');
}
