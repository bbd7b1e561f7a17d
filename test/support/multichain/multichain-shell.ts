import { execFile, spawnSync } from 'node:child_process';
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PROGRAM } from '../cli/fixture.ts';

/** Whether the programs that the manual's commands need are installed. */
export const hasTools = ['age-keygen', 'openssl', 'curl', 'jq'].every(
  (tool) => spawnSync('which', [tool]).status === 0,
);

/** The `sh` code blocks of a Markdown page, in order. */
export const extractShellBlocks = (markdown: string): string[] =>
  [...markdown.matchAll(/^ *```sh\n(.*?)^ *```/gms)].map(([, block = '']) => block);

/** A script that behaves like `multichain-cli`, and calls the mock node. */
const renderCliScript = (port: string) => `#!/bin/sh
port=${port}; shift
case "$1" in -rpcport=*) port="\${1#-rpcport=}"; shift;; esac
method="$1"; shift
jq -cn --arg method "$method" '{$method, params: $ARGS.positional, id: 1}' --args "$@" |
  curl --fail --silent --user "multichainrpc:$PASSWORD" --data-binary @- "http://127.0.0.1:$port"
`;

/** A home folder with `ledgerhold`, `multichain-cli` and `multichaind` on PATH, for running the manual's commands. */
export interface NodeShell extends AsyncDisposable {
  readonly home: string;
  /** Stops at the first command that fails. Resolves to what they print. */
  run(script: string): Promise<string>;
}

/** `port` is the one that `multichain-cli` uses without `-rpcport`. */
export async function createNodeShell(port: string, password: string): Promise<NodeShell> {
  const home = await mkdtemp(join(tmpdir(), 'ledgerhold-by-hand-'));
  const programs = {
    ledgerhold: `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`,
    'multichain-cli': renderCliScript(port),
    // The mock node is already running.
    multichaind: '#!/bin/sh\n',
  };
  await mkdir(join(home, 'bin'));
  for (const [name, text] of Object.entries(programs)) {
    await writeFile(join(home, 'bin', name), text);
    await chmod(join(home, 'bin', name), 0o755);
  }
  const PATH = `${join(home, 'bin')}:${process.env['PATH']}`;
  const env = { ...process.env, HOME: home, PASSWORD: password, PATH };
  return {
    home,
    run: async (script) => {
      const { stdout } = await promisify(execFile)('/bin/bash', ['-eo', 'pipefail', '-c', script], { cwd: home, env });
      return stdout;
    },
    [Symbol.asyncDispose]: () => rm(home, { recursive: true, force: true }),
  };
}
